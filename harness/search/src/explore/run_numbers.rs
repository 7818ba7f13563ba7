//! Tracks which run numbers `schism explore` has used. The number seeds the run, so none may be used twice.
//! Parallel processes (*shards*) take the numbers round-robin. They differ in speed, which leaves holes: one shard may
//! use 1, 3 and 5 while the other uses only 2. When their merged search is resumed, the hole at 4 is filled first.

use std::collections::BTreeSet;

use batch::runs::Shard;
use serde::{Deserialize, Serialize};

/// The numbers of the runs that were started, finished or not.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RunNumbers {
    /// The end of the *used prefix*: all numbers up to and including this one are used.
    drawn: u64,
    /// The used numbers above `drawn`, which follow a hole.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) ahead: BTreeSet<u64>,
}

impl RunNumbers {
    pub(super) fn starting_at(first: u64) -> RunNumbers {
        RunNumbers { drawn: first.wrapping_sub(1), ahead: BTreeSet::new() }
    }

    /// Marks the lowest unused number that belongs to `shard` as used, and returns it.
    pub(super) fn take_next(&mut self, shard: Shard) -> u64 {
        let mut number = self.drawn.wrapping_add(1);
        // Shards are assigned runs by an index that counts from 0, but run numbers count from 1.
        while !shard.owns_run(number.wrapping_sub(1)) || !self.ahead.insert(number) {
            number = number.wrapping_add(1);
        }
        self.extend_used_prefix();
        number
    }

    pub(super) fn merge(&mut self, other: &RunNumbers) {
        self.drawn = self.drawn.max(other.drawn);
        self.ahead.extend(&other.ahead);
        self.ahead = self.ahead.split_off(&self.drawn.saturating_add(1));
        self.extend_used_prefix();
    }

    /// Moves numbers from `ahead` into the used prefix until it reaches a hole.
    fn extend_used_prefix(&mut self) {
        while self.ahead.remove(&self.drawn.wrapping_add(1)) {
            self.drawn = self.drawn.wrapping_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn rounds_of_any_shards_repeat_no_run_and_leave_none_out(
            rounds in prop::collection::vec(prop::collection::vec(0..9_u64, 1..6), 1..4),
        ) {
            let mut merged = RunNumbers::default();
            let mut taken = BTreeSet::new();
            for round in rounds {
                let base = merged.clone();
                for (number, &runs) in (1..).zip(&round) {
                    let shard = format!("{number}/{}", round.len()).parse().unwrap();
                    let mut own = base.clone();
                    prop_assert!((0..runs).all(|_| taken.insert(own.take_next(shard))));
                    merged.merge(&own);
                }
            }
            while taken.len() < 200 {
                prop_assert!(taken.insert(merged.take_next(Shard::UNSHARDED)));
            }
            prop_assert_eq!(taken.last(), Some(&200));
        }
    }
}
