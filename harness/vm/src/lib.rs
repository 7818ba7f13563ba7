//! Records a run in QEMU, and replays it exactly.
//!
//! ```text
//! host:   record or replay ── QEMU, with one CPU whose clock counts instructions
//! guest:                       └─ init ── harness ── nodes and clients
//! ```
//!
//! The guest has no disk and no network card. Its init asks the host for each file that a process reads, and sends it
//! the run directory. QEMU records the interrupts and random numbers, and this crate records the host's replies.
//!
//! *Invariant*: the guest executes no instruction between a request and its reply, so the speed of the host cannot
//! affect it.
//!
//! Source: QEMU, `docs/system/replay.rst`.

mod access;
mod divergence;
mod files;
mod format;
mod gdb;
pub mod guest;
mod machine;
mod options;
mod outputs;
mod packages;
mod protocol;
mod record;
mod replay;

use std::time::Duration;

pub use gdb::StopPoint;
pub use options::RecordOptions;
pub use protocol::RunEnd;
pub use record::{Run, Tools};
pub use replay::Recording;

/// The user's terminal.
pub trait Console {
    /// Prints a line, which may have any characters.
    fn print(&self, line: &str);
    /// Updates the status line. A log gets it only after `silence`.
    fn status(&self, silence: Duration, text: &str);
    /// Returns how often SIGINT or SIGTERM has arrived.
    fn signal_count(&self) -> u8;
}
