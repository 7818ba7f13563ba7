//! Finds when a value was certainly overwritten.
//!
//! An acknowledged write that began after all writes of a value had ended replaced that value:
//! after its acknowledgement no read may return the older value. Of all such writes, the one
//! acknowledged first gives the earliest moment.

use super::key::{Act, Moment};

/// The acknowledged updates of one register, for finding the first that replaced a value.
pub(crate) struct Overwrites<'h> {
    /// Sorted by invocation: the moment and the time at which each update began, and the one
    /// acknowledged first among it and those after it.
    updates: Vec<((Moment, u64), Act<'h>)>,
}

impl<'h> Overwrites<'h> {
    /// Collects the acknowledged ones among `updates`. *Requires* that `updates` are sorted by
    /// invocation.
    pub(crate) fn of(updates: impl Iterator<Item = Act<'h>>) -> Overwrites<'h> {
        let acknowledged = updates.filter(Act::is_ok);
        let mut updates: Vec<_> =
            acknowledged.map(|update| ((update.begin(), update.entry.began_at), update)).collect();
        for at in (1..updates.len()).rev() {
            if updates[at].1.end() < updates[at - 1].1.end() {
                updates[at - 1].1 = updates[at].1;
            }
        }
        Overwrites { updates }
    }

    /// Returns the update acknowledged first among those that began after `moment`.
    pub(crate) fn first_after(&self, moment: Moment) -> Option<Act<'h>> {
        self.first_after_both(moment, 0)
    }

    /// Returns the update acknowledged first among those that began after `moment`, and no earlier
    /// than `time` in nanoseconds.
    pub(super) fn first_after_both(&self, moment: Moment, time: u64) -> Option<Act<'h>> {
        let at = self.updates.partition_point(|(begin, _)| begin.0 <= moment || begin.1 < time);
        self.updates.get(at).map(|(_, update)| *update)
    }
}
