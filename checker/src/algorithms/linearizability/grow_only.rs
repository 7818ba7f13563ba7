//! Decides linearizability of a set without removals, in time linear in the size of its reads.
//!
//! Such a set only grows, so its reads must form a chain under inclusion, and their sizes give their
//! order. The *level* of an element is the size of the smallest read that has it. The element must
//! be inserted after all smaller reads and before all others. That leaves no choice of order, so
//! every insertion and every read takes effect as early as possible, level by level. The history is
//! linearizable exactly if none is then too late. Elements may be added repeatedly, and reads may
//! ask about single elements.
//!
//! Each moment in this schedule is the invocation of some operation. So a violation involves only
//! that operation, the one that is too late, and the reads and elements that put them in order.

use std::collections::BTreeMap;

use hashbrown::HashSet;

use crate::event::Function;
use crate::histories::numbering::Numbering;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::set::Call;
use crate::model::{Model, Set};
use crate::search::Interval;

/// The level of an element that no read of the whole set has.
const UNREAD: usize = usize::MAX;

/// An operation that happened or may have happened.
#[derive(Clone, Copy)]
struct Op {
    entry: u32,
    invoked: u32,
    returned: u32,
}

/// A read of the whole set.
#[derive(Clone, Copy)]
struct Read<'l> {
    op: Op,
    members: &'l [Datum],
    /// The number of distinct members.
    size: usize,
}

/// What bounds the moment at which an element is inserted.
#[derive(Clone, Copy)]
struct Element {
    value: Datum,
    level: usize,
    /// The add that began first.
    first_add: Option<Op>,
    /// The last test to begin that did not find the element.
    last_miss: Option<Op>,
    /// The first add, or test that found the element, to end.
    first_proof: Option<Op>,
    /// The first read or test to end that has the element.
    first_sight: Option<Op>,
}

/// A step of the schedule.
#[derive(Clone, Copy)]
enum Step<'l> {
    Insert(Element),
    Read(Read<'l>),
}

/// The operations on a set without removals.
pub(crate) struct GrowOnlySet<'l> {
    ledger: &'l Ledger,
    numbers: Numbering,
    elements: Vec<Element>,
    /// Sorted by size, and then by invocation.
    reads: Vec<Read<'l>>,
    /// The adds and the membership tests.
    others: Vec<Interval<Call>>,
}

/// Keeps the operation that ends first.
fn keep_first(first: &mut Option<Op>, op: Op) {
    if first.is_none_or(|first| op.returned < first.returned) {
        *first = Some(op);
    }
}

