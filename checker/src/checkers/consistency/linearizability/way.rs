//! Describes how keys were decided.

use crate::histories::prose::count;
use crate::search::Effort;

/// The method that decided a key.
#[derive(Clone, Copy)]
pub(super) enum By {
    /// A direct check, such as the origins of values or the patterns of a queue.
    Sight,
    /// The zones of a register with unique values.
    Zones,
    /// A search, with its cost.
    Search(Effort),
}

/// Formats the methods: `; 3 keys by zones, 1 key by search of 1 204 configurations`.
pub(super) fn how(decided: impl Iterator<Item = By>) -> String {
    let (mut zones, mut searches, mut configurations, mut deep) = (0, 0, 0, false);
    for by in decided {
        match by {
            By::Sight => {}
            By::Zones => zones += 1,
            By::Search(effort) => {
                searches += 1;
                configurations += effort.configurations;
                deep |= effort.went_deep;
            }
        }
    }
    let mut parts = Vec::new();
    if zones > 0 {
        parts.push(format!("{} by zones", count(zones, "key")));
    }
    if searches > 0 {
        let way = if deep { "search, in part depth first," } else { "search" };
        let (keys, tried) = (count(searches, "key"), count(configurations, "configuration"));
        parts.push(format!("{keys} by {way} of {tried}"));
    }
    if parts.is_empty() { String::new() } else { format!("; {}", parts.join(", ")) }
}
