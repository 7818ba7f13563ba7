//! The runs that a batch is asked for: suites, seeds, and the shard of them.
//!
//! The runs are numbered suite by suite in the order of the names, seed by seed, and dealt to the shards in turn. So
//! shards are disjoint and complete, each has its share of every suite, and the order of the arguments does not matter.
//! `schism merge` computes from this rule what a missing shard held, so the rule belongs to the format of the record.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use anyhow::{Result, ensure};
use plan::suite::variables::VariableValues;
use serde::{Deserialize, Serialize};

use crate::Seeds;

/// Largest number of runs of all shards together. The reports are written anew after each run, in a time that grows
/// with this number.
const RUNS_MAX: u64 = 100_000;

/// One of several parts of a batch, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Shard {
    pub(super) number: u16,
    pub(super) of: u16,
}

/// The runs of one invocation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Selection {
    /// Names of the suites.
    pub suites: BTreeSet<String>,
    /// The seeds with which each suite is run.
    pub seeds: Seeds,
    /// The part of these runs that this invocation makes.
    pub shard: Shard,
    /// What `--set` has given. With other values, a suite and seed are another run.
    #[serde(default, skip_serializing_if = "VariableValues::is_empty")]
    pub variables: VariableValues,
}

impl Shard {
    /// The only shard of a batch that is not divided.
    pub const WHOLE: Shard = Shard { number: 1, of: 1 };

    /// Whether the run with this `index`, counted from 0, is dealt to this shard.
    pub fn has_run(self, index: u64) -> bool {
        index % u64::from(self.of) + 1 == u64::from(self.number)
    }

    /// Returns how many of the runs with these `numbers`, counted from 1, are dealt to this shard.
    pub fn share_of(self, numbers: Seeds) -> u64 {
        let others = numbers.iter().take_while(|it| !self.has_run(it.wrapping_sub(1))).count();
        (numbers.count() - others as u64).div_ceil(self.of.into())
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let (number, of) = text.split_once('/').unwrap_or_default();
        match (number.trim().parse(), of.trim().parse()) {
            (Ok(number), Ok(of)) if (1..=of).contains(&number) => Ok(Shard { number, of }),
            (Ok(_), Ok(of @ 1..)) => Err(format!("shards are counted from 1/{of} to {of}/{of}")),
            _ => Err("a shard is its number and the number of all shards, such as 2/4".to_owned()),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

/// Lets a record hold a value as the command line writes it.
macro_rules! as_text {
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
as_text!(Seeds, Shard);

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

    /// Returns suite and seed of the runs of this shard, in the order in which they start. That is seed by seed, so that
    /// a time limit takes alike from every suite.
    pub fn runs(&self) -> impl Iterator<Item = (&str, u64)> {
        self.runs_of(|number| number == self.shard.number)
    }

    /// Returns the runs of the shards whose number `is_wanted`. *Requires* a valid selection.
    pub(super) fn runs_of(
        &self,
        is_wanted: impl Fn(u16) -> bool,
    ) -> impl Iterator<Item = (&str, u64)> {
        let count = self.seeds.count();
        let all = itertools::iproduct!(0..count, (0..).zip(&self.suites));
        all.filter_map(move |(offset, (place, suite)): (u64, (u64, _))| {
            let shard = (place * count + offset) % u64::from(self.shard.of) + 1;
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
        fn shards_are_disjoint_complete_and_even(suites in 1..5_usize, seeds in 1..30_usize, of in 1..12_usize) {
            let seeds = seeds.to_string();
            let shards: Vec<_> = (1..=of).map(|number| selection(suites, &seeds, &format!("{number}/{of}"))).collect();
            let whole = selection(suites, &seeds, "1/1");
            let all = whole.runs().count();
            prop_assert_eq!(all, suites * seeds.parse::<usize>().unwrap());
            prop_assert!(itertools::sorted(shards.iter().flat_map(Selection::runs)).eq(itertools::sorted(whole.runs())));
            prop_assert!(shards.iter().all(|shard| shard.runs().count() <= all.div_ceil(of)));
        }
    }
}
