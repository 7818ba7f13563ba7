//! Benchmark of the storage engine. Runs the loads of `contest` on this engine alone.
//!
//! ```text
//! cargo bench -p store --bench engine -- --quick
//! ```
//!
//! `store/benches/peers` runs the same loads on RocksDB, fjall and this engine, and prints ratios. It is a
//! separate workspace, so that building the store does not compile RocksDB, and includes `contest` by path.
//!
//! Cargo also compiles a benchmark without a harness as a test, but nothing runs its tests.
//! `store/tests/benchmarks.rs` does.

#![cfg_attr(test, allow(dead_code, unused_imports, reason = "tests are compiled, not called"))]

mod contest;

fn main() -> anyhow::Result<()> {
    contest::run(&[contest::ours::OURS])
}
