//! How soon after the last heal clients were answered: by any node, and by every node.

use std::collections::BTreeMap;

use crate::algorithms::durability::Act;
use crate::ledger::Text;

/// The first answers after a heal, in nanoseconds since the heal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Recovery {
    /// The first answer of any node; `None` if there was none.
    pub(crate) first: Option<u64>,
    /// The first answer of the node that took longest; `None` if a node that received requests
    /// never answered.
    pub(crate) all: Option<u64>,
}

impl Recovery {
    /// Measures the recovery among the requests in `asked`; all faults had healed at `healed`. An
    /// operation that began before counts if it was answered later. `None` if there were no
    /// requests after the heal.
    pub(crate) fn of(asked: &[Act<'_>], healed: u64) -> Option<Recovery> {
        let mut answered = BTreeMap::<Option<Text>, Option<u64>>::new();
        for act in asked {
            let answer = act.entry.replied().map(|_| act.entry.ended_at).filter(|at| *at >= healed);
            let is_later = act.entry.began_at >= healed;
            if !is_later && answer.is_none() {
                continue;
            }
            let first = answered.entry(act.entry.node).or_default();
            *first = first.iter().copied().chain(answer).min();
        }
        let since = |at: u64| at - healed;
        let first = answered.values().flatten().min().copied().map(since);
        let all: Option<Vec<u64>> = answered.values().copied().collect();
        let all = all.and_then(|all| all.into_iter().max()).map(since);
        (!answered.is_empty()).then_some(Recovery { first, all })
    }
}
