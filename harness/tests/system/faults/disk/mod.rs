//! Tests failing disks under real processes: an engine, and a node.

pub(crate) mod engine;
mod node;
