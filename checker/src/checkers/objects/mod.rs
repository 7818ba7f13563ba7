//! Checkers of logs, watches, queues, counters, leased locks and etcd's reports. None searches for
//! an order of the acknowledged operations.
//!
//! Each parses a history into named structs, and checks one guarantee per function.
//! `docs/reference/objects.md` defines the properties, and `tests/all/objects` has a brute-force
//! oracle and a simulator for each.

pub(crate) mod counter;
pub(crate) mod etcd;
mod frontier;
pub(crate) mod lock;
pub(crate) mod log;
mod per_key;
pub(crate) mod queue;
mod report;
mod values;
pub(crate) mod watch;
mod writers;

pub(crate) use self::per_key::{CheckKey, PerKey};
pub(crate) use self::report::{Decided, Report};
