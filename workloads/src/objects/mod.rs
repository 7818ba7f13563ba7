//! Workloads on counters, id generators, queues, leased locks, logs and watches.

mod counter;
mod counter_sums;
pub mod fields;
mod lock;
mod log;
mod queue;
mod unique_ids;
mod watch;

use checker::{CheckSettings, Checker, Function, History, Value};

pub use self::counter::CounterOptions;
pub use self::lock::LockOptions;
pub use self::log::LogOptions;
pub use self::queue::QueueOptions;
pub use self::unique_ids::UniqueIdsOptions;
pub use self::watch::WatchOptions;
use crate::activity::FullActivity;
use crate::{Invocation, KeyProperty, property};

/// Returns `activity`, and then the checker of each property.
fn checkers(
    keyspace: &str,
    properties: &[KeyProperty],
    terms: &CheckSettings,
) -> Vec<Box<dyn Checker>> {
    let activity: Box<dyn Checker> = Box::new(FullActivity(keyspace.to_owned()));
    let checkers = properties.iter().map(|it| property::checker(*it, keyspace, 0, terms));
    std::iter::once(activity).chain(checkers).collect()
}

/// Returns one operation for each key of `keyspace` that `history` has used.
fn for_each_key(history: &History, keyspace: &str, f: &Function, value: &Value) -> Vec<Invocation> {
    let invocation = |key: &str| Invocation { f: f.clone(), key: key.into(), value: value.clone() };
    history.keys(keyspace).into_iter().map(invocation).collect()
}
