//! The event queue: simulated time advances from one event to the next.
//!
//! Events at the same time happen in the order in which they were added, so that a run is
//! repeatable.

use std::collections::BTreeMap;

use store::peer::CallError;
use store::replication::request::Patience;

use crate::letter::{Answer, Letter, Return};

/// Simulated microseconds since the start of the run.
pub(crate) type Micros = u64;

/// One millisecond.
pub(crate) const MS: Micros = 1_000;

/// An event.
pub(crate) enum Event {
    /// A request reaches its node.
    Ask(Letter),
    /// The result of a call reaches its caller.
    Heard(Return, Result<Answer, CallError>),
    /// An answer is sent over the network, and may be delayed or lost on the way from this node.
    Answer(usize, Return, Result<Answer, CallError>),
    /// The oldest write in progress on a node's disk becomes durable.
    Durable {
        /// The node.
        node: usize,
        /// The start of the node to which the disk write belongs.
        life: u64,
    },
    /// A timer of a request fires.
    Wake {
        /// The coordinator of the request.
        node: usize,
        /// The start of the node to which the request belongs.
        life: u64,
        /// The number of the request.
        request: u64,
        /// The kind of the timer.
        patience: Patience,
    },
    /// A node runs its periodic tasks: links, hints, anti-entropy.
    Tick(usize),
    /// Rounds of reaping begin or continue.
    Reap,
    /// A client may send a request.
    Client(usize),
    /// The nemesis injects a fault.
    Strike,
    /// All cuts end.
    Mend,
    /// A node that is down starts.
    Start(usize),
    /// All nodes are stopped, and started with other settings.
    Restart,
    /// Members or weights are changed while the cluster works.
    Reshape,
    /// The careless operator acts.
    OperatorAction,
}

/// The event queue.
#[derive(Default)]
pub(crate) struct EventQueue {
    now: Micros,
    entered: u64,
    entries: BTreeMap<(Micros, u64), Event>,
}

impl EventQueue {
    /// All events in the queue.
    pub(crate) fn events(&self) -> impl Iterator<Item = &Event> {
        self.entries.values()
    }

    /// The time of the current event.
    pub(crate) fn now(&self) -> Micros {
        self.now
    }

    /// Schedules `event` after the delay `later`.
    pub(crate) fn enter(&mut self, later: Micros, event: Event) {
        self.entered += 1;
        self.entries.insert((self.now + later, self.entered), event);
    }

    /// Advances to the next event and returns it.
    pub(crate) fn next(&mut self) -> Option<Event> {
        let ((at, _), event) = self.entries.pop_first()?;
        self.now = at;
        Some(event)
    }
}
