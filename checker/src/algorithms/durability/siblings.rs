//! Decides which values of a register with siblings must still be there, and finds those that are
//! missing.
//!
//! A read that began after a write was acknowledged must show its value, unless an update that
//! began before the read ended may have replaced it. This holds for clients' reads if quorums
//! overlap (R + W > N, strict), because at least one replica that was read has taken the write: it
//! holds the value, or knows that it was replaced. It holds for every replica once the replicas are
//! at rest.
//!
//! An overwrite or a delete of a key with siblings returns the context of what was read, and
//! replaces exactly that. So a value disappears only if some update had read it. The first update
//! to remove a value saw it in what it had read: if a context covers a value that its read did not
//! show, an earlier update had already removed the value. By induction, some update shows the value
//! in its reply (see [`Act::replaced`]).
//!
//! The reply of an unanswered update is missing, so it is not known what that update had read. But
//! its client had read before it gave up, so the update may have replaced anything that was written
//! before it ended, and nothing that was written later. If an acknowledged update of the key does
//! not report what it read, even that is not known, and an unanswered update may have replaced
//! anything. A write that no read ever shows has replaced nothing, unless another such update has
//! replaced it in turn, and that one then excuses as much. Histories without rounds of final reads keep
//! the verdicts of a checker that did not use this.
//!
//! Source: Preguiça et al., "Dotted Version Vectors", 2012, §4 (a write replaces what its context
//! saw).

use std::iter::successors;

use hashbrown::HashSet;

use super::key::{Act, Key, Moment, Role};
use crate::finding::Anomaly;
use crate::histories::numbering::Numbering;
use crate::histories::prose::{LabelledOperations, count, shorten};
use crate::ledger::{Datum, Entry};

/// The acknowledged writes of one key, for finding those that a read misses.
pub(crate) struct RequiredWrites<'h> {
    /// Sorted by end.
    writes: Vec<Due<'h>>,
    /// A binary tree over `writes`, with its root at 1 and its leaves in the second half. Each node
    /// has the latest `replaced` below it.
    latest: Vec<Moment>,
    blind: Blind,
}

/// An acknowledged write. Reads must show its value until it may have been replaced.
struct Due<'h> {
    write: Act<'h>,
    /// When the first update began that had read the value; [`Moment::MAX`] if none had.
    replaced: Moment,
}

/// The updates of one key that do not report what they had read, sorted by begin. Each has the
/// moment it began, and the latest moment by which it or one before it may have read.
struct Blind(Vec<(Moment, Moment)>);

impl<'h> RequiredWrites<'h> {
    /// Collects the values that reads of `key` must show.
    pub(crate) fn of(key: &Key<'h>) -> RequiredWrites<'h> {
        let writes = key.acts().filter(|act| act.role == Role::Write && act.is_ok());
        let writes = writes.filter(|write| !write.entry.argument.is_nil());
        let values = Numbering::of(writes.clone().map(|write| write.entry.argument));
        let mut replaced = vec![Moment::MAX; values.len()];
        for update in updates(key) {
            let read = update.replaced().unwrap_or_default().iter();
            for value in read.filter_map(|value| values.find(*value)) {
                replaced[value] = replaced[value].min(update.begin());
            }
        }
        let due = |write: Act<'h>| {
            let value = values.find(write.entry.argument).expect("every value is numbered");
            Due { write, replaced: replaced[value] }
        };
        let mut writes: Vec<Due<'_>> = writes.map(due).collect();
        writes.sort_by_key(|due| due.write.end());
        let leaves = writes.len().next_power_of_two();
        let mut latest = vec![0; 2 * leaves];
        latest[leaves..].iter_mut().zip(&writes).for_each(|(leaf, due)| *leaf = due.replaced);
        for node in (1..leaves).rev() {
            latest[node] = latest[2 * node].max(latest[2 * node + 1]);
        }
        RequiredWrites { writes, latest, blind: Blind::of(key) }
    }

