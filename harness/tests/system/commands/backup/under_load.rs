//! Backs up three nodes under load, restores into five, and compares every key. Prints speed and
//! memory for `SCHISM_TEST_BACKUP_KEYS` keys.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use itertools::Itertools;
use resp::Reply;
use store::storage::lsm::{Lsm, Options};
use xxhash_rust::xxh3::xxh3_128;

use crate::commands::nodes::{Nodes, until_ok};
use crate::workspace::Workspace;

/// The number of keys that the load overwrites in each round.
const HOT_KEYS: u64 = 32;

/// Values have 96 bytes. Every tenth key has two siblings.
fn entry(number: u64) -> (String, Vec<String>) {
    let (prefix, siblings) = match number % 10 {
        0 => ("s:", 2),
        1..5 => ("r:", 1),
        _ => ("", 1),
    };
    let hex = |part| format!("{:032x}", xxh3_128(format!("{number}/{part}").as_bytes()));
    let values = (0..siblings).map(|sibling| (3 * sibling..).take(3).map(hex).join(""));
    (format!("{prefix}key-{number}"), values.sorted().collect())
}

fn memory_mb(process: u32, field: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    Some(status.split_once(field)?.1.split_whitespace().next()?.parse::<u64>().ok()? / 1000)
}

#[expect(clippy::print_stdout, reason = "the figures are for the manual")]
fn print(step: &str, keys: u64, start: Instant, more: &str) {
    let seconds = start.elapsed().as_secs_f64();
    println!("{step:18} {seconds:7.2} s {:9.0} keys/s  {more}", keys as f64 / seconds);
}

/// Runs `schism store COMMAND ADDRESS FILE`, and prints its speed and memory.
async fn measure(workspace: &Workspace, nodes: &Nodes, command: &str, file: &str, keys: u64) {
    let largest_node =
        || nodes.processes.iter().filter_map(|it| memory_mb(it.id(), "VmRSS:")).max();
    let (start, before) = (Instant::now(), largest_node());
    let line = format!("store {command} {} {file}", nodes.address);
    let mut process = workspace.command(&line).spawn().unwrap();
    let (mut peak, mut node_peak) = (None, before);
    while process.try_wait().unwrap().is_none() {
        peak = peak.max(memory_mb(process.id(), "VmHWM:"));
        node_peak = node_peak.max(largest_node());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(process.wait().unwrap().success(), "{line}");
    let [peak, before, node_peak] = [peak, before, node_peak].map(Option::unwrap_or_default);
    let size = fs::metadata(workspace.path(file)).unwrap().len() / 1_000_000;
    let more = format!("peak {peak} MB, largest node {before} -> {node_peak} MB, file {size} MB");
    print(&format!("{command} {file}"), keys, start, &more);
}

async fn overwrite_forever(address: SocketAddr, acknowledged: &AtomicU64) {
    loop {
        let round = acknowledged.load(Relaxed) + 1;
        let set = |key| vec!["SET".to_owned(), format!("r:hot-{key}"), round.to_string()];
        until_ok(address, &(0..HOT_KEYS).map(set).collect_vec()).await;
        acknowledged.store(round, Relaxed);
    }
}

async fn compare(address: SocketAddr, keys: u64, round: u64) {
    for first in (0..keys).step_by(500) {
        let entries = (first..keys).take(500).map(entry).collect_vec();
        let reads = entries.iter().map(|(key, _)| vec!["KV.GET".to_owned(), key.clone()]);
        for ((key, values), reply) in
            entries.iter().zip_eq(until_ok(address, &reads.collect_vec()).await)
        {
            let Reply::Array(parts) = reply else { panic!("{key}: {reply:?}") };
            let Reply::Array(mut found) = parts[1].clone() else { panic!("{key}: {parts:?}") };
            // An import that retries after a timeout may write a sibling twice.
            found.dedup();
            assert_eq!(found, values.iter().map(Reply::bulk).collect_vec(), "{key}");
        }
    }
    let reads = (0..HOT_KEYS).map(|key| vec!["GET".to_owned(), format!("r:hot-{key}")]);
    for reply in until_ok(address, &reads.collect_vec()).await {
        let Reply::Bulk(value) = reply else { panic!("{reply:?}") };
        assert!(str::from_utf8(&value).unwrap().parse::<u64>().unwrap() >= round, "{value:?}");
    }
}

fn scan_engine(workspace: &Workspace) {
    let engine = Lsm::open(&workspace.path("c1-1"), Options::default()).unwrap();
    let (start, snapshot, mut records) = (Instant::now(), engine.snapshot(), 0);
    let mut range = snapshot.range(&[]).unwrap();
    while range.pair().is_some() {
        range.advance().unwrap();
        records += 1;
    }
    print("engine scan", records, start, "one replica");
}

#[test]
#[ignore = "slow tier"]
async fn a_backup_under_load_is_restored_into_a_cluster_of_another_size() {
    let keys = std::env::var("SCHISM_TEST_BACKUP_KEYS").map_or(4000, |it| it.parse().unwrap());
    let workspace = Workspace::new();
    let mut lines = BufWriter::new(File::create(workspace.path("lines")).unwrap());
    for (key, values) in (0..keys).map(entry) {
        writeln!(lines, "{}", serde_json::json!({ "key": key, "values": values })).unwrap();
    }
    lines.flush().unwrap();
    let source = Nodes::start(&workspace, 1, 3).await;
    measure(&workspace, &source, "import", "lines", keys).await;
    measure(&workspace, &source, "backup", "idle", keys).await;
    let acknowledged = AtomicU64::new(0);
    let backup = async {
        while acknowledged.load(Relaxed) < 3 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let (start, round) = (Instant::now(), acknowledged.load(Relaxed));
        measure(&workspace, &source, "backup", "under-load", keys).await;
        print("writes meanwhile", (acknowledged.load(Relaxed) - round) * HOT_KEYS, start, "");
        round
    };
    let round = tokio::select! {
        round = backup => round,
        () = overwrite_forever(source.address, &acknowledged) => unreachable!(),
    };
    drop(source);
    scan_engine(&workspace);

    let target = Nodes::start(&workspace, 2, 5).await;
    measure(&workspace, &target, "restore", "under-load", keys).await;
    compare(target.address, keys, round).await;
    measure(&workspace, &target, "export", "restored", keys).await;
    assert_eq!(workspace.read("restored").lines().count() as u64, keys + HOT_KEYS);
}
