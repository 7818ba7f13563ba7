//! Finds the first update that must win over an earlier one, under a rule of [`Conflicts`].
//!
//! Updates are grouped by what they know: the node that served them, and their client if the rule
//! asks for it. An operation that shows the earlier update is known to the later updates of its
//! group, so each such operation costs one binary search.

use hashbrown::{HashMap, HashSet};

use super::conflicts::{Conflicts, Precedence};
use super::key::{Act, Key, Role};
use super::overwrites::Overwrites;
use crate::histories::prose::LabelledOperations;
use crate::ledger::Datum;

/// Timestamps in milliseconds are common, and equal ones are a tie.
const CLOCK_RESOLUTION_NANOS: u64 = 1_000_000;

/// An update that must win over an earlier one.
#[derive(Clone, Copy)]
pub(crate) struct Winner<'h> {
    pub(crate) update: Act<'h>,
    /// The earlier update, or the read of its value, that decides this.
    pub(crate) sight: Act<'h>,
    conflicts: Conflicts,
}

impl Winner<'_> {
    /// Returns a sentence, after a space, on why it must win. *Requires* that `cast` has its operations.
    pub(crate) fn explain(&self, cast: &LabelledOperations<'_>) -> String {
        let [update, sight] =
            [self.update, self.sight].map(|it| cast.label_at(it.entry.invoked as usize));
        let (rule, why) = match self.conflicts {
            Conflicts::RealTime => return String::new(),
            Conflicts::WallClock => ("wall-clock", "no clock was skewed".to_owned()),
            Conflicts::LogicalClock => ("logical-clock", format!("its node had served {sight}")),
            Conflicts::Session => ("session", format!("its client had completed {sight}")),
        };
        format!(" Under `conflicts: {rule}`, {update} must win because {why}.")
    }
}

/// A node and a client, as far as the rule distinguishes them.
type Group<'h> = (&'h str, Option<u32>);

/// Some updates of one key, for finding those that must win over others.
pub(crate) struct Winners<'k, 'h> {
    precedence: &'k Precedence,
    groups: HashMap<Group<'h>, Overwrites<'h>>,
    /// The reads of each value by clients, if the rule counts them. Nil does not identify a delete.
    reads: HashMap<Datum, Vec<Act<'h>>>,
}

impl<'k, 'h> Winners<'k, 'h> {
    /// Collects `updates` of `key`. *Requires* that they are sorted by invocation.
    pub(crate) fn of(key: &'k Key<'h>, updates: impl Iterator<Item = Act<'h>>) -> Winners<'k, 'h> {
        let precedence = key.precedence();
        let mut winners = Winners { precedence, groups: HashMap::new(), reads: HashMap::new() };
        let mut groups = HashMap::<_, Vec<_>>::new();
        for update in updates.filter(|it| !precedence.is_skewed(it)) {
            groups.entry(winners.group(&update)).or_default().push(update);
        }
        winners.groups.extend(
            groups.into_iter().map(|(group, all)| (group, Overwrites::of(all.into_iter()))),
        );
        if matches!(precedence.conflicts, Conflicts::LogicalClock | Conflicts::Session) {
            for read in key.acts().filter(|it| it.role == Role::Read) {
                for value in read.shown().iter().filter(|it| !it.is_nil()) {
                    winners.reads.entry(*value).or_default().push(read);
                }
            }
        }
        winners
    }

    fn group(&self, act: &Act<'h>) -> Group<'h> {
        match self.precedence.conflicts {
            Conflicts::RealTime | Conflicts::WallClock => ("", None),
            // Without nodes, only the client is known to be the same.
            Conflicts::LogicalClock if !act.node().is_empty() => (act.node(), None),
            Conflicts::LogicalClock | Conflicts::Session => (act.node(), Some(act.entry.process)),
        }
    }

    /// Returns the first to be acknowledged among the updates that must win over `earlier`.
    pub(crate) fn first_over(&self, earlier: &Act<'h>) -> Option<Winner<'h>> {
        let winners =
            self.after_sight(earlier, earlier).into_iter().chain(self.after_reads(earlier));
        winners.min_by_key(|it| (it.update.end(), it.sight.number))
    }

    /// Whether each of `earlier` has an update that must win over it. *Requires* that they are
    /// sorted by end.
    pub(crate) fn are_over_all(&self, earlier: &[Act<'h>]) -> bool {
        // An update that wins because its value was read also wins over earlier writes of it.
        let mut read = HashSet::new();
        earlier.iter().rev().all(|it| {
            self.after_sight(it, it).is_some()
                || !read.insert(it.written())
                || self.after_reads(it).next().is_some()
        })
    }

    fn after_reads(&self, earlier: &Act<'h>) -> impl Iterator<Item = Winner<'h>> {
        let reads = earlier.written().and_then(|value| self.reads.get(&value));
        reads.into_iter().flatten().filter_map(|read| self.after_sight(earlier, read))
    }

    /// Returns the first update that must win over `earlier` because of `sight`, which is that
    /// update or a read of its value.
    fn after_sight(&self, earlier: &Act<'h>, sight: &Act<'h>) -> Option<Winner<'h>> {
        let conflicts = self.precedence.conflicts;
        let updates =
            self.groups.get(&self.group(sight)).filter(|_| !self.precedence.is_skewed(earlier))?;
        let gap = if conflicts == Conflicts::WallClock { CLOCK_RESOLUTION_NANOS } else { 0 };
        let not_before = earlier.entry.ended_at.saturating_add(gap);
        let update = updates.first_after_both(earlier.end().max(sight.end()), not_before)?;
        Some(Winner { update, sight: *sight, conflicts })
    }
}
