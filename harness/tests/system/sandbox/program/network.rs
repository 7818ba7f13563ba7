//! Scenarios with cuts between nodes.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster::network::fabric::Fabric;
use plan::grudge::Grudge;

use super::node::{ask, start_echo};
use super::{DEADLINE, PORT, SEED, names, say};

/// Timeout below one second, after which the kernel retransmits a lost SYN. So a connection made
/// within it has lost none.
const ONE_SYN: Duration = Duration::from_millis(900);

/// Cuts one direction. Datagrams in that direction are counted and lost, the others arrive.
pub(crate) async fn one_way() -> Result<()> {
    let mut fabric = Fabric::build(&names(3), SEED).await?;
    let (n1, n2) = (datagrams(&fabric, "n1")?, datagrams(&fabric, "n2")?);
    fabric.set_cut(&cut_one_way("n1", "n2"))?;
    n1.send_to(b"lost", n2.local_addr()?)?;
    n2.send_to(b"against the arrow", n1.local_addr()?)?;
    say("n1_heard", heard(&n1)?)?;
    await_dropped(&mut fabric, "n1", "n2", 1).await?;
    say("refused", connect(&fabric, "n1", fabric.address("n3"))?)?;
    say("cut_tcp", connect(&fabric, "n1", fabric.address("n2"))?)?;
    say("cut_tcp_back", connect(&fabric, "n2", fabric.address("n1"))?)?;
    fabric.set_cut(&Grudge::none())?;
    n1.send_to(b"after the heal", n2.local_addr()?)?;
    // If the first datagram had only been delayed, it would arrive first.
    say("n2_heard", heard(&n2)?)?;
    let dropped = fabric.dropped()?;
    say("dropped_n1_n2", count(&dropped, "n1", "n2"))?;
    // The replies to the connection attempt of n2 were dropped too, and no other pair was affected.
    say("pairs_dropped", dropped.len())
}

/// An established connection stalls during a cut and continues after it. A new one works at once
/// after healing.
pub(crate) async fn stall() -> Result<()> {
    let mut fabric = Fabric::build(&names(5), SEED).await?;
    let listener = listen(&fabric, "n2")?;
    let target = listener.local_addr()?;
    let mut sender = fabric.within("n1", || TcpStream::connect(target))??;
    let (mut receiver, _) = listener.accept()?;
    receiver.set_read_timeout(Some(DEADLINE))?;
    let mut word = [0; 6];
    sender.write_all(b"before")?;
    receiver.read_exact(&mut word)?;
    fabric.set_cut(&Grudge::isolate("n1", &names(5)))?;
    sender.write_all(b"during")?;
    await_dropped(&mut fabric, "n1", "n2", 2).await?;
    receiver.set_nonblocking(true)?;
    say("during_cut", describe(receiver.read(&mut word)))?;
    receiver.set_nonblocking(false)?;
    say("new_in_cut", connect(&fabric, "n1", target.ip())?)?;
    fabric.set_cut(&Grudge::none())?;
    let healed = Instant::now();
    say("new_after_heal", connect_to(&fabric, "n1", target)?)?;
    say("new_after_heal_us", healed.elapsed().as_micros())?;
    receiver.read_exact(&mut word)?;
    say("after_heal", String::from_utf8_lossy(&word))?;
    say("stalled_ms_after_heal", healed.elapsed().as_millis())
}

/// Counts survive a change of the cuts, and a refused change has no effect.
pub(crate) async fn atomic() -> Result<()> {
    let mut fabric = Fabric::build(&names(4), SEED).await?;
    let sockets: BTreeMap<String, UdpSocket> = names(4)
        .into_iter()
        .map(|node| Ok((node.clone(), datagrams(&fabric, &node)?)))
        .collect::<Result<_>>()?;
    let send = |from: &str, to: &str| -> Result<()> {
        sockets[from].send_to(from.as_bytes(), sockets[to].local_addr()?)?;
        Ok(())
    };
    fabric.set_cut(&Grudge::halves(&names(4)[..2], &names(4)[2..]))?;
    send("n1", "n3")?;
    send("n4", "n2")?;
    await_dropped(&mut fabric, "n1", "n3", 1).await?;
    await_dropped(&mut fabric, "n4", "n2", 1).await?;
    fabric.set_cut(&cut_one_way("n1", "n2"))?;
    send("n1", "n2")?;
    send("n1", "n3")?;
    say("n3_heard", heard(&sockets["n3"])?)?;
    await_dropped(&mut fabric, "n1", "n2", 1).await?;
    let refused = fabric.set_cut(&cut_one_way("n1", "n9")).err().map(|e| e.to_string());
    say("unknown_node", refused.unwrap_or_default())?;
    send("n1", "n2")?;
    await_dropped(&mut fabric, "n1", "n2", 2).await?;
    let dropped = fabric.dropped()?;
    for (pair, packets) in dropped.iter().filter(|(_, packets)| **packets > 0) {
        say(&format!("dropped {} {}", pair.0, pair.1), packets)?;
    }
    Ok(())
}

/// The harness reaches every node while no two nodes reach each other.
pub(crate) async fn clients() -> Result<()> {
    let nodes = names(3);
    let mut fabric = Fabric::build(&nodes, SEED).await?;
    let mut running = Vec::new();
    for node in &nodes {
        running.push(start_echo(&fabric, node).await?);
    }
    fabric.set_cut(&Grudge::split(&nodes.iter().map(|n| vec![n.clone()]).collect::<Vec<_>>()))?;
    for node in &nodes {
        say(node, ask(SocketAddr::from((fabric.address(node), PORT)), "hello")?)?;
    }
    say("between", connect_to(&fabric, "n1", SocketAddr::from((fabric.address("n2"), PORT)))?)
}

