//! `schism crash-points`: crashes a server at each of its file operations, and checks that it recovers.
//!
//! A single node runs once on a recording disk, and the crate `crash` restarts it on each state that a crash could have
//! left. The other nodes of a cluster cannot be rewound, so there each state needs a [`live`] run.

pub mod live;

mod reader;
mod recording;
pub mod server;
mod session;
mod symptom;
mod verification;
