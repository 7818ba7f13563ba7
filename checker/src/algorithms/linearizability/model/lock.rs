//! Model of a lock: it is acquired when free and released by its holder.
//!
//! A *hold* lasts from a client's acquire to its own next release. If any client may release the
//! lock, holds cannot be told apart.
//!
//! Source: Knossos's `mutex` and its owner-aware variants.

use std::sync::Arc;

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::values;
use crate::model::{Model, Shown, no_such};

/// A lock, initially free.
#[derive(Clone, Debug, Default)]
pub struct Lock {
    /// Maps each acquire and release, by the line of its invocation, to the number of its hold.
    /// `None` if any client may release the lock.
    holds: Option<Arc<HashMap<u32, i64>>>,
}

/// An operation on a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Begins this hold; `None` if holds cannot be told apart.
    Acquire(Option<i64>),
    /// Ends this hold.
    Release(Option<i64>),
}

/// The state of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Holder {
    /// No client holds the lock.
    Free,
    /// This hold has the lock; `None` if holds cannot be told apart.
    Held(Option<i64>),
}

impl Lock {
    /// Returns a lock that any client may release.
    pub fn of_anyone() -> Lock {
        Lock::default()
    }

    /// Returns the lock that `entries` (sorted by invocation) operate on, which only its holder may
    /// release.
    pub fn of_holders(ledger: &Ledger, entries: &[u32]) -> Lock {
        let mut next = 0;
        let mut current = HashMap::<u32, i64>::new();
        let mut holds = HashMap::new();
        for entry in entries.iter().map(|number| ledger.entry(*number)) {
            if ledger.was_declined(entry) {
                continue;
            }
            let begins = *ledger.function(entry) == Function::Acquire;
            if begins || !current.contains_key(&entry.process) {
                next += 1;
                current.insert(entry.process, next);
            }
            holds.insert(entry.invoked, current[&entry.process]);
        }
        Lock { holds: Some(Arc::new(holds)) }
    }

    fn hold(&self, entry: &Entry) -> Option<i64> {
        self.holds.as_ref().and_then(|holds| holds.get(&entry.invoked).copied())
    }
}

impl Model for Lock {
    type Call = Call;
    type State = Holder;

    fn noun(&self) -> &'static str {
        "lock"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let call = match ledger.function(entry) {
            Function::Acquire => Call::Acquire(self.hold(entry)),
            Function::Release => Call::Release(self.hold(entry)),
            Function::ReadReplica => return Ok(None),
            _ => return no_such(ledger, entry),
        };
        Ok((!ledger.was_declined(entry)).then_some(call))
    }

    fn init(&self) -> Holder {
        Holder::Free
    }

    fn step(&self, holder: &Holder, call: &Call) -> Option<Holder> {
        match (*call, *holder) {
            (Call::Acquire(hold), Holder::Free) => Some(Holder::Held(hold)),
            (Call::Release(hold), Holder::Held(own)) => (hold == own).then_some(Holder::Free),
            (Call::Acquire(_), Holder::Held(_)) | (Call::Release(_), Holder::Free) => None,
        }
    }

    fn is_read(&self, _: &Call) -> bool {
        false
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        let (Call::Acquire(hold) | Call::Release(hold)) = call;
        hold.map(Datum::Int)
    }

    /// Each acquire depends on every other hold.
    fn shown(&self, _: &Call) -> Shown {
        Shown::All
    }

    fn without(
        &self,
        mut intervals: Vec<Interval<Call>>,
        gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Call>>) {
        let is_gone = |call: &Call| self.written(call).is_some_and(|hold| gone.contains(&hold));
        intervals.retain(|interval| !is_gone(&interval.call));
        (self.clone(), intervals)
    }

    /// No other operation can take effect between begin and end of a hold, so a whole hold can be
    /// left out.
    fn part(&self, whole: &[Interval<Call>], kept: &[usize]) -> (Self, Vec<Interval<Call>>) {
        values::part_of_whole_values(self, whole, kept)
    }

    fn describe(&self, _: &Ledger, holder: &Holder) -> String {
        match holder {
            Holder::Free => "no holder".to_owned(),
            Holder::Held(_) => "a holder".to_owned(),
        }
    }
}
