//! The checkers: each checks one promise and has the name that suites and reports use.

mod consistency;
mod durability;
pub(crate) mod objects;
mod run;

pub use consistency::bank::{Bank, Overdrafts};
pub use consistency::causal::Causal;
pub(crate) use consistency::initial_value::{Guess, UnknownInitial};
pub use consistency::linearizability::Linearizability;
pub use consistency::pipelines::Pipelines;
pub use consistency::sequential::Sequential;
pub use consistency::sessions::Sessions;
pub use consistency::stale_reads::StaleReads;
pub use consistency::staleness::{Distribution, Staleness};
pub use consistency::transactions::Transactions;
pub use durability::convergence::Convergence;
pub use durability::eventual::Eventual;
pub use durability::false_siblings::FalseSiblings;
pub use durability::lost_writes::LostWrites;
pub use durability::resurrection::Resurrection;
pub use durability::set_full::SetFull;
pub use run::activity::Activity;
pub use run::assertions::Assertions;
pub use run::availability::Availability;
pub use run::commands::Commands;
pub use run::corrupt_values::CorruptValues;
pub use run::crashes::Crashes;
pub use run::faults::Faults;
pub use run::liveness::Liveness;
pub use run::malformed_notes::MalformedNotes;
pub use run::quiescence::Quiescence;
pub use run::reaping::Reaping;
pub use run::recovery::Recovery;
pub use run::scaling::Scaling;
pub use run::service::Service;
pub use run::starvation::Starvation;
pub use run::uninterrupted::Uninterrupted;
