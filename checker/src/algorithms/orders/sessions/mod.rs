//! The four session guarantees.
//!
//! `versions` checks the session guarantees. It first narrows the history down to steps that can be
//! part of a violation (`suspects`) and those needed to explain it (`scene`). Then it computes what
//! the server of each read must hold (`database`, and `way` explains why), which write must come
//! before which (`arrows`, `holdings`), and which guarantees a contradiction breaks (`blame`).

mod arrows;
mod blame;
mod database;
mod holdings;
pub(crate) mod promises;
mod scene;
mod suspects;
pub(crate) mod versions;
mod way;
