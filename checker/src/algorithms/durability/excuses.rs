//! What indeterminate updates excuse in the final reads.
//!
//! Such an update may take effect at any time, and then needs `quiesce` to reach every replica. That time
//! counts from the first read that shows its value. A value that clients have seen gets no more time than
//! any other, and one that no read shows excuses nothing.
//!
//! Some results do not identify their update: nil may also be the initial value, and what a delete of
//! siblings has removed is not known. A lagging replica may show these before the update has happened, so
//! they count as seen only in a round that is due.

use hashbrown::HashMap;

use super::deadline::Observation;
use super::key::{Act, Key, Role};
use super::usage::Usage;
use crate::event::Function;
use crate::histories::rounds::RecordedRound;
use crate::ledger::Datum;

/// The indeterminate updates of one key that clients have not seen.
#[derive(Default)]
pub(crate) struct Excuses {
    unseen: HashMap<Effect, Sight>,
}

/// How a read shows an update.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Effect {
    /// It has this value, or is empty for nil.
    Value(Datum),
    /// It may differ from others in any way.
    Any,
}

struct Sight {
    is_ambiguous: bool,
    /// The round that has shown it first, and when.
    first: Option<(RecordedRound, u64)>,
}

impl Excuses {
    pub(crate) fn of(key: &Key<'_>) -> Excuses {
        let is_read = |it: &Act<'_>| matches!(it.role, Role::Read | Role::ReplicaRead);
        let updates = key.acts().filter(|it| !is_read(it) && it.may_have_happened());
        if updates.clone().all(|it| it.is_ok()) {
            return Excuses::default();
        }
        let usage = Usage::of(key);
        let mut unseen = HashMap::new();
        let mut counts = HashMap::<Effect, usize>::new();
        for update in updates.clone().filter(|it| !it.is_ok()) {
            counts.insert(Effect::of(key, &update, usage), 0);
        }
        for update in updates {
            counts.entry(Effect::of(key, &update, usage)).and_modify(|count| *count += 1);
        }
        for (effect, count) in counts {
            let is_ambiguous =
                matches!(effect, Effect::Any | Effect::Value(Datum::Nil)) || count > 1;
            unseen.insert(effect, Sight { is_ambiguous, first: None });
        }
        let of_clients = key.acts().take(key.len() - key.final_acts().len());
        for value in of_clients.filter(Act::is_sight).flat_map(|it| it.shown()) {
            if unseen.get(&Effect::Value(*value)).is_some_and(|it| !it.is_ambiguous) {
                unseen.remove(&Effect::Value(*value));
            }
        }
        Excuses { unseen }
    }

    /// Starts the time of each update that `reads` of `round` show first. *Requires* rounds in order.
    pub(crate) fn observe(&mut self, reads: &[Act<'_>], round: &RecordedRound) {
        if self.unseen.is_empty() {
            return;
        }
        for read in reads {
            for effect in Effect::shown_by(read) {
                self.see(effect, read.entry.ended_at, round);
            }
        }
    }

    /// Starts the time of updates with unknown effects, because the copies of a round differ.
    pub(super) fn observe_difference(&mut self, Observation { round, .. }: &Observation<'_, '_>) {
        self.see(Effect::Any, round.began, round);
    }

    fn see(&mut self, effect: Effect, time: u64, round: &RecordedRound) {
        let sight =
            self.unseen.get_mut(&effect).filter(|it| !it.is_ambiguous || round.is_past_deadline());
        if let Some(sight) = sight {
            sight.first.get_or_insert_with(|| (round.clone(), time));
        }
    }

    /// Returns until when `value` need not be everywhere, if that is after the start of `round`.
    pub(crate) fn of_value(&self, value: Datum, round: &RecordedRound) -> Option<u64> {
        self.until(Effect::Value(value), round)
    }

    pub(super) fn until(&self, effect: Effect, round: &RecordedRound) -> Option<u64> {
        let (first, time) = self.unseen.get(&effect)?.first.as_ref()?;
        Some(round.deadline_after_sighting(first, *time)).filter(|due| *due > round.began)
    }
}

impl Effect {
    fn of(key: &Key<'_>, update: &Act<'_>, usage: Usage) -> Effect {
        let argument = key.ledger().words().members(update.entry.argument);
        match (update.written(), argument) {
            (Some(Datum::Nil), _) if usage == Usage::Siblings => Effect::Any,
            (Some(value), _) | (None, Some(&[_, value])) if is_known(update) => {
                Effect::Value(value)
            }
            _ => Effect::Any,
        }
    }

    pub(super) fn shown_by(read: &Act<'_>) -> impl Iterator<Item = Effect> {
        let nil = read.shown().is_empty().then_some(Datum::Nil);
        read.shown().iter().copied().chain(nil).map(Effect::Value)
    }
}

fn is_known(update: &Act<'_>) -> bool {
    update.is_update() || *update.function() == Function::Cas
}
