//! Combines the results of single keys into one finding: one verdict, one summary, the anomalies in
//! order.

use crate::finding::{Anomaly, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{count, of_key};
use crate::keyspace::Keyspace;

/// A summary names at most this many keys, and counts the others.
const KEYS_NAMED: usize = 3;

/// The result for one key.
#[derive(Clone, Debug)]
pub(crate) enum KeyResult {
    /// Every promise checked was kept.
    Kept,
    /// Not everything could be decided, for this reason.
    Open(Undecided),
    /// A promise was broken, with at least one anomaly.
    Broken(Vec<Anomaly>),
}

/// The combined results of all keys.
pub(crate) struct Tally {
    operations: usize,
    kept: usize,
    open: Vec<(String, String)>,
    undecided: Vec<Undecided>,
    broken: Vec<(String, String)>,
    anomalies: Vec<Anomaly>,
}

impl Tally {
    /// Combines `keys` in their order; each has its name, the number of operations checked, and the
    /// result.
    pub(crate) fn of(keys: impl IntoIterator<Item = (String, usize, KeyResult)>) -> Tally {
        let (open, broken, anomalies) = (Vec::new(), Vec::new(), Vec::new());
        let mut tally =
            Tally { operations: 0, kept: 0, open, undecided: Vec::new(), broken, anomalies };
        for (key, operations, judgement) in keys {
            tally.operations += operations;
            match judgement {
                KeyResult::Kept => tally.kept += 1,
                KeyResult::Open(why) => {
                    if tally
                        .undecided
                        .iter()
                        .all(|it| (it.reason, &it.node) != (why.reason, &why.node))
                    {
                        let mut first = why.clone();
                        first.detail = of_key(&key, &why.detail);
                        tally.undecided.push(first);
                    }
                    tally.open.push((key, why.detail));
                }
                KeyResult::Broken(anomalies) => {
                    let name = anomalies.first().map(|anomaly| anomaly.name.clone());
                    tally.broken.push((key, name.unwrap_or_default()));
                    tally.anomalies.extend(anomalies);
                }
            }
        }
        // Earliest first, by the last line of the witness: that is where the violation became
        // certain.
        tally.anomalies.sort_by_key(|anomaly| {
            let lines = anomaly.witness.iter().map(|operation| operation.completed);
            (lines.max().flatten(), anomaly.key.clone())
        });
        tally
    }

    /// Returns the finding of `checker`. The summary uses `good` (such as `linearizable`) for keys
    /// that kept the promise.
    pub(crate) fn finding(self, checker: &str, keyspace: &Keyspace, good: &str) -> Finding {
        let keys = self.kept + self.open.len() + self.broken.len();
        let sums = format!("{}, {}", count(keys, "key"), count(self.operations, "operation"));
        let summary = match (keys, self.kept) {
            (0, _) => "nothing was checked: no operations".to_owned(),
            (_, kept) if kept == keys => format!("{sums}: all {good}"),
            (_, kept) => {
                let mut parts = vec![format!("{kept} {good}")];
                parts.extend(named(&self.open, "unknown"));
                parts.extend(named(&self.broken, "invalid"));
                format!("{sums}: {}", parts.join(", "))
            }
        };
        Finding::new(checker, summary)
            .with_undecided(self.undecided)
            .with_undecided((keys == 0).then(|| Reason::NothingSucceeded.because("no operations")))
            .in_keyspace(keyspace)
            .with_anomalies(self.anomalies)
    }
}

/// Lists keys with their reasons: `2 unknown (register:1: why; register:2: why)`.
fn named(keys: &[(String, String)], word: &str) -> Option<String> {
    if keys.is_empty() {
        return None;
    }
    let first: Vec<String> =
        keys.iter().take(KEYS_NAMED).map(|(key, why)| of_key(key, why)).collect();
    let more = if keys.len() > KEYS_NAMED { "; …" } else { "" };
    Some(format!("{} {word} ({}{more})", keys.len(), first.join("; ")))
}
