//! Measures a whole check of transactions, from the file to the explained verdict: seconds and peak
//! memory.
//!
//! `cargo bench -p checker --bench transactions [TRANSACTIONS…]`: by default 100 000 and a million
//! transactions of four steps by 30 clients, of which 1 % crash. Lists get 32 appends each, and ten are
//! in use at a time. Above a million, only the first two histories are measured. Each run is a separate
//! process; the result is the median of three. With `--keep DIRECTORY` the histories stay there.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

mod database;
mod process;

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::Path;
use std::time::Instant;

use checker::{
    CheckSettings, Event, History, Isolation, Kind, Options, Value, check_all, for_history,
};
use database::{Data, Plan, event};
use process::{JUDGE, Removed, load, median_run, memory};

/// One history of the benchmark.
#[derive(Clone, Copy)]
struct Case {
    name: &'static str,
    plan: Plan,
    has_write_skew: bool,
    is_edn: bool,
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [word, file] = &arguments[..]
        && word == JUDGE
    {
        return judge(Path::new(file));
    }
    let kept = arguments.iter().skip_while(|word| *word != "--keep").nth(1).map(Path::new);
    let sizes: Vec<usize> = arguments.iter().filter_map(|word| word.parse().ok()).collect();
    println!("machine load {}", load());
    println!(
        "transactions  history                       MB  seconds  (reading)  memory, MB  verdict"
    );
    for transactions in if sizes.is_empty() { vec![100_000, 1_000_000] } else { sizes } {
        let most = if transactions > 1_000_000 { 2 } else { usize::MAX };
        cases(transactions).into_iter().take(most).for_each(|case| report(case, kept));
    }
    println!("machine load {}", load());
}

fn cases(transactions: usize) -> Vec<Case> {
    let plan = Plan { transactions, ..Plan::default() };
    let case = |name, plan| Case { name, plan, has_write_skew: false, is_edn: false };
    let (snapshots, registers) = (
        Plan { isolation: Isolation::Snapshot, keys: 100, ..plan },
        Plan { data: Data::Registers, ..plan },
    );
    vec![
        case("lists", plan),
        Case { has_write_skew: true, ..case("lists, one anomaly", plan) },
        Case { is_edn: true, ..case("lists in EDN", plan) },
        case("lists, snapshots", snapshots),
        case("lists, read committed", Plan { isolation: Isolation::ReadCommitted, ..plan }),
        case("registers", registers),
        case("registers, snapshots", Plan { data: Data::Registers, ..snapshots }),
        case("registers, stale reads", Plan { lag: 50, ..registers }),
        case("registers with versions", Plan { data: Data::VersionedRegisters, ..plan }),
    ]
}

fn report(case: Case, kept: Option<&Path>) {
    let file = Removed::new();
    let mut out = BufWriter::new(File::create(&file.0).unwrap());
    let mut lines = 0;
    case.plan.generate(|next| {
        lines += 1;
        let is_due = case.has_write_skew && lines == case.plan.transactions;
        for event in is_due.then(|| write_skew(next.time)).into_iter().flatten().chain([next]) {
            let json = serde_json::to_string(&event).unwrap();
            writeln!(out, "{}", if case.is_edn { edn(&json) } else { json }).unwrap();
        }
    });
    // Otherwise the kernel writes the file to the disk during the measurement.
    out.into_inner().unwrap().sync_all().unwrap();
    let (Case { name, plan, .. }, megabytes) = (case, file.megabytes());
    let [seconds, reading, memory, verdict] = median_run(&file.0);
    let size = plan.transactions;
    println!(
        "{size:>12}  {name:<26} {megabytes:>5} {seconds:>8}  {reading:>9}  {memory:>10}  {verdict}"
    );
    if let Some(directory) = kept {
        std::fs::copy(&file.0, directory.join(format!("{size} {name}"))).unwrap();
    }
}

/// Returns the events of two transactions that miss each other's appends.
fn write_skew(time: u64) -> Vec<Event> {
    let step = |name: &str, key: u32, value| {
        vec![Value::Text(name.into()), Value::Int(-i64::from(key)), value]
    };
    let of = |kind, own: u32| {
        let steps = vec![step("r", 3 - own, Value::Nil), step("append", own, Value::Int(1))];
        event(time, u32::MAX - own, kind, steps)
    };
    vec![of(Kind::Invoke, 1), of(Kind::Invoke, 2), of(Kind::Ok, 1), of(Kind::Ok, 2)]
}

/// Rewrites an event of the benchmark as Jepsen prints it. All its texts are names.
fn edn(json: &str) -> String {
    let text =
        json.replace("\":", " ").replace(",\"", ", :").replace("{\"", "{:").replace("[\"", "[:");
    text.replace(" \"", " :")
        .replace('"', "")
        .replace(',', " ")
        .replace("  :", ", :")
        .replace("null", "nil")
}

/// Checks `file` as `schism check` does without options, and prints the cost.
fn judge(file: &Path) {
    let started = Instant::now();
    let history =
        History::read(BufReader::new(File::open(file).unwrap()), &Options::default()).unwrap();
    let reading = started.elapsed().as_secs_f64();
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let finding = check_all(&history, &for_history(&history, &terms)).pop().unwrap();
    let seconds = started.elapsed().as_secs_f64();
    let anomaly = finding.anomalies.first().map_or("", |anomaly| &anomaly.name);
    let levels: String = finding.levels.iter().map(|it| it.verdict.to_string().remove(0)).collect();
    println!("{seconds:.3} {reading:.3} {} {} {levels} {anomaly}", memory(), finding.verdict());
}
