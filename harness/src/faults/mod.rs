//! The faults that a suite can inject, and the interface for adding your own: [`CustomFault`].
//!
//! Each built-in fault is one module that implements `Fault`, and one line in `registry.rs`.

mod catalogue;
mod custom;
mod definition;
mod dispatch;
mod membership;
mod prelude;
pub(crate) mod registry;
mod schema;

mod client_partition;
mod clock;
mod command;
mod corruption;
mod crash_at;
mod crash_loop;
mod crash_point;
mod disk;
mod file_corruption;
mod foreign_disk;
mod hold;
mod impair;
mod join;
mod kill;
mod leave;
mod leftover_node;
mod lose_datacentre;
mod on_disk;
mod out_of_files;
mod partition;
mod pause;
mod port_partition;
mod power_loss;
mod reconfigure;
mod remove;
mod replace;
mod reset;
mod restart;
mod reweigh;
mod rollback;
mod scenario;
mod slow_start;
mod swap_disks;
mod wipe;

pub use self::custom::{CustomFault, Injection, register};
pub use crate::run::nemesis::fault::Evidence;

#[cfg(test)]
mod tests;
