//! Plans the order of a set whose elements can be removed.
//!
//! Only the order and the moments of the reads are chosen. A move places one read just before some
//! call returns, and the updates up to then follow from it, for each element separately:
//!
//! - An update takes effect only when it must return. It *covers* the other open updates of its
//!   element, because they can be hidden immediately before it.
//! - A covered update that contradicts the read is hidden when it must return.
//! - If the element still differs from the read, the most urgent fitting update takes effect.
//!
//! This keeps as many updates available and covered as any other way to reach the read. A read of
//! the current content changes nothing, so it is placed at once.

use std::collections::BTreeMap;

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::Guided;
use super::best_first::{Moves, Penalties, Planner, Step, in_sequence};
use super::prefix::{Change, Op, Prefix};
use crate::histories::numbering::Numbering;
use crate::ledger::{Datum, Entry};
use crate::model::set::Call;
use crate::search::Interval;

/// The cell with the number of the current content.
const CONTENT: u32 = 0;
/// The values of the cell of an update.
const UNCOVERED: i64 = 0;
const COVERED: i64 = 1;

/// Kind `2e` holds the removes of element `e`, and `2e + 1` its adds. The kinds of the reads
/// follow, one for each content.
struct SetPlanner {
    first_read: u32,
    /// The elements of each content, ascending. The first is empty.
    contents: Vec<Vec<u32>>,
}

/// Returns the element that `call` updates or asks about.
fn element(call: &Call) -> Option<Datum> {
    match call {
        Call::Add(element) | Call::Remove(element) | Call::Contains(element, _) => Some(*element),
        Call::Read(_) => None,
    }
}

/// Splits a history without reads of the whole set into those of its elements, which do not affect
/// each other. Any other history is its own only part.
pub(crate) fn by_element(intervals: Vec<Interval<Call>>) -> Vec<Vec<Interval<Call>>> {
    if intervals.iter().any(|interval| element(&interval.call).is_none()) {
        return vec![intervals];
    }
    let mut parts = BTreeMap::<_, Vec<_>>::new();
    for interval in intervals {
        parts.entry(element(&interval.call)).or_default().push(interval);
    }
    parts.into_values().collect()
}

impl Guided for Call {
    /// Supports a membership test only if the set has no other element.
    fn plan(intervals: &[Interval<Call>]) -> Option<(Box<dyn Planner>, Prefix)> {
        let mut numbers = Numbering::of(intervals.iter().filter_map(|it| element(&it.call)));
        let mut contents = HashMap::<Vec<u32>, u32>::from([(Vec::new(), 0)]);
        // The numbers of updates, and of contents.
        let mut kinds = Vec::with_capacity(intervals.len());
        for Interval { call, .. } in intervals {
            let mut number = |element: &Datum| numbers.number(*element) as u32;
            let mut content: Vec<u32> = match call {
                Call::Remove(element) | Call::Add(element) => {
                    kinds.push((
                        false,
                        2 * number(element) + u32::from(matches!(call, Call::Add(_))),
                    ));
                    continue;
                }
                Call::Read(elements) => elements.iter().map(number).collect(),
                Call::Contains(element, is_held) => {
                    is_held.then(|| number(element)).into_iter().collect()
                }
            };
            content.sort_unstable();
            let next = contents.len() as u32;
            kinds.push((true, *contents.entry(content).or_insert(next)));
        }
        if numbers.len() > 1 && intervals.iter().any(|it| matches!(it.call, Call::Contains(..))) {
            return None;
        }
        let mut contents: Vec<_> = contents.into_iter().collect();
        contents.sort_unstable_by_key(|(_, number)| *number);
        let planner = SetPlanner {
            first_read: 2 * numbers.len() as u32,
            contents: contents.into_iter().map(|(content, _)| content).collect(),
        };
        let kinds = kinds
            .into_iter()
            .map(|(is_read, number)| Some(number + if is_read { planner.first_read } else { 0 }));
        let prefix = Prefix::new(intervals, kinds, planner.reads().end, intervals.len() + 1);
        Some((Box::new(planner), prefix))
    }

