//! All registers of a history as one store: the operations of each session in order, and the write
//! that each read returned.
//!
//! All keys form one store, because causes travel from key to key. An operation that certainly took
//! effect, or whose effect was read, is a *step*: a read with a reply, an acknowledged write or
//! delete, an unanswered write whose value was read. A compare-and-set is one step that reads and
//! writes. Failed operations are no steps, and neither are unanswered writes whose value no
//! operation read, because any order is valid without them. A failed compare-and-set changed
//! nothing, and its observation is ignored.
//!
//! The *source* of a read is the write of its value, or the initial state if the read returned
//! nothing. If several operations may have written that value, the source is *unclear*: the read
//! then only counts for the order of its session. So every violation found is real, but the absence
//! of violations proves nothing, and [`Registers::unjudged`] has the reasons. A key that is not
//! used as a register is left out, with the same consequence.
//!
//! Every model holds if it holds for some choice of sources. In a store that follows a
//! [`Choice`], the absence of violations is a proof, and a violation proves nothing.
//!
//! Invariants: steps are sorted by invocation; `sessions[s]` holds the steps of `s`, and `rank`
//! counts from one.

mod calls;
mod choice;

use hashbrown::HashMap;

use self::calls::{Call, Role};
pub(crate) use self::choice::Choice;
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::numbering::Numbering;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, OfKey, Text};

/// An operation that took effect, as far as the history shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    /// Number of the operation in the ledger.
    pub(crate) entry: u32,
    /// Index of the session, by first appearance.
    pub(crate) session: u32,
    /// Position in the session, from one.
    pub(crate) rank: u32,
    /// Index of the key in [`Registers::keys`].
    pub(crate) key: u32,
    /// The source of the value that the step read.
    pub(crate) reads: Source,
    /// Whether the step writes.
    pub(crate) writes: bool,
}

/// Where the value of a read comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The step is a write and read nothing.
    None,
    /// The state before any write.
    Initial,
    /// The step with this number.
    Of(u32),
    /// One of several possible writes.
    Unclear,
}

/// All registers of a history as one store.
pub(crate) struct Registers<'l> {
    ledger: &'l Ledger,
    /// Every step, sorted by invocation.
    pub(crate) steps: Vec<Step>,
    /// The steps of each session, in its order.
    pub(crate) sessions: Vec<Vec<u32>>,
    /// The keys, ascending by name.
    pub(crate) keys: Vec<Option<Text>>,
    /// Entries that read a value that no operation can have written, sorted by invocation.
    pub(crate) thin_air: Vec<u32>,
    /// The lines of the reads whose source is a guess, ascending.
    pub(crate) guessed: Vec<u32>,
    /// Keys that cannot be checked completely, with the reason.
    pub(crate) unjudged: Vec<(Option<Text>, Undecided)>,
}

/// A step before it has its final number. While the drafts of a key are built, a source is an index
/// into the key's calls; after that, an index into the drafts.
#[derive(Clone, Copy)]
struct Draft {
    entry: u32,
    key: u32,
    reads: Source,
    writes: bool,
}

/// Marks a call without a draft.
const NOWHERE: u32 = u32::MAX;

/// A summary has few anomalies, so at most this many candidates of one key are examined.
const CANDIDATES_OF_KEY: usize = 4;

/// At most this many candidates of all keys are examined.
const CANDIDATES: usize = 16;

