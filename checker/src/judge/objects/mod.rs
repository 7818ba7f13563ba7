//! Checkers of logs, watches, queues, counters and leased locks. None searches for an order of the
//! operations.
//!
//! Each parses a history into named structs, and checks one guarantee per function.
//! `docs/reference/objects.md` defines the properties, and `tests/all/objects` has a brute-force
//! oracle and a simulator for each.

pub(crate) mod counter;
mod frontier;
pub(crate) mod lock;
pub(crate) mod log;
pub(crate) mod queue;
mod report;
mod values;
pub(crate) mod watch;
mod writers;

pub(crate) use self::report::{Decided, Report};
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Entry;
use crate::promise::Promise;

/// Checks one property on each key separately.
pub(crate) struct PerKey {
    pub(crate) property: Promise,
    pub(crate) keyspace: Keyspace,
    /// Receives the operations of one key, in order of invocation.
    pub(crate) check_key: fn(&mut Report<'_>, &[&Entry]) -> Decided,
}

impl Checker for PerKey {
    fn name(&self) -> &'static str {
        self.property.name()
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
