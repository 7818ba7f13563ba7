//! Selects a part of a history such that a violation in the part proves one in the whole history.
//!
//! Removing operations can make a valid history invalid: without a write, a read of its value has
//! no origin. Such a part would be a false witness. So if an update was removed and a remaining
//! operation may have observed it, its value is removed from all replies ([`Model::without`]).
//!
//! Invariant ([`Model::part`]): if the part has no valid order, the whole has none. Proof: take a
//! valid order of the whole. It stays valid without a read; without an update that no operation
//! observes ([`Model::shown`]); and without a value, by the invariant of
//! [`Model::without`].

use hashbrown::HashSet;

use crate::ledger::Datum;
use crate::model::Model;
use crate::model::interval::Interval;
use crate::model::sights::Sights;

/// Returns the intervals of `whole` at the indexes `kept` (ascending). Values are removed if a kept
/// interval returns them and an update that may be their origin was left out.
pub(crate) fn part<M: Model>(
    model: &M,
    whole: &[Interval<M::Call>],
    kept: &[usize],
) -> (M, Vec<Interval<M::Call>>) {
    let (part, left_out) = split(model, whole, kept);
    let sights = Sights::of(model, part.iter().map(Interval::span));
    let written: HashSet<Datum> = part.iter().filter_map(|it| model.written(&it.call)).collect();
    // A value that was overwritten long ago is no violation by itself, so it keeps one update.
    let has_origin = |value| written.contains(&value) || model.is_initial(value);
    taken_out(model, part, left_out, |value, update| {
        sights.may_see(value, update.invoked, update.returned)
            || !has_origin(value) && sights.is_shown_after(value, update.invoked)
    })
}

/// Does what [`part`] does for models in which every update shows every value: it removes the
/// values of all updates that were left out.
pub(crate) fn part_of_whole_values<M: Model>(
    model: &M,
    whole: &[Interval<M::Call>],
    kept: &[usize],
) -> (M, Vec<Interval<M::Call>>) {
    let (part, left_out) = split(model, whole, kept);
    taken_out(model, part, left_out, |_, _| true)
}

fn taken_out<'i, M: Model>(
    model: &M,
    part: Vec<Interval<M::Call>>,
    left_out: Vec<&'i Interval<M::Call>>,
    is_missed: impl Fn(Datum, &Interval<M::Call>) -> bool,
) -> (M, Vec<Interval<M::Call>>) {
    let value = |interval: &Interval<M::Call>| model.written(&interval.call);
    let missed = left_out.into_iter().filter_map(|interval: &'i Interval<M::Call>| {
        value(interval).filter(|value| is_missed(*value, interval))
    });
    let gone: HashSet<Datum> = missed.collect();
    model.without(part, &gone)
}

type Split<'i, C> = (Vec<Interval<C>>, Vec<&'i Interval<C>>);

/// Splits the intervals into those that are kept and those that are left out. An update without a
/// known value is always kept.
fn split<'i, M: Model>(
    model: &M,
    whole: &'i [Interval<M::Call>],
    kept: &[usize],
) -> Split<'i, M::Call> {
    let mut kept = kept.iter().copied().peekable();
    let (mut part, mut left_out) = (Vec::new(), Vec::new());
    for (at, interval) in whole.iter().enumerate() {
        let must = !model.is_read(&interval.call) && model.written(&interval.call).is_none();
        if kept.next_if_eq(&at).is_some() || must {
            part.push(interval.clone());
        } else {
            left_out.push(interval);
        }
    }
    (part, left_out)
}
