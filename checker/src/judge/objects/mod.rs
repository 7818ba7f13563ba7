//! Checkers of logs, watches, queues, counters and leased locks. None searches for an order, so their cost does not
//! depend on concurrency or on indeterminate operations.

pub(crate) mod counter;
pub(crate) mod lock;
pub(crate) mod log;
pub(crate) mod queue;
pub(crate) mod watch;

use std::collections::BTreeMap;

use hashbrown::HashMap;

use crate::finding::{Anomaly, Checker, Finding};
use crate::histories::prose::{LabelledOperations, phrase, steps};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, OfKey};
use crate::promise::Promise;
use crate::verdict::tally::{Judgement, Tally};

/// Checks the operations of one key. An error is the reason why the key is undecided.
pub(crate) type CheckKey = fn(&mut Report<'_>, &[&Entry]) -> Result<(), String>;

/// Checks one property on each key separately.
pub(crate) struct PerKey(pub(crate) Promise, pub(crate) Keyspace, pub(crate) CheckKey);

impl Checker for PerKey {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn check(&self, history: &History) -> Finding {
        let (ledger, blank) = (history.ledger(), Report::new(history));
        let check = |of: OfKey| {
            let entries: Vec<_> = of.entries.iter().map(|it| ledger.entry(*it)).collect();
            blank.for_key(ledger.key(entries[0]), entries.len(), |it| self.2(it, &entries))
        };
        let keys = ledger.by_key(&self.1).into_iter().map(check);
        Tally::of(keys).finding(self.name(), &self.1, "valid")
    }
}

/// Collects the first anomaly of each kind on one key.
pub(crate) struct Report<'h> {
    ledger: &'h Ledger,
    /// When the final reads began, if the history is that of a run.
    final_phase: Option<u64>,
    history: &'h History,
    anomalies: Vec<Anomaly>,
}

impl<'h> Report<'h> {
    fn new(history: &'h History) -> Report<'h> {
        let final_phase = history.phases().iter().find(|it| it.0 == "final reads").map(|it| it.1);
        Report { ledger: history.ledger(), final_phase, history, anomalies: Vec::new() }
    }

    /// Runs `check` with an empty report, and returns the key's row for a [`Tally`].
    fn for_key(
        &self,
        key: &str,
        operations: usize,
        check: impl FnOnce(&mut Report<'h>) -> Result<(), String>,
    ) -> (String, usize, Judgement) {
        let mut report = Report { anomalies: Vec::new(), ..*self };
        let result = check(&mut report);
        for anomaly in &mut report.anomalies {
            anomaly.key = (!key.is_empty()).then(|| key.to_owned());
        }
        let judgement = match result {
            _ if !report.anomalies.is_empty() => Judgement::Broken(report.anomalies),
            Ok(()) => Judgement::Kept,
            Err(reason) => Judgement::Open(reason),
        };
        (key.to_owned(), operations, judgement)
    }

    /// Adds an anomaly. `explain` receives the labels of `entries`, and returns the contradiction.
    fn add(&mut self, name: &str, entries: &[&Entry], explain: &dyn Fn(&[&str]) -> String) {
        if self.anomalies.iter().any(|it| it.name == name) {
            return;
        }
        let operations: Vec<_> = entries.iter().map(|it| operation(self.ledger, it)).collect();
        let labelled = LabelledOperations::new(&operations);
        let labels: Vec<_> = operations.iter().map(|it| labelled.label(it)).collect();
        self.anomalies.push(Anomaly {
            name: name.to_owned(),
            key: None,
            witness: labelled.witness(),
            because: format!("{} {}: a contradiction.", labelled.introduction(), explain(&labels)),
            cycle: Vec::new(),
        });
    }

    fn is_final(&self, entry: &Entry) -> bool {
        self.ledger.is_final(entry) || self.final_phase.is_some_and(|it| entry.began_at >= it)
    }

    /// Whether the run found that the node of `entry` refuses clients because it does not lead.
    fn is_on_follower(&self, entry: &Entry) -> bool {
        let keyspace = self.ledger.key(entry).split(':').next();
        let node = entry.node.map(|node| self.ledger.words().str(node));
        let notes = self.history.notes("followers");
        let latest =
            notes.filter(|it| it.get("keyspace").and_then(|it| it.as_str()) == keyspace).last();
        let followers = latest.and_then(|it| it.get("nodes")?.as_array());
        followers.is_some_and(|nodes| nodes.iter().any(|it| it.as_str() == node))
    }

    /// Checks that one of `writers` can have produced the `value` that `read` returned.
    fn check_origin(&mut self, writers: &Writers<'_>, read: &Entry, value: Datum) {
        let ledger = self.ledger;
        let however =
            |label: &str| format!("Then {label} returned {}. However", show(ledger, value));
        match writers.first.get(&value) {
            None => self.add("read of a value never written", &[read], &|it| {
                format!("{} no operation wrote that", however(it[0]))
            }),
            Some(write) if !write.may_have_happened() => {
                self.add("aborted read", &[read, write], &|it| {
                    format!("{} its writer {} failed", however(it[0]), it[1])
                });
            }
            Some(write) if read.precedes(write) && ledger.has_real_time() => {
                self.add("read from the future", &[read, write], &|it| {
                    format!("{} its writer {} began only afterwards", however(it[0]), it[1])
                });
            }
            Some(_) => {}
        }
    }
}

/// The operations that wrote each value of a key.
#[derive(Default)]
struct Writers<'h> {
    /// The first writer that did not fail, or else a failed one.
    first: HashMap<Datum, &'h Entry>,
    /// A value that several operations may have written.
    repeated: Option<Datum>,
}

impl<'h> Writers<'h> {
    fn add(&mut self, value: Datum, write: &'h Entry) {
        if !self.first.get(&value).is_some_and(|it| it.may_have_happened()) {
            self.first.insert(value, write);
        } else if write.may_have_happened() {
            self.repeated = Some(value);
        }
    }

    fn require_unique(&self, ledger: &Ledger) -> Result<(), String> {
        let Some(value) = self.repeated else { return Ok(()) };
        Err(format!("{} was written twice; write unique values", show(ledger, value)))
    }
}

/// Returns the last of `items` that was sent to each node.
fn last_by_node<'h, T>(items: impl Iterator<Item = (&'h Entry, T)>) -> Vec<(&'h Entry, T)> {
    let mut last = BTreeMap::new();
    last.extend(items.map(|it| (it.0.node, it)));
    last.into_values().collect()
}

fn operation(ledger: &Ledger, entry: &Entry) -> crate::Operation {
    ledger.operation(ledger.entries().partition_point(|it| it.invoked < entry.invoked) as u32)
}

fn show(ledger: &Ledger, value: Datum) -> String {
    steps::shown(&ledger.value(value))
}

/// Returns a string, or a keyword without its colon.
fn name(ledger: &Ledger, datum: Datum) -> Option<&str> {
    Some(ledger.words().str(datum.spelling()?).trim_start_matches(':'))
}

fn pair(ledger: &Ledger, datum: Datum) -> Option<[Datum; 2]> {
    ledger.words().members(datum)?.try_into().ok()
}

/// Returns a field of a map, which histories store as a list of pairs.
fn field(ledger: &Ledger, map: Datum, wanted: &str) -> Option<Datum> {
    let mut pairs = ledger.words().members(map)?.iter().filter_map(|it| pair(ledger, *it));
    pairs.find(|it| name(ledger, it[0]) == Some(wanted)).map(|it| it[1])
}

fn unsupported(ledger: &Ledger, entry: &Entry) -> String {
    format!("unsupported operation: {}", phrase(&operation(ledger, entry)))
}
