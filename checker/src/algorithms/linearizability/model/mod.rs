//! Models: the sequential specification of each kind of object.
//!
//! A model has calls, a state, and a function that applies a call to a state. A history is
//! linearizable if its operations have an order that respects real time and in which the model
//! accepts every call.
//!
//! A model converts each operation once ([`Model::call`]) to a call of its own type. Calls and
//! states must be cheap to compare and hash, because a search handles millions of them. The model
//! also defines the meaning of `fail`: usually the operation did not happen and observed nothing.
//!
//! This example of a model is a flag that can be raised, and never lowered:
//!
//! ```
//! use checker::ledger::{Datum, Entry, Ledger};
//! use checker::model::{Model, no_such};
//! use checker::search::{Budget, Found, intervals, search};
//! use checker::{Function, History};
//!
//! #[derive(Clone)]
//! struct Flag;
//!
//! #[derive(Clone, Debug, PartialEq, Eq, Hash)]
//! enum Call {
//!     Raise,
//!     Read(bool),
//! }
//!
//! impl Model for Flag {
//!     type Call = Call;
//!     type State = bool;
//!
//!     fn noun(&self) -> &'static str {
//!         "flag"
//!     }
//!
//!     fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
//!         match (ledger.function(entry), entry.replied()) {
//!             (Function::Write, _) => Ok(entry.may_have_happened().then_some(Call::Raise)),
//!             (Function::Read, Some(Datum::Bool(up))) => Ok(Some(Call::Read(up))),
//!             (Function::Read, None) => Ok(None),
//!             _ => no_such(ledger, entry),
//!         }
//!     }
//!
//!     fn init(&self) -> bool {
//!         false
//!     }
//!
//!     fn step(&self, up: &bool, call: &Call) -> Option<bool> {
//!         match call {
//!             Call::Raise => Some(true),
//!             Call::Read(reply) => (reply == up).then_some(*up),
//!         }
//!     }
//!
//!     fn is_read(&self, call: &Call) -> bool {
//!         matches!(call, Call::Read(_))
//!     }
//!
//!     fn describe(&self, _: &Ledger, up: &bool) -> String {
//!         if *up { "up".to_owned() } else { "down".to_owned() }
//!     }
//! }
//!
//! let text = r#"{"time":0,"process":0,"type":"invoke","f":"write"}
//! {"time":1,"process":0,"type":"ok","f":"write"}
//! {"time":2,"process":1,"type":"invoke","f":"read"}
//! {"time":3,"process":1,"type":"ok","f":"read","value":false}
//! "#;
//! let history = History::parse(text.as_bytes())?;
//! let calls = intervals(&Flag, history.ledger(), &[0, 1])?;
//! let (found, _) = search(&Flag, &calls, &Budget::default());
//! assert!(matches!(found, Found::None(stuck) if stuck.line == 3));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Source: Herlihy and Wing, "Linearizability", 1990, §2; the trait follows Knossos's `Model`.

pub mod counter;
pub(crate) mod interval;
pub mod key_value;
pub mod lock;
mod name;
pub mod queue;
pub mod register;
pub mod set;
mod sights;
mod taken;
pub mod text;
pub(crate) mod texts;
pub mod unordered_queue;
pub(crate) mod values;

use std::fmt::Debug;
use std::hash::Hash;

use hashbrown::HashSet;

pub use counter::Counter;
pub use key_value::KeyValue;
pub use lock::Lock;
pub use name::ModelName;
pub use queue::Queue;
pub use register::{FailedCas, Register};
pub use set::Set;
pub use taken::{Foreign, Taken};
pub(crate) use taken::{ModelHints, lacks_values};
pub use text::Text;
pub use unordered_queue::UnorderedQueue;

use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;

/// The sequential specification of an object.
pub trait Model: Clone + Send + Sync {
    /// An operation together with its reply.
    type Call: Clone + Eq + Hash + Debug + Send + Sync;
    /// The part of the past that determines how the object behaves.
    type State: Clone + Eq + Hash + Debug + Send;

    /// Returns the object's name for reports: `register`.
    fn noun(&self) -> &'static str;

