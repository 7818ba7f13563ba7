//! Makes a checker from a function that checks one key.

use super::report::{Decided, Report};
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Entry;

/// Checks the operations of one key, which are in order of invocation.
pub(crate) type CheckKey = fn(&mut Report<'_>, &[&Entry]) -> Decided;

/// Checks one property on each key separately.
pub(crate) struct PerKey {
    pub(crate) name: &'static str,
    pub(crate) keyspace: Keyspace,
    pub(crate) check_key: CheckKey,
}

impl Checker for PerKey {
    fn name(&self) -> &'static str {
        self.name
    }

    fn check(&self, history: &History) -> Finding {
        let (ledger, mut report) = (history.ledger(), Report::new(history));
        for key in ledger.by_key(&self.keyspace) {
            let entries: Vec<_> = key.entries.iter().map(|number| ledger.entry(*number)).collect();
            let decided = (self.check_key)(&mut report, &entries);
            report.finish_key(ledger.key(entries[0]), entries.len(), decided);
        }
        report.finding(self.name(), &self.keyspace, "valid")
    }
}
