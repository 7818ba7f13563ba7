//! Crashes servers at their file operations.
//!
//! A single node is recorded once, and is then the subject of the crate `crash`. The other nodes of a cluster cannot be
//! rewound, so there each state gets a [`live`] run.

pub(crate) mod live;
mod monitor;
mod reader;
mod recording;
pub(crate) mod server;
mod session;
mod symptom;
mod verification;
