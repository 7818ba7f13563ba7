//! The decision procedures that checkers are built from. They know no property by its name.

mod components;
pub(crate) mod durability;
pub(crate) mod initial_value;
pub(crate) mod isolation;
pub(crate) mod linearizability;
pub(crate) mod orders;
pub(crate) mod service;
