//! Keeps built-in checkers from misreading the results of custom operations.

use checker::Function::{Acquire, Add, Append, Cas, Delete, Enqueue, Release, Remove, Write};
use checker::{Checker, Finding, History, Keyspace, Needs, Operation, Reason, Value};

/// A built-in checker that is `Unknown` if an update has a result which may mean a refusal, such as
/// `"full"`. By itself it would assume that the update took effect.
pub(super) struct KnownResults(pub(super) Keyspace, pub(super) Box<dyn Checker>);

impl Checker for KnownResults {
    fn name(&self) -> &'static str {
        self.1.name()
    }

    /// Obligations would bypass the check of the results, so the harness asks `check` instead.
    fn needs(&self) -> Needs {
        Needs { obligations: None, ..self.1.needs() }
    }

    fn check(&self, history: &History) -> Finding {
        let finding = self.1.check(history);
        let mut own =
            history.operation_refs().filter(|it| it.key().is_some_and(|key| self.0.covers(key)));
        let found =
            own.find_map(|it| Some((it.f(), ambiguous_result(&it.to_operation())?.clone())));
        let Some((f, result)) = found else {
            return finding;
        };
        let summary = format!(
            "cannot tell whether `{f}` with the result {result} took effect: reply without a value if it did, \
             and with a definite error if not (`false` for cas, acquire and release)"
        );
        finding.into_unknown(&Reason::AmbiguousResult.because(summary))
    }
}

fn ambiguous_result(operation: &Operation) -> Option<&Value> {
    let result = operation.reply().filter(|it| **it != operation.argument)?;
    match (&operation.f, result) {
        (Cas | Acquire | Release, Value::Bool(_)) | (_, Value::Bool(true) | Value::Nil) => None,
        (Write | Delete | Cas | Add | Remove | Append | Enqueue | Acquire | Release, _) => {
            Some(result)
        }
        _ => None,
    }
}
