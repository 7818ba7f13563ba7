//! Records what replication does to single keys: hints, repairs, siblings, and the replicas behind each reply.
//!
//! Nothing is recorded until [`record_events_to`] or [`record_traces_to`] names a file. The files are separate from
//! the node's log, so a key cannot match a pattern that is searched there.

mod event_log;
mod format;
mod mapped_file;
mod sampler;
mod trace;

use std::io;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};

use nix::time::ClockId;

use event_log::EventLog;
pub(crate) use format::{Mechanism, RequestKind, Response, to_text};
pub(crate) use trace::Trace;
pub use trace::record_traces_to;

use crate::cluster::ring::NodeId;

static EVENTS: OnceLock<Mutex<EventLog>> = OnceLock::new();

/// Appends the events of this process to the file `path` from now on. The file must not be truncated meanwhile.
pub fn record_events_to(path: &Path) -> io::Result<()> {
    let log = EventLog::open(path, event_log::LISTED_BYTES_MAX, monotonic_ns())?;
    EVENTS.set(Mutex::new(log)).map_err(|_| io::Error::other("events are recorded already"))
}

/// Whether events are recorded.
pub(crate) fn are_recorded() -> bool {
    EVENTS.get().is_some()
}

impl Mechanism {
    /// Records an event. Those of gossip and corruption have an empty `key`.
    pub(crate) fn record(self, key: &[u8], peer: Option<&NodeId>) {
        if let Some(log) = EVENTS.get() {
            let peer = peer.map_or(&[][..], NodeId::as_bytes);
            log.lock().unwrap_or_else(PoisonError::into_inner).add(monotonic_ns(), self, peer, key);
        }
    }
}

/// Reads the clock that all processes of a machine share. Clock faults do not change it.
fn monotonic_ns() -> u64 {
    let now = ClockId::CLOCK_MONOTONIC.now().expect("Linux has a monotonic clock");
    now.tv_sec() as u64 * 1_000_000_000 + now.tv_nsec() as u64
}
