//! Checks transactions against an isolation level, and says which other levels they allow.
//!
//! Reported cycles are the shortest that a bounded search finds. Where cycles share transactions, only the
//! worse may be named; verdicts do not depend on that. A cycle of more than twelve transactions is explained
//! only if there is no shorter anomaly, and one of hundreds may be too long for a certificate.

use crate::algorithms::isolation::{Analysis, Table, Unwritten};
use crate::finding::{Checker, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, enumerate};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::search::Budget;

/// Checks that transactions on lists and registers keep an isolation level.
pub struct Transactions {
    keyspace: Keyspace,
    pub(crate) level: Level,
    pub(crate) budget: Budget,
    pub(crate) is_initial_unknown: bool,
}

impl Transactions {
    /// Checks the transactions of `keyspace` against `level`.
    pub fn new(keyspace: impl Into<Keyspace>, level: Level) -> Transactions {
        let (keyspace, budget) = (keyspace.into(), Budget::default());
        Transactions { keyspace, level, budget, is_initial_unknown: false }
    }

    /// Sets the budget of each search for an order of writes. If it can be stopped, the search for the
    /// level to check runs until then.
    #[must_use]
    pub fn within(self, budget: Budget) -> Transactions {
        Transactions { budget, ..self }
    }

    /// Sets whether keys may have held values before the first line.
    #[must_use]
    pub fn where_initial_is_unknown(self, is_initial_unknown: bool) -> Transactions {
        Transactions { is_initial_unknown, ..self }
    }

    /// Whether a committed transaction of `history` has a `select` step.
    pub fn has_predicate_reads(history: &History) -> bool {
        Table::of(history.ledger(), &Keyspace::all(), Unwritten::Garbage)
            .is_ok_and(|it| it.has_predicates())
    }

    pub(crate) fn analyse<'h>(&self, history: &'h History) -> Result<Analysis<'h>, String> {
        let unwritten = Unwritten::of(history, self.is_initial_unknown);
        let table = Table::of(history.ledger(), &self.keyspace, unwritten)?;
        Ok(Analysis::of(table, self.level, &self.budget))
    }

    pub(crate) fn finding(&self, analysis: &Result<Analysis<'_>, String>) -> Finding {
        let finding = |result| Finding::of(self.name(), result).in_keyspace(&self.keyspace);
        let analysis = match analysis {
            Ok(analysis) => analysis,
            Err(why) => {
                return finding(
                    Reason::UnsupportedOperation.unknown(format!("nothing was checked: {why}")),
                );
            }
        };
        let anomalies = analysis.anomalies(self.level);
        let transactions = count(analysis.transactions(), "transaction");
        let sums = format!("{transactions}, {}", count(analysis.keys(), "key"));
        let result = match analysis.verdict(self.level) {
            Verdict::Valid => Ok(format!("{sums}: an execution at this level explains every read")),
            Verdict::Unknown => {
                let why = analysis.why_undecided(self.level, &self.budget);
                Err(why.preceded_by(&format!("{sums}: no anomaly found, but ")))
            }
            Verdict::Invalid => {
                let mut names: Vec<String> = anomalies.iter().map(|it| it.name.clone()).collect();
                names.dedup();
                assert!(!names.is_empty(), "{} is violated, but no anomaly shows it", self.name());
                Ok(format!("{sums}: {}", enumerate(&names)))
            }
        };
        Finding { anomalies, levels: analysis.levels(), ..finding(result) }
    }
}

impl Checker for Transactions {
    fn name(&self) -> &'static str {
        self.level.name()
    }

    fn check(&self, history: &History) -> Finding {
        let mut analysis = self.analyse(history);
        if let Ok(analysis) = &mut analysis {
            analysis.decide_others(&self.budget);
        }
        self.finding(&analysis)
    }
}
