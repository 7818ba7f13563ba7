//! The part of a history around some operations, such that a violation in it proves one in the whole.
//!
//! The window begins with a *barrier*: an acknowledged overwrite that ended before any of the
//! operations began, so that none of them can observe what came earlier. It ends with the last of
//! their returns, as a prefix of the history. Other reads are left out, and other compare-and-sets
//! count as writes. Each of these steps keeps every valid order valid.
//!
//! The earlier updates are left out too, by [`Model::part`]. For each value that the window shows,
//! the last two stand for all of them. The later one belongs to the window, because a stale read is
//! best shown with its write. The other is never kept, so that no counterexample drops the barrier
//! if it needs it.

use hashbrown::{HashMap, HashSet};

use super::explanation::{Explained, indexes_without, up_to};
use crate::ledger::Datum;
use crate::model::{Model, Shown};
use crate::search::Interval;

/// The operations whose replies a window must explain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Readers {
    /// The suspects, and the updates that are equal to one.
    Suspects,
    /// All that began after the barrier.
    All,
}

/// A part of a history.
pub(crate) struct Window<C> {
    /// The intervals, sorted by invocation.
    pub(crate) intervals: Vec<Interval<C>>,
    /// The entries of the intervals that only stand for the history before the window.
    pub(crate) left_out: HashSet<u32>,
}

impl<C: Clone + Eq + std::hash::Hash> Window<C> {
    /// Returns the window with all `intervals`.
    pub(super) fn whole(intervals: &[Interval<C>]) -> Window<C> {
        Window { intervals: intervals.to_vec(), left_out: HashSet::new() }
    }

    /// Returns the window around the entries `suspects`, which are ascending; `None` if none of them
    /// can fail.
    pub(super) fn around<M: Explained<Call = C>>(
        model: &M,
        all: &[Interval<C>],
        suspects: &[u32],
        readers: Readers,
    ) -> Option<Window<C>> {
        let find = |entry: &u32| all.binary_search_by_key(entry, |it| it.entry).ok();
        let members = || suspects.iter().filter_map(find).map(|at| &all[at]);
        let fallible = || members().filter(|it| it.is_certain() && !model.is_total(&it.call));
        let start = fallible().map(|it| it.invoked).min()?;
        let end = fallible().map(|it| it.returned).max()?;
        let is_barrier = |it: &&Interval<C>| it.returned < start && model.overwrites(&it.call);
        let barrier = all[..all.partition_point(|it| it.invoked < start)].iter().rfind(is_barrier);
        let (floor, settled) = barrier.map_or((0, 0), |it| (it.invoked, it.returned));
        let updates: HashSet<&C> =
            members().map(|it| &it.call).filter(|call| !model.is_read(call)).collect();
        let is_explained = |it: &Interval<C>| {
            (it.invoked >= settled || !it.is_certain())
                && (readers == Readers::All
                    || suspects.binary_search(&it.entry).is_ok()
                    || updates.contains(&it.call))
        };
        let prefix = || all.iter().take_while(|it| it.invoked < end);
        let relax = |it: &Interval<C>| Interval { call: model.relaxed(&it.call), ..it.clone() };
        let inside = prefix().filter(|it| it.returned > floor).filter_map(|it| {
            if is_explained(it) {
                return Some(it.clone());
            }
            (!model.is_read(&it.call)).then(|| relax(it))
        });
        let intervals = up_to(model, &inside.collect::<Vec<_>>(), end);
        let mut window = Window { intervals, left_out: HashSet::new() };
        let earlier = prefix().filter(|it| it.returned < floor);
        for [last, other] in window.last_writers(model, earlier) {
            window.intervals.extend(last.into_iter().chain(other).map(relax));
            window.left_out.extend(other.map(|it| it.entry));
        }
        window.intervals.sort_by_key(|it| it.invoked);
        Some(window)
    }

    /// Returns for each value that the window shows the two of `updates` that wrote it last.
    fn last_writers<'i, M: Model<Call = C>>(
        &self,
        model: &M,
        updates: impl Iterator<Item = &'i Interval<C>>,
    ) -> Vec<[Option<&'i Interval<C>>; 2]> {
        let mut writers = HashMap::<Datum, [Option<&Interval<C>>; 2]>::new();
        for interval in &self.intervals {
            if let Shown::Values(values) = model.shown(&interval.call) {
                writers.extend(values.into_iter().map(|value| (value, [None; 2])));
            }
        }
        // Any update may be the origin of what a failed compare-and-set found.
        let mut others = [None; 2];
        for update in updates.filter(|it| !model.is_read(&it.call)) {
            let of_value = model.written(&update.call).and_then(|it| writers.get_mut(&it));
            let last = of_value.unwrap_or(&mut others);
            let is_later =
                |it: Option<&Interval<C>>| it.is_none_or(|it| it.returned < update.returned);
            if is_later(last[0]) {
                *last = [Some(update), last[0]];
            } else if is_later(last[1]) {
                last[1] = Some(update);
            }
        }
        writers.into_values().chain([others]).collect()
    }

    /// Returns the window as a history of its own, with its model.
    pub(super) fn part<M: Model<Call = C>>(&self, model: &M) -> (M, Vec<Interval<C>>) {
        model.part(&self.intervals, &indexes_without(&self.intervals, &self.left_out))
    }
}
