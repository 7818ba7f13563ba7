//! Finds which update certainly removed a value, and when.
//!
//! An acknowledged delete, or an acknowledged overwrite that returned the context of an earlier
//! read, removed a value if one of two things is known:
//!
//! - **It had read the value** (`by_sight`), and the value was written only once. Then the context
//!   it returned covers the write, and W replicas have that context.
//! - **It began after the write** (`by_time`): every write of the value that may have happened was
//!   acknowledged before. Its own read then asked R replicas, of which one had taken the write (R +
//!   W > N, strict). That replica held the value, or knew that it was replaced, or had reaped its
//!   tombstone, which all replicas had by then. In the first two cases the context covers the write
//!   as if the value had been read; in the last no replica has the value.
//!
//! A delete of a linearizable register is simpler: it is a write of nil that came after the value.
//!
//! *Requires* that an acknowledged delete of siblings writes its context to W replicas even if it
//! found no value to delete. A delete that writes nothing in that case was only a read, and another
//! read may ask replicas that still hold the value.
//!
//! After the acknowledgement, every read of R replicas asks one that knows the context, and must
//! not return the value. Nothing follows for a value that was written while the delete ran, because
//! the delete may have missed it; nor from a delete without an answer, which may never have
//! happened; nor from a failed delete. A plain overwrite counts as no removal here: it replaces the
//! value of a register, but among siblings a blind write stands beside the values that it has not
//! read.

use std::cell::OnceCell;

use super::key::{Act, Key, Role};
use super::origin::Origins;
use super::overwrites::Overwrites;
use super::winners::{Winner, Winners};
use crate::ledger::Datum;

/// The updates that removed values of one key, and when that was certain.
pub(crate) struct Removals<'k, 'h> {
    key: &'k Key<'h>,
    origins: Origins<'k, 'h>,
    /// For each value, by its index, the update acknowledged first that had read it.
    by_sight: Vec<Option<u32>>,
    by_time: Overwrites<'h>,
    /// For each value, by its index, the first removal that must win over its first write. Computed
    /// only if real time finds a violation that the rule may withdraw.
    by_rule: OnceCell<Vec<Option<Winner<'h>>>>,
}

/// A value that was read although it had been removed.
#[derive(Clone, Copy)]
pub(crate) struct Return<'h> {
    /// The read that shows the value.
    pub(crate) read: Act<'h>,
    /// The value.
    pub(crate) value: Datum,
    /// The write of the value. If there are several, the last to be acknowledged.
    pub(crate) write: Act<'h>,
    /// The update that removed the value.
    pub(crate) removal: Act<'h>,
    /// Whether the removal had read the value. Otherwise it began after the write was acknowledged.
    pub(crate) by_sight: bool,
    /// Why the removal must win, if real time alone does not say so.
    pub(crate) winner: Option<Winner<'h>>,
}

impl<'k, 'h> Removals<'k, 'h> {
    /// Collects the removals among the operations of `key`.
    pub(crate) fn of(key: &'k Key<'h>) -> Removals<'k, 'h> {
        let removals = || key.acts().filter(takes_away);
        let origins = Origins::of(key);
        let mut by_sight = vec![None; origins.values()];
        for update in removals() {
            // An update that writes a value which it had read does not remove that value.
            let read = update.replaced().unwrap_or_default().iter();
            let read = read.filter(|value| update.written() != Some(**value));
            for value in read.filter_map(|value| origins.number(*value)) {
                let first = by_sight[value].map(|first| key.act(first).end());
                if first.is_none_or(|first| update.end() < first) {
                    by_sight[value] = Some(update.number);
                }
            }
        }
        let by_time = Overwrites::of(removals());
        Removals { key, origins, by_sight, by_time, by_rule: OnceCell::new() }
    }

    /// Returns the first value in `read` that had been removed when `read` began.
    pub(crate) fn returned_to(&self, read: Act<'h>) -> Option<Return<'h>> {
        read.shown().iter().find_map(|value| self.gone(*value, read))
    }

    fn gone(&self, value: Datum, read: Act<'h>) -> Option<Return<'h>> {
        // Another checker reports values without an origin.
        let able = self.origins.able(value, read.end())?;
        let write = able.last;
        let found = |removal: Act<'h>, by_sight| {
            let is_gone = removal.number != write.number && removal.precedes(&read);
            is_gone.then_some(Return { read, value, write, removal, by_sight, winner: None })
        };
        let number = self.origins.number(value)?;
        let seen = self.by_sight[number].filter(|_| able.count == 1);
        let later = || {
            let first = found(self.by_time.first_after(write.end())?, false)?;
            if self.key.precedence().is_real_time() {
                return Some(first);
            }
            // Of several writes of the value, an earlier one may be what this removal need not win over.
            let winner =
                self.by_rule.get_or_init(|| self.winners())[number].filter(|_| able.count < 2)?;
            Some(Return { winner: Some(winner), ..found(winner.update, false)? })
        };
        seen.and_then(|removal| found(self.key.act(removal), true)).or_else(later)
    }

    fn winners(&self) -> Vec<Option<Winner<'h>>> {
        let winners = Winners::of(self.key, self.key.acts().filter(takes_away));
        self.origins.first_writers().map(|write| winners.first_over(&write)).collect()
    }
}

/// Whether `update` removed everything it had read: it was acknowledged, and is a delete or an
/// overwrite with a context.
pub(crate) fn takes_away(update: &Act<'_>) -> bool {
    update.is_ok() && (update.role == Role::Delete || update.replaced().is_some())
}
