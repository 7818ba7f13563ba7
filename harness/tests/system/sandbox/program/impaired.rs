//! Scenarios with impaired links: packets delayed, lost, duplicated, reordered, corrupted or slow.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster::network::fabric::{CLIENTS, Fabric, HARNESS_ADDRESS, LinkCounters};
use plan::grudge::Grudge;
use plan::impairment::Impairment;

use super::network::{await_dropped, cut_one_way, datagrams, heard, listen, timed};
use super::{DEADLINE, SEED, names, say};

type Links = BTreeMap<(String, String), Impairment>;

/// Delays one direction of a link, and measures that other links are not affected.
pub(crate) async fn late() -> Result<()> {
    let mut fabric = Fabric::build(&names(3), SEED).await?;
    let delay = Duration::from_millis(30);
    fabric.set_impairments(&one("n1", "n2", Impairment { delay, ..Impairment::default() }))?;
    let sockets = [datagrams(&fabric, "n1")?, datagrams(&fabric, "n2")?, datagrams(&fabric, "n3")?];
    let [n1, n2, n3] = &sockets;
    for (way, from, to) in [("there", n1, n2), ("back", n2, n1), ("beside", n1, n3)] {
        let times = (0..20).map(|_| time_one_way(from, to)).collect::<Result<Vec<_>>>()?;
        say(&format!("{way}_us"), times.iter().min().context("twenty times")?.as_micros())?;
    }
    let carried = fabric.carried();
    say("carried_pairs", carried.len())?;
    let it = of(&carried, "n1", "n2");
    say("delivered", it.delivered)?;
    say("mean_delay_us", it.delay_us / it.delivered.max(1))
}

/// Delays first the requests of clients to a node, and then its replies.
pub(crate) async fn late_clients() -> Result<()> {
    let mut fabric = Fabric::build(&names(2), SEED).await?;
    let late = Impairment { delay: Duration::from_millis(30), ..Impairment::default() };
    let n1 = datagrams(&fabric, "n1")?;
    let n2 = datagrams(&fabric, "n2")?;
    let client = UdpSocket::bind((HARNESS_ADDRESS, 0))?;
    client.set_read_timeout(Some(DEADLINE))?;
    // Both learn their addresses, so that ARP does not refresh what the bridge knows later.
    time_one_way(&n2, &n1)?;
    for (way, from, to, sender, receiver) in
        [("requests", CLIENTS, "n1", &client, &n1), ("replies", "n1", CLIENTS, &n1, &client)]
    {
        fabric.set_impairments(&one(from, to, late))?;
        time_one_way(receiver, sender)?;
        time_one_way(&client, &n2)?;
        let times = (0..3).map(|_| time_one_way(sender, receiver)).collect::<Result<Vec<_>>>()?;
        say(&format!("{way}_us"), times.iter().min().context("three times")?.as_micros())?;
        say(&format!("{way}_packets"), of(&fabric.carried(), from, to).packets)?;
    }
    n2.send_to(b"now", n1.local_addr()?)?;
    say("between_nodes", heard(&n1)?)
}

/// Applies each impairment to a link of its own, and reports its effect on numbered datagrams and
/// the totals of the detour.
pub(crate) async fn faulty() -> Result<()> {
    let mut fabric = Fabric::build(&names(3), SEED).await?;
    let delay = Duration::from_millis(2);
    let faults = [
        ("lost", "n1", "n2", Impairment { loss: 0.2, ..Impairment::default() }),
        ("duplicated", "n2", "n3", Impairment { duplicate: 0.2, ..Impairment::default() }),
        ("reordered", "n3", "n1", Impairment { reorder: 0.2, delay, ..Impairment::default() }),
        ("corrupted", "n2", "n1", Impairment { corrupt: 0.2, ..Impairment::default() }),
    ];
    let links = faults.iter().map(|(_, from, to, it)| ((from.to_string(), to.to_string()), *it));
    fabric.set_impairments(&links.collect())?;
    let sockets: BTreeMap<String, UdpSocket> = names(3)
        .into_iter()
        .map(|node| Ok((node.clone(), datagrams(&fabric, &node)?)))
        .collect::<Result<_>>()?;
    for (fault, from, to, _) in faults {
        let heard = send_numbers(&fabric, (from, to), [&sockets[from], &sockets[to]]).await?;
        let distinct: BTreeSet<u32> = heard.iter().copied().collect();
        say(&format!("{fault}: missing"), NUMBERS as usize - distinct.len())?;
        say(&format!("{fault}: twice"), heard.len() - distinct.len())?;
        let mut latest = 0;
        let late = heard.iter().filter(|&&number| {
            latest = latest.max(number);
            number < latest
        });
        say(&format!("{fault}: late"), late.count())?;
        let it = of(&fabric.carried(), from, to);
        say(&format!("{fault}: packets"), it.packets)?;
        for (sum, count) in [
            ("lost", it.lost),
            ("duplicated", it.duplicated),
            ("overtaken", it.overtaken),
            ("corrupted", it.corrupted),
        ] {
            say(&format!("{fault}: sum {sum}"), count)?;
        }
    }
    Ok(())
}

