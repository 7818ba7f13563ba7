//! Finds the updates that some operation may have observed.
//!
//! An operation that shows a value has not observed an update of it that began after the operation
//! had ended. Nor has it observed one that ended before its *floor*: the invocation of the latest
//! acknowledged overwrite that precedes the operation.
//!
//! ```text
//! write 5    |---|                      not observed
//! write 5      |-------|                may be observed
//! write 6           |-----|             its invocation is the floor
//! read 5                     |-----|
//! ```
//!
//! An update that ended before the floors of all answered operations does not matter either. Only a
//! call that may never have happened can have observed it, and that call was overwritten too.

use hashbrown::HashMap;
use smallvec::SmallVec;

use crate::ledger::{Datum, Entry};
use crate::model::{Model, Shown};

/// Disjoint ranges of lines, ascending.
#[derive(Default)]
struct Ranges(SmallVec<(u32, u32), 1>);

impl Ranges {
    /// Adds a range. *Requires* that no earlier one starts later.
    fn add(&mut self, start: u32, end: u32) {
        match self.0.last_mut() {
            Some(last) if start <= last.1 => last.1 = end.max(last.1),
            _ => self.0.push((start, end)),
        }
    }

    fn overlap(&self, start: u32, end: u32) -> bool {
        let at = self.0.partition_point(|range| range.1 <= start);
        self.0.get(at).is_some_and(|range| range.0 <= end)
    }
}

/// For each value, the lines from the floor to the return of the calls that show it.
pub(crate) struct Sights {
    by_value: HashMap<Datum, Ranges>,
    /// The ranges of the calls that depend on every value.
    of_all: Ranges,
    /// The lowest floor of a call that must take effect.
    lowest_floor: u32,
}

impl Sights {
    /// Collects what `calls` show, each with the lines of its invocation and its return. Calls that
    /// may never have happened count as showing their values until the end of the history.
    pub(crate) fn of<'i, M: Model<Call: 'i>>(
        model: &M,
        calls: impl Iterator<Item = (&'i M::Call, u32, u32)>,
    ) -> Sights {
        let mut calls: Vec<_> = calls.collect();
        calls.sort_by_key(|(_, invoked, _)| *invoked);
        let overwrites = calls.iter().filter(|(call, ..)| model.overwrites(call));
        let mut overwrites: Vec<(u32, u32)> = overwrites.map(|it| (it.2, it.1)).collect();
        overwrites.sort_unstable();
        let mut overwrites = overwrites.into_iter().peekable();
        let (mut by_value, mut of_all) = (HashMap::<Datum, Ranges>::new(), Ranges::default());
        let (mut floor, mut lowest_floor) = (0, None);
        for (call, invoked, returned) in calls {
            while let Some((_, began)) = overwrites.next_if(|(ended, _)| *ended < invoked) {
                floor = began.max(floor);
            }
            match model.shown(call) {
                Shown::All => of_all.add(floor, returned),
                Shown::Values(values) if values.is_empty() => continue,
                Shown::Values(values) => {
                    for value in values {
                        by_value.entry(value).or_default().add(floor, returned);
                    }
                }
            }
            if returned != Entry::NEVER {
                lowest_floor.get_or_insert(floor);
            }
        }
        Sights { by_value, of_all, lowest_floor: lowest_floor.unwrap_or(0) }
    }

    /// Whether a call may have observed an update of `value` that took effect between these lines.
    pub(crate) fn may_see(&self, value: Datum, invoked: u32, returned: u32) -> bool {
        let overlap = |ranges: &Ranges| ranges.overlap(invoked, returned);
        returned >= self.lowest_floor
            && (overlap(&self.of_all) || self.by_value.get(&value).is_some_and(overlap))
    }

    /// Whether a call that names `value` returns after `line`.
    pub(crate) fn is_shown_after(&self, value: Datum, line: u32) -> bool {
        self.by_value.get(&value).is_some_and(|ranges| ranges.overlap(line, Entry::NEVER))
    }
}
