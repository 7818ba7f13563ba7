//! Durable storage on one node: the [`engine`] interface, and the log-structured merge tree ([`lsm`]) behind it.

pub mod engine;
pub mod lsm;
