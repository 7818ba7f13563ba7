//! A scenario with packets that are addressed to several nodes at once.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, UdpSocket};
use std::time::{Duration, Instant};

use anyhow::Result;
use cluster::network::fabric::Fabric;
use plan::grudge::Grudge;
use plan::impairment::Impairment;
use sandbox::network::nftables::Firewall;

use super::impaired::{await_carried, one};
use super::network::{await_dropped, cut_one_way, heard};
use super::{DEADLINE, PORT, SEED, names, say};

const GROUP: Ipv4Addr = Ipv4Addr::new(239, 1, 2, 3);
const BROADCAST: Ipv4Addr = Ipv4Addr::new(10, 66, 0, 255);

/// Sends from n1 to all nodes under each fault of its link to n2. Reports what n2 and n3 receive.
pub(crate) async fn faults() -> Result<()> {
    for (kind, address) in [("multicast", GROUP), ("broadcast", BROADCAST)] {
        let mut fabric = Fabric::build(&names(3), SEED).await?;
        let own = fabric.address("n1");
        let sender = fabric.within("n1", || UdpSocket::bind((own, 0)))??;
        sender.set_broadcast(true)?;
        let send = |word: &str| sender.send_to(word.as_bytes(), (address, PORT));
        let n2 = join(&fabric, "n2")?;
        let n3 = join(&fabric, "n3")?;

        // A hold that begins during a cut must take over from it.
        fabric.set_cut(&cut_one_way("n1", "n2"))?;
        fabric.set_impairments(&one("n1", "n2", Impairment::default()))?;
        fabric.set_held(&cut_one_way("n1", "n2"))?;
        send("cut")?;
        await_dropped(&mut fabric, "n1", "n2", 1).await?;
        fabric.set_cut(&Grudge::none())?;
        send("held")?;
        await_carried(&fabric, "n1", "n2", |it| it.packets == 1).await?;
        n2.set_nonblocking(true)?;
        let early =
            n2.peek(&mut [0]).map_or_else(|it| format!("{:?}", it.kind()), |_| "arrived".into());
        say(&format!("{kind} before release"), early)?;
        n2.set_nonblocking(false)?;
        fabric.set_held(&Grudge::none())?;
        let mut words = vec![heard(&n2)?];

        let late = Impairment { delay: Duration::from_millis(30), ..Impairment::default() };
        fabric.set_impairments(&one("n1", "n2", late))?;
        let began = Instant::now();
        send("delayed")?;
        words.push(heard(&n2)?);
        say(&format!("{kind} delay_ms"), began.elapsed().as_millis())?;
        fabric.set_impairments(&BTreeMap::new())?;

        let receiver = fabric.address("n2");
        let mut firewall =
            fabric.within("n2", || Firewall::install(receiver, &[own], &BTreeSet::new()))??;
        firewall.cut(&[own])?;
        send("cut on a host")?;
        firewall.cut(&[])?;
        firewall.block_port(1, PORT, &[own], false)?;
        send("blocked port")?;
        firewall.unblock_port(1)?;
        send("open port")?;
        words.push(heard(&n2)?);

        say(&format!("{kind} n2"), words.join(", "))?;
        let unaffected = (0..6).map(|_| heard(&n3)).collect::<Result<Vec<_>>>()?;
        say(&format!("{kind} n3"), unaffected.join(", "))?;
    }
    Ok(())
}

fn join(fabric: &Fabric, node: &str) -> Result<UdpSocket> {
    let socket = fabric.within(node, || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)))??;
    socket.join_multicast_v4(&GROUP, &fabric.address(node))?;
    socket.set_read_timeout(Some(DEADLINE))?;
    Ok(socket)
}
