//! Checks that every kind of operation succeeded at least once.
//!
//! Otherwise a client that answers "not supported" to the operation under test would pass.
//! So would a server on which every compare-and-set is a mismatch or an error.

use std::collections::BTreeSet;

use checker::{
    Activity, Checker, Finding, Function, History, Keyspace, Needs, OperationRef, Reason, Value,
};

/// [`Activity`] of a keyspace, which is also unknown if one kind of operation never succeeded.
pub(crate) struct FullActivity(pub(crate) String);

impl Checker for FullActivity {
    fn name(&self) -> &'static str {
        "activity"
    }

    fn needs(&self) -> Needs {
        Needs { checks_activity: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let keyspace = Keyspace::from(self.0.as_str());
        let finding = Activity::new(keyspace.clone()).needing_updates().check(history);
        let operations = history
            .operation_refs()
            .filter(|it| it.is_coordinated() && it.key().is_some_and(|key| keyspace.covers(key)));
        let succeeded: BTreeSet<_> = operations
            .clone()
            .filter(|it| it.is_ok() && !is_mismatch(*it))
            .map(OperationRef::f)
            .collect();
        let failures = operations.filter(|it| !succeeded.contains(it.f()));
        // An error explains more than a mismatch.
        if let Some(failed) = failures.min_by_key(|it| is_mismatch(*it)) {
            let fallback = if is_mismatch(failed) { "a mismatch" } else { "no reply" };
            let error = failed.error().unwrap_or(fallback);
            let why = format!("no `{}` succeeded; the first ended with: {error}", failed.f());
            return finding.into_unknown(&Reason::NothingSucceeded.because(why));
        }
        finding
    }
}

fn is_mismatch(operation: OperationRef<'_>) -> bool {
    *operation.f() == Function::Cas && operation.reply() == Some(Value::Bool(false))
}
