//! Integration tests of the workloads, in one binary that is linked once.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod cas_register;
mod custom;
mod external;
#[expect(dead_code, reason = "the tests of the bundled store's clients use the rest")]
mod fake;
mod generators;
mod http_recovery;
mod multiplexing;
mod objects;
mod registry;
mod transactions;
