//! Measures a whole check, from JSON lines on disk to the verdict with its witness: seconds and
//! peak memory.
//!
//! `cargo bench -p checker --bench check [OPERATIONS]`: by default a million operations on one
//! register with unique values, by 5, 25 and 100 clients, of which 0, 1 and 5 % crash; once valid,
//! and once with a stale read in the middle; then ten times as many. Each run is a separate
//! process, so that its memory can be measured; the result is the median of three.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]

mod generate;
mod process;

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::Path;
use std::time::Instant;

use checker::model::ModelName;
use checker::{Checker, History, Linearizability, Options, Verdict};
use generate::Plan;
use process::{JUDGE, Removed, load, median_run, memory};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match &arguments[..] {
        [word, file] if word == JUDGE => judge(Path::new(file)),
        arguments => compare(arguments.iter().find_map(|word| word.parse().ok())),
    }
}

fn compare(operations: Option<usize>) {
    let operations = operations.unwrap_or(1_000_000);
    println!("machine load {}", load());
    println!("operations clients crashed   MB  verdict   seconds  (reading)  memory, MB");
    for clients in [5, 25, 100] {
        for crashed in [0, 10, 50] {
            for stale in [false, true] {
                report(Plan { operations, clients, crashed, stale, ..Plan::default() });
            }
        }
    }
    let operations = operations * 10;
    report(Plan { operations, clients: 25, crashed: 10, stale: true, ..Plan::default() });
    println!("machine load {}", load());
}

/// Writes the history of `plan`, and checks it several times, each time in a separate process.
fn report(plan: Plan) {
    let file = Removed::new();
    let mut out = BufWriter::new(File::create(&file.0).expect("a temporary file can be created"));
    plan.write(&mut out).and_then(|()| out.flush()).expect("a history can be written");
    drop(out);
    let megabytes = file.megabytes();
    let [seconds, reading, memory, verdict] = median_run(&file.0);
    let Plan { operations, clients, crashed, .. } = plan;
    let crashed = f64::from(crashed) / 10.0;
    println!(
        "{operations:>10} {clients:>7} {crashed:>5} % {megabytes:>5}  {verdict:<8} {seconds:>8}  {reading:>9}  {memory:>10}"
    );
}

/// Checks `file` and prints the cost.
fn judge(file: &Path) {
    let started = Instant::now();
    let reader = BufReader::new(File::open(file).expect("it was written"));
    let history = History::read(reader, &Options::default()).expect("it is a history");
    let reading = started.elapsed().as_secs_f64();
    let judge = Linearizability::of(ModelName::Register, checker::Keyspace::all());
    let finding = judge.check(&history);
    let witness = finding.anomalies.first().map_or(0, |anomaly| anomaly.witness.len());
    let seconds = started.elapsed().as_secs_f64();
    let verdict = match finding.verdict() {
        Verdict::Invalid => format!("invalid,{witness}"),
        verdict => verdict.to_string(),
    };
    println!("{seconds:.3} {reading:.3} {} {verdict}", memory());
}
