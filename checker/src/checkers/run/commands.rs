//! Checks that every program of a test template ended well.
//!
//! The programs judge the store themselves. Each run of one is an operation:
//!
//! ```text
//! invoke run commands:parallel_driver_transfer
//! fail   run commands:parallel_driver_transfer   exit status: 1: the sum of all accounts is 90
//! ```

use std::collections::BTreeSet;

use crate::AnomalyKind;
use crate::event::Function;
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::count;
use crate::history::History;
use crate::operation::{Operation, Outcome};

/// Checks that every program of a test template ended well.
#[derive(Clone, Copy, Debug, Default)]
pub struct Commands;

impl Checker for Commands {
    fn name(&self) -> &'static str {
        "commands"
    }

    fn check(&self, history: &History) -> Finding {
        let is_run = |operation: &&Operation| {
            matches!(&operation.f, Function::Other(f) if f == "run")
                && operation.key.as_deref().is_some_and(|key| key.starts_with("commands:"))
        };
        let runs: Vec<&Operation> = history.operations().iter().filter(is_run).collect();
        let failed = runs.iter().filter(|run| run.outcome == Outcome::Fail);
        let anomalies: Vec<Anomaly> = failed.map(|run| anomaly(run)).collect();
        let ended = runs.iter().filter(|run| run.outcome != Outcome::Info).count();
        let programs: BTreeSet<_> = runs.iter().map(|run| program(run)).collect();
        let mut unfinished = programs.clone();
        for run in runs.iter().filter(|run| run.outcome != Outcome::Info) {
            unfinished.remove(program(run));
        }
        let result = match (anomalies.len(), ended) {
            (0, 0) => Reason::CommandUnfinished.unknown("none finished"),
            (0, _) if !unfinished.is_empty() => {
                let last = runs.iter().rfind(|run| unfinished.contains(program(run)));
                let reason = last.and_then(|run| run.error.as_deref());
                let names = Vec::from_iter(unfinished).join(", ");
                let how = match reason.filter(|it| !it.starts_with("stopped after")) {
                    Some(reason) => format!("{names} gave no result: {reason}"),
                    None => format!("{names} never finished within the template's `seconds`"),
                };
                Reason::CommandUnfinished.unknown(how)
            }
            (0, _) if ended == runs.len() => Ok("all succeeded".to_owned()),
            (0, _) => Ok(format!("{ended} succeeded, and no other finished in time")),
            (failed, _) => Ok(format!("{failed} failed")),
        };
        let (all, of) = (count(runs.len(), "run"), count(programs.len(), "program"));
        let sums = format!("{all} of {of}: ");
        let result = result.map(|how| format!("{sums}{how}")).map_err(|why| why.preceded_by(&sums));
        Finding::of(self.name(), result).with_anomalies(anomalies)
    }
}

fn program(run: &Operation) -> &str {
    run.key.as_deref().and_then(|key| key.split_once(':')).map_or("", |(_, name)| name)
}

fn anomaly(run: &Operation) -> Anomaly {
    let name = program(run);
    let error = run.error.as_deref().unwrap_or("no output");
    Anomaly::new(
        AnomalyKind::FailedTestCommand,
        Some(name.to_owned()),
        vec![run.clone()],
        format!("The program {name} ended with {error}"),
    )
}
