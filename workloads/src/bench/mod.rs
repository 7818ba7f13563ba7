//! The load of a benchmark: operations in the manner of YCSB, and connections with many requests in flight.
//!
//! ```text
//! Mix + KeyDistribution ─► Operations ─next─► Operation ─► Request ─► Pipeline ─► Response
//! ```
//!
//! Unlike a [`Workload`](crate::Workload), it leaves no history: recording costs more than a fast server needs for an
//! operation, and checkers need unique values and few operations a key.

mod calls;
mod mix;
mod operations;
mod pipeline;
mod records;
mod resp;
mod servers;

pub use self::mix::{KeyDistribution, Kind, Mix};
pub use self::operations::{Operation, Operations};
pub use self::pipeline::{Pipeline, Request, Response};
pub use self::records::{Records, ValueBytes};
pub use self::servers::BenchProtocol;
