//! The history of each element of a set, as clients' reads saw it.
//!
//! ```text
//! add ├──────┤ acknowledged
//! reads      ├─ shows ─┤   ├─ misses ─┤  ├─ shows ─┤  ├─ shows ─┤
//!                      known              stable: in every read that began later
//! ```
//!
//! An element is *known* from the moment its add is acknowledged or a read that shows it ends. Its
//! [`Fate`] depends on the last read (by begin) that shows it and the last that misses it. It is
//! *stable* if the former began later, *lost* if the latter began later and after the element was
//! known, and otherwise *never read*. A stable element was *stale* if it was already known when the
//! last read that misses it began, up to that moment.
//!
//! Cost: each element of each reply is looked at once, and elements that a reply lacks cost
//! nothing. Reads are sorted by invocation, and consecutive reads with the same reply form one
//! *run*. Each element stores the last run that shows it. When the element appears again after a
//! gap, the run before missed it. So a thousand reads of ten thousand elements cost ten million
//! table look-ups, and the memory of ten thousand elements.
//!
//! Source: Jepsen's `set-full` checker.
//! Differences: staleness is counted from the begin of the last read that missed the element, in
//! nanoseconds instead of milliseconds. A read that shows an element before any add of it began, or
//! after only a failed one, is reported separately as unexpected.

use super::key::{Act, Key, Moment, Role};
use crate::histories::numbering::Numbering;
use crate::ledger::Datum;

/// The elements of one key.
pub(crate) struct Elements<'k, 'h> {
    key: &'k Key<'h>,
    numbers: Numbering,
    lives: Vec<Life>,
    runs: Vec<Run>,
}

/// Marks a missing run or operation.
const NONE: u32 = u32::MAX;

/// Counts what the history shows about one element. The fields are numbers of operations and of runs.
#[derive(Clone, Copy)]
struct Life {
    element: Datum,
    /// The first add of the element that may have happened.
    first_add: u32,
    /// The add that was acknowledged first.
    acknowledged: u32,
    /// The first read to end that shows the element.
    shown_by: u32,
    /// The last run that shows the element.
    shown: u32,
    /// The last run that misses the element.
    missed: u32,
    /// A read that lists the element twice.
    doubled: u32,
}

/// Consecutive reads, by invocation, with the same reply.
struct Run {
    reply: Datum,
    /// The last read of the run to begin.
    last: u32,
    /// The first read of the run to end.
    first_ended: u32,
}

/// One element, with the operations that decide its fate.
#[derive(Clone, Copy)]
pub(crate) struct Element<'h> {
    /// The element itself.
    pub(crate) value: Datum,
    /// The add that was acknowledged first.
    pub(crate) acknowledged: Option<Act<'h>>,
    /// The first read to end that shows the element.
    pub(crate) shown_by: Option<Act<'h>>,
    /// The last read to begin that shows the element.
    pub(crate) shown: Option<Act<'h>>,
    /// The last read to begin that misses the element.
    pub(crate) missed: Option<Act<'h>>,
    /// A read that lists the element twice.
    pub(crate) doubled: Option<Act<'h>>,
    /// The first add to begin that may have happened.
    pub(crate) first_add: Option<Act<'h>>,
}

/// What became of an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Every read from some moment on shows the element.
    Stable,
    /// The element was known, and the last reads miss it.
    Lost,
    /// No read began after the element was known, so its fate cannot be decided.
    NeverRead,
}

impl Life {
    fn of(element: Datum) -> Life {
        let (first_add, acknowledged, shown_by) = (NONE, NONE, NONE);
        Life {
            element,
            first_add,
            acknowledged,
            shown_by,
            shown: NONE,
            missed: NONE,
            doubled: NONE,
        }
    }
}

impl<'k, 'h> Elements<'k, 'h> {
    /// Collects every element that clients of `key` tried to add or that a read returned.
    pub(crate) fn of(key: &'k Key<'h>) -> Elements<'k, 'h> {
        let adds = key.acts().filter(|act| act.role == Role::Add && act.may_have_happened());
        let numbers = Numbering::of(adds.clone().map(|add| add.entry.argument));
        let mut elements = Elements { key, numbers, lives: Vec::new(), runs: Vec::new() };
        adds.for_each(|add| elements.add(&add));
        key.acts().filter(|act| act.role == Role::Read).for_each(|read| elements.join_run(&read));
        (0..elements.runs.len()).for_each(|run| elements.read(run));
        elements.end();
        elements
    }

    fn life(&mut self, element: Datum) -> &mut Life {
        let number = self.numbers.number(element);
        if number == self.lives.len() {
            self.lives.push(Life::of(element));
        }
        &mut self.lives[number]
    }

