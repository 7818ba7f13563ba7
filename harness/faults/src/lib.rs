//! The faults that a suite can inject, and the interface for adding your own: [`CustomFault`].
//!
//! Each built-in fault is one module that implements `Fault`, and one line in the registry.

mod custom;

mod membership;
mod prelude;

pub(crate) mod client_partition;
pub(crate) mod clock;
pub(crate) mod command;
pub(crate) mod corruption;
pub(crate) mod crash_at;
pub(crate) mod crash_loop;
pub(crate) mod crash_point;
pub(crate) mod disk;
pub(crate) mod file_corruption;
pub(crate) mod foreign_disk;
pub(crate) mod hold;
pub(crate) mod impair;
pub(crate) mod join;
pub(crate) mod kill;
pub(crate) mod leave;
pub(crate) mod leftover_node;
pub(crate) mod lose_datacentre;

pub(crate) mod out_of_files;
pub(crate) mod partition;
pub(crate) mod pause;
pub(crate) mod port_partition;
pub(crate) mod power_loss;
pub(crate) mod reconfigure;
pub(crate) mod remove;
pub(crate) mod replace;
pub(crate) mod reset;
pub(crate) mod restart;
pub(crate) mod reweigh;
pub(crate) mod rollback;

pub(crate) mod slow_start;
pub(crate) mod swap_disks;
pub(crate) mod wipe;

pub use self::custom::{CustomFault, Injection, register};
pub use crate::run::nemesis::fault::Evidence;

#[cfg(test)]
mod tests;