/// Reports which netfilter hooks see the frames of the bridge, of those that can be disabled.
pub(crate) async fn hooks() -> Result<()> {
    let _fabric = Fabric::build(&names(1), SEED).await?;
    let mut on = Vec::new();
    for hooks in ["iptables", "ip6tables", "arptables"] {
        let switch = format!("/proc/sys/net/bridge/bridge-nf-call-{hooks}");
        let can_be_off = File::options().write(true).open(&switch).is_ok();
        if can_be_off && fs::read_to_string(switch)?.trim() != "0" {
            on.push(hooks);
        }
    }
    say("on", on.join(" "))
}

/// Builds a second network in the same run while a node of the first is still running.
pub(crate) async fn again() -> Result<()> {
    let mut first = Fabric::build(&names(3), SEED).await?;
    let _straggler = start_echo(&first, "n1").await?;
    first.set_cut(&Grudge::isolate("n1", &names(3)))?;
    drop(first);
    let mut second = Fabric::build(&names(2), SEED).await?;
    let _node = start_echo(&second, "n2").await?;
    let address = SocketAddr::from((second.address("n2"), PORT));
    say("old_cut", connect_to(&second, "n1", address)?)?;
    say("dropped", second.dropped()?.len())
}

/// Isolates all nodes of the largest network from each other.
pub(crate) async fn many() -> Result<()> {
    let nodes = names(50);
    let mut fabric = Fabric::build(&nodes, SEED).await?;
    let sockets = nodes.iter().map(|node| datagrams(&fabric, node)).collect::<Result<Vec<_>>>()?;
    fabric.set_cut(&Grudge::shatter(&nodes))?;
    let ring = || (0..nodes.len()).map(|from| (from, (from + 1) % nodes.len()));
    for (from, to) in ring() {
        sockets[from].send_to(b"lost", sockets[to].local_addr()?)?;
    }
    for (from, to) in ring() {
        await_dropped(&mut fabric, &nodes[from], &nodes[to], 1).await?;
    }
    say("pairs_dropped", fabric.dropped()?.len())?;
    let one_more = Fabric::build(&names(51), SEED).await.err().map(|e| e.to_string());
    say("one_more", one_more.unwrap_or_default())
}

/// Prints how long changes of the network take, which no test checks.
pub(crate) async fn speed() -> Result<()> {
    let nodes = names(5);
    let began = Instant::now();
    let mut fabric = Fabric::build(&nodes, SEED).await?;
    say("build_ms", began.elapsed().as_millis())?;
    let cut = Grudge::halves(&nodes[..2], &nodes[2..]);
    let (mut cuts, mut heals) = (Vec::new(), Vec::new());
    for _ in 0..200 {
        cuts.push(timed(|| fabric.set_cut(&cut))?);
        heals.push(timed(|| fabric.set_cut(&Grudge::none()))?);
    }
    cuts.sort_unstable();
    heals.sort_unstable();
    say("cut_us", format!("p50 {} max {}", cuts[100], cuts[199]))?;
    say("heal_us", format!("p50 {} max {}", heals[100], heals[199]))
}

pub(crate) fn timed<T, E>(work: impl FnOnce() -> Result<T, E>) -> Result<u128, E> {
    let began = Instant::now();
    work().map(|_| began.elapsed().as_micros())
}

pub(crate) fn cut_one_way(from: &str, to: &str) -> Grudge {
    Grudge::one_way(&[from.to_owned()], &[to.to_owned()])
}

pub(crate) fn datagrams(fabric: &Fabric, node: &str) -> Result<UdpSocket> {
    let address = SocketAddr::from((fabric.address(node), PORT));
    let socket = fabric.within(node, || UdpSocket::bind(address))??;
    socket.set_read_timeout(Some(DEADLINE))?;
    Ok(socket)
}

pub(crate) fn heard(socket: &UdpSocket) -> Result<String> {
    let mut buffer = [0; 64];
    let (length, _) = socket.recv_from(&mut buffer).context("no datagram arrived")?;
    Ok(String::from_utf8_lossy(&buffer[..length]).into_owned())
}

pub(crate) fn listen(fabric: &Fabric, node: &str) -> Result<TcpListener> {
    let address = SocketAddr::from((fabric.address(node), PORT));
    Ok(fabric.within(node, || TcpListener::bind(address))??)
}

fn connect(fabric: &Fabric, from: &str, to: impl Into<IpAddr>) -> Result<String> {
    connect_to(fabric, from, SocketAddr::new(to.into(), PORT))
}

fn connect_to(fabric: &Fabric, from: &str, target: SocketAddr) -> Result<String> {
    let attempt = fabric.within(from, || TcpStream::connect_timeout(&target, ONE_SYN))?;
    Ok(describe(attempt.map(|_| "connected")))
}

fn describe<T: Display>(attempt: io::Result<T>) -> String {
    attempt.map_or_else(|error| format!("{:?}", error.kind()), |done| done.to_string())
}

fn count(dropped: &BTreeMap<(String, String), u64>, from: &str, to: &str) -> u64 {
    dropped.get(&(from.to_owned(), to.to_owned())).copied().unwrap_or(0)
}

pub(crate) async fn await_dropped(
    fabric: &mut Fabric,
    from: &str,
    to: &str,
    least: u64,
) -> Result<()> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        let dropped = fabric.dropped()?;
        if count(&dropped, from, to) >= least {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "only these were dropped: {dropped:?}");
        tokio::task::yield_now().await;
    }
}
