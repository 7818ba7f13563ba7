//! Combines the results for a whole store into one finding: a verdict, one summary, the anomalies
//! in order.

use crate::algorithms::orders::registers::Registers;
use crate::finding::{Anomaly, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{count, of_key};
use crate::keyspace::Keyspace;
use crate::search::Spent;

/// A summary gives at most this many reasons, and counts the others.
const NAMED: usize = 3;

/// Returns why the verdict is unknown after a traversal of the causal order has stopped early.
pub(crate) fn gave_up(spent: Spent) -> Undecided {
    spent.reason().because(format!("the graph traversal gave up {spent}"))
}

/// The results for a store so far.
pub(crate) struct Ruling {
    judged: usize,
    sums: String,
    open: Vec<Undecided>,
    anomalies: Vec<Anomaly>,
    notes: Vec<String>,
}

impl Ruling {
    /// Starts with the reasons why parts of `registers` cannot be checked.
    pub(crate) fn of(registers: &Registers<'_>) -> Ruling {
        let sessions = count(registers.sessions.len(), "session");
        let (keys, steps) = (registers.keys.len(), registers.steps.len());
        let sums = format!("{}, {sessions}, {}", count(keys, "key"), count(steps, "operation"));
        let unjudged = registers.unjudged.iter();
        let open = unjudged
            .map(|(key, why)| why.reason.because(of_key(registers.name(*key), &why.detail)))
            .collect();
        Ruling { judged: steps, sums, open, anomalies: Vec::new(), notes: Vec::new() }
    }

    /// Adds violations.
    pub(crate) fn broken(&mut self, anomalies: Vec<Anomaly>) {
        self.anomalies.extend(anomalies);
    }

    /// Adds a reason why something could not be checked.
    pub(crate) fn open(&mut self, why: Undecided) {
        self.open.push(why);
    }

    /// Adds a remark to the summary.
    pub(crate) fn note(&mut self, what: String) {
        self.notes.push(what);
    }

    /// Whether a violation was found.
    pub(crate) fn is_broken(&self) -> bool {
        !self.anomalies.is_empty()
    }

    /// Returns the finding of `checker`. The summary uses `good` for a store that kept the promise.
    pub(crate) fn finding(mut self, checker: &str, keyspace: &Keyspace, good: &str) -> Finding {
        // Earliest first, by the last line of the witness: that is where the violation became
        // certain.
        self.anomalies.sort_by_key(|anomaly| {
            let lines = anomaly.witness.iter().map(|operation| operation.completed);
            (lines.max().flatten(), anomaly.key.clone())
        });
        let is_empty = !self.is_broken() && self.judged == 0 && self.open.is_empty();
        let result = if self.is_broken() {
            format!("not {good} ({})", self.names())
        } else if self.judged == 0 {
            "nothing was checked".to_owned()
        } else if self.open.is_empty() {
            good.to_owned()
        } else {
            format!("no violation found, but not proven {good}")
        };
        let mut parts = vec![result];
        parts.append(&mut self.notes);
        if !self.open.is_empty() {
            let more = if self.open.len() > NAMED { "; …" } else { "" };
            let first: Vec<_> = self.open.iter().take(NAMED).map(|it| it.detail.as_str()).collect();
            parts.push(format!("unknown: {}{more}", first.join("; ")));
        }
        Finding::new(checker, format!("{}: {}", self.sums, parts.join("; ")))
            .with_undecided(self.open)
            .with_undecided(
                is_empty.then(|| Reason::NothingSucceeded.because("nothing was checked")),
            )
            .in_keyspace(keyspace)
            .with_anomalies(self.anomalies)
    }

    /// Returns the distinct names of the anomalies, earliest first.
    fn names(&self) -> String {
        let mut names: Vec<&str> = Vec::new();
        for anomaly in &self.anomalies {
            if !names.contains(&anomaly.name.as_str()) {
                names.push(&anomaly.name);
            }
        }
        names.join(", ")
    }
}
