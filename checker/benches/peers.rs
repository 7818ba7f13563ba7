//! Compares checks of FIFO queues with fastlin and of a causal store with AWDIT, and times a counter.
//!
//! `cargo bench -p checker --bench peers -- [fastlin=PATH] [awdit=PATH]`. Without a peer's path, only
//! schism is measured. Each check is a process of its own, and is repeated. The columns are the shortest
//! wall time, the mean CPU time, and the shortest wall time after parsing.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

mod cpu_time;
#[expect(dead_code, reason = "this benchmark measures processes from outside")]
mod process;
mod simulator;

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::process::Command;
use std::time::{Duration, Instant};

use checker::{
    CheckSettings, Event, Function, History, Operation, Options, Property, Value, Verdict,
};
use cpu_time::cpu_of_children;
use process::{JUDGE, Removed, load};
use simulator::{CausalStore, Counter, Queue, Workload, items};

/// Stands for a check without `-p`.
const INFERRED: &str = "inferred";

const MIN_RUNS: u32 = 3;

/// How long a check is repeated at least, because CPU time has a resolution of 10 ms.
const MIN_DURATION: Duration = Duration::from_secs(1);

/// The cost of one check.
struct Cost {
    wall_seconds: f64,
    cpu_seconds: f64,
    /// The time after parsing.
    check_seconds: f64,
    verdict: Verdict,
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [word, property, file] = &arguments[..]
        && word == JUDGE
    {
        return check(property, file);
    }
    let peer = |prefix| arguments.iter().find_map(|it| it.strip_prefix(prefix));
    println!("machine load {:<24} wall, s   CPU, s check, s  verdict; ratios to the peer", load());
    for operations in [1_000, 1_000_000] {
        compare_queue(operations, peer("fastlin="));
    }
    time_counter();
    for transactions in [2_000, 20_000, 200_000] {
        compare_causal_store(transactions, peer("awdit="));
    }
}

fn compare_queue(operations: i64, fastlin: Option<&str>) {
    println!("FIFO queue, {operations} operations");
    let workload = Workload { seed: 1, operations, clients: 10, timeouts: 0.0 };
    let events = workload.run(Queue::default());
    let peer = fastlin.map(|path| {
        let history = History::from_events(events.clone()).unwrap();
        let lines = history.operations().iter().map(fastlin_line);
        let file = write(std::iter::once("# queue".to_owned()).chain(lines));
        measure(Command::new(path).arg("-tx").arg(&file.0)).report("fastlin", None)
    });
    schism("linearizability", &write_json(&events)).report("schism", peer.as_ref());
    let mut events = Workload { timeouts: 0.02, ..workload }.run(Queue::default());
    schism("linearizability", &write_json(&events)).report("schism, 2 % timeouts", peer.as_ref());
    let mut deliveries =
        events.iter_mut().filter(|it| it.f == Function::Dequeue && !it.value.is_nil());
    deliveries.next_back().unwrap().value = deliveries.next().unwrap().value.clone();
    schism("linearizability", &write_json(&events))
        .report("schism, also a duplicate", peer.as_ref());
}

fn time_counter() {
    let workload = Workload { seed: 1, operations: 2_000, clients: 10, timeouts: 0.075 };
    let events = workload.run(Counter::default());
    let adds = events.iter().filter(|it| it.f == Function::Add && it.kind == checker::Kind::Info);
    println!("counter, {} operations, {} indeterminate adds", workload.operations, adds.count());
    schism(INFERRED, &write_json(&events)).report("schism", None);
}

fn compare_causal_store(transactions: i64, awdit: Option<&str>) {
    let workload = Workload { seed: 1, operations: transactions, clients: 20, timeouts: 0.0 };
    let events = workload.run(CausalStore::new(workload.clients));
    let history = History::from_events(events.clone()).unwrap();
    let mut operations: Vec<&Operation> = history.operations().iter().collect();
    let compare = |layout, operations: &[&Operation]| {
        println!("causal store, {transactions} transactions {layout}");
        let file = write(operations.iter().copied().flat_map(plume_lines));
        let peer = awdit.map(|path| {
            measure(Command::new(path).args(["check", "-i", "causal"]).arg(&file.0))
                .report("AWDIT", None)
        });
        schism("strong-session-causal", &file).report("schism", peer.as_ref());
        peer
    };
    let peer = compare("in order of invocation", &operations);
    schism("strong-session-causal", &write_json(&events))
        .report("schism, from JSON", peer.as_ref());
    operations.sort_by_key(|it| it.process);
    compare("grouped by session", &operations);
}

