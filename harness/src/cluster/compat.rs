//! Former paths and method names of the cluster.

pub use ::sandbox::{disk, doctor, isolation as sandbox, process};

/// Clock skew.
pub mod skew {
    pub use ::sandbox::clock::*;

    pub use crate::targets::bundled::clock::SkewedClock;
}
