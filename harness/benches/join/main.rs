//! Measures how fast a node joins a cluster that holds much data, and what clients notice of it. The module
//! `trial` does the work.
//!
//! ```text
//! cargo bench -p schism --bench join
//! cargo bench -p schism --bench join -- --size 200MB --kill 10
//! ```
//!
//! Cargo also compiles a benchmark without a test harness as a test, but never calls its tests.
//! `harness/tests/benchmarks/join.rs` does a small run.

#![cfg_attr(test, allow(dead_code, unused_imports, reason = "tests are compiled, not called"))]

#[path = "../commands/mod.rs"]
mod commands;
mod trial;

fn main() -> anyhow::Result<()> {
    trial::run()
}
