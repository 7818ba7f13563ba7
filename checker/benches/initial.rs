//! Measures what an unknown initial value costs: `schism check` beside `schism check --initial nil`.
//!
//! `cargo bench -p checker --bench initial [OPERATIONS]`: by default a million operations in EDN on one
//! register, by 100 clients of which 5 % crash, with a stale read. Prints the median CPU time of five
//! alternating runs, from the text to the verdict.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]

mod generate;

use checker::{CheckSettings, History, Keys, Options, Verdict, check_all, for_history, write_edn};
use generate::Plan;

const RUNS: usize = 5;

fn main() {
    let operations = std::env::args().find_map(|it| it.parse().ok()).unwrap_or(1_000_000);
    let plan = Plan { operations, clients: 100, crashed: 50, stale: true, ..Plan::default() };
    let history = History::from_events(plan.events()).expect("the events are well-formed");
    let mut edn = Vec::new();
    write_edn(&history, Keys::Field, &mut edn).expect("writing to memory does not fail");
    let runs = [(); RUNS].map(|()| [true, false].map(|is_unknown| seconds(&edn, is_unknown)));
    let [default, nil] = [0, 1].map(|column| {
        let mut times = runs.map(|pair| pair[column]);
        times.sort_by(f64::total_cmp);
        times[RUNS / 2]
    });
    println!("default {default:.2} s, --initial nil {nil:.2} s, ratio {:.2}", default / nil);
}

fn seconds(edn: &[u8], is_initial_unknown: bool) -> f64 {
    let before = cpu_seconds();
    let history = History::read(edn, &Options::default()).expect("it is a history");
    let terms = CheckSettings { is_initial_unknown, ..CheckSettings::default() };
    let findings = check_all(&history, &for_history(&history, &terms));
    assert_eq!(Verdict::worst(findings.iter().map(checker::Finding::verdict)), Verdict::Invalid);
    cpu_seconds() - before
}

/// Returns the user and system time of this process, which Linux counts in hundredths of a second.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("Linux provides it");
    let ticks = stat.split(' ').skip(13).take(2).filter_map(|it| it.parse::<f64>().ok());
    ticks.sum::<f64>() / 100.0
}