/// Reports that a stream arrives intact although some packets are corrupted, because checksums
/// reveal them.
pub(crate) async fn broken_stream() -> Result<()> {
    let mut fabric = Fabric::build(&names(2), SEED).await?;
    let broken = Impairment { corrupt: 0.05, ..Impairment::default() };
    fabric.set_impairments(&one("n1", "n2", broken))?;
    let sent: Vec<u8> = (0..400_000_u32).flat_map(u32::to_le_bytes).collect();
    let (received, _) = transfer(&fabric, sent.clone())?;
    say("whole", received == sent)?;
    say("corrupted", of(&fabric.carried(), "n1", "n2").corrupted)
}

/// Reports how long a transfer takes on a link with a limited rate.
pub(crate) async fn rate() -> Result<()> {
    let mut fabric = Fabric::build(&names(2), SEED).await?;
    let slow = Impairment { rate: Some(8_000_000), ..Impairment::default() };
    fabric.set_impairments(&one("n1", "n2", slow))?;
    let (received, took) = transfer(&fabric, vec![7; 500_000])?;
    say("bytes", received.len())?;
    say("took_ms", took.as_millis())
}

/// Applies and removes cuts and impairments on the same pair.
pub(crate) async fn cut_and_impaired() -> Result<()> {
    let mut fabric = Fabric::build(&names(3), SEED).await?;
    let (n1, n2) = (datagrams(&fabric, "n1")?, datagrams(&fabric, "n2")?);
    let send = |word: &str| n1.send_to(word.as_bytes(), n2.local_addr()?);
    say("sockets_before", packet_sockets()?)?;
    let delay = Duration::from_millis(100);
    fabric.set_impairments(&one("n1", "n2", Impairment { delay, ..Impairment::default() }))?;
    say("sockets_impaired", packet_sockets()? > 0)?;
    say("dropped_by_detour", fabric.dropped()?.len())?;
    send("under way when the cut came")?;
    await_carried(&fabric, "n1", "n2", |it| it.packets == 1).await?;
    fabric.set_cut(&cut_one_way("n1", "n2"))?;
    send("cut")?;
    await_dropped(&mut fabric, "n1", "n2", 1).await?;
    fabric.set_cut(&Grudge::none())?;
    send("after the cut")?;
    say("after_cut", heard(&n2)?)?;
    let unknown = fabric.set_impairments(&one("n1", "n9", Impairment::slow()));
    say("unknown", unknown.err().map_or_default(|e| e.to_string()))?;
    send("under way when the link was healed")?;
    await_carried(&fabric, "n1", "n2", |it| it.packets == 3).await?;
    fabric.set_impairments(&Links::new())?;
    send("after the heal")?;
    say("after_heal", heard(&n2)?)?;
    say("then", heard(&n2)?)?;
    let it = of(&fabric.carried(), "n1", "n2");
    say("carried", format!("{} came, {} cut, {} delivered", it.packets, it.cut, it.delivered))?;
    let deadline = Instant::now() + DEADLINE;
    while packet_sockets()? > 0 {
        ensure!(
            Instant::now() < deadline,
            "the detour must close its sockets when no link is impaired"
        );
        tokio::task::yield_now().await;
    }
    say("dropped", fabric.dropped()?[&("n1".to_owned(), "n2".to_owned())])
}

