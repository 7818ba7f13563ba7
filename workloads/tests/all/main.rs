//! Integration tests of the workloads, in one binary that is linked once.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod clients;
mod external;
mod fake;
mod generators;
mod transactions;