impl<'l> Registers<'l> {
    /// Builds the store from the operations of `keyspace`.
    pub(crate) fn of(ledger: &'l Ledger, keyspace: &Keyspace) -> Registers<'l> {
        Registers::of_keys(ledger, &ledger.by_key(keyspace))
    }

    /// Builds the store from the operations on `keys_of`.
    pub(crate) fn of_keys(ledger: &'l Ledger, keys_of: &[OfKey]) -> Registers<'l> {
        Registers::resolved(ledger, keys_of, None)
    }

    /// Builds the store like [`Registers::of_keys`]. If there is a `choice`, it decides
    /// between several possible sources.
    pub(crate) fn resolved(
        ledger: &'l Ledger,
        keys_of: &[OfKey],
        choice: Option<&Choice>,
    ) -> Registers<'l> {
        let mut drafts: Vec<Draft> = Vec::new();
        let (steps, sessions, keys) = (Vec::new(), Vec::new(), Vec::new());
        let (thin_air, guessed, unjudged) = (Vec::new(), Vec::new(), Vec::new());
        let mut registers =
            Registers { ledger, steps, sessions, keys, thin_air, guessed, unjudged };
        let roles: Vec<Role> = ledger.functions().iter().map(Role::of).collect();
        for of in keys_of {
            let entries = of.entries.iter();
            let calls: Result<Vec<Call>, String> = entries
                .filter_map(|number| Call::of(ledger, &roles, *number).transpose())
                .collect();
            let drawn = calls.and_then(|calls| registers.draw(of, &calls, choice, &mut drafts));
            if let Err(why) = drawn {
                registers.unjudged.push((of.key, Reason::UnsupportedOperation.because(why)));
            }
        }
        registers.thin_air.sort_unstable();
        registers.guessed.sort_unstable();
        registers.number(&drafts);
        registers
    }

    /// Drafts the steps for the `calls` on one key, or returns why the key is no register.
    fn draw(
        &mut self,
        of: &OfKey,
        calls: &[Call],
        choice: Option<&Choice>,
        drafts: &mut Vec<Draft>,
    ) -> Result<(), String> {
        let written = calls.iter().filter_map(|call| call.written);
        let values = Numbering::of(std::iter::once(self.ledger.initial(of.key)).chain(written));
        let is_strange =
            |value: Datum| matches!(value, Datum::List(_)) && values.find(value).is_none();
        if let Some(call) =
            calls.iter().find(|call| call.is_certain && call.read.is_some_and(is_strange))
        {
            let line = self.ledger.entry(call.entry).invoked + 1;
            return Err(format!("line {line}: a register holds one value, not several"));
        }
        let writers = writers(calls, &values);
        let choice = choice.filter(|_| writers.contains(&Source::Unclear));
        let chosen = choice.map_or_default(|choice| choice.sources(self.ledger, of, calls));
        let mut is_read = vec![false; calls.len()];
        let key = self.keys.len() as u32;
        self.keys.push(of.key);
        let first = drafts.len();
        // The index of the draft for each call.
        let mut places = vec![NOWHERE; calls.len()];
        let mut draft = |at: u32, reads: Source| {
            let Call { entry, written, .. } = calls[at as usize];
            places[at as usize] = drafts.len() as u32;
            drafts.push(Draft { entry, key, reads, writes: written.is_some() });
        };
        let mut unclear = 0;
        let mut pending = Vec::new();
        for (at, _) in (0..).zip(calls).filter(|(_, call)| call.is_certain) {
            pending.push(at);
            while let Some(at) = pending.pop() {
                let Some(value) = calls[at as usize].read else {
                    draft(at, Source::None);
                    continue;
                };
                let Some(value) = values.find(value) else {
                    self.thin_air.push(calls[at as usize].entry);
                    draft(at, Source::Unclear);
                    continue;
                };
                let (source, is_guess) = match (writers[value], chosen.get(at as usize)) {
                    (Source::Unclear, Some(chosen)) => *chosen,
                    (source, _) => (source, false),
                };
                self.guessed
                    .extend(is_guess.then(|| self.ledger.entry(calls[at as usize].entry).invoked));
                draft(at, source);
                unclear += usize::from(source == Source::Unclear);
                // An unanswered write whose value was read did happen. If it is a compare-and-set,
                // the value that it found was read too.
                if let Source::Of(call) = source
                    && !std::mem::replace(&mut is_read[call as usize], true)
                    && !calls[call as usize].is_certain
                {
                    pending.push(call);
                }
            }
        }
        for draft in &mut drafts[first..] {
            if let Source::Of(call) = &mut draft.reads {
                *call = places[*call as usize];
                assert_ne!(*call, NOWHERE, "every write that was read must have a draft");
            }
        }
        if unclear > 0 {
            let why =
                format!("{unclear} of its reads return a value with several possible writers");
            self.unjudged.push((of.key, Reason::AmbiguousWriter.because(why)));
        }
        Ok(())
    }

    /// Converts drafts to steps, numbered by invocation.
    fn number(&mut self, drafts: &[Draft]) {
        let by_entry = |(place, draft): (u64, &Draft)| u64::from(draft.entry) << 32 | place;
        let mut order: Vec<u64> = (0..).zip(drafts).map(by_entry).collect();
        order.sort_unstable();
        let mut numbers = vec![0; drafts.len()];
        for (number, place) in (0..).zip(&order) {
            numbers[*place as u32 as usize] = number;
        }
        let mut session_of: HashMap<u32, u32> = HashMap::new();
        self.steps.reserve(drafts.len());
        for (number, place) in (0..).zip(order) {
            let Draft { entry, key, reads, writes } = drafts[place as u32 as usize];
            let process = self.ledger.entry(entry).process;
            let sessions = &mut self.sessions;
            let session = *session_of.entry(process).or_insert_with(|| {
                sessions.push(Vec::new());
                sessions.len() as u32 - 1
            });
            let steps = &mut self.sessions[session as usize];
            steps.push(number);
            let rank = steps.len() as u32;
            let reads = match reads {
                Source::Of(place) => Source::Of(numbers[place as usize]),
                other => other,
            };
            self.steps.push(Step { entry, session, rank, key, reads, writes });
        }
    }

    /// Returns the store reduced to the steps in `part` (ascending), and to their keys. Reads from
    /// other steps get an unclear source.
    pub(crate) fn only(&self, part: &[u32]) -> Registers<'l> {
        let source = |write: u32| match part.binary_search(&write) {
            Ok(place) => Source::Of(place as u32),
            Err(_) => Source::Unclear,
        };
        let mut keys: Vec<u32> = part.iter().map(|step| self.step(*step).key).collect();
        keys.sort_unstable();
        keys.dedup();
        let (mut sessions, mut renumbered) = (Vec::new(), HashMap::new());
        let mut steps = Vec::with_capacity(part.len());
        for (number, old) in (0..).zip(part) {
            let mut step = *self.step(*old);
            step.session = *renumbered.entry(step.session).or_insert_with(|| {
                sessions.push(Vec::new());
                sessions.len() as u32 - 1
            });
            let own: &mut Vec<u32> = &mut sessions[step.session as usize];
            own.push(number);
            step.rank = own.len() as u32;
            step.key = keys.partition_point(|key| *key < step.key) as u32;
            if let Source::Of(write) = step.reads {
                step.reads = source(write);
            }
            steps.push(step);
        }
        let (thin_air, guessed, unjudged) = (Vec::new(), Vec::new(), Vec::new());
        let keys = keys.into_iter().map(|key| self.keys[key as usize]).collect();
        Registers { ledger: self.ledger, steps, sessions, keys, thin_air, guessed, unjudged }
    }

