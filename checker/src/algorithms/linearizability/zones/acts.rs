//! The operations of one key in the form that the sweep needs: twelve bytes each.
//!
//! Each operation is interpreted as a register operation once, when it is read from the ledger.
//! Operations without information keep their place but are never looked at: failed ones, reads
//! without an answer, and reads of single replicas. A compare-and-set from a value to itself
//! changes nothing, so it counts as a read.

use rayon::prelude::*;

use super::numbering::{NIL, Numbering, Span};
use super::unfit::Unfit;
use crate::event::Function;
use crate::ledger::{Datum, Ended, Entry, Ledger};
use crate::model::FailedCas;

/// A position in the order of the history: line `n` is `n + 1`, and zero is before every line.
pub(super) type Moment = u32;

/// Marks a missing value, act or chain.
pub(super) const NONE: u32 = u32::MAX;

/// In place of the value that a compare-and-set expects: this act is a read.
const READ: u32 = u32::MAX;
/// In place of the value that a compare-and-set expects: this act is a write.
const WRITE: u32 = u32::MAX - 1;

/// One operation on a register.
#[derive(Clone, Copy, Debug)]
pub(super) struct Act {
    /// When the operation began.
    pub(super) start: Moment,
    /// The value that a read found or an update left; [`NONE`] for a value that no operation
    /// writes.
    pub(super) value: u32,
    from: u32,
}

impl Act {
    /// Whether the act is a read.
    pub(super) fn is_read(&self) -> bool {
        self.from == READ
    }

    /// Returns the value that a compare-and-set found; [`NONE`] for a value that no operation
    /// writes.
    pub(super) fn from(&self) -> Option<u32> {
        match self.from {
            READ | WRITE => None,
            NOBODY => Some(NONE),
            from => Some(from),
        }
    }
}

/// In place of the value that a compare-and-set expects: a value that no operation writes.
const NOBODY: u32 = u32::MAX - 2;

/// The operations of one key, and the writer of each value.
pub(super) struct Acts {
    /// The acts, in the order of their entries.
    pub(super) all: Vec<Act>,
    /// For each value, the last act that writes it; [`NONE`] if there is none.
    pub(super) writers: Vec<u32>,
    /// `end << 32 | act` for all acts that are known to have happened, ascending.
    pub(super) ends: Vec<u64>,
    /// The value number of the one update that leaves nil, distinct from that of the initial nil.
    pub(super) erased: Option<u32>,
}

/// The effect of an operation on a register.
#[derive(Clone, Copy)]
enum Meaning {
    Nothing,
    Finds(Datum),
    Leaves(Datum),
    Swaps(Datum, Datum),
}

impl Acts {
    /// Interprets `entries`, or returns why zones cannot decide them.
    pub(super) fn of(
        ledger: &Ledger,
        entries: &[u32],
        failed_cas: FailedCas,
    ) -> Result<Acts, Unfit> {
        Acts::read(ledger, entries, failed_cas, false)
    }

    /// Interprets `entries` even if a value does not identify its writer.
    pub(super) fn with_repeats(ledger: &Ledger, entries: &[u32]) -> Result<Acts, Unfit> {
        Acts::read(ledger, entries, FailedCas::DidNotHappen, true)
    }

    fn read(
        ledger: &Ledger,
        entries: &[u32],
        failed_cas: FailedCas,
        allows_repeats: bool,
    ) -> Result<Acts, Unfit> {
        let key = entries.first().and_then(|number| ledger.entry(*number).key);
        let reader = Reader { ledger, failed_cas, initial: ledger.initial(key) };
        let mut span = Span::default();
        for number in entries {
            let entry = ledger.entry(*number);
            match reader.meaning(entry) {
                Some(Meaning::Leaves(to) | Meaning::Swaps(_, to)) => span.widen(to),
                Some(_) => {}
                None => return Err(reader.unfit(entry)),
            }
        }
        let writers = Vec::with_capacity(span.count() + 2);
        let (all, ends) = (Vec::with_capacity(entries.len()), Vec::with_capacity(entries.len()));
        let acts = Acts { all, writers, ends, erased: None };
        let numbering = Numbering::of(&span);
        let mut taking = Taking { acts, numbering, allows_repeats, compares_with_nil: false };
        taking.acts.writers.push(NONE);
        for number in entries {
            let entry = ledger.entry(*number);
            let meaning = reader.meaning(entry).unwrap_or(Meaning::Nothing);
            taking.take(entry, meaning).map_err(|doubt| match doubt {
                Doubt::Repeated(value) => {
                    let value = ledger.value(reader.read(value)).to_string();
                    Unfit::Repeated { line: line(entry), value }
                }
                Doubt::Nothing => Unfit::Nothing { line: line(entry) },
            })?;
        }
        let mut acts = taking.acts;
        acts.ends.par_sort_unstable();
        Ok(acts)
    }

