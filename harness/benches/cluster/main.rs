//! Compares the throughput of a cluster with etcd and Redis. The module `comparison` does the work.
//!
//! ```text
//! cargo bench -p schism --bench cluster -- --quick
//! ```
//!
//! Cargo also compiles a benchmark without a test harness as a test, but never calls its tests.
//! `harness/tests/benchmarks/` runs them.

#![cfg_attr(test, allow(dead_code, unused_imports, reason = "tests are compiled, not called"))]

#[path = "../commands/mod.rs"]
mod commands;
mod comparison;

fn main() -> anyhow::Result<()> {
    comparison::run()
}
