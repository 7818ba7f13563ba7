//! Model of a counter: a read returns the sum of all amounts added.
//!
//! With positive and negative amounts it is a PN counter; a grow-only counter rejects negative
//! amounts.
//!
//! Source: Shapiro et al., "Convergent and Commutative Replicated Data Types", 2011, §3.1.

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::{Model, no_such};

/// A counter.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counter {
    /// Whether negative amounts are rejected.
    pub only_grows: bool,
    /// The value before the first line.
    pub initial: i64,
}

/// An operation on a counter, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Adds this amount.
    Add(i64),
    /// Returned this sum, minus the initial value.
    Read(i128),
}

impl Counter {
    /// Returns a grow-only counter that starts at zero.
    pub fn growing() -> Counter {
        Counter { only_grows: true, initial: 0 }
    }
}

impl Model for Counter {
    type Call = Call;
    // Wider than an amount, so that no history can overflow the sum.
    type State = i128;

    fn noun(&self) -> &'static str {
        "counter"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let call = match (ledger.function(entry), entry.argument) {
            (Function::Add, Datum::Int(amount)) if amount >= 0 || !self.only_grows => {
                Call::Add(amount)
            }
            (Function::ReadReplica, _) => return Ok(None),
            (Function::Read, _) => match entry.replied() {
                Some(Datum::Int(sum)) => Call::Read(i128::from(sum) - i128::from(self.initial)),
                Some(Datum::Nil) => Call::Read(-i128::from(self.initial)),
                None => return Ok(None),
                Some(_) => return no_such(ledger, entry),
            },
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }

    fn init(&self) -> i128 {
        0
    }

    fn step(&self, sum: &i128, call: &Call) -> Option<i128> {
        match *call {
            Call::Add(amount) => Some(sum + i128::from(amount)),
            Call::Read(reply) => (*sum == reply).then_some(*sum),
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        matches!(call, Call::Read(_) | Call::Add(0))
    }

    fn is_total(&self, call: &Call) -> bool {
        matches!(call, Call::Add(_))
    }

    /// A sum does not show single adds. So only reads can be left out, and the adds that began
    /// after the last remaining read had ended.
    fn part(&self, whole: &[Interval<Call>], kept: &[usize]) -> (Self, Vec<Interval<Call>>) {
        let is_read = |interval: &Interval<Call>| matches!(interval.call, Call::Read(_));
        let reads = kept.iter().map(|at| &whole[*at]).filter(|interval| is_read(interval));
        let last = reads.map(|read| read.returned).max().unwrap_or(0);
        let mut kept = kept.iter().copied().peekable();
        let needed = |(at, interval): &(usize, &Interval<Call>)| {
            let is_kept = kept.next_if_eq(at).is_some();
            if is_read(interval) { is_kept } else { interval.invoked < last }
        };
        let part = whole.iter().enumerate().filter(needed).map(|(_, i)| i.clone()).collect();
        (*self, part)
    }

    fn describe(&self, _: &Ledger, sum: &i128) -> String {
        (sum + i128::from(self.initial)).to_string()
    }
}
