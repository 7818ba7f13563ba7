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
use crate::event::Function;
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Entry, Ledger};
use crate::operation::Operation;
use crate::properties::Promise;

/// A keyspace is inferred to have the first of these types that recognizes one of its operations.
const TYPES: &[ObjectType] =
    &[log::operations::TYPE, watch::operations::TYPE, lock::operations::TYPE];

/// A datatype with operations that no linearizability model describes.
pub(crate) struct ObjectType {
    /// Classifies its operations, except those that are variants of [`Function`].
    effects: &'static [(&'static str, Effect)],
    /// The operations that `infer` can recognize. Histories without them are not scanned.
    inferred_from: &'static [&'static str],
    /// Returns the properties that an operation suggests. The longest result in a keyspace is used.
    infer: fn(&Ledger, &Entry) -> &'static [Promise],
    /// Formats an operation for reports, or returns `None` to leave it to the default format.
    describe: fn(&Operation) -> Option<String>,
}

/// What a successful operation shows about the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// It returns data.
    Read,
    /// It stores data that a fault could lose.
    Update,
    /// It may succeed without reading or storing data.
    Neither,
}

/// Returns the effect of the operation `name`, if an object type declares it.
pub fn object_effect(name: &str) -> Option<Effect> {
    let mut effects = TYPES.iter().flat_map(|object| object.effects);
    effects.find_map(|(declared, effect)| (*declared == name).then_some(*effect))
}

/// Formats an operation of an object type, with its result if it was acknowledged: `send 7 → 3`.
pub fn object_operation(operation: &Operation) -> Option<String> {
    TYPES.iter().find_map(|object| (object.describe)(operation))
}

/// Returns the properties of the object type that `keyspace` holds, if it holds one.
pub(crate) fn infer_properties(ledger: &Ledger, keyspace: &Keyspace) -> &'static [Promise] {
    let entries = ledger.entries().iter().filter(|entry| keyspace.covers(ledger.key(entry)));
    let inferred = TYPES.iter().find_map(|object| {
        ledger.functions().iter().find(|f| object.inferred_from.contains(&f.name()))?;
        let suggested = entries.clone().map(|entry| (object.infer)(ledger, entry));
        suggested
            .filter(|properties| !properties.is_empty())
            .max_by_key(|properties| properties.len())
    });
    // These properties would reject such operations, which a model can check.
    let needs_model = |entry: &Entry| {
        matches!(ledger.function(entry), Function::Read | Function::Cas)
            || lock::is_plain_release(ledger, entry)
    };
    inferred.filter(|_| !entries.clone().any(needs_model)).unwrap_or_default()
}

/// Checks the operations of one key, which are in order of invocation.
pub(crate) type CheckKey = fn(&mut Report<'_>, &[&Entry]) -> Decided;

/// Checks one property on each key separately.
pub(crate) struct PerKey {
    pub(crate) property: Promise,
    pub(crate) keyspace: Keyspace,
    pub(crate) check_key: CheckKey,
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
