//! Model of a set: a read returns the elements that were added and not removed since.
//!
//! Elements are not checked one by one, although that is sound if clients only ask about single
//! elements. A read of the whole set connects the elements: two reads that each miss an element
//! that the other shows are a violation, although each element alone is consistent.
//!
//! ```text
//! add e         held ∪ {e}            remove e      held \ {e}
//! read          replies held          read e        replies whether e ∈ held
//! ```

use std::collections::BTreeSet;

use hashbrown::HashSet;

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::{Model, Shown, no_such};

/// A set, initially empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set {
    /// Whether any element is ever removed. Only then does a read that misses an element depend on
    /// a remove.
    removes: bool,
}

/// An operation on a set, with its reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Adds this element.
    Add(Datum),
    /// Removes this element.
    Remove(Datum),
    /// Returned exactly these elements.
    Read(BTreeSet<Datum>),
    /// Returned whether the set contains this element.
    Contains(Datum, bool),
}

impl Set {
    /// Returns the set that `entries` operate on.
    pub fn of(ledger: &Ledger, entries: &[u32]) -> Set {
        let removes = |number: &u32| *ledger.function(ledger.entry(*number)) == Function::Remove;
        Set { removes: entries.iter().any(removes) }
    }
}

impl Model for Set {
    type Call = Call;
    type State = BTreeSet<Datum>;

    fn noun(&self) -> &'static str {
        "set"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let single = |value: Datum| !matches!(value, Datum::Nil | Datum::List(_));
        let call = match (ledger.function(entry), entry.argument) {
            (Function::Add, element) if single(element) => Call::Add(element),
            (Function::Remove, element) if single(element) => Call::Remove(element),
            (Function::ReadReplica, _) => return Ok(None),
            (Function::Read, _) if !entry.is_ok() => return Ok(None),
            (Function::Read, element) => match (entry.reply, ledger.words().members(entry.reply)) {
                (Datum::Bool(held), _) if single(element) => Call::Contains(element, held),
                (_, Some(members)) => Call::Read(members.iter().copied().collect()),
                _ => return no_such(ledger, entry),
            },
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }

    fn init(&self) -> BTreeSet<Datum> {
        BTreeSet::new()
    }

    fn step(&self, held: &BTreeSet<Datum>, call: &Call) -> Option<BTreeSet<Datum>> {
        let allowed = match call {
            Call::Add(_) | Call::Remove(_) => true,
            Call::Read(reply) => reply == held,
            Call::Contains(element, reply) => held.contains(element) == *reply,
        };
        let mut next = allowed.then(|| held.clone())?;
        match call {
            Call::Add(element) => _ = next.insert(*element),
            Call::Remove(element) => _ = next.remove(element),
            Call::Read(_) | Call::Contains(..) => {}
        }
        Some(next)
    }

    fn is_read(&self, call: &Call) -> bool {
        matches!(call, Call::Read(_) | Call::Contains(..))
    }

    fn is_total(&self, call: &Call) -> bool {
        matches!(call, Call::Add(_) | Call::Remove(_))
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        match call {
            Call::Add(element) | Call::Remove(element) => Some(*element),
            Call::Read(_) | Call::Contains(..) => None,
        }
    }

    fn shown(&self, call: &Call) -> Shown {
        match call {
            Call::Read(_) | Call::Contains(_, false) if self.removes => Shown::All,
            Call::Read(reply) => Shown::Values(reply.iter().copied().collect()),
            Call::Contains(element, true) => Shown::Values(vec![*element]),
            _ => Shown::NOTHING,
        }
    }

    fn without(
        &self,
        mut intervals: Vec<Interval<Call>>,
        gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Call>>) {
        intervals.retain_mut(|interval| match &mut interval.call {
            Call::Read(reply) => {
                reply.retain(|element| !gone.contains(element));
                true
            }
            Call::Add(element) | Call::Remove(element) | Call::Contains(element, _) => {
                !gone.contains(element)
            }
        });
        (*self, intervals)
    }

    fn weight(&self, held: &BTreeSet<Datum>) -> usize {
        // A B-tree leaf has room for eleven elements, is two thirds full on average, and has links.
        held.len() * 28
    }

    fn describe(&self, ledger: &Ledger, held: &BTreeSet<Datum>) -> String {
        let words: Vec<String> =
            held.iter().map(|element| ledger.value(*element).to_string()).collect();
        format!("{{{}}}", words.join(" "))
    }
}
