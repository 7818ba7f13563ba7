//! Checks each key of a recorded history against a user's model.

use rayon::prelude::*;

use super::check::{CheckResult, check_operations};
use super::counterexample::Counterexample;
use super::history::{Completion, TypedOperation};
use super::model::SequentialModel;
use crate::AnomalyKind;
use crate::event::{Function, Value};
use crate::finding::{Anomaly, CUSTOM_MODEL, Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, abbreviate, enumerate, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Entry, Ledger};
use crate::operation::{Operation, Outcome};
use crate::search::{Budget, Interval};
use crate::verdict::tally::{KeyResult, Tally};

type Decoder<Context, T> = Box<dyn Fn(&Context, &Value) -> Option<T> + Send + Sync>;

/// A [`Checker`], named `custom-model`, of whether every key of a keyspace is linearizable for a
/// [`SequentialModel`].
///
/// ```
/// use checker::{Checker, History, ModelChecker, SequentialModel, Verdict};
///
/// #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// struct Counter(i64);
///
/// impl SequentialModel for Counter {
///     type Input = i64;
///     type Output = i64;
///
///     fn step(&mut self, amount: &i64) -> i64 {
///         self.0 += amount;
///         self.0
///     }
/// }
///
/// let checker: Box<dyn Checker> = Box::new(ModelChecker::new(
///     "hits",
///     Counter(0),
///     |function, argument| argument.number().filter(|_| function == "increment"),
///     |_input, result| result.number(),
/// ));
/// let text = r#"{"time":0,"process":0,"type":"invoke","f":"increment","key":"hits:1","value":2}
/// {"time":1,"process":0,"type":"ok","f":"increment","key":"hits:1","value":4}
/// "#;
/// assert_eq!(checker.check(&History::parse(text.as_bytes())?).verdict(), Verdict::Invalid);
/// # Ok::<(), checker::HistoryError>(())
/// ```
pub struct ModelChecker<M: SequentialModel> {
    keyspace: Keyspace,
    model: M,
    decode_input: Decoder<str, M::Input>,
    decode_output: Decoder<M::Input, M::Output>,
    budget: Budget,
}

impl<M: SequentialModel> ModelChecker<M> {
    /// Creates a checker for which each key of `keyspace` starts in the state `model`.
    ///
    /// `decode_input` gets the function's name and the argument of every operation except replica
    /// reads. Histories resolve [aliases](Function::named), so `get` arrives as `read`.
    /// `decode_output` gets the input and the result of every successful operation. If either
    /// returns `None`, the verdict on that key is `Unknown`.
    pub fn new(
        keyspace: impl Into<Keyspace>,
        model: M,
        decode_input: impl Fn(&str, &Value) -> Option<M::Input> + Send + Sync + 'static,
        decode_output: impl Fn(&M::Input, &Value) -> Option<M::Output> + Send + Sync + 'static,
    ) -> Self {
        ModelChecker {
            keyspace: keyspace.into(),
            model,
            decode_input: Box::new(decode_input),
            decode_output: Box::new(decode_output),
            budget: Budget::default(),
        }
    }

    /// Sets the budget for each key.
    #[must_use]
    pub fn within(self, budget: Budget) -> Self {
        ModelChecker { budget, ..self }
    }

    /// Returns `None` if the key has nothing to check, because no operation succeeded.
    fn check_key(&self, ledger: &Ledger, numbers: &[u32]) -> Option<KeyResult> {
        if !ledger.has_real_time() {
            return Some(KeyResult::Open(
                Reason::NoRealTime.because("the history has no real-time order"),
            ));
        }
        let entries = || numbers.iter().map(|number| ledger.entry(*number));
        let operations: Vec<_> = match entries().map(|it| self.decode(ledger, it)).collect() {
            Ok(operations) => operations,
            Err(why) => return Some(KeyResult::Open(Reason::UnsupportedOperation.because(why))),
        };
        if !entries().any(Entry::is_ok) {
            return None;
        }
        Some(match check_operations(&self.model, &operations, &self.budget) {
            CheckResult::Valid => KeyResult::Kept,
            CheckResult::Unknown(why) => KeyResult::Open(self.budget.reason().because(why)),
            CheckResult::Invalid(it) => KeyResult::Broken(vec![to_anomaly(&it, ledger, numbers)]),
        })
    }

    fn decode(
        &self,
        ledger: &Ledger,
        entry: &Entry,
    ) -> Result<TypedOperation<M::Input, M::Output>, String> {
        let (function, argument) = (ledger.function(entry).name(), ledger.value(entry.argument));
        let error = |line: u32, role: &str, value: &Value| {
            let (function, value) = (abbreviate(function), shorten(value));
            format!("line {}: failed to decode `{function}` with the {role} {value}", line + 1)
        };
        let input = (self.decode_input)(function, &argument)
            .ok_or_else(|| error(entry.invoked, "argument", &argument))?;
        let completion = match entry.replied().map(|reply| ledger.value(reply)) {
            Some(result) => {
                let output = (self.decode_output)(&input, &result)
                    .ok_or_else(|| error(entry.completed, "result", &result))?;
                Completion::Ok { output, returned: entry.completed }
            }
            None if entry.may_have_happened() => Completion::Indeterminate,
            None => Completion::Failed,
        };
        Ok(TypedOperation { input, invoked: entry.invoked, completion })
    }
}

impl<M: SequentialModel + Send + Sync> Checker for ModelChecker<M> {
    fn name(&self) -> &'static str {
        CUSTOM_MODEL
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        let keys = ledger.by_key(&self.keyspace).into_par_iter().filter_map(|mut key| {
            key.entries.retain(|it| *ledger.function(ledger.entry(*it)) != Function::ReadReplica);
            let name = key.key.map_or("", |it| ledger.words().str(it)).to_owned();
            Some((name, key.entries.len(), self.check_key(ledger, &key.entries)?))
        });
        Tally::of(keys.collect::<Vec<_>>()).finding(self.name(), &self.keyspace, "linearizable")
    }
}

/// Converts a counterexample among the entries `numbers` to the form that reports show.
fn to_anomaly(counterexample: &Counterexample, ledger: &Ledger, numbers: &[u32]) -> Anomaly {
    let recorded = |index: usize| {
        // `Ledger::operation` sorts a list of numbers, whose order may be the violation.
        let outcome = Outcome::Ok(ledger.value(ledger.entry(numbers[index]).reply));
        Operation { outcome, ..ledger.operation(numbers[index]) }
    };
    let witness: Vec<Operation> = counterexample.operations().into_iter().map(recorded).collect();
    let labels = LabelledOperations::new(&witness);
    let define = |(operation, row): (&Operation, &Interval<String>)| {
        format!("{} = process {} runs {}", labels.label(operation), operation.process, row.call)
    };
    let definitions: Vec<String> = witness.iter().zip(&counterexample.rows).map(define).collect();
    let explanation = counterexample.explanation.join(" ");
    Anomaly::new(
        AnomalyKind::NotLinearizable,
        witness.first().and_then(|operation| operation.key.clone()),
        witness,
        format!("Let {}. {explanation}", enumerate(&definitions)),
    )
}