    /// Returns the first acknowledged write whose value `read` must show and does not.
    pub(crate) fn missed_by(&self, read: &Act<'h>) -> Option<Act<'h>> {
        let shown = sorted(read)?;
        let (now, read_until) = (read.end(), self.blind.read_until(read.end()));
        let acknowledged = self.writes.partition_point(|due| due.write.end() < read.begin());
        let first = self.writes.partition_point(|due| due.write.end() < read_until);
        let unreplaced = successors(self.unreplaced(first, now), |at| self.unreplaced(at + 1, now));
        let mut candidates =
            unreplaced.take_while(|at| *at < acknowledged).map(|at| &self.writes[at]);
        let missed =
            candidates.find(|due| due.write.begin() >= read_until && !due.is_among(&shown));
        missed.map(|due| due.write)
    }

    /// Returns the first index from `first` on of a write that no update had read before `now`.
    fn unreplaced(&self, first: usize, now: Moment) -> Option<usize> {
        self.writes.get(first)?;
        let leaves = self.latest.len() / 2;
        let mut node = leaves + first;
        while self.latest[node] < now {
            // Moves to the largest subtree that begins right after this one.
            node = Some((node + 1) >> (node + 1).trailing_zeros()).filter(|next| *next > 1)?;
        }
        while node < leaves {
            node = 2 * node + usize::from(self.latest[2 * node] < now);
        }
        Some(node - leaves)
    }

    /// Returns an anomaly for the first acknowledged write whose value `copy` must hold and does
    /// not.
    pub(crate) fn lost(&self, copy: &Act<'h>) -> Option<Anomaly> {
        let (missed, copy) = (self.missed_by(copy)?.operation(), copy.operation());
        let cast = LabelledOperations::new([&missed, &copy]);
        let (write, found) = (cast.label(&missed), cast.label(&copy));
        Some(Anomaly::new(
            super::LOST_WRITE,
            copy.key.clone(),
            cast.witness(),
            format!(
                "{} Then {found} must show {value}, because {}, and no update that may have happened \
                 had read {value} and so replaced it. However {found} shows {}: {write} is lost.",
                cast.introduction(),
                cast.before(&missed, &copy),
                copy.reply().map_or_default(shorten),
                value = shorten(&missed.argument),
            ),
        ))
    }
}

/// Returns the values of a read, sorted for binary search.
fn sorted(read: &Act<'_>) -> Option<Vec<Datum>> {
    let mut shown = read.members()?.to_vec();
    shown.sort_unstable();
    Some(shown)
}

/// Returns the updates of `key` that may have replaced something, sorted by begin.
fn updates<'h>(key: &Key<'h>) -> impl Iterator<Item = Act<'h>> {
    key.acts().filter(|act| act.is_overwrite() && act.may_have_happened())
}

impl Due<'_> {
    fn is_among(&self, shown: &[Datum]) -> bool {
        shown.binary_search(&self.write.entry.argument).is_ok()
    }
}

impl Blind {
    fn of(key: &Key<'_>) -> Blind {
        let all_tell = updates(key).all(|update| !update.is_ok() || update.replaced().is_some());
        let has_rounds = !key.rounds().all().is_empty();
        let mut shown = None;
        let mut is_unseen = |write: &Act<'_>| {
            let shown: &HashSet<_> = shown.get_or_insert_with(|| {
                let sights = key.acts().filter(|it| it.is_sight() || !it.is_coordinated());
                sights.flat_map(|it| it.shown()).collect()
            });
            write.role == Role::Write && !shown.contains(&write.entry.argument)
        };
        let blind = updates(key).filter(|update| {
            update.replaced().is_none() && (update.is_ok() || !has_rounds || !is_unseen(update))
        });
        let mut blind: Vec<(Moment, Moment)> =
            blind.map(|update| (update.begin(), had_read(&update, all_tell))).collect();
        for at in 1..blind.len() {
            blind[at].1 = blind[at].1.max(blind[at - 1].1);
        }
        Blind(blind)
    }

    /// Returns the latest moment by which updates that began before `now` may have read. They may
    /// have replaced any value whose write began before that moment.
    fn read_until(&self, now: Moment) -> Moment {
        let begun = self.0.partition_point(|(begun, _)| *begun < now);
        begun.checked_sub(1).map_or(0, |last| self.0[last].1)
    }
}

/// Returns by when `update`, which does not report what it had read, had read it.
fn had_read(update: &Act<'_>, all_tell: bool) -> Moment {
    match update.entry.completed {
        _ if update.is_ok() => update.end(),
        Entry::NEVER => Moment::MAX,
        line if all_tell => Moment::from(line) + 1,
        _ => Moment::MAX,
    }
}

/// The number of values for each fate, as far as updates and replicas show.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fates {
    values: usize,
    held: usize,
    replaced: usize,
    excused: usize,
}

impl Fates {
    /// Adds the acknowledged writes of one key, classified by what `copies` of it hold.
    pub(crate) fn count(&mut self, owed: &RequiredWrites<'_>, copies: &[Act<'_>]) {
        let shown: Vec<Vec<Datum>> =
            copies.iter().map(|copy| sorted(copy).unwrap_or_default()).collect();
        let read_until = owed.blind.read_until(Moment::MAX);
        for due in &owed.writes {
            self.values += 1;
            if shown.iter().all(|shown| due.is_among(shown)) {
                self.held += 1;
            } else if due.replaced != Moment::MAX {
                self.replaced += 1;
            } else if due.write.begin() < read_until {
                self.excused += 1;
            }
        }
    }

    /// Formats the counts: `40 values: 3 held, 36 replaced, 1 gone that an update without an answer
    /// may have replaced`.
    pub(crate) fn summary(&self) -> Option<String> {
        (self.values > 0).then(|| {
            format!(
                "{}: {} held, {} replaced, {} possibly replaced by an indeterminate update",
                count(self.values, "value"),
                self.held,
                self.replaced,
                self.excused
            )
        })
    }
}