/// Applies and removes an impairment while datagrams are sent one at a time. Ends at the third lost
/// datagram.
pub(crate) async fn come_and_go() -> Result<()> {
    let mut fabric = Fabric::build(&names(2), SEED).await?;
    let (n1, n2) = (datagrams(&fabric, "n1")?, datagrams(&fabric, "n2")?);
    n2.set_read_timeout(Some(Duration::from_secs(1)))?;
    let target = n2.local_addr()?;
    let conversation = thread::spawn(move || -> Result<u32> {
        let mut lost = 0;
        for said in 1..=1000_u32 {
            // Without this pause, datagrams that arrive twice would fill the receive buffer of n2.
            thread::park_timeout(Duration::from_micros(200));
            n1.send_to(&said.to_le_bytes(), target)?;
            let mut heard = [0; 4];
            while u32::from_le_bytes(heard) < said && n2.recv(&mut heard).is_ok() {}
            lost += u32::from(u32::from_le_bytes(heard) < said);
            if lost == 3 {
                break;
            }
        }
        Ok(lost)
    });
    let mut changes = 0;
    while !conversation.is_finished() {
        fabric.set_impairments(&one("n1", "n2", Impairment::default()))?;
        fabric.set_impairments(&Links::new())?;
        changes += 2;
    }
    say("lost", conversation.join().expect("the sending thread does not panic")?)?;
    say("changes", changes)?;
    say("by_detour", of(&fabric.carried(), "n1", "n2").delivered)
}

/// Prints what the detour costs, which no test checks.
pub(crate) async fn speed() -> Result<()> {
    let nodes = names(5);
    let mut fabric = Fabric::build(&nodes, SEED).await?;
    let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
    let pairs = pairs.filter(|(from, to)| from != to);
    let all = pairs.map(|(from, to)| ((from.clone(), to.clone()), Impairment::default())).collect();
    let (mut begins, mut ends) = (Vec::new(), Vec::new());
    for _ in 0..20 {
        begins.push(timed(|| fabric.set_impairments(&all))?);
        ends.push(timed(|| fabric.set_impairments(&Links::new()))?);
    }
    begins.sort_unstable();
    ends.sort_unstable();
    say("begin_us", format!("p50 {} max {}", begins[10], begins[19]))?;
    say("end_us", format!("p50 {} max {}", ends[10], ends[19]))?;
    let mut both = one("n1", "n2", Impairment::default());
    both.extend(one("n2", "n1", Impairment::default()));
    for (way, links) in [("kernel", Links::new()), ("detour", both)] {
        fabric.set_impairments(&links)?;
        let mut times = round_trips(&fabric, 5000)?;
        times.sort_unstable();
        let [p50, p99] = [50, 99].map(|percent| times[times.len() * percent / 100].as_micros());
        say(&format!("{way}_round_trip_us"), format!("p50 {p50} p99 {p99}"))?;
        let (received, took) = transfer(&fabric, vec![7; 256 << 20])?;
        let rate = received.len() as f64 * 8.0 / took.as_secs_f64() / 1e9;
        say(&format!("{way}_gbit_s"), format!("{rate:.2}"))?;
    }
    for (pair, carried) in fabric.carried().into_iter().filter(|(_, it)| it.packets > 0) {
        say(&format!("{} to {}", pair.0, pair.1), format!("{carried:?}"))?;
    }
    Ok(())
}

pub(super) fn one(from: &str, to: &str, impairment: Impairment) -> Links {
    BTreeMap::from([((from.to_owned(), to.to_owned()), impairment)])
}

fn of(carried: &BTreeMap<(String, String), LinkCounters>, from: &str, to: &str) -> LinkCounters {
    carried.get(&(from.to_owned(), to.to_owned())).copied().unwrap_or_default()
}

/// Returns the number of packet sockets in the run's own network namespace.
fn packet_sockets() -> Result<usize> {
    Ok(std::fs::read_to_string("/proc/thread-self/net/packet")?.lines().skip(1).count())
}