    /// Returns the act that writes `value`.
    pub(super) fn writer(&self, value: u32) -> Option<u32> {
        self.writers.get(value as usize).copied().filter(|writer| *writer != NONE)
    }
}

fn line(entry: &Entry) -> usize {
    entry.invoked as usize + 1
}

struct Reader<'l> {
    ledger: &'l Ledger,
    failed_cas: FailedCas,
    initial: Datum,
}

impl Reader<'_> {
    /// Maps `value` to a register that begins with nil, by exchanging nil and the actual initial
    /// value. All values are alike to a register, so nothing else changes.
    #[inline]
    fn read(&self, value: Datum) -> Datum {
        if self.initial.is_nil() {
            value
        } else if value == self.initial {
            Datum::Nil
        } else if value.is_nil() {
            self.initial
        } else {
            value
        }
    }

    /// Returns the effect of `entry`; `None` if a register has no such operation, or if zones
    /// cannot express it.
    fn meaning(&self, entry: &Entry) -> Option<Meaning> {
        Some(match (self.ledger.function(entry), entry.ended) {
            (Function::Read, Ended::Ok) => Meaning::Finds(self.read(entry.reply)),
            (Function::Write, Ended::Ok | Ended::Info) => {
                Meaning::Leaves(self.read(entry.argument))
            }
            (Function::Delete, Ended::Ok | Ended::Info) => Meaning::Leaves(self.read(Datum::Nil)),
            (Function::Cas, _) if !self.ledger.was_declined(entry) => return self.swap(entry),
            (Function::Cas, _) if self.failed_cas == FailedCas::ObservedDifference => return None,
            (
                Function::Read
                | Function::Write
                | Function::Delete
                | Function::Cas
                | Function::ReadReplica,
                _,
            ) => Meaning::Nothing,
            _ => return None,
        })
    }

    fn swap(&self, entry: &Entry) -> Option<Meaning> {
        let pair = match entry.argument {
            Datum::List(list) => self.ledger.words().items(list),
            _ => &[],
        };
        match *pair {
            [from, to] if from != to => Some(Meaning::Swaps(self.read(from), self.read(to))),
            [same, _] if entry.is_ok() => Some(Meaning::Finds(self.read(same))),
            [_, _] => Some(Meaning::Nothing),
            _ => None,
        }
    }

    /// Returns why `entry` cannot be interpreted.
    fn unfit(&self, entry: &Entry) -> Unfit {
        let line = line(entry);
        match self.ledger.function(entry) {
            Function::Cas if self.ledger.was_declined(entry) => Unfit::Difference { line },
            Function::Cas => Unfit::Pair { line },
            function => Unfit::Foreign { line, function: function.clone() },
        }
    }
}

/// The acts while they are being built.
struct Taking {
    acts: Acts,
    numbering: Numbering,
    allows_repeats: bool,
    compares_with_nil: bool,
}

/// Why a value does not identify its writer.
enum Doubt {
    Repeated(Datum),
    Nothing,
}

impl Taking {
    fn take(&mut self, entry: &Entry, meaning: Meaning) -> Result<(), Doubt> {
        let (value, from) = match meaning {
            Meaning::Nothing => {
                self.acts.all.push(Act { start: entry.invoked + 1, value: NONE, from: READ });
                return Ok(());
            }
            Meaning::Finds(datum) => (self.number(datum), READ),
            Meaning::Leaves(datum) => (self.written(datum)?, WRITE),
            Meaning::Swaps(from, to) => {
                self.compares_with_nil |= from.is_nil();
                let from = self.number(from);
                (self.written(to)?, if from == NONE { NOBODY } else { from })
            }
        };
        if self.compares_with_nil && self.acts.erased.is_some() && !self.allows_repeats {
            return Err(Doubt::Nothing);
        }
        let act = self.acts.all.len() as u32;
        self.acts.all.push(Act { start: entry.invoked + 1, value, from });
        if entry.is_ok() {
            self.acts.ends.push(u64::from(entry.completed + 1) << 32 | u64::from(act));
        }
        Ok(())
    }

    fn number(&mut self, datum: Datum) -> u32 {
        let Some(number) = self.numbering.number(datum) else { return NONE };
        // The nil of a delete has a value number of its own, so all others move up by one.
        let number = if number == NIL { NIL } else { number + 1 };
        if self.acts.writers.len() <= number as usize {
            self.acts.writers.resize(number as usize + 1, NONE);
        }
        number
    }

    fn written(&mut self, datum: Datum) -> Result<u32, Doubt> {
        let mut number = self.number(datum);
        if number == NIL {
            number = ERASED;
            self.acts.writers.resize(self.acts.writers.len().max(2), NONE);
            self.acts.erased = Some(ERASED);
        }
        let act = self.acts.all.len() as u32;
        let writer = &mut self.acts.writers[number as usize];
        if *writer != NONE && !self.allows_repeats {
            return Err(Doubt::Repeated(datum));
        }
        *writer = act;
        Ok(number)
    }
}

/// The value number of a nil that was written.
const ERASED: u32 = 1;
