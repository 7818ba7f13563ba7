//! Tests of the parts of the benchmark `engine`, because benchmarks have no test harness.

#![allow(dead_code, reason = "its parts are tested without the program around them")]

#[path = "../benches/engine/contest/mod.rs"]
mod contest;
