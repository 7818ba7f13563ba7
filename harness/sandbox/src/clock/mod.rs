//! Wrong wall clocks for nodes: offset, jumping, drifting, or alternating between two times.
//!
//! Stores that order writes by wall clock, grant leases or expire keys rely on clocks that agree.
//! In practice they do not: a virtual machine resumes after a pause, a time server is wrong, a
//! quartz drifts. Here a node is shown a computed time. The system clock is not changed, so no
//! privilege is needed, and each node can have a different time.
//!
//! ```text
//! Skew -since(now)-> ClockFunction -ClockController-> a slot of a file -ClockReader-> `schism node --clock FILE`
//!                                                         -shim.c------> any program that is linked dynamically
//!                                             Reading <-TIME- any server that speaks RESP
//! ```
//!
//! Go and static programs get the same function through `vdso.rs`.
//!
//! A suite asks for a [`Skew`]. When it comes into force, it becomes a [`ClockFunction`], a function from
//! the true time to the shown time. The node reads the file whenever it reads its clock, so a
//! change applies at once, and a restarted node has the same clock as before. As evidence, the
//! harness asks the node for its time from outside, see [`Reading`]. The errors of overlapping skews add up.
//!
//! [`Skew`]: crate::clock::skew::Skew
//! [`ClockFunction`]: crate::clock::skew::ClockFunction
//!
//! Monotonic time stays true, because systems guarantee that it never jumps, and timeouts depend on
//! it.
//!
//! Source: Kingsbury, Jepsen, `jepsen.nemesis.time` (bump, strobe), which sets the clock of a whole
//! machine; libfaketime for preloading.

mod controller;
mod format;
mod linkage;
mod preload;
mod reader;
mod reading;
pub mod skew;
mod stub;
mod vdso;

pub use controller::ClockController;
pub use format::{SKEWS_MAX, Slots};
pub use linkage::find_program;
pub use preload::{PRELOAD, PreloadError, can_preload_from, preload, preloaded_environment};
pub use reader::ClockReader;
pub use reading::Reading;
pub use vdso::VdsoClock;

use std::time::{SystemTime, UNIX_EPOCH};

/// Returns the true time in microseconds since 1970: the system clock, which the harness uses
/// itself.
pub fn true_micros() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
