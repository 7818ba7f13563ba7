//! Checks one file in a process of its own, and measures its CPU time and memory.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use checker::{CheckSettings, Finding, History, Options, Property, Value, Verdict};

use crate::report::Cost;

/// The first argument of the process.
pub(crate) const CHECK: &str = "check";

/// The CPU seconds after which searches are stopped. After twice as many, the process gives up.
const TIME_BUDGET: f64 = 5.0;

/// Starts a process that checks `file`.
pub(crate) fn measure(check: &str, file: &Path) -> Cost {
    let mut command = Command::new(std::env::current_exe().unwrap());
    let output = command.args([CHECK, check]).arg(file).output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let line = stdout.lines().last().unwrap_or_else(|| panic!("{command:?} failed: {stderr}"));
    serde_json::from_str(line).unwrap()
}

/// Checks `file` as `schism check --initial nil` does. Prints the findings, and last the [`Cost`].
pub(crate) fn run(check: &str, file: &Path) {
    let (stop, baseline) = (Arc::new(AtomicBool::new(false)), peak_megabytes());
    let print_cost = move |verdict, reason: String| {
        let (seconds, megabytes) = (cpu_seconds(), peak_megabytes() - baseline);
        println!("{}", serde_json::json!(Cost { verdict, reason, seconds, megabytes }));
    };
    let mut terms = CheckSettings::default();
    terms.budget.stop = Some(stop.clone());
    std::thread::spawn(move || {
        while cpu_seconds() < 2.0 * TIME_BUDGET {
            stop.store(cpu_seconds() > TIME_BUDGET, Ordering::Relaxed);
            std::thread::sleep(Duration::from_millis(100));
        }
        print_cost(Verdict::Unknown, "ignores the time budget".to_owned());
        std::process::exit(0);
    });
    let reader = BufReader::new(File::open(file).unwrap());
    let history = History::read(reader, &Options::default()).unwrap();
    let history = history.with_standard_operations().starting_with(&Value::Nil);
    terms.model = check.strip_prefix("model:").map(|name| name.parse().unwrap());
    let checkers = if check == "inferred" || terms.model.is_some() {
        checker::for_history(&history, &terms)
    } else {
        let properties = check.split(',').map(|name| name.parse::<Property>().unwrap());
        properties.map(|it| it.applied_to(&history).checker(&terms)).collect()
    };
    let findings = checker::check_all(&history, &checkers);
    for finding in &findings {
        println!("{}: {}: {}", finding.checker, finding.verdict(), finding.summary);
    }
    let reason = findings.iter().find_map(|it| it.undecided.first());
    let reason = reason.map_or_default(|it| format!("{}: {}", it.reason, it.detail));
    print_cost(Verdict::worst(findings.iter().map(Finding::verdict)), reason);
}

/// Returns the CPU time of all threads of this process.
fn cpu_seconds() -> f64 {
    let threads = std::fs::read_dir("/proc/self/task").unwrap();
    let nanoseconds = threads.filter_map(|thread| {
        let stat = std::fs::read_to_string(thread.ok()?.path().join("schedstat")).ok()?;
        stat.split(' ').next()?.parse::<f64>().ok()
    });
    nanoseconds.sum::<f64>() / 1e9
}

fn peak_megabytes() -> f64 {
    crate::process::kilobytes_of(std::process::id()).unwrap() as f64 / 1e3
}
