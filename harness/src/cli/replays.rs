//! `schism replay --times`: counts in how many runs of a plan each anomaly appears.

use std::collections::BTreeMap;
use std::path::Path;

use checker::{Finding, Verdict};
use results::RunDirectory;

use super::{Failure, exit_code, print_error, say};
use crate::trials;
use crate::trials::{Kind, Outcome};

/// Options for repeated runs of a plan.
#[derive(Clone, Debug)]
pub(super) struct Replays {
    pub(super) times: usize,
    pub(super) jobs: usize,
    /// Further options for the command line of each run.
    pub(super) words: String,
}

/// Runs the plan in the file `plan` repeatedly, and prints how often each anomaly appeared, also if a signal ends the
/// runs early. Returns the exit code of the worst verdict.
pub(super) fn replays(plan: &Path, runs: &Path, how: &Replays) -> Result<u8, Failure> {
    let program = std::env::current_exe().map_err(Failure::harness)?;
    let runs = trials::home(&runs.join("replays"));
    let mut words = vec!["replay".to_owned(), plan.display().to_string()];
    words.extend(how.words.split_whitespace().map(str::to_owned));
    let mut outcomes = Vec::new();
    let done = trials::repeat(&program, &words, &runs, (how.times, how.jobs), |outcome| {
        outcomes.push(outcome);
        if outcomes.len() < how.times {
            print_error(&format!("{} of {} runs done", outcomes.len(), how.times));
        }
    });
    if !outcomes.is_empty() {
        if done.is_err() {
            say(&format!("Interrupted after {} of {} runs.", outcomes.len(), how.times))?;
        }
        say(&told(&outcomes, &found_before(plan)))?;
        say(&format!("\nThe runs are in {}", runs.display()))?;
    }
    let verdict = Verdict::worst(outcomes.iter().map(|outcome| outcome.verdict));
    match done {
        // A violation counts, whatever the other runs would have shown.
        Err(error) if verdict != Verdict::Invalid => Err(Failure::harness(error)),
        _ => Ok(exit_code(verdict)),
    }
}

/// Returns the anomalies that the original run found, if `plan` is in a run directory.
fn found_before(plan: &Path) -> Vec<Kind> {
    let run = plan.parent().and_then(|home| RunDirectory::open(home).ok());
    let findings = run.and_then(|run| trials::read::<Vec<Finding>>(&run.findings()).ok());
    trials::kinds(&findings.unwrap_or_default())
}

/// Formats the number of runs by verdict, and a line for each anomaly with its number of runs. Anomalies in `before`,
/// which the original run found, are listed even if none of these runs shows them.
fn told(outcomes: &[Outcome], before: &[Kind]) -> String {
    let times = outcomes.len();
    let verdicts = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid].map(|verdict| {
        (verdict, outcomes.iter().filter(|outcome| outcome.verdict == verdict).count())
    });
    let verdicts = verdicts.iter().filter(|(_, count)| *count > 0);
    let verdicts: Vec<String> =
        verdicts.map(|(verdict, count)| format!("{count} {verdict}")).collect();
    let mut counts: BTreeMap<Kind, usize> = before.iter().map(|kind| (kind.clone(), 0)).collect();
    for kind in outcomes.iter().flat_map(|outcome| trials::kinds(&outcome.findings)) {
        *counts.entry(kind).or_default() += 1;
    }
    let mut lines = vec![format!("{times} runs: {}", verdicts.join(", "))];
    lines.extend(counts.iter().map(|(kind, count)| {
        let known = match (before.contains(kind), count) {
            (false, _) => "",
            (true, 0) => ", unlike the original run",
            (true, _) => ", as in the original run",
        };
        format!("  {count} of {times}  {kind}{known}")
    }));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use checker::Anomaly;

    use super::*;

    #[test]
    fn each_anomaly_is_counted_once_a_run_and_those_that_never_came_back_are_named() {
        let anomaly = |name: &str| Anomaly {
            name: name.to_owned(),
            key: None,
            witness: Vec::new(),
            because: String::new(),
            cycle: Vec::new(),
        };
        let outcome = |names: &[&str]| {
            let verdict = if names.is_empty() { Verdict::Valid } else { Verdict::Invalid };
            let anomalies = names.iter().map(|name| anomaly(name)).collect();
            let (checker, summary) = ("linearizability".to_owned(), String::new());
            let finding = Finding {
                checker,
                keyspace: None,
                verdict,
                summary,
                anomalies,
                levels: Vec::new(),
            };
            Outcome {
                verdict,
                findings: vec![finding],
                operations: 0,
                took: Duration::ZERO,
                directory: "run".into(),
            }
        };
        let kind = |name: &str| Kind { checker: "linearizability".into(), anomaly: name.into() };
        let outcomes =
            [outcome(&["stale read", "stale read"]), outcome(&[]), outcome(&["stale read"])];
        insta::assert_snapshot!(told(&outcomes, &[kind("stale read"), kind("lost write")]), @r"
        3 runs: 2 invalid, 1 valid
          0 of 3  lost write (linearizability), unlike the original run
          2 of 3  stale read (linearizability), as in the original run
        ");
    }
}
