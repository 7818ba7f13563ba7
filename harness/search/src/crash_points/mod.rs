//! Crashes servers at their file operations.
//!
//! A single node is recorded once, and is then the subject of the crate `crash`. The other nodes of a cluster cannot be
//! rewound, so there each state gets a [`live`] run.

pub mod live;

mod reader;
mod recording;
pub mod server;
mod session;
mod symptom;
mod verification;
