//! Checks a typed history against a user's model.

use std::fmt::{self, Display, Formatter};

use super::counterexample::Counterexample;
use super::history::{Completion, TypedHistory, TypedOperation};
use super::minimize::minimize;
use super::model::{Call, ModelAutomaton, SequentialModel};
use crate::finding::Verdict;
use crate::ledger::Entry;
use crate::search::{Budget, Found, Interval, Meter, metered};

/// Whether a history is linearizable. Its text has no times or thread names, so it suits snapshots.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a violation is returned, not raised as a panic"]
#[non_exhaustive]
pub enum CheckResult {
    /// The history is linearizable.
    Valid,
    /// The history is not linearizable.
    Invalid(Counterexample),
    /// Undecided, with the reason: no operation succeeded, or the search exceeded its budget.
    Unknown(String),
}

impl CheckResult {
    /// Returns the result without its details.
    pub fn verdict(&self) -> Verdict {
        match self {
            CheckResult::Valid => Verdict::Valid,
            CheckResult::Invalid(_) => Verdict::Invalid,
            CheckResult::Unknown(_) => Verdict::Unknown,
        }
    }
}

impl Display for CheckResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            CheckResult::Valid => f.write_str("linearizable"),
            CheckResult::Invalid(counterexample) => counterexample.fmt(f),
            CheckResult::Unknown(reason) => write!(f, "unknown: {reason}"),
        }
    }
}

/// Checks whether `history` is linearizable for an object whose initial state is `model`.
///
/// ```
/// use checker::{SequentialModel, TypedHistory};
///
/// #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// struct Counter(i64);
///
/// #[derive(Debug, PartialEq, Eq, Hash)]
/// enum Op {
///     Increment(i64),
///     Read,
/// }
///
/// impl SequentialModel for Counter {
///     type Input = Op;
///     type Output = i64;
///
///     fn step(&mut self, op: &Op) -> i64 {
///         if let Op::Increment(amount) = op {
///             self.0 += amount;
///         }
///         self.0
///     }
/// }
///
/// let history = TypedHistory::new();
/// history.invoke(Op::Increment(5)).ok(5);
/// history.invoke(Op::Increment(7)).fail();
/// let first = history.invoke(Op::Increment(1));
/// let second = history.invoke(Op::Increment(1));
/// first.ok(6);
/// second.ok(6);
/// history.invoke(Op::Read).indeterminate();
///
/// assert_eq!(checker::check(&Counter(0), &history).to_string(), "\
/// not linearizable:
///   ├─┤   Increment(1) → 6
///    ├─┤  Increment(1) → 6
/// No order explains these results, whichever other operations took effect.
/// One order gets as far as Counter(6), where Increment(1) returns 7.");
/// ```
pub fn check<M: SequentialModel>(
    model: &M,
    history: &TypedHistory<M::Input, M::Output>,
) -> CheckResult {
    check_within(model, history, &Budget::default())
}

/// Runs [`check`] with other limits than [`Budget::default`].
///
/// ```
/// # use checker::{Budget, SequentialModel, TypedHistory};
/// # #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// # struct Sum(u32);
/// # impl SequentialModel for Sum {
/// #     type Input = u32;
/// #     type Output = u32;
/// #     fn step(&mut self, amount: &u32) -> u32 {
/// #         self.0 += amount;
/// #         self.0
/// #     }
/// # }
/// let history = TypedHistory::new();
/// (1..100).for_each(|sum| history.invoke(1).ok(sum));
/// let budget = Budget { configurations: 10, ..Budget::default() };
/// let result = checker::check_within(&Sum(0), &history, &budget);
/// assert_eq!(result.to_string(), "unknown: the search gave up after 10 configurations");
/// ```
pub fn check_within<M: SequentialModel>(
    model: &M,
    history: &TypedHistory<M::Input, M::Output>,
    budget: &Budget,
) -> CheckResult {
    check_operations(model, &history.lock().operations, budget)
}

/// Checks `operations`, which are sorted by invocation.
pub(super) fn check_operations<M: SequentialModel>(
    model: &M,
    operations: &[TypedOperation<M::Input, M::Output>],
    budget: &Budget,
) -> CheckResult {
    let intervals: Vec<_> =
        (0..).zip(operations).filter_map(|(index, it)| to_interval(index, it)).collect();
    if !intervals.iter().any(Interval::is_certain) {
        return CheckResult::Unknown("no operation succeeded".to_owned());
    }
    let mut meter = Meter::default();
    match metered(&ModelAutomaton(model), &intervals, budget, &mut meter) {
        Found::Order => CheckResult::Valid,
        Found::Spent(limit, _) => CheckResult::Unknown(format!("the search gave up {limit}")),
        Found::None(stuck) => {
            let conflict = minimize(model, &intervals, stuck.line, budget, meter.effort());
            CheckResult::Invalid(Counterexample::new(&intervals, &conflict, &stuck))
        }
    }
}

/// Returns `None` for a failed operation, which no order has to explain.
fn to_interval<M: SequentialModel>(
    entry: u32,
    operation: &TypedOperation<M::Input, M::Output>,
) -> Option<Interval<Call<'_, M>>> {
    let (output, returned) = match &operation.completion {
        Completion::Ok { output, returned } => (Some(output), *returned),
        Completion::Indeterminate => (None, Entry::NEVER),
        Completion::Failed => return None,
    };
    let call = Call { input: &operation.input, output };
    Some(Interval { call, entry, invoked: operation.invoked, returned })
}
