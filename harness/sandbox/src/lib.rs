//! Runs programs on Linux with a network, disks and clocks that can be made to fail.
//!
//! This crate holds the mechanisms behind schism's faults. It does not decide when a fault happens, or what its
//! result means. It is internal: use it through the crate `harness`.

pub mod antithesis;
pub mod clock;
pub mod disk;
pub mod doctor;
pub mod footprint;
pub mod home;
pub mod image;
pub mod isolation;
mod migration;
mod mutex;
pub mod network;
pub mod process;
pub mod schema;
pub mod seed;
