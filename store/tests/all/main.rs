//! Integration tests of the store, in one binary that is linked once.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod anti_entropy;
mod cluster;
mod loopback;
mod metrics;
mod placement;
mod resp;
mod salvage;
mod server;
mod start;
mod yaml;
