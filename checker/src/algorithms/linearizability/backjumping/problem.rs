//! The operations of one key, with the tables about them that no choice of the search changes.

use super::access::{Access, Accesses, Label, State, UNSEEN};
use crate::ledger::Entry;
use crate::search::Interval;

/// How many ancestors of a reply's state are indexed as targets for appends, besides those that no
/// earlier reply has.
pub(super) const ANCESTORS_MAX: usize = 32;

/// An access with the lines between which it takes effect.
#[derive(Clone, Copy)]
pub(super) struct Operation {
    pub(super) access: Access,
    pub(super) invoked: u32,
    pub(super) returned: u32,
}

impl Operation {
    pub(super) fn is_certain(&self) -> bool {
        self.returned != Entry::NEVER
    }

    pub(super) fn is_update(&self) -> bool {
        !matches!(self.access, Access::Read(_) | Access::Differs(_))
    }

    /// Returns the one state in which the operation is possible, if there is one.
    pub(super) fn required(&self) -> Option<State> {
        match self.access {
            Access::Read(state) | Access::Swap(state, _) => Some(state),
            Access::Write(_) | Access::Append(_) | Access::Differs(_) => None,
        }
    }
}

/// Finds the first operation to return among those of a group that were invoked after a line.
struct Deadlines {
    /// Sorted by group and invocation: the invocation, and the first to return from there on.
    entries: Vec<(u32, u32)>,
    /// Where each group starts in `entries`, and where the last one ends.
    starts: Vec<u32>,
}

impl Deadlines {
    fn of(all: &[Operation], groups: usize, group: impl Fn(&Operation) -> Option<u32>) -> Self {
        let member = |(number, it): (u32, &Operation)| {
            Some((group(it).filter(|_| it.is_certain())?, it.invoked, number))
        };
        let mut members: Vec<(u32, u32, u32)> = (0..).zip(all).filter_map(member).collect();
        members.sort_unstable();
        let returned = |member: (u32, u32, u32)| all[member.2 as usize].returned;
        for at in (1..members.len()).rev() {
            let (earlier, later) = (members[at - 1], members[at]);
            if earlier.0 == later.0 && returned(later) < returned(earlier) {
                members[at - 1].2 = later.2;
            }
        }
        let starts = group_starts(groups, members.iter().map(|member| member.0));
        let entries = members.into_iter().map(|(_, invoked, first)| (invoked, first)).collect();
        Deadlines { entries, starts }
    }

    fn first_after(&self, group: u32, line: u32) -> Option<u32> {
        let (start, end) = (self.starts[group as usize], self.starts[group as usize + 1]);
        let entries = &self.entries[start as usize..end as usize];
        let at = entries.partition_point(|(invoked, _)| *invoked < line);
        entries.get(at).map(|(_, first)| *first)
    }
}

/// Returns where each of `groups` groups starts in a list that is sorted by group, and its length.
pub(super) fn group_starts(groups: usize, members: impl Iterator<Item = u32>) -> Vec<u32> {
    let mut starts = vec![0; groups + 1];
    for group in members {
        starts[group as usize + 1] += 1;
    }
    for group in 0..groups {
        starts[group + 1] += starts[group];
    }
    starts
}

/// A state that an append may have led to, because `read` returned it or an extension of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Target {
    label: Label,
    returned: u32,
    pub(super) read: u32,
    pub(super) state: State,
}

/// The operations of one key, numbered as their intervals are.
pub(crate) struct Problem {
    pub(super) operations: Vec<Operation>,
    /// The operations that must take effect, by return. An index into this list is a *layer*.
    pub(super) layers: Vec<u32>,
    pub(super) initial: State,
    pub(super) labels: Vec<Label>,
    parents: Vec<State>,
    /// For each state, whether a swap or an append can continue from it.
    is_extensible: Vec<bool>,
    /// The operations that require each state.
    demands: Deadlines,
    updates: Deadlines,
    writes: Deadlines,
    targets: Vec<Target>,
    /// The states that are prefixes of replies, each with the invocation of the read, sorted.
    prefixes: Vec<(State, u32)>,
    /// For each state of a key with appends, the first read to return it or an extension of it.
    first_reads: Vec<Option<u32>>,
}

