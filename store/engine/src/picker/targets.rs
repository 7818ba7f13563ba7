//! Target size of each level, and which levels exceed it.
//!
//! Targets are derived from the last level instead of the first. If the last level has `n` bytes, the level
//! above it should have `n / fanout`, and so on upwards, until a target is at most `level1_bytes`. That level
//! is the *base*: level 0 is merged into it, and the levels above it are not used.
//!
//! ```text
//!            static, first level 256      anchored, last level 3 000
//! level 1    256                          unused
//! level 4    ...                          30    base
//! level 5    2 560                        300
//! level 6    25 600, with 3 000 in it     3 000
//! ```
//!
//! With static targets the last level is rarely full, so the outdated data on the levels above it can be
//! large relative to the live data. With targets derived from the last level, the levels above it have about
//! 1/9 of its bytes. At a fanout of 10, the tree then has at most 1.11 times the live data, plus level 0.
//! Source: Dong et al., CIDR 2017, §3.1; RocksDB's `level_compaction_dynamic_level_bytes`.

use std::cmp::Reverse;

use super::Shape;
use crate::levels::{LAST, LEVELS, Levels, Placed};

/// Target sizes of all levels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Targets {
    /// The level that level 0 is merged into.
    pub(super) base: usize,
    /// Target size by level, in bytes; 0 above the base.
    bytes: [u64; LEVELS],
}

impl Targets {
    pub(super) fn of<T: Placed + Clone>(levels: &Levels<T>, shape: &Shape) -> Targets {
        assert!(shape.fanout > 1, "the fanout must be greater than 1");
        let mut targets = Targets { base: LAST, bytes: [0; LEVELS] };
        let mut target = levels.bytes(LAST).max(shape.level1_bytes);
        while targets.base > 1 && target > shape.level1_bytes {
            targets.bytes[targets.base] = target;
            targets.base -= 1;
            target /= shape.fanout;
        }
        targets.bytes[targets.base] = target;
        targets
    }

    /// Returns the levels that exceed their targets, starting with the one that exceeds its target most.
    pub(super) fn due<T: Placed + Clone>(&self, levels: &Levels<T>, shape: &Shape) -> Vec<usize> {
        let mut due: Vec<usize> =
            (0..LAST).filter(|&level| self.is_due(levels, shape, level)).collect();
        due.sort_by_key(|&level| Reverse(self.score(levels, shape, level)));
        due
    }

    fn is_due<T: Placed + Clone>(&self, levels: &Levels<T>, shape: &Shape, level: usize) -> bool {
        match level {
            0 => levels.level(0).len() >= shape.level0_trigger.max(1),
            level => levels.bytes(level) > self.bytes[level],
        }
    }

    /// Size of a level in thousandths of its target. Unlimited above the base, where the target is 0.
    fn score<T: Placed + Clone>(&self, levels: &Levels<T>, shape: &Shape, level: usize) -> u128 {
        let (has, target) = match level {
            0 => (levels.level(0).len() as u128, shape.level0_trigger as u128),
            level => (u128::from(levels.bytes(level)), u128::from(self.bytes[level])),
        };
        (has * 1000).checked_div(target).unwrap_or(u128::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::levels::{Edit, Place};
    use crate::table::TableFacts;

    const SHAPE: Shape =
        Shape { level0_trigger: 4, level1_bytes: 256, fanout: 10, table_bytes: 64 };

    fn levels(bytes: &[(usize, u64)]) -> Levels<TableFacts> {
        let table = |number, bytes| TableFacts {
            number,
            bytes,
            entries: 1,
            tombstones: 0,
            smallest: "a".into(),
            largest: "z".into(),
        };
        let added = bytes.iter().zip(1..).map(|(&(level, bytes), number)| {
            (if level == 0 { Place::Newest } else { Place::Level(level) }, table(number, bytes))
        });
        Levels::new().apply(&Edit { removed: Vec::new(), added: added.collect() })
    }

    #[test]
    fn targets_are_anchored_at_the_last_level() {
        let targets = Targets::of(&levels(&[(6, 3000)]), &SHAPE);
        assert_eq!(targets, Targets { base: 4, bytes: [0, 0, 0, 0, 30, 300, 3000] });
        let small = Targets::of(&levels(&[(6, 256)]), &SHAPE);
        assert_eq!(small, Targets { base: 6, bytes: [0, 0, 0, 0, 0, 0, 256] });
        assert_eq!(Targets::of(&levels(&[]), &SHAPE), small);
        let huge = Targets::of(&levels(&[(6, 1_000_000_000)]), &SHAPE);
        assert_eq!(huge.base, 1);
        assert_eq!(
            huge.bytes[1], 10_000,
            "level 1 may exceed level1_bytes: there is no level above it to use"
        );
    }

    #[test]
    fn the_level_furthest_over_its_target_is_first() {
        let due = |bytes: &[(usize, u64)]| {
            Targets::of(&levels(bytes), &SHAPE).due(&levels(bytes), &SHAPE)
        };
        assert_eq!(due(&[(6, 3000), (5, 300), (4, 30)]), [0_usize; 0]);
        assert_eq!(due(&[(6, 3000), (5, 301), (4, 60)]), [4, 5]);
        assert_eq!(due(&[(6, 3000), (5, 900), (4, 60), (0, 1), (0, 1), (0, 1)]), [5, 4]);
        assert_eq!(due(&[(0, 1), (0, 1), (0, 1), (0, 1)]), [0]);
        assert_eq!(due(&[(6, 3000), (2, 1), (5, 900)]), [2, 5], "level 2 is above the base");
    }
}