    fn add(&mut self, add: &Act<'h>) {
        let key = self.key;
        let life = self.life(add.entry.argument);
        // Adds are sorted by invocation, and so are their numbers.
        life.first_add = life.first_add.min(add.number);
        let first = (life.acknowledged != NONE).then(|| key.act(life.acknowledged).end());
        if add.is_ok() && first.is_none_or(|first| add.end() < first) {
            life.acknowledged = add.number;
        }
    }

    /// Adds an answered read to the last run, or starts the next run.
    fn join_run(&mut self, read: &Act<'h>) {
        let Some(reply) = read.entry.replied() else { return };
        let number = read.number;
        match self.runs.last_mut().filter(|run| run.reply == reply) {
            Some(run) => {
                run.last = number;
                if read.end() < self.key.act(run.first_ended).end() {
                    run.first_ended = number;
                }
            }
            None => self.runs.push(Run { reply, last: number, first_ended: number }),
        }
    }

    fn read(&mut self, run: usize) {
        let ledger = self.key.ledger();
        let Run { reply, last, first_ended } = self.runs[run];
        let ended = ledger.entry(first_ended).completed;
        let run = run as u32;
        for element in ledger.words().members(reply).unwrap_or_default() {
            let life = self.life(*element);
            if life.shown == run {
                life.doubled = last;
                continue;
            }
            // `NONE` plus one wraps around to 0, the first run.
            if life.shown.wrapping_add(1) != run {
                life.missed = run - 1;
            }
            life.shown = run;
            if life.shown_by == NONE || ended < ledger.entry(life.shown_by).completed {
                life.shown_by = first_ended;
            }
        }
    }

    /// Marks the elements that the last run does not show as missed by it.
    fn end(&mut self) {
        let Some(last) = self.runs.len().checked_sub(1) else { return };
        for life in self.lives.iter_mut().filter(|life| life.shown != last as u32) {
            life.missed = last as u32;
        }
    }

    /// Whether any read was answered.
    pub(crate) fn were_read(&self) -> bool {
        !self.runs.is_empty()
    }

    /// Returns every element, by first appearance.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Element<'h>> {
        self.lives.iter().map(|life| self.element(life))
    }

    /// Returns the index of `element`, by first appearance.
    pub(crate) fn number(&self, element: Datum) -> Option<usize> {
        self.numbers.find(element)
    }

    /// Returns the number of elements.
    pub(crate) fn len(&self) -> usize {
        self.lives.len()
    }

    fn element(&self, life: &Life) -> Element<'h> {
        let act = |number: u32| (number != NONE).then(|| self.key.act(number));
        let last = |run: u32| (run != NONE).then(|| self.key.act(self.runs[run as usize].last));
        Element {
            value: life.element,
            acknowledged: act(life.acknowledged),
            shown_by: act(life.shown_by),
            shown: last(life.shown),
            missed: last(life.missed),
            doubled: act(life.doubled),
            first_add: act(life.first_add),
        }
    }
}

impl<'h> Element<'h> {
    /// Returns the operation whose end made the element known: its add, or the first read that
    /// shows it.
    pub(crate) fn known_by(&self) -> Option<Act<'h>> {
        self.acknowledged.into_iter().chain(self.shown_by).min_by_key(Act::end)
    }

    /// Returns what became of the element.
    pub(crate) fn fate(&self) -> Fate {
        let missed_later = match (self.shown, self.missed) {
            (Some(shown), Some(missed)) => shown.begin() < missed.begin(),
            (None, Some(_)) => true,
            (shown, None) => shown.is_none(),
        };
        match self.missed_when_known() {
            _ if !missed_later => Fate::Stable,
            Some(_) => Fate::Lost,
            None => Fate::NeverRead,
        }
    }

    /// Returns the last read that misses the element, if the element was known when that read
    /// began.
    pub(crate) fn missed_when_known(&self) -> Option<Act<'h>> {
        let known = self.known_by()?;
        self.missed.filter(|missed| known.end() < missed.begin())
    }

    /// Returns how long the element had been known when the last read that misses it began, in
    /// nanoseconds; zero if it was not known then.
    pub(crate) fn stale_for(&self) -> u64 {
        let late = self.known_by().zip(self.missed_when_known());
        late.map_or(0, |(known, missed)| missed.entry.began_at - known.entry.ended_at)
    }

    /// Whether a read shows the element before any add of it began, or without an add.
    pub(crate) fn is_unexpected(&self) -> bool {
        let begun = self.first_add.map_or(Moment::MAX, |add| add.begin());
        self.shown_by.is_some_and(|shown_by| shown_by.end() < begun)
    }

    /// Whether a read shows the element although no add of it was acknowledged.
    pub(crate) fn is_recovered(&self) -> bool {
        self.acknowledged.is_none() && self.shown_by.is_some()
    }
}