impl Problem {
    pub(crate) fn of<C>(accesses: Accesses, intervals: &[Interval<C>]) -> Problem {
        let Accesses { all, initial, labels, parents } = accesses;
        let operation = |(access, it): (Access, &Interval<C>)| Operation {
            access,
            invoked: it.invoked,
            returned: it.returned,
        };
        let operations: Vec<Operation> = all.into_iter().zip(intervals).map(operation).collect();
        let mut layers: Vec<u32> = (0..operations.len() as u32).collect();
        layers.retain(|number| operations[*number as usize].is_certain());
        layers.sort_by_key(|number| operations[*number as usize].returned);
        let mut is_extensible = vec![false; labels.len()];
        let swapped = operations.iter().filter(|it| it.is_update()).filter_map(Operation::required);
        for state in swapped.chain(parents.iter().copied()).filter(|state| *state != UNSEEN) {
            is_extensible[state as usize] = true;
        }
        let is_write = |it: &Operation| matches!(it.access, Access::Write(_));
        let mut problem = Problem {
            demands: Deadlines::of(&operations, labels.len(), Operation::required),
            updates: Deadlines::of(&operations, 1, |it| it.is_update().then_some(0)),
            writes: Deadlines::of(&operations, 1, |it| is_write(it).then_some(0)),
            targets: Vec::new(),
            prefixes: Vec::new(),
            first_reads: Vec::new(),
            operations,
            layers,
            initial,
            labels,
            parents,
            is_extensible,
        };
        if !problem.parents.is_empty() {
            problem.index_replies();
        }
        problem
    }

    fn index_replies(&mut self) {
        let mut is_appended = vec![false; self.labels.len()];
        for operation in &self.operations {
            if let Access::Append(label) = operation.access {
                is_appended[label as usize] = true;
            }
        }
        // If no piece repeats, or nothing is overwritten, every state is reached only once.
        let may_recur = is_appended.contains(&true)
            && self.operations.iter().any(|it| matches!(it.access, Access::Write(_)));
        let (mut targets, mut prefixes) = (Vec::new(), Vec::new());
        let mut first_reads = vec![None; self.labels.len()];
        for &read in &self.layers {
            let Operation { access: Access::Read(state), invoked, returned } = self.operation(read)
            else {
                continue;
            };
            for (distance, state) in self.ancestors(state).enumerate() {
                let first = *first_reads[state as usize].get_or_insert(read);
                if first != read && !(may_recur && distance < ANCESTORS_MAX) {
                    break;
                }
                if may_recur {
                    prefixes.push((state, invoked));
                }
                let label = self.label(state);
                if is_appended[label as usize] {
                    targets.push(Target { label, returned, read, state });
                }
            }
        }
        targets.sort_unstable();
        prefixes.sort_unstable();
        (self.targets, self.prefixes, self.first_reads) = (targets, prefixes, first_reads);
    }

    pub(super) fn operation(&self, number: u32) -> Operation {
        self.operations[number as usize]
    }

    pub(super) fn label(&self, state: State) -> Label {
        self.labels[state as usize]
    }

    /// Returns the label of the states that an update leads to; `None` for a read.
    pub(super) fn label_of(&self, access: Access) -> Option<Label> {
        match access {
            Access::Write(state) | Access::Swap(_, state) => Some(self.label(state)),
            Access::Append(label) => Some(label),
            Access::Read(_) | Access::Differs(_) => None,
        }
    }

    /// Returns the state that an append extends to `state`.
    pub(super) fn parent(&self, state: State) -> Option<State> {
        self.parents.get(state as usize).copied().filter(|parent| *parent != UNSEEN)
    }

    /// Returns `state` and then its prefixes, the longest first.
    pub(super) fn ancestors(&self, state: State) -> impl Iterator<Item = State> {
        std::iter::successors(Some(state), |state| self.parent(*state))
    }

    pub(super) fn is_extensible(&self, state: State) -> bool {
        self.is_extensible[state as usize]
    }

    /// Returns the first operation to return that requires `state` and was invoked after `line`.
    pub(super) fn next_demand(&self, state: State, line: u32) -> Option<u32> {
        self.demands.first_after(state, line)
    }

    /// Returns the line by which the state that was held at `line` has certainly been changed.
    pub(super) fn changed_by(&self, line: u32) -> u32 {
        self.updates.first_after(0, line).map_or(Entry::NEVER, |it| self.operation(it).returned)
    }

    /// Returns the line by which all that was appended up to `line` has certainly been overwritten.
    pub(super) fn overwritten_by(&self, line: u32) -> u32 {
        self.writes.first_after(0, line).map_or(Entry::NEVER, |it| self.operation(it).returned)
    }

    /// Whether a read that is invoked after `line` may return an extension of the `state` that is
    /// held then.
    pub(super) fn is_read_later(&self, state: State, line: u32) -> bool {
        let next = self.prefixes.get(self.prefixes.partition_point(|it| *it < (state, line)));
        next.is_some_and(|(own, invoked)| *own == state && *invoked < self.overwritten_by(line))
    }

    /// Returns the first read that shows the position of `update`, if that is a unique append.
    pub(super) fn first_read(&self, update: u32) -> Option<u32> {
        let Access::Swap(_, state) = self.operation(update).access else { return None };
        *self.first_reads.get(state as usize)?
    }

    /// Returns the targets with `label` of the reads that return after `line`, by return.
    pub(super) fn targets(&self, label: Label, line: u32) -> impl Iterator<Item = &Target> {
        let start = self.targets.partition_point(|it| (it.label, it.returned) < (label, line));
        self.targets[start..].iter().take_while(move |it| it.label == label)
    }
}
