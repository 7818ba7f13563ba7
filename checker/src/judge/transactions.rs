//! Checks transactions against an isolation level, and says which other levels they allow.

use crate::certificate::Certificate;
use crate::event::Function;
use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::isolation::{Analysis, Unwritten};
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::level::Level;
use crate::promise::Promise;
use crate::prose::{count, enumerate};
use crate::search::Budget;

/// Checks that transactions on lists and registers keep an isolation level.
pub struct Transactions {
    keyspace: Keyspace,
    level: Level,
    budget: Budget,
    is_initial_unknown: bool,
    is_alone: bool,
}

impl Transactions {
    /// Checks the transactions of `keyspace` against `level`.
    pub fn new(keyspace: impl Into<Keyspace>, level: Level) -> Transactions {
        let (keyspace, budget) = (keyspace.into(), Budget::default());
        Transactions { keyspace, level, budget, is_initial_unknown: false, is_alone: false }
    }

    /// Sets the budget of each search for an order of writes.
    #[must_use]
    pub fn within(self, budget: Budget) -> Transactions {
        Transactions { budget, ..self }
    }

    /// Sets whether keys may have held values before the first line.
    #[must_use]
    pub fn where_initial_is_unknown(self, is_initial_unknown: bool) -> Transactions {
        Transactions { is_initial_unknown, ..self }
    }

    /// Declares that no other checker judges the keyspace. Acknowledged operations on keys without
    /// transactions then make a valid verdict unknown.
    pub(crate) fn alone(self) -> Transactions {
        Transactions { is_alone: true, ..self }
    }

    /// Returns a certificate that proves the verdict. *Requires* that all keys are checked.
    pub(crate) fn certificate(&self, history: &History) -> Certificate {
        let analysis = self.analyse(history);
        let finding = self.finding(&analysis);
        let execution = || analysis.ok()?.execution(self.level, &self.budget);
        let promise = Promise::Isolation(self.level);
        Certificate::of_all(promise, history, finding, || execution().unwrap_or_default())
    }

    /// Returns the databases that are checked, and those left to other checkers: if any has the function `txn`,
    /// all that do not.
    fn databases(&self, ledger: &Ledger) -> (Vec<OfKey>, Vec<OfKey>) {
        let is_transaction = |it: &u32| *ledger.function(ledger.entry(*it)) == Function::Txn;
        let has_transactions = |of: &OfKey| of.entries.iter().any(is_transaction);
        let databases = ledger.by_key(&self.keyspace);
        let has_any = databases.iter().any(has_transactions);
        databases.into_iter().partition(|of| !has_any || has_transactions(of))
    }

    fn analyse<'h>(&self, history: &'h History) -> Result<Analysis<'h>, String> {
        let entries = client_entries(history.ledger(), self.databases(history.ledger()).0);
        if !entries.iter().any(|number| history.ledger().entry(*number).is_ok()) {
            return Err("no transaction was acknowledged".to_owned());
        }
        // Runs of schism begin with an empty store. They are recognised by their phases.
        let may_hold_values = self.is_initial_unknown && history.phases().is_empty();
        let unwritten = if may_hold_values { Unwritten::MaybeInitial } else { Unwritten::Garbage };
        Analysis::of(history.ledger(), entries, unwritten, &self.budget)
    }

    fn finding(&self, analysis: &Result<Analysis<'_>, String>) -> Finding {
        let finding = |verdict, summary| {
            Finding::new(self.name(), verdict, summary).in_keyspace(&self.keyspace)
        };
        let analysis = match analysis {
            Ok(analysis) => analysis,
            Err(why) => return finding(Verdict::Unknown, format!("nothing was judged: {why}")),
        };
        let (verdict, anomalies) = (analysis.verdict(self.level), analysis.anomalies(self.level));
        let result = match verdict {
            Verdict::Valid => "an execution at this level explains every read".to_owned(),
            Verdict::Unknown => {
                format!("no anomaly found, but {}", analysis.why_undecided(&self.budget))
            }
            Verdict::Invalid => {
                let mut names: Vec<String> = anomalies.iter().map(|it| it.name.clone()).collect();
                names.dedup();
                enumerate(&names)
            }
        };
        let transactions = count(analysis.transactions(), "transaction");
        let summary = format!("{transactions}, {}: {result}", count(analysis.keys(), "key"));
        Finding { anomalies, levels: analysis.levels(), ..finding(verdict, summary) }
    }
}

impl Checker for Transactions {
    fn name(&self) -> &'static str {
        self.level.name()
    }

    fn check(&self, history: &History) -> Finding {
        let (ledger, finding) = (history.ledger(), self.finding(&self.analyse(history)));
        if !self.is_alone || finding.verdict != Verdict::Valid {
            return finding;
        }
        let mut left_out = client_entries(ledger, self.databases(ledger).1);
        left_out.retain(|number| ledger.entry(*number).is_ok());
        let Some(first) = left_out.first() else { return finding };
        let summary = format!(
            "no anomaly found, but {} outside transactions went unchecked, the first on {:?}: \
             record each as a transaction, or in another keyspace",
            count(left_out.len(), "operation"),
            ledger.key(ledger.entry(*first)),
        );
        Finding { verdict: Verdict::Unknown, summary, levels: Vec::new(), ..finding }
    }
}

/// Returns the numbers of all entries of `databases` but replica reads, ascending.
fn client_entries(ledger: &Ledger, databases: Vec<OfKey>) -> Vec<u32> {
    let mut entries: Vec<u32> = databases.into_iter().flat_map(|of| of.entries).collect();
    entries.retain(|number| *ledger.function(ledger.entry(*number)) != Function::ReadReplica);
    entries.sort_unstable();
    entries
}
