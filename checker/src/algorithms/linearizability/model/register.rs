//! Model of a register: a read returns the last value written, or the initial value before the
//! first write.
//!
//! ```text
//! write v       held := v                       delete   held := nil
//! read          replies held                    cas a b  if held = a then held := b, else fails
//! ```

use hashbrown::HashSet;

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::{Model, Shown, no_such};

/// A register with one value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Register {
    /// What a failed compare-and-set says about the register.
    pub failed_cas: FailedCas,
    /// The initial value.
    pub initial: Datum,
}

/// What a compare-and-set that ended as `fail` says about the register. The verdict on a history
/// can depend on this.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FailedCas {
    /// Nothing: it did not happen, for whatever reason, as in Knossos.
    #[default]
    DidNotHappen,
    /// The register held another value at some moment during the operation, as in porcupine's model
    /// of etcd.
    ObservedDifference,
}

/// An operation on a register, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Replaces the value by this.
    Write(Content),
    /// Returned this value.
    Read(Datum),
    /// Replaces the first value by the second. Requires that the register held the first.
    Cas(Datum, Content),
    /// A failed compare-and-set: the register did not hold this value.
    Differs(Datum),
}

/// The content of a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Content {
    /// A value that some operation may show.
    Held(Datum),
    /// Any value that no operation shows.
    Unseen,
}

impl Model for Register {
    type Call = Call;
    type State = Content;

    fn noun(&self) -> &'static str {
        "register"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let call = match (ledger.function(entry), entry.argument) {
            (Function::Read, _) => return value_read(ledger, entry),
            (Function::ReadReplica, _) => return Ok(None),
            (Function::Write, value) if is_single(value) => Call::Write(Content::Held(value)),
            (Function::Delete, _) => Call::Write(Content::Held(Datum::Nil)),
            (Function::Cas, pair) => match ledger.words().members(pair) {
                Some(&[from, to]) if is_single(from) && is_single(to) => {
                    match ledger.was_declined(entry) {
                        true if self.failed_cas == FailedCas::ObservedDifference => {
                            return Ok(Some(Call::Differs(from)));
                        }
                        true => return Ok(None),
                        false => Call::Cas(from, Content::Held(to)),
                    }
                }
                _ => return no_such(ledger, entry),
            },
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }

    fn init(&self) -> Content {
        Content::Held(self.initial)
    }

    fn is_initial(&self, value: Datum) -> bool {
        value == self.initial
    }

    fn step(&self, held: &Content, call: &Call) -> Option<Content> {
        let holds = |value: Datum| *held == Content::Held(value);
        match *call {
            Call::Write(value) => Some(value),
            Call::Read(value) => holds(value).then_some(*held),
            Call::Cas(from, to) => holds(from).then_some(to),
            Call::Differs(from) => (!holds(from)).then_some(*held),
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        match call {
            Call::Read(_) | Call::Differs(_) => true,
            Call::Cas(from, to) => Content::Held(*from) == *to,
            Call::Write(_) => false,
        }
    }

    fn is_total(&self, call: &Call) -> bool {
        matches!(call, Call::Write(_))
    }

    fn overwrites(&self, call: &Call) -> bool {
        !self.is_read(call)
    }

    fn is_blind(&self, call: &Call) -> bool {
        *call == Call::Write(Content::Unseen)
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        match *call {
            Call::Write(Content::Held(value)) | Call::Cas(_, Content::Held(value)) => Some(value),
            _ => None,
        }
    }

    fn shown(&self, call: &Call) -> Shown {
        match *call {
            Call::Read(value) | Call::Cas(value, _) => Shown::Values(vec![value]),
            // Any write may have left the value that the compare-and-set found.
            Call::Differs(_) => Shown::All,
            Call::Write(_) => Shown::NOTHING,
        }
    }

    fn unseen(&self, call: &Call) -> Call {
        match *call {
            Call::Write(_) => Call::Write(Content::Unseen),
            Call::Cas(from, _) => Call::Cas(from, Content::Unseen),
            other => other,
        }
    }

    /// A read of a removed value is dropped, and a compare-and-set from one is a write. A failed
    /// compare-and-set may have found a removed value, so it is dropped. The updates stay, because
    /// they still overwrite other values.
    fn without(
        &self,
        mut intervals: Vec<Interval<Call>>,
        gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Call>>) {
        intervals.retain_mut(|interval| {
            let is_read = self.is_read(&interval.call);
            match interval.call {
                Call::Differs(_) => gone.is_empty(),
                Call::Read(value) | Call::Cas(value, _) if is_read => !gone.contains(&value),
                Call::Cas(from, to) if gone.contains(&from) => {
                    interval.call = Call::Write(to);
                    true
                }
                _ => true,
            }
        });
        (*self, intervals)
    }

    fn describe(&self, ledger: &Ledger, held: &Content) -> String {
        match held {
            Content::Held(value) => ledger.value(*value).to_string(),
            Content::Unseen => "a value that is never read".to_owned(),
        }
    }
}

/// Whether `value` is a single value and no list.
fn is_single(value: Datum) -> bool {
    !matches!(value, Datum::List(_))
}

fn value_read(ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
    match entry.replied() {
        Some(value) if is_single(value) => Ok(Some(Call::Read(value))),
        Some(_) => no_such(ledger, entry),
        None => Ok(None),
    }
}
