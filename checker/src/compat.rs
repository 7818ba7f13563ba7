//! Former names that keep programs written against earlier releases compiling.
//!
//! `cargo ci semver` checks that none is missing. `ci/semver-exceptions.txt` lists the changes that
//! an alias cannot undo.

#![expect(non_upper_case_globals, reason = "constants replace renamed variants")]

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::ModelName;
use crate::properties::Promise;

/// The former name of [`crate::checkers`].
pub mod judge {
    pub use crate::checkers::*;
}

/// The former name of [`crate::selection`].
pub mod panel {
    pub use crate::selection::{check_all, for_history, inactivity, usual_promise};
}

/// The former name of [`crate::properties`].
pub mod promise {
    pub use crate::properties::{NoSuchPromise, Promise};

    #[doc(hidden)]
    #[deprecated = "use `checker::Terms`"]
    pub type Terms = crate::Terms;
}

impl Promise {
    #[doc(hidden)]
    #[deprecated = "use `Promise::Linearizability`"]
    pub const Linearizable: Promise = Promise::Linearizability;

    #[doc(hidden)]
    #[deprecated = "use `Promise::LostWrites`"]
    pub const Durable: Promise = Promise::LostWrites;

    #[doc(hidden)]
    #[deprecated = "use `Promise::Resurrection`"]
    pub const Deleted: Promise = Promise::Resurrection;

    #[doc(hidden)]
    #[deprecated = "use `Promise::Convergence`"]
    pub const Convergent: Promise = Promise::Convergence;

    #[doc(hidden)]
    #[deprecated = "use `Promise::Liveness`"]
    pub const Live: Promise = Promise::Liveness;

    #[doc(hidden)]
    #[deprecated = "use `all`"]
    pub const ALL: [Promise; 11] = [
        Promise::Linearizability,
        Promise::Sequential,
        Promise::Causal,
        Promise::Sessions,
        Promise::Set,
        Promise::LostWrites,
        Promise::Resurrection,
        Promise::Convergence,
        Promise::Staleness,
        Promise::Service,
        Promise::Liveness,
    ];

    #[doc(hidden)]
    #[deprecated = "use `is_certified`"]
    pub const CERTIFIED: [Promise; 6] = [
        Promise::Linearizability,
        Promise::Sequential,
        Promise::Causal,
        Promise::Sessions,
        Promise::Set,
        Promise::Liveness,
    ];

    #[doc(hidden)]
    #[deprecated = "use `name`"]
    pub fn about(self) -> &'static str {
        match self {
            Promise::Linearizability => {
                "each operation takes effect atomically between invocation and completion"
            }
            Promise::Sequential => {
                "each key has one total order consistent with every process's order"
            }
            Promise::Causal => "what caused a write is seen before it (unique values)",
            Promise::Sessions => {
                "read your writes, monotonic reads and writes, writes follow reads"
            }
            Promise::Set => "added elements are never lost: Jepsen's set-full",
            Promise::LostWrites => "acknowledged writes are present in the final reads",
            Promise::Resurrection => "deleted values do not reappear",
            Promise::Convergence => {
                "all replicas hold the same data at the end (needs replica reads)"
            }
            Promise::Staleness => "how many versions and milliseconds reads were behind: measured",
            Promise::Service => {
                "operations answered per second and fault, longest outage: measured"
            }
            Promise::Liveness => "operations are answered again within 5 s of the last heal",
            // Later properties never had a description here.
            _ => self.name(),
        }
    }
}

impl ModelName {
    #[doc(hidden)]
    #[deprecated = "use `ModelName::FifoQueue`"]
    pub const Queue: ModelName = ModelName::FifoQueue;

    /// Infers a model from the functions of `entries`. Unlike the checker, it guesses when in doubt.
    #[doc(hidden)]
    #[deprecated = "leave `Terms::model` unset, and the checker infers the model"]
    pub fn of(ledger: &Ledger, entries: &[u32]) -> ModelName {
        let entries = || entries.iter().map(|number| ledger.entry(*number));
        let calls = |f: Function| entries().any(|entry| *ledger.function(entry) == f);
        let replies = |fits: fn(Datum) -> bool| {
            let read = |entry: &&Entry| *ledger.function(entry) == Function::Read;
            entries().filter(read).filter_map(Entry::replied).any(fits)
        };
        if calls(Function::Acquire) || calls(Function::Release) {
            ModelName::Mutex
        } else if calls(Function::Enqueue) || calls(Function::Dequeue) {
            ModelName::FifoQueue
        } else if calls(Function::Append) {
            ModelName::KeyValue
        } else if calls(Function::Remove) {
            ModelName::Set
        } else if calls(Function::Add) {
            let is_sum = replies(|reply| matches!(reply, Datum::Int(_)));
            if is_sum { ModelName::Counter } else { ModelName::Set }
        } else if calls(Function::Write) || calls(Function::Cas) || calls(Function::Delete) {
            ModelName::Register
        } else if replies(|reply| matches!(reply, Datum::List(_))) {
            ModelName::Set
        } else {
            ModelName::Register
        }
    }
}
