//! The faults that work only on the bundled store, because they depend on its file formats or its options.

pub mod crash_at;
mod foreign_cluster;
pub mod foreign_disk;
pub mod leftover_node;
pub mod reconfigure;
pub mod swap_disks;
