//! Reads the data directories of earlier releases, and returns the current types.
//!
//! | a directory may lack | handled in |
//! |---|---|
//! | `identity.yaml`, in format 1 | `identity`, `leftovers` |
//! | the policies of its keyspaces | `keyspaces` |
//! | an origin, if it is older than cluster IDs | `identity` |
//!
//! Formats 3 to 8 only added fields, which have defaults. So did version 2 of backup archives. The engine
//! migrates its own files. A start writes the identity back in the current
//! [format](crate::cluster::identity::FORMAT).

mod identity;
mod keyspaces;
mod leftovers;

#[cfg(test)]
pub(crate) use identity::infer_origin;
pub use identity::read_identity;
pub(crate) use identity::{first_identity, obsolete_entries, read_spare_identity};
pub(crate) use keyspaces::confirms_keyspaces;
pub(crate) use leftovers::set_aside_leftovers;
