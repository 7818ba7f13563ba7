//! Checks that every kind of operation succeeded at least once.
//!
//! Otherwise a client that answers "not supported" to the operation under test would pass.

use std::collections::BTreeSet;

use checker::{Activity, Checker, Finding, History, Keyspace, Verdict};

/// [`Activity`] of a keyspace, which is also unknown if one kind of operation never succeeded.
pub(crate) struct FullActivity(pub(crate) String);

impl Checker for FullActivity {
    fn name(&self) -> &'static str {
        "activity"
    }

    fn checks_activity(&self) -> bool {
        true
    }

    fn check(&self, history: &History) -> Finding {
        let keyspace = Keyspace::from(self.0.as_str());
        let mut finding = Activity::new(keyspace.clone()).needing_updates().check(history);
        let mut operations = history.operations().iter().filter(|it| {
            it.is_coordinated() && it.key.as_deref().is_some_and(|key| keyspace.covers(key))
        });
        let succeeded: BTreeSet<_> =
            operations.clone().filter(|it| it.is_ok()).map(|it| &it.f).collect();
        if let Some(failed) = operations.find(|it| !succeeded.contains(&it.f)) {
            let error = failed.error.as_deref().unwrap_or("no reply");
            finding.verdict = Verdict::Unknown;
            finding.summary = format!("no `{}` succeeded; the first ended with: {error}", failed.f);
        }
        finding
    }
}
