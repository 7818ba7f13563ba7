//! `schism crash-points`: crashes a server at each of its file operations, and checks that it recovers.
//!
//! A single node runs once while its file operations are recorded. The crate `crash` then computes each disk state that
//! a crash could have left, and restarts the node on it. That does not work in a cluster, whose other nodes cannot be
//! rewound to the moment of the crash. There, [`live`] runs the whole cluster again for each state.

pub mod live;

mod reader;
mod recording;
pub mod server;
mod session;
mod symptom;
mod verification;
