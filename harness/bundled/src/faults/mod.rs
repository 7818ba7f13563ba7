//! The faults that need the files or options of the bundled store.

pub mod crash_at;
mod foreign_cluster;
pub mod foreign_disk;
pub mod leftover_node;
pub mod reconfigure;
pub mod swap_disks;
