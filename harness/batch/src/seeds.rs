//! The range of random seeds given by `--seeds`, written as `101..120` (inclusive) or as a count such as `20`.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Consecutive seeds, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Seeds {
    /// The seed that is run first. It is above `last` if the range wraps around.
    pub first: u64,
    last: u64,
}

impl Seeds {
    /// Returns the range that has only `seed`.
    pub fn single(seed: u64) -> Seeds {
        Seeds { first: seed, last: seed }
    }

    /// Returns `count` seeds starting at `first`. After `u64::MAX` they continue at 0. *Requires* `count >= 1`.
    pub fn starting_at(first: u64, count: u64) -> Seeds {
        Seeds { first, last: first.wrapping_add(count - 1) }
    }

    /// Returns the number of seeds, at most `u64::MAX`.
    pub fn count(self) -> u64 {
        self.last.wrapping_sub(self.first).saturating_add(1)
    }

    /// Returns the seeds in order, from `first` on.
    pub fn iter(self) -> impl Iterator<Item = u64> + Clone {
        (0..self.count()).map(move |offset| self.first.wrapping_add(offset))
    }
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Seeds, String> {
        let (first, last) =
            text.split_once("..=").or_else(|| text.split_once("..")).unwrap_or(("1", text));
        match (first.trim().parse(), last.trim().parse()) {
            (Ok(first), Ok(last)) if first <= last => Ok(Seeds { first, last }),
            (Ok(_), Ok(_)) if !text.contains("..") => {
                Err("a bare number is a count of seeds; for the seed 0 use 0..0".to_owned())
            }
            (Ok(first), Ok(last)) => Err(format!("there are no seeds from {first} to {last}")),
            _ => {
                Err("seeds are a range such as 101..120, or a count such as 20 for 1..20"
                    .to_owned())
            }
        }
    }
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.first, self.last)
    }
}
