//! The sums of all subsets of some integers.
//!
//! Subset sum is NP-complete, but the small amounts of a counter test have sums that form a few
//! ranges. Beyond a limit on the work, only the lowest and the highest sum are kept.

/// The integers from `low` to `high`, both included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Bounds {
    pub(super) low: i128,
    pub(super) high: i128,
}

impl Bounds {
    pub(super) fn contains(self, value: i128) -> bool {
        (self.low..=self.high).contains(&value)
    }

    pub(super) fn shifted_by(self, amount: i128) -> Bounds {
        Bounds { low: self.low + amount, high: self.high + amount }
    }
}

/// A set of integers that includes every subset sum.
pub(super) struct Sums {
    /// Ascending, with gaps between them. Never empty.
    ranges: Vec<Bounds>,
    /// How many more ranges may be computed, not counting one for each amount.
    budget: usize,
    /// Whether the set includes nothing else.
    pub(super) is_exact: bool,
}

impl Sums {
    pub(super) fn new(budget: usize) -> Sums {
        Sums { ranges: vec![Bounds::default()], budget, is_exact: true }
    }

    pub(super) fn include(&mut self, amount: i128) {
        // Small amounts soon leave no gaps, and then only widen the one range.
        if let [range] = &mut self.ranges[..]
            && amount.abs() <= range.high - range.low + 1
        {
            *range = Bounds { low: range.low + amount.min(0), high: range.high + amount.max(0) };
            return;
        }
        let shifted: Vec<_> = self.ranges.iter().map(|range| range.shifted_by(amount)).collect();
        self.ranges.extend(shifted);
        self.ranges.sort_by_key(|range| range.low);
        self.ranges.dedup_by(|next, merged| {
            let is_adjacent = next.low <= merged.high + 1;
            if is_adjacent {
                merged.high = merged.high.max(next.high);
            }
            is_adjacent
        });
        if let Some(rest) = self.budget.checked_sub(self.ranges.len() - 1) {
            self.budget = rest;
        } else {
            (self.ranges, self.is_exact) = (vec![self.bounds()], false);
        }
    }

    pub(super) fn bounds(&self) -> Bounds {
        Bounds { low: self.ranges[0].low, high: self.ranges[self.ranges.len() - 1].high }
    }

    pub(super) fn intersects(&self, wanted: Bounds) -> bool {
        let below = self.ranges.partition_point(|range| range.high < wanted.low);
        self.ranges.get(below).is_some_and(|range| range.low <= wanted.high)
    }

    /// Whether one of these sums plus one of `other` lies within `wanted`.
    pub(super) fn intersects_with(&self, other: &Sums, wanted: Bounds) -> bool {
        self.ranges.iter().any(|own| {
            other.intersects(Bounds { low: wanted.low - own.high, high: wanted.high - own.low })
        })
    }
}
