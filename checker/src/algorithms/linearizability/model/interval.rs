//! A call with the interval of real time in which it took effect.
//!
//! Only calls that a model must explain become intervals. These are left out, because a valid order
//! with them exists exactly if one without them does: operations that did not happen; reads without
//! a reply; and unanswered updates that no operation can have observed (they may never have
//! happened).
//!
//! An acknowledged update that no operation can have observed did happen, but its value does not matter.
//! A model may replace all such updates by one placeholder ([`Model::unseen`]), which makes them
//! interchangeable.

use crate::ledger::{Entry, Ledger};
use crate::model::Model;
use crate::model::sights::Sights;

/// A call with the interval of real time in which it took effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interval<C> {
    /// The call that an order must explain.
    pub call: C,
    /// The number of the operation in the ledger.
    pub entry: u32,
    /// Line of the invocation.
    pub invoked: u32,
    /// Line by which the call had taken effect; [`Entry::NEVER`] if it may still do so, or never.
    pub returned: u32,
}

impl<C> Interval<C> {
    /// Whether the call must have taken effect.
    pub fn is_certain(&self) -> bool {
        self.returned != Entry::NEVER
    }

    /// Returns the call with the lines of its invocation and its return.
    pub(super) fn span(&self) -> (&C, u32, u32) {
        (&self.call, self.invoked, self.returned)
    }

    /// Builds the interval of operation `entry` in `ledger`; `call` is its call in a model.
    pub fn of(entry: u32, ledger: &Ledger, call: C) -> Interval<C> {
        let operation = ledger.entry(entry);
        let returned = operation.returned().unwrap_or(Entry::NEVER);
        // A failed operation that still says something about the state observed it before it ended.
        let failed = !operation.may_have_happened();
        let returned = if failed { operation.completed } else { returned };
        Interval { call, entry, invoked: operation.invoked, returned }
    }
}

/// Returns the intervals that `model` must explain, for the `entries` of one key sorted by
/// invocation. An error if the model has no call for one of them.
pub fn intervals<M: Model>(
    model: &M,
    ledger: &Ledger,
    entries: &[u32],
) -> Result<Vec<Interval<M::Call>>, String> {
    Ok(observed(model, recorded(model, ledger, entries)?))
}

/// Returns the intervals of all operations that happened or may have happened, without the
/// reductions of [`intervals`].
pub(crate) fn recorded<M: Model>(
    model: &M,
    ledger: &Ledger,
    entries: &[u32],
) -> Result<Vec<Interval<M::Call>>, String> {
    let mut intervals = Vec::with_capacity(entries.len());
    for &number in entries {
        let entry = ledger.entry(number);
        if let Some(calls) = model.calls(ledger, entry)? {
            intervals.extend(calls.into_iter().map(|call| Interval::of(number, ledger, call)));
        } else if let Some(call) = model.call(ledger, entry)? {
            intervals.push(Interval::of(number, ledger, call));
        }
    }
    Ok(intervals)
}

/// Drops updates that may never have happened and that no operation shows, and replaces
/// acknowledged updates that no operation shows by placeholders.
pub(crate) fn observed<M: Model>(
    model: &M,
    mut intervals: Vec<Interval<M::Call>>,
) -> Vec<Interval<M::Call>> {
    intervals.retain(|interval| interval.is_certain() || !model.is_read(&interval.call));
    let sights = Sights::of(model, intervals.iter().map(Interval::span));
    intervals.retain_mut(|interval| {
        let Some(value) = model.written(&interval.call) else { return true };
        let seen = sights.may_see(value, interval.invoked, interval.returned);
        if !seen && interval.is_certain() {
            interval.call = model.unseen(&interval.call);
        }
        seen || interval.is_certain()
    });
    intervals
}
