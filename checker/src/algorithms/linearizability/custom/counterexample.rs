//! A conflict between operations of a typed history, as text.

use std::fmt::{self, Debug, Display, Formatter};

use super::minimize::Conflict;
use super::model::{Call, SequentialModel};
use crate::histories::prose::{abbreviate, count};
use crate::search::{Interval, Stuck};

/// Successful operations whose results no order explains, whichever of the other operations took
/// effect, apart from the [assumed](Self::assumed) ones. Every operation shown is necessary, unless
/// the budget ended before minimizing began: then all successful operations are assumed.
#[derive(Clone, PartialEq, Eq)]
pub struct Counterexample {
    /// The operations by invocation, each as `input → output`.
    pub(super) rows: Vec<Interval<String>>,
    /// Sentences that say what the operations prove.
    pub(super) explanation: Vec<String>,
    assumed: usize,
}

impl Counterexample {
    pub(super) fn new<M: SequentialModel>(
        intervals: &[Interval<Call<'_, M>>],
        conflict: &Conflict,
        stuck: &Stuck<M>,
    ) -> Counterexample {
        let (mut rows, mut explanation) = (Vec::new(), vec![describe_conflict(conflict)]);
        for &Interval { call: Call { input, output }, entry, invoked, returned } in intervals {
            let Some(output) = output.filter(|_| conflict.returns.contains(&returned)) else {
                continue;
            };
            let call = format!("{} → {}", describe(input), describe(output));
            rows.push(Interval { call, entry, invoked, returned });
            if returned == stuck.line {
                explanation.push(format!(
                    "One order gets as far as {}, where {} returns {}.",
                    describe(&stuck.state),
                    describe(input),
                    describe(&stuck.state.clone().step(input)),
                ));
            }
        }
        Counterexample { rows, explanation, assumed: conflict.assumed }
    }

    /// Returns the conflicting operations, numbered from zero in the order of all invocations.
    pub fn operations(&self) -> Vec<usize> {
        self.rows.iter().map(|row| row.entry as usize).collect()
    }

    /// Returns how many successful operations, the first to complete, the conflict takes as
    /// recorded. It is zero unless minimizing them as well cost too much, or left too many.
    pub fn assumed(&self) -> usize {
        self.assumed
    }
}

fn describe_conflict(conflict: &Conflict) -> String {
    let results = if conflict.returns.len() == 1 { "this result" } else { "these results" };
    let assumed = match conflict.assumed {
        0 => String::new(),
        number => format!(" together with the first {}", count(number, "result")),
    };
    format!("No order explains {results}{assumed}, whichever other operations took effect.")
}

fn describe(value: &impl Debug) -> String {
    abbreviate(&format!("{value:?}"))
}

impl Display for Counterexample {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut events: Vec<u32> =
            self.rows.iter().flat_map(|row| [row.invoked, row.returned]).collect();
        events.sort_unstable();
        writeln!(f, "not linearizable:")?;
        for row in &self.rows {
            let symbol = |event: &u32| match *event {
                event if event == row.invoked => '├',
                event if event == row.returned => '┤',
                event if (row.invoked..row.returned).contains(&event) => '─',
                _ => ' ',
            };
            writeln!(f, "  {}  {}", events.iter().map(symbol).collect::<String>(), row.call)?;
        }
        f.write_str(&self.explanation.join("\n"))
    }
}

/// Prints the text, so that a failed `assert_eq!` is readable.
impl Debug for Counterexample {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}
