//! Tests failing disks under real processes: an engine, and a node. Compares the disk model with the kernel.

pub(crate) mod engine;
mod kernel;
mod node;