    /// Returns the ledger that the steps belong to.
    pub(crate) fn ledger(&self) -> &'l Ledger {
        self.ledger
    }

    /// Returns the step with this number.
    pub(crate) fn step(&self, number: u32) -> &Step {
        &self.steps[number as usize]
    }

    /// Returns the ledger entry of the step with this number.
    pub(crate) fn entry(&self, number: u32) -> &'l Entry {
        self.ledger.entry(self.step(number).entry)
    }

    /// Returns the number of versions. A write's is its step, and the initial states of the keys
    /// follow the steps.
    pub(crate) fn versions(&self) -> usize {
        self.steps.len() + self.keys.len()
    }

    /// Returns the version that a step read, if it is known.
    pub(crate) fn found(&self, number: u32) -> Option<u32> {
        let step = self.step(number);
        match step.reads {
            Source::Of(write) => Some(write),
            Source::Initial => Some(self.steps.len() as u32 + step.key),
            Source::None | Source::Unclear => None,
        }
    }

    /// Returns the version that a step wrote, or else the one that it read.
    pub(crate) fn left(&self, number: u32) -> Option<u32> {
        if self.step(number).writes { Some(number) } else { self.found(number) }
    }

    /// Returns a filter that accepts the first few steps of each key, and few in all. It limits the
    /// violations that are examined for a report.
    pub(crate) fn few_of_each_key(&self) -> impl FnMut(u32) -> bool {
        let mut keys = Vec::new();
        move |step| {
            let key = self.step(step).key;
            let is_wanted = keys.len() < CANDIDATES
                && keys.iter().filter(|known| **known == key).count() < CANDIDATES_OF_KEY;
            keys.extend(is_wanted.then_some(key));
            is_wanted
        }
    }

    /// Returns the name of a key.
    pub(crate) fn name(&self, key: Option<Text>) -> &'l str {
        key.map_or("", |key| self.ledger.words().str(key))
    }

    /// Whether `first` and `second` belong to the same session, in this order.
    pub(crate) fn is_session_order(&self, first: u32, second: u32) -> bool {
        let (first, second) = (self.step(first), self.step(second));
        first.session == second.session && first.rank < second.rank
    }
}

/// Returns the writer of each of `values`. The first value is the initial one.
fn writers(calls: &[Call], values: &Numbering) -> Vec<Source> {
    let mut writers = vec![Source::None; values.len()];
    writers[0] = Source::Initial;
    for (at, call) in (0..).zip(calls) {
        let Some(value) = call.written.and_then(|written| values.find(written)) else { continue };
        let source = &mut writers[value];
        let is_first = *source == Source::None;
        *source = if is_first { Source::Of(at) } else { Source::Unclear };
    }
    writers
}
