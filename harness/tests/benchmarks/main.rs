//! Tests the benchmarks, which have no test harness of their own. Only the slow tier compiles this.

#![expect(clippy::duplicate_mod, reason = "both benchmarks include the same modules")]

mod cluster;
mod join;
