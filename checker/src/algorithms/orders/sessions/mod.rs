//! The four session guarantees.
//!
//! `versions` checks the session guarantees. It computes which write must come before which
//! (`arrows`), and which guarantees a contradiction breaks (`blame`). `way` explains why the server
//! of a read must hold a write.

mod arrows;
mod blame;
pub(crate) mod promises;
pub(crate) mod versions;
mod way;
