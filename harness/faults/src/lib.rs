//! The faults that a suite (a test definition) can inject, and the interface for adding your own: [`CustomFault`].
//! Before a run, its seed decides each injection, such as "kill n2". This is an *act*, and the run's *plan* lists them.
//!
//! To add a built-in fault:
//!
//! 1. Copy `pause.rs`, or `reset.rs` if the fault has options of its own, to a new file here. It implements
//!    [`Fault`](prelude::Fault), which names the fault and draws its acts for the plan, and
//!    [`Nemesis`](prelude::Nemesis), which injects and heals an act, and records evidence that it took effect.
//! 2. Add its `pub mod` line below.
//! 3. Add `kind::<faults::name::Name>()` at the end of `FAULTS` in `harness/src/registry.rs`. Any other position would
//!    change the faults that existing seeds draw.

mod custom;
mod membership;
pub mod prelude;

pub mod client_partition;
pub mod clock;
pub mod command;
pub mod corruption;
pub mod crash_loop;
pub mod crash_point;
pub mod disk;
pub mod file_corruption;
pub mod hold;
pub mod impair;
pub mod join;
pub mod kill;
pub mod leave;
pub mod lose_datacentre;
pub mod out_of_files;
pub mod partition;
pub mod pause;
pub mod port_partition;
pub mod power_loss;
pub mod remove;
pub mod replace;
pub mod reset;
pub mod restart;
pub mod reweigh;
pub mod rollback;
pub mod slow_start;
pub mod wipe;

// Linking `harness` registers the targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
pub use run::nemesis::fault::Evidence;

pub use self::custom::{CustomFault, Injection, register};

#[cfg(test)]
mod tests;
