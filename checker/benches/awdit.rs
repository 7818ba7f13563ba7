//! Compares checks of weak isolation levels with AWDIT, on the same files in Plume's text format.
//!
//! `cargo bench -p checker --bench awdit -- [PATH/TO/awdit] [TRANSACTIONS]`: by default a million serial
//! transactions of four steps on 10,000 registers by 30 sessions, once in their order and once grouped by
//! session. Each check is a process of its own. Without a path, only schism is measured.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

mod cpu_time;
#[expect(dead_code, reason = "this benchmark measures processes from outside")]
mod process;

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use checker::{CheckSettings, History, Options, Property};
use cpu_time::cpu_of_children;
use process::{JUDGE, Removed, load, memory_of};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

const KEYS: usize = 10_000;
const SESSIONS: u32 = 30;

/// Each level of AWDIT with those of schism. The last of them is the equivalent one.
const LEVELS: [(&str, &[&str]); 2] = [
    ("read-committed", &["read-committed", "strong-session-monotonic-atomic-view"]),
    ("causal", &["strong-session-causal"]),
];

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|it| it != "--bench").collect();
    if let [word, level, file] = &arguments[..]
        && word == JUDGE
    {
        return check(level, Path::new(file));
    }
    let transactions = arguments.iter().find_map(|it| it.parse().ok()).unwrap_or(1_000_000);
    let peer = arguments.iter().find(|it| it.parse::<u32>().is_err());
    let (own, file) = (std::env::current_exe().unwrap(), Removed::new());
    for (layout, is_grouped) in [("in serial order", false), ("grouped by session", true)] {
        generate(&file.0, transactions, is_grouped);
        println!(
            "{transactions} transactions {layout}, {} MB; machine load {}",
            file.megabytes(),
            load()
        );
        println!("{:<46} wall, s  CPU, s      MB  (of AWDIT's)", "");
        for (of_peer, levels) in LEVELS {
            let reference = peer.map(|peer| {
                measure(
                    Command::new(peer).args(["check", "-i", of_peer]).arg(&file.0),
                    "Consistent.",
                )
            });
            if let Some(cost) = reference {
                report(&format!("AWDIT {of_peer}"), cost, None);
            }
            for level in levels {
                let cost = measure(Command::new(&own).args([JUDGE, level]).arg(&file.0), "valid");
                report(&format!("schism {level}"), cost, reference);
            }
        }
    }
}

fn generate(file: &Path, transactions: u32, is_grouped: bool) {
    let (mut rng, mut values, mut steps) =
        (ChaCha8Rng::seed_from_u64(1), vec![0_u32; KEYS], Vec::new());
    for txn in 0..transactions {
        let session = rng.random_range(0..SESSIONS);
        for _ in 0..4 {
            let (key, is_write) = (rng.random_range(0..KEYS), rng.random::<bool>());
            values[key] += u32::from(is_write);
            steps.push((session, txn, if is_write { 'w' } else { 'r' }, key, values[key]));
        }
    }
    if is_grouped {
        steps.sort_by_key(|(session, ..)| *session);
    }
    let mut out = BufWriter::new(File::create(file).unwrap());
    for (session, txn, action, key, value) in steps {
        writeln!(out, "{action}({key},{value},{session},{txn})").unwrap();
    }
    out.into_inner().unwrap().sync_all().unwrap();
}

/// Runs `command`, which must print the line `verdict`. Returns wall and CPU seconds, and peak megabytes.
fn measure(command: &mut Command, verdict: &str) -> [f64; 3] {
    let (started, cpu, mut peak) = (Instant::now(), cpu_of_children(), 0);
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    while child.try_wait().unwrap().is_none() {
        peak = memory_of(child.id()).unwrap_or(peak);
        std::thread::sleep(Duration::from_millis(2));
    }
    let output = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    assert!(output.lines().any(|line| line == verdict), "{command:?}: {output}");
    [started.elapsed().as_secs_f64(), cpu_of_children() - cpu, peak as f64]
}

fn report(name: &str, [wall, cpu, memory]: [f64; 3], reference: Option<[f64; 3]>) {
    let ratios = reference
        .map(|it| format!("  {:.2} {:.2} {:.2}", wall / it[0], cpu / it[1], memory / it[2]));
    println!("  {name:<44} {wall:>7.2} {cpu:>7.2} {memory:>7.0}{}", ratios.unwrap_or_default());
}

/// Checks `file` as `schism check -p LEVEL` does, and prints the verdict.
fn check(level: &str, file: &Path) {
    let history =
        History::read(BufReader::new(File::open(file).unwrap()), &Options::default()).unwrap();
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    println!("{}", level.parse::<Property>().unwrap().checker(&terms).check(&history).verdict());
}