    /// Keeps the reads of `suspects`, and the updates that one of them can have seen: not those
    /// that began after them, or were certainly overwritten before them.
    fn relax(intervals: &[Interval<Call>], suspects: &[u32]) -> Vec<Interval<Call>> {
        let is_update = |it: &Interval<Call>| matches!(it.call, Call::Add(_) | Call::Remove(_));
        let reads = suspects.iter().map(|index| &intervals[*index as usize]);
        let reads = reads.filter(|it| !is_update(it));
        let first = reads.clone().map(|read| read.invoked).min().unwrap_or(0);
        let last = reads.map(|read| read.returned).max().unwrap_or(0);
        let completed = intervals.iter().filter(|it| is_update(it) && it.returned < first);
        let overwritten: HashMap<_, _> =
            completed.map(|update| (element(&update.call), update.invoked)).collect();
        let is_kept = |(index, it): &(u32, &Interval<Call>)| {
            if !is_update(it) {
                return suspects.binary_search(index).is_ok();
            }
            it.invoked < last && overwritten.get(&element(&it.call)) < Some(&it.returned)
        };
        (0..).zip(intervals).filter(is_kept).map(|(_, it)| it.clone()).collect()
    }
}

fn cover_cell(index: u32) -> u32 {
    index + 1
}

/// What happens to an update on the way to a read.
#[derive(Clone, Copy)]
enum Effect {
    /// It takes effect just before this line.
    Write(Op, u32),
    /// It is placed before the update that covers it.
    Hide(Op),
}

type Effects = SmallVec<Effect, 16>;
/// Kinds of updates.
type Kinds = SmallVec<u32, 16>;

/// Returns the kinds of the updates that change `held` into `shown`, ascending.
fn difference(mut held: &[u32], mut shown: &[u32]) -> Kinds {
    let mut kinds = Kinds::new();
    loop {
        match (held, shown) {
            ([], []) => return kinds,
            ([one, rest @ ..], [other, others @ ..]) if one == other => {
                (held, shown) = (rest, others);
            }
            ([extra, rest @ ..], _) if shown.first().is_none_or(|other| extra < other) => {
                kinds.push(2 * extra);
                held = rest;
            }
            _ => {
                kinds.push(2 * shown[0] + 1);
                shown = &shown[1..];
            }
        }
    }
}

/// Returns the unplaced updates that must return before `line`, in that order.
fn expiring(prefix: &Prefix, first_read: u32, line: u32) -> Vec<Op> {
    let mut updates: Vec<Op> = prefix.due_before(prefix.span(0..first_read), line).collect();
    updates.sort_unstable_by_key(|op| op.returned);
    updates
}

impl SetPlanner {
    fn reads(&self) -> std::ops::Range<u32> {
        self.first_read..self.first_read + self.contents.len() as u32
    }

    fn content(&self, read: Op) -> &[u32] {
        &self.contents[(read.kind - self.first_read) as usize]
    }

    fn current_content(&self, prefix: &Prefix) -> &[u32] {
        &self.contents[prefix.cell(CONTENT) as usize]
    }

    /// Returns what must happen so that `read` can take effect just before `line`, or `None` if an
    /// update is missing. `needed` is its [`difference`] from the current content.
    fn effects(
        &self,
        prefix: &Prefix,
        (read, line): (Op, u32),
        mut needed: Kinds,
        expiring: &[Op],
    ) -> Option<Effects> {
        let mut effects = Effects::new();
        // The line of the last write of each element so far.
        let mut written = BTreeMap::new();
        for &update in expiring {
            let element = update.kind / 2;
            let is_shown = self.content(read).binary_search(&element).is_ok();
            let fitting = 2 * element + u32::from(is_shown);
            let is_covered = prefix.cell(cover_cell(update.index)) == COVERED
                || written.get(&element) > Some(&update.invoked);
            match (update.kind == fitting, needed.binary_search(&fitting)) {
                (false, _) if is_covered => {
                    effects.push(Effect::Hide(update));
                    continue;
                }
                (false, Err(at)) => needed.insert(at, fitting),
                (true, Ok(at)) => _ = needed.remove(at),
                _ => {}
            }
            written.insert(element, update.returned);
            effects.push(Effect::Write(update, update.returned));
        }
        for kind in needed {
            effects.push(Effect::Write(prefix.open_at(kind, line)?, line));
        }
        Some(effects)
    }
}