pub(super) async fn await_carried(
    fabric: &Fabric,
    from: &str,
    to: &str,
    is_enough: impl Fn(&LinkCounters) -> bool,
) -> Result<LinkCounters> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        let it = of(&fabric.carried(), from, to);
        if is_enough(&it) {
            return Ok(it);
        }
        ensure!(Instant::now() < deadline, "the detour carried only {it:?}");
        tokio::task::yield_now().await;
    }
}

fn time_one_way(from: &UdpSocket, to: &UdpSocket) -> Result<Duration> {
    let began = Instant::now();
    from.send_to(b"now", to.local_addr()?)?;
    heard(to)?;
    Ok(began.elapsed())
}

const NUMBERS: u32 = 1000;
/// Number of datagrams sent at once, small enough that no receive buffer overflows.
const NUMBERS_AT_ONCE: u32 = 50;

/// Sends numbered datagrams, and returns the numbers that arrived, in the order of arrival.
async fn send_numbers(
    fabric: &Fabric,
    (from, to): (&str, &str),
    [sender, receiver]: [&UdpSocket; 2],
) -> Result<Vec<u32>> {
    receiver.set_nonblocking(true)?;
    let mut numbers = Vec::new();
    for first in (0..NUMBERS).step_by(NUMBERS_AT_ONCE as usize) {
        for number in first..first + NUMBERS_AT_ONCE {
            sender.send_to(&number.to_le_bytes(), receiver.local_addr()?)?;
        }
        let sent = u64::from(first + NUMBERS_AT_ONCE);
        let is_over = |it: &LinkCounters| {
            it.packets == sent && it.packets + it.duplicated == it.lost + it.delivered
        };
        let it = await_carried(fabric, from, to, is_over).await?;
        let deadline = Instant::now() + DEADLINE;
        // Corrupted datagrams must not arrive.
        while (numbers.len() as u64) < it.delivered - it.corrupted {
            let mut number = [0; 4];
            match receiver.recv(&mut number) {
                Ok(_) => numbers.push(u32::from_le_bytes(number)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    ensure!(Instant::now() < deadline, "{} arrived of {it:?}", numbers.len());
                    tokio::task::yield_now().await;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
    receiver.set_nonblocking(false)?;
    Ok(numbers)
}

/// Sends a stream from n1 to n2. Returns what arrived, and how long it took.
fn transfer(fabric: &Fabric, bytes: Vec<u8>) -> Result<(Vec<u8>, Duration)> {
    let listener = listen(fabric, "n2")?;
    let target = listener.local_addr()?;
    let mut sender = fabric.within("n1", || TcpStream::connect(target))??;
    let (mut receiver, _) = listener.accept()?;
    receiver.set_read_timeout(Some(DEADLINE))?;
    let mut arrived = Vec::with_capacity(bytes.len());
    let began = Instant::now();
    let sending = thread::spawn(move || sender.write_all(&bytes));
    receiver.read_to_end(&mut arrived).context("the stream broke off")?;
    let took = began.elapsed();
    sending.join().expect("a write does not panic")?;
    Ok((arrived, took))
}

/// Measures round trips of one byte between n1 and n2.
fn round_trips(fabric: &Fabric, count: usize) -> Result<Vec<Duration>> {
    let listener = listen(fabric, "n2")?;
    let target = listener.local_addr()?;
    let mut near = fabric.within("n1", || TcpStream::connect(target))??;
    let (mut far, _) = listener.accept()?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    let echo = thread::spawn(move || -> std::io::Result<()> {
        let mut byte = [0];
        while far.read(&mut byte)? > 0 {
            far.write_all(&byte)?;
        }
        Ok(())
    });
    let mut trip = || -> Result<Duration> {
        let began = Instant::now();
        near.write_all(&[1])?;
        near.read_exact(&mut [0])?;
        Ok(began.elapsed())
    };
    let times = (0..count).map(|_| trip()).collect::<Result<Vec<_>>>()?;
    drop(near);
    echo.join().expect("an echo does not panic")?;
    Ok(times)
}
