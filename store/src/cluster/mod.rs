//! Which nodes belong to a cluster, which keys each of them holds, and what a data directory knows of that.

pub mod agreement;
pub mod current;
pub mod identity;
pub mod incomplete;
pub mod keyspaces;
pub mod map;
pub mod membership;
pub mod origin;
pub mod owners;
pub mod placement;
pub mod ring;
pub mod roster;
pub(crate) mod tag_clock;
mod token_seed;
pub mod topology;