impl Planner for SetPlanner {
    fn is_complete(&self, prefix: &Prefix) -> bool {
        prefix.due_among(self.reads()).is_none()
    }

    fn list_moves(&self, prefix: &Prefix, moves: &mut Moves) {
        let (Some(due), Some(due_read)) = (prefix.due(), prefix.due_among(self.reads())) else {
            return;
        };
        let current = self.first_read + prefix.cell(CONTENT) as u32;
        if let Some(read) = prefix.available(current, due.returned) {
            return moves.force((read.index, due.returned));
        }
        let mut candidates = Vec::new();
        for first in prefix.open_kinds(self.reads(), due_read.returned) {
            let needed = difference(self.current_content(prefix), self.content(first));
            let ready = needed.iter().map(|kind| prefix.first_invocation(*kind)).max().unwrap_or(0);
            let urgent = prefix.due_among(first.kind..first.kind + 1).unwrap_or(first);
            if ready > urgent.returned {
                return moves.blame(urgent);
            }
            candidates.push((first, urgent, needed, ready.max(first.invoked)));
        }
        moves.blame(due_read);
        let expiring = expiring(prefix, self.first_read, due_read.returned);
        for (read, urgent, needed, ready) in candidates {
            // Prefers a read that is near the current content, near the due read, and short.
            let detour = difference(self.content(due_read), self.content(read)).len();
            let distance = ((600 * needed.len() + 80 * detour) as u64).cast_signed()
                + prefix.delay(read.invoked, urgent.returned) / 3;
            let lines = expiring.iter().chain([&due_read]).map(|op| op.returned).enumerate();
            for (expired, line) in lines.filter(|(_, line)| ready < *line) {
                let effects =
                    self.effects(prefix, (read, line), needed.clone(), &expiring[..expired]);
                let Some(effects) = effects else { continue };
                let cost = |effect: &Effect| match effect {
                    Effect::Write(update, _) if !update.is_certain() => 400,
                    _ => 300,
                };
                let early: i64 = effects[expired..].iter().map(cost).sum();
                moves.offer((read.index, line), false, distance + early);
            }
        }
    }

    fn penalties(&self) -> Penalties {
        Penalties { rank: 0, cost: 1, indeterminate: 0 }
    }

    fn apply(&self, prefix: &mut Prefix, (read, line): Step) {
        let read = prefix.op(read);
        let needed = difference(self.current_content(prefix), self.content(read));
        let expiring = expiring(prefix, self.first_read, line);
        let effects = self.effects(prefix, (read, line), needed, &expiring);
        for effect in effects.expect("the move was listed") {
            let (Effect::Write(update, _) | Effect::Hide(update)) = effect;
            if let Effect::Write(_, line) = effect {
                prefix.set_cell(cover_cell(update.index), UNCOVERED);
                let kinds = [update.kind, update.kind ^ 1];
                let open =
                    kinds.map(|kind| prefix.due_before(prefix.begun(kind, line), Entry::NEVER));
                let others = open.into_iter().flatten().filter(|op| *op != update);
                for other in others.collect::<SmallVec<Op, 8>>() {
                    prefix.set_cell(cover_cell(other.index), COVERED);
                }
            }
            prefix.place(update.index);
            prefix.set_cell(cover_cell(update.index), UNCOVERED);
        }
        prefix.place(read.index);
        prefix.set_cell(CONTENT, (read.kind - self.first_read).into());
    }

    /// An update that is still covered when it is placed is hidden: it belongs where it was covered.
    fn schedule(&self, prefix: &Prefix) -> Vec<(u32, Op)> {
        let mut order: Vec<Option<Op>> = Vec::new();
        let mut covered_at = HashMap::new();
        for change in prefix.log() {
            match *change {
                Change::Cell(CONTENT, _) => {}
                Change::Cell(cell, UNCOVERED) => {
                    covered_at.insert(cell, order.len());
                    order.push(None);
                }
                Change::Cell(cell, _) => _ = covered_at.remove(&cell),
                Change::Placed(index) => match covered_at.get(&cover_cell(index)) {
                    Some(at) => order[*at] = Some(prefix.op(index)),
                    None => order.push(Some(prefix.op(index))),
                },
            }
        }
        in_sequence(order.into_iter().flatten().chain(prefix.rest()))
    }
}