    /// Converts `entry` to a call that an order must explain. `None` if the operation did not
    /// happen, or is a read without a reply. An error if the model has no such call; see
    /// [`no_such`].
    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Self::Call>, String>;

    /// Splits `entry` into several calls that take effect at separate moments. `None` if it is a
    /// single call, as [`Model::call`] returns it.
    fn calls(&self, _: &Ledger, _: &Entry) -> Result<Option<Vec<Self::Call>>, String> {
        Ok(None)
    }

    /// Returns the initial state.
    fn init(&self) -> Self::State;

    /// Whether reads may show `value` although no operation wrote it.
    fn is_initial(&self, value: Datum) -> bool {
        value.is_nil()
    }

    /// Returns the state after `call`, or `None` if the object could not have replied so.
    fn step(&self, state: &Self::State, call: &Self::Call) -> Option<Self::State>;

    /// Whether `call` never changes the state.
    fn is_read(&self, call: &Self::Call) -> bool;

    /// Whether `call` is possible in every state.
    fn is_total(&self, _: &Self::Call) -> bool {
        false
    }

    /// Whether `call` is an update that leaves nothing of the state before it, so that no later call
    /// depends on an earlier update.
    fn overwrites(&self, _: &Self::Call) -> bool {
        false
    }

    /// Whether `call` is a placeholder ([`Model::unseen`]) that overwrites and is possible in every
    /// state. *Requires* that from there to the next overwrite, only calls follow that are possible
    /// in every state.
    fn is_blind(&self, _: &Self::Call) -> bool {
        false
    }

    /// Whether no call can succeed any more in `state` or after it, except calls that are possible
    /// in every state.
    fn is_dead_end(&self, _: &Self::State) -> bool {
        false
    }

    /// Returns the value by which later calls can recognise this update. `None` if they cannot, or
    /// if `call` is no update.
    fn written(&self, _: &Self::Call) -> Option<Datum> {
        None
    }

    /// Returns the values whose updates `call` depends on: without them it could not have replied
    /// so. *Requires* that an order stays valid if an update is left out on which no later call
    /// depends.
    fn shown(&self, _: &Self::Call) -> Shown {
        Shown::All
    }

    /// Returns a placeholder for an update whose value no operation shows. All such updates are
    /// interchangeable.
    fn unseen(&self, call: &Self::Call) -> Self::Call {
        call.clone()
    }

    /// Returns `intervals` as they would be if the values in `gone` had never been written.
    /// *Invariant*: an order of the original intervals is an order of the result, once the removed
    /// operations are left out.
    fn without(
        &self,
        intervals: Vec<Interval<Self::Call>>,
        _gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Self::Call>>) {
        (self.clone(), intervals)
    }

    /// Returns the intervals of `whole` at the indexes `kept`, with whatever they depend on.
    /// *Invariant*: if the result has no valid order, `whole` has none.
    fn part(
        &self,
        whole: &[Interval<Self::Call>],
        kept: &[usize],
    ) -> (Self, Vec<Interval<Self::Call>>) {
        values::part(self, whole, kept)
    }

    /// Estimates the heap size of `state` in bytes, which counts towards the search's budget.
    fn weight(&self, _: &Self::State) -> usize {
        0
    }

    /// Describes the content of an object in `state` for reports: `5`.
    fn describe(&self, ledger: &Ledger, state: &Self::State) -> String;
}

/// The values that a call depends on.
#[derive(Clone, Debug, PartialEq)]
pub enum Shown {
    /// These values.
    Values(Vec<Datum>),
    /// Every value, as for the sum of a counter.
    All,
}

impl Shown {
    /// No value.
    pub const NOTHING: Shown = Shown::Values(Vec::new());
}

/// Returns the error for an `entry` that the model has no call for, because its function or the
/// shape of its argument or reply is unknown.
pub fn no_such<T>(ledger: &Ledger, entry: &Entry) -> Result<T, String> {
    let f = ledger.function(entry);
    match f {
        crate::Function::Other(_) => Err(format!("unknown operation {f}")),
        _ => Err(format!(
            "line {}: the model does not support this {f} operation",
            entry.invoked + 1
        )),
    }
}
