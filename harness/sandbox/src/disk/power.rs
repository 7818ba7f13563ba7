//! The power supply of a disk, which lets a power loss interrupt an fsync.
//!
//! A killed process waits for the FUSE requests that it has sent. So its fsync must be answered, but
//! must not make anything durable, and the server must not see the answer:
//!
//! ```text
//! On ── stall ──► Stalled: fsyncs block ── SIGKILL, cut ──► Off: fsyncs fail ── exit ──► On
//! ```
//!
//! The bundled store needs none of this, because its file layer dies with its process.

use std::io;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use nix::errno::Errno;

use crate::mutex::locked;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    On,
    Stalled,
    Off,
}

/// Decides whether the fsyncs of a disk complete.
#[derive(Debug, Default)]
pub(super) struct Power {
    state: Mutex<State>,
    changed: Condvar,
}

/// A period in which no fsync completes. Dropping it restores the power.
pub struct Outage<'a>(&'a Power);

impl Power {
    /// Blocks all fsyncs, including those in progress.
    pub(super) fn stall(&self) -> Outage<'_> {
        self.set(State::Stalled);
        Outage(self)
    }

    /// Sleeps for `duration`, or until the power is cut. Returns whether it has not been cut.
    pub(super) fn sleep(&self, duration: Duration) -> bool {
        let woken =
            self.changed.wait_timeout_while(locked(&self.state), duration, |it| *it != State::Off);
        woken.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    /// Waits while the disk is stalled. *Errors*: `EIO` if the power is cut.
    pub(super) fn require(&self) -> io::Result<()> {
        let state = self.changed.wait_while(locked(&self.state), |it| *it == State::Stalled);
        let is_on = *state.unwrap_or_else(PoisonError::into_inner) == State::On;
        if is_on { Ok(()) } else { Err(Errno::EIO.into()) }
    }

    fn set(&self, state: State) {
        *locked(&self.state) = state;
        self.changed.notify_all();
    }
}

impl Outage<'_> {
    /// Fails the blocked fsyncs. *Requires* that every process of the server was sent SIGKILL.
    pub fn cut(&self) {
        self.0.set(State::Off);
    }
}

impl Drop for Outage<'_> {
    fn drop(&mut self) {
        self.0.set(State::On);
    }
}
