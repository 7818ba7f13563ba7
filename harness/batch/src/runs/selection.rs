//! The runs of a batch (suites × seeds), and how `--shard 2/4` divides them among CI jobs.
//!
//! The runs are ordered by suite name and then by seed, and assigned to shards round-robin. So each run is in exactly
//! one shard, every suite is spread over the shards, and the order of arguments does not matter. `schism merge` uses
//! the same rule to list the runs of a missing shard, so a change to it would misread existing `batch.json` files.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use anyhow::{Result, ensure};
use plan::suite::variables::VariableValues;
use serde::{Deserialize, Serialize};

use crate::Seeds;

/// The most runs that all shards together may have. It is limited because each run ends by rewriting the whole report.
const RUNS_MAX: u64 = 100_000;

/// The part of a batch that one CI job runs: `2/4` has `number` 2 (counted from 1) and `count` 4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Shard {
    pub(super) number: u16,
    pub(super) count: u16,
}

/// The runs that one `schism` command was asked to make: its shard of all combinations of suites and seeds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Selection {
    /// Names of the suites.
    pub suites: BTreeSet<String>,
    /// The seeds with which each suite is run.
    pub seeds: Seeds,
    /// The part of the combinations that this command runs.
    pub shard: Shard,
    /// The suite variables from `--set`. The same suite and seed with other values count as a different run.
    #[serde(default, skip_serializing_if = "VariableValues::is_empty")]
    pub variables: VariableValues,
}

impl Shard {
    /// The only shard of a batch that is not divided.
    pub const UNSHARDED: Shard = Shard { number: 1, count: 1 };

    /// Whether the run with this `index`, counted from 0, is assigned to this shard.
    pub fn owns_run(self, index: u64) -> bool {
        index % u64::from(self.count) + 1 == u64::from(self.number)
    }

    /// Returns how many of the run `numbers` (counted from 1) are in this shard. `Seeds` serves only as a range here.
    pub fn count_runs_in(self, numbers: Seeds) -> u64 {
        let before_first =
            numbers.iter().take_while(|number| !self.owns_run(number.wrapping_sub(1))).count();
        (numbers.count() - before_first as u64).div_ceil(self.count.into())
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let (number, count) = text.split_once('/').unwrap_or_default();
        match (number.trim().parse(), count.trim().parse()) {
            (Ok(number), Ok(count)) if (1..=count).contains(&number) => Ok(Shard { number, count }),
            (Ok(_), Ok(n @ 1..)) => Err(format!("shards are counted from 1/{n} to {n}/{n}")),
            _ => Err("a shard is its number and the number of all shards, such as 2/4".to_owned()),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.count)
    }
}

/// Implements the conversions with which serde stores these types in their command-line syntax.
macro_rules! serde_as_string {
    ($($name:ty),*) => {$(
        impl TryFrom<String> for $name {
            type Error = String;

            fn try_from(text: String) -> Result<$name, String> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(value: $name) -> String {
                value.to_string()
            }
        }
    )*};
}
serde_as_string!(Seeds, Shard);

impl Selection {
    /// Returns an error if there are too many runs.
    pub fn validate(&self) -> Result<()> {
        let runs = self.seeds.count().saturating_mul(self.suites.len().max(1) as u64);
        ensure!(
            runs <= RUNS_MAX,
            "{runs} runs are more than the {RUNS_MAX} that a batch may have: use fewer seeds"
        );
        Ok(())
    }

    /// Returns the suite and seed of each run of this shard, in starting order. All suites run with one seed before the
    /// next seed, so that a time limit affects all suites equally.
    pub fn runs(&self) -> impl Iterator<Item = (&str, u64)> {
        self.runs_of_shards(|number| number == self.shard.number)
    }

    /// Returns the runs of the shards whose number `is_wanted`. *Requires* a valid selection.
    pub(super) fn runs_of_shards(
        &self,
        is_wanted: impl Fn(u16) -> bool,
    ) -> impl Iterator<Item = (&str, u64)> {
        let seed_count = self.seeds.count();
        let all = itertools::iproduct!(0..seed_count, (0..).zip(&self.suites));
        all.filter_map(move |(offset, (suite_index, suite)): (u64, (u64, _))| {
            let shard = (suite_index * seed_count + offset) % u64::from(self.shard.count) + 1;
            is_wanted(shard as u16).then_some((suite.as_str(), self.seeds.first + offset))
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn selection(suites: usize, seeds: &str, shard: &str) -> Selection {
        let suites = (b'a'..).take(suites).map(|name| char::from(name).to_string()).collect();
        let variables = VariableValues::new();
        Selection {
            suites,
            seeds: seeds.parse().unwrap(),
            shard: shard.parse().unwrap(),
            variables,
        }
    }

    #[test]
    fn a_range_has_both_ends_and_a_bare_number_is_a_count() {
        for (text, seeds) in
            [("20", "1..20"), ("5..7", "5..7"), ("5..=7", "5..7"), ("0..0", "0..0")]
        {
            assert_eq!(text.parse::<Seeds>().unwrap().to_string(), seeds);
        }
        for text in ["0", "7..5", "1..", "..5", "1-5", "1,2", "-3", ""] {
            assert!(text.parse::<Seeds>().is_err(), "{text}");
        }
        assert!(selection(1, &format!("0..{}", u64::MAX), "1/1").validate().is_err());
        assert_eq!(selection(1, &format!("{0}..{0}", u64::MAX), "1/1").runs().count(), 1);
    }

    #[test]
    fn a_shard_has_the_same_runs_in_every_release() {
        let second = selection(2, "11..15", "2/3");
        assert_eq!(second.runs().collect::<Vec<_>>(), [("a", 12), ("b", 13), ("a", 15)]);
    }

    proptest! {
        #[test]
        fn shards_are_disjoint_complete_and_even(suites in 1..5_usize, seeds in 1..30_usize, count in 1..12_usize) {
            let seeds = seeds.to_string();
            let shards: Vec<_> = (1..=count).map(|number| selection(suites, &seeds, &format!("{number}/{count}"))).collect();
            let whole = selection(suites, &seeds, "1/1");
            let all = whole.runs().count();
            prop_assert_eq!(all, suites * seeds.parse::<usize>().unwrap());
            prop_assert!(itertools::sorted(shards.iter().flat_map(Selection::runs)).eq(itertools::sorted(whole.runs())));
            prop_assert!(shards.iter().all(|shard| shard.runs().count() <= all.div_ceil(count)));
        }
    }
}
