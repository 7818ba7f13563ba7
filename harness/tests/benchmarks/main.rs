//! Tests the benchmarks, which have no test harness of their own. Only the slow tier compiles this.

#[path = "../../benches/commands/mod.rs"]
mod commands;
#[path = "../../benches/generator/echo.rs"]
mod echo;

mod calls;
mod cluster;
mod join;
