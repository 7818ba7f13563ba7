//! Internals for the tests in `tests/all/unit`. They may change in any release.
//!
//! Tests inside the library would compile it a second time.

pub use crate::algorithms::linearizability::test_support::*;
pub use crate::algorithms::orders::graph::Graph;
pub use crate::algorithms::orders::interleaving::writers::last_until;
pub use crate::format::test_support::*;
pub use crate::histories::numbering::Numbering;
pub use crate::zones::numbering::{Numbering as ZoneNumbering, Span};
