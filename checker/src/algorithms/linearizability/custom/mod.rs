//! Linearizability for models that users write on their own types.
//!
//! ```text
//! TypedHistory ---------------------+
//!                                   +--> search --no order--> minimize --> Counterexample
//! History --ModelChecker (per key)--+
//! ```

mod check;
mod counterexample;
mod history;
mod minimize;
mod model;
mod model_checker;

pub use check::{CheckResult, check, check_within};
pub use counterexample::Counterexample;
pub use history::{PendingOperation, TypedHistory};
pub use model::SequentialModel;
pub use model_checker::ModelChecker;