fn fastlin_line(operation: &Operation) -> String {
    let method = if operation.f == Function::Enqueue { "enq" } else { "deq" };
    let value = if let Some(Value::Int(value)) = operation.reply() { *value } else { -1 };
    format!("{method} {value} {} {}", operation.invoked + 1, operation.completed.unwrap() + 1)
}

fn plume_lines(txn: &Operation) -> impl Iterator<Item = String> {
    items(txn.reply().unwrap()).iter().map(|step| {
        let [Value::Text(action), key, value] = items(step) else { panic!("no step: {step}") };
        let value = if let Value::Int(value) = value { *value } else { 0 };
        format!("{action}({key},{value},{},{})", txn.process, txn.invoked)
    })
}

fn write_json(events: &[Event]) -> Removed {
    write(events.iter().map(|event| serde_json::to_string(event).unwrap()))
}

fn write(lines: impl Iterator<Item = String>) -> Removed {
    let file = Removed::new();
    let mut out = BufWriter::new(File::create(&file.0).unwrap());
    lines.for_each(|line| writeln!(out, "{line}").unwrap());
    out.into_inner().unwrap().sync_all().unwrap();
    file
}

fn schism(property: &str, file: &Removed) -> Cost {
    measure(Command::new(std::env::current_exe().unwrap()).args([JUDGE, property]).arg(&file.0))
}

/// Runs `command`, which prints a verdict, and last the time after parsing.
fn measure(command: &mut Command) -> Cost {
    let (first_start, cpu_before, mut runs) = (Instant::now(), cpu_of_children(), 0);
    let (mut wall_seconds, mut check_seconds, mut verdict) = (f64::MAX, f64::MAX, Verdict::Unknown);
    while runs < MIN_RUNS || first_start.elapsed() < MIN_DURATION {
        let (start, output) = (Instant::now(), command.output().unwrap());
        wall_seconds = wall_seconds.min(start.elapsed().as_secs_f64());
        assert!(output.status.success(), "{command:?}: {output:?}");
        let output = String::from_utf8(output.stdout).unwrap();
        let mut words = output.split_whitespace();
        check_seconds = check_seconds.min(parse_seconds(words.next_back().unwrap()));
        verdict = words.find_map(parse_verdict).unwrap_or(Verdict::Unknown);
        runs += 1;
    }
    let cpu_seconds = (cpu_of_children() - cpu_before) / f64::from(runs);
    Cost { wall_seconds, cpu_seconds, check_seconds, verdict }
}

fn parse_seconds(word: &str) -> f64 {
    let unit = if word.ends_with("ms") { 1e-3 } else { 1.0 };
    word.trim_end_matches("ms").parse::<f64>().unwrap() * unit
}

/// Parses a verdict of schism, fastlin or AWDIT.
fn parse_verdict(word: &str) -> Option<Verdict> {
    match word {
        "valid" | "1" | "Consistent." => Some(Verdict::Valid),
        "invalid" | "0" | "Inconsistent." => Some(Verdict::Invalid),
        _ => None,
    }
}

impl Cost {
    fn columns(&self) -> [f64; 3] {
        [self.wall_seconds, self.cpu_seconds, self.check_seconds]
    }

    fn report(self, name: &str, peer: Option<&Cost>) -> Cost {
        let pairs = self.columns().into_iter().zip(peer.into_iter().flat_map(Cost::columns));
        let ratios: Vec<String> = pairs.map(|(own, peer)| format!("{:>5.2}", own / peer)).collect();
        let seconds = self.columns().map(|it| format!("{it:>9.4}")).concat();
        println!("  {name:<34}{seconds}  {:<8}{}", self.verdict.to_string(), ratios.join(" "));
        self
    }
}

/// Checks `file` as `schism check` does, and prints the verdict and the seconds after parsing.
fn check(property: &str, file: &str) {
    let history =
        History::read(BufReader::new(File::open(file).unwrap()), &Options::default()).unwrap();
    let (start, terms) =
        (Instant::now(), CheckSettings { is_initial_unknown: true, ..CheckSettings::default() });
    let checkers = match property {
        INFERRED => checker::for_history(&history, &terms),
        _ => vec![property.parse::<Property>().unwrap().checker(&terms)],
    };
    let findings = checker::check_all(&history, &checkers);
    let verdict = Verdict::worst(findings.iter().map(checker::Finding::verdict));
    println!("{verdict} {}", start.elapsed().as_secs_f64());
}