impl<'l> GrowOnlySet<'l> {
    /// Returns `None` if one of `entries`, which are sorted by invocation, may remove an element or
    /// is no operation of a set.
    pub(crate) fn of(ledger: &'l Ledger, entries: &[u32]) -> Option<GrowOnlySet<'l>> {
        let numbers = Numbering::of(entries.iter().map(|number| ledger.entry(*number).argument));
        let (elements, reads, others) = (Vec::new(), Vec::new(), Vec::new());
        let mut set = GrowOnlySet { ledger, numbers, elements, reads, others };
        // For each element, the last read that listed it.
        let mut listed_by = Vec::new();
        for &number in entries {
            let entry = ledger.entry(number);
            let returned = entry.returned().unwrap_or(Entry::NEVER);
            let op = Op { entry: number, invoked: entry.invoked, returned };
            let is_read = *ledger.function(entry) == Function::Read && entry.is_ok();
            if let Some(members) = ledger.words().members(entry.reply).filter(|_| is_read) {
                set.add_read(op, members, &mut listed_by);
            } else if let Some(call) = Set::default().call(ledger, entry).ok()? {
                set.add_other(op, &call)?;
                set.others.push(Interval::of(number, ledger, call));
            }
        }
        set.reads.sort_by_key(|read| read.size);
        Some(set)
    }

    fn number(&mut self, value: Datum) -> usize {
        let number = self.numbers.number(value);
        if number >= self.elements.len() {
            let (first_add, last_miss, first_proof, first_sight) = (None, None, None, None);
            let unused =
                Element { value, level: UNREAD, first_add, last_miss, first_proof, first_sight };
            self.elements.resize(number + 1, unused);
        }
        self.elements[number].value = value;
        number
    }

    fn add_read(&mut self, op: Op, members: &'l [Datum], listed_by: &mut Vec<Option<u32>>) {
        let mut distinct = Vec::with_capacity(members.len());
        for &member in members {
            let number = self.number(member);
            listed_by.resize(self.elements.len(), None);
            if listed_by[number].replace(op.entry) != Some(op.entry) {
                distinct.push(number);
            }
        }
        for &number in &distinct {
            let element = &mut self.elements[number];
            element.level = element.level.min(distinct.len());
            keep_first(&mut element.first_sight, op);
        }
        self.reads.push(Read { op, members, size: distinct.len() });
    }

    fn add_other(&mut self, op: Op, call: &Call) -> Option<()> {
        let (Call::Add(value) | Call::Contains(value, _)) = *call else { return None };
        let number = self.number(value);
        let element = &mut self.elements[number];
        match call {
            Call::Contains(_, false) => element.last_miss = Some(op),
            Call::Contains(_, true) => keep_first(&mut element.first_sight, op),
            _ => _ = element.first_add.get_or_insert(op),
        }
        if op.returned != Entry::NEVER && !matches!(call, Call::Contains(_, false)) {
            keep_first(&mut element.first_proof, op);
        }
        Some(())
    }

    /// Returns a valid order of the ledger's entries, or else a few operations that have none. Their
    /// reads are reduced to the elements that matter.
    pub(crate) fn linearize(&self) -> Result<Vec<u32>, Vec<Interval<Call>>> {
        self.check_origins()?;
        let mut levels = BTreeMap::<usize, Vec<Step<'l>>>::new();
        for element in &self.elements {
            if element.level != UNREAD || element.first_proof.is_some() {
                levels.entry(element.level).or_default().push(Step::Insert(*element));
            }
        }
        for read in &self.reads {
            levels.entry(read.size).or_default().push(Step::Read(*read));
        }
        self.check_chain(&levels)?;
        Ok(self.order(self.schedule(&levels)?))
    }

    /// Checks that an add of each element began before the element was seen.
    fn check_origins(&self) -> Result<(), Vec<Interval<Call>>> {
        let early = self.elements.iter().filter_map(|element| {
            let sight = element.first_sight?;
            element
                .first_add
                .is_none_or(|add| sight.returned < add.invoked)
                .then_some((sight, element))
        });
        match early.min_by_key(|(sight, _)| sight.returned) {
            Some((sight, element)) => Err(self.part(&[sight], &[element.value])),
            None => Ok(()),
        }
    }

    /// Checks that each read has all elements up to its level.
    fn check_chain(
        &self,
        levels: &BTreeMap<usize, Vec<Step<'l>>>,
    ) -> Result<(), Vec<Interval<Call>>> {
        let mut inserted = Vec::new();
        for step in levels.values().flatten() {
            match step {
                Step::Insert(element) => inserted.push(element.value),
                Step::Read(read) if read.size < inserted.len() => {
                    let missing = outside(&inserted, read).expect("the read is too small");
                    let other = self.reads.iter().find(|other| other.members.contains(&missing));
                    let other = other.expect("an element with a level was read");
                    let extra = outside(read.members, other).expect("the other read is no larger");
                    return Err(self.part(&[read.op, other.op], &[missing, extra]));
                }
                Step::Read(_) => {}
            }
        }
        Ok(())
    }

    /// Returns the earliest line for each step, in order.
    fn schedule(
        &self,
        levels: &BTreeMap<usize, Vec<Step<'l>>>,
    ) -> Result<Vec<(u32, Step<'l>)>, Vec<Interval<Call>>> {
        let mut schedule = Vec::new();
        // The step that begins last so far, and the one that does among those that the next must follow.
        let (mut latest, mut barrier): (Option<Step<'l>>, Option<Step<'l>>) = (None, None);
        for steps in levels.values() {
            for group in steps.chunk_by(|one, next| one.is_read() == next.is_read()) {
                for step in group {
                    let cause = barrier.filter(|it| it.begin() > step.begin()).unwrap_or(*step);
                    if cause.begin() > step.end() {
                        return Err(self.conflict(cause, *step));
                    }
                    schedule.push((cause.begin(), *step));
                    latest = latest.filter(|it| it.begin() > step.begin()).or(Some(*step));
                }
                barrier = latest;
            }
        }
        Ok(schedule)
    }

    /// Adds the operations on each element to `schedule`: the first add at its insertion, the tests
    /// that miss it before, and the rest after.
    fn order(&self, schedule: Vec<(u32, Step<'l>)>) -> Vec<u32> {
        let mut inserted_at = vec![None; self.elements.len()];
        // Operations with the same line are ordered by phase: misses, the schedule, then the rest.
        let mut points = Vec::new();
        for (line, step) in schedule {
            let op = match step {
                Step::Read(read) => read.op,
                Step::Insert(element) => {
                    let add = element.first_add.expect("the element has an origin");
                    inserted_at[self.index(element.value)] = Some((line, add.entry));
                    add
                }
            };
            points.push((line, 1, op.entry));
        }
        for other in self.others.iter().filter(|other| other.is_certain()) {
            let (Call::Add(value) | Call::Contains(value, _)) = other.call else { continue };
            match (&other.call, inserted_at[self.index(value)]) {
                (Call::Contains(_, false), _) => points.push((other.invoked, 0, other.entry)),
                (_, Some((line, add))) if add != other.entry => {
                    points.push((line.max(other.invoked), 2, other.entry));
                }
                _ => {}
            }
        }
        points.sort_by_key(|(line, phase, _)| (*line, *phase));
        points.into_iter().map(|(.., entry)| entry).collect()
    }

    fn index(&self, value: Datum) -> usize {
        self.numbers.find(value).expect("every element has a number")
    }

    /// Returns operations that show that `cause` comes before `late`, although it began after
    /// `late` had ended.
    fn conflict(&self, cause: Step<'l>, late: Step<'l>) -> Vec<Interval<Call>> {
        let (reads, values) = match (cause, late) {
            (Step::Insert(early), Step::Read(read)) => (vec![read.op], vec![early.value]),
            (Step::Read(read), Step::Insert(element)) => (vec![read.op], vec![element.value]),
            (Step::Read(small), Step::Read(large)) => {
                (vec![small.op, large.op], outside(large.members, &small).into_iter().collect())
            }
            (Step::Insert(early), Step::Insert(element)) => {
                let between = self.reads.iter().find(|read| read.size == early.level);
                (
                    between.map(|read| read.op).into_iter().collect(),
                    vec![early.value, element.value],
                )
            }
        };
        self.part(&reads, &values)
    }

    /// Returns `reads`, reduced to `values`, and the operations that bound the insertion of these.
    fn part(&self, reads: &[Op], values: &[Datum]) -> Vec<Interval<Call>> {
        let elements = values.iter().map(|value| self.elements[self.index(*value)]);
        let bounds = elements.flat_map(|it| [it.first_add, it.last_miss, it.first_proof]).flatten();
        let kept: HashSet<u32> = bounds.chain(reads.iter().copied()).map(|op| op.entry).collect();
        let reads = self.reads.iter().filter(|read| kept.contains(&read.op.entry)).map(|read| {
            let shown = values.iter().copied().filter(|value| read.members.contains(value));
            Interval::of(read.op.entry, self.ledger, Call::Read(shown.collect()))
        });
        let others = self.others.iter().filter(|other| kept.contains(&other.entry)).cloned();
        let mut part: Vec<_> = reads.chain(others).collect();
        part.sort_by_key(|interval| interval.invoked);
        part
    }
}

impl Step<'_> {
    fn is_read(&self) -> bool {
        matches!(self, Step::Read(_))
    }

    /// Returns the line before which the step cannot take effect.
    fn begin(&self) -> u32 {
        match self {
            Step::Read(read) => read.op.invoked,
            Step::Insert(element) => {
                let bounds = element.first_add.into_iter().chain(element.last_miss);
                bounds.map(|op| op.invoked).max().unwrap_or(0)
            }
        }
    }

    /// Returns the line by which the step must have taken effect.
    fn end(&self) -> u32 {
        match self {
            Step::Read(read) => read.op.returned,
            Step::Insert(element) => element.first_proof.map_or(Entry::NEVER, |op| op.returned),
        }
    }
}

/// Returns the first of `values` that `read` does not have.
fn outside(values: &[Datum], read: &Read<'_>) -> Option<Datum> {
    let members: HashSet<&Datum> = read.members.iter().collect();
    values.iter().copied().find(|value| !members.contains(value))
}
