//! Which operations a benchmark draws, how often, and on which keys.
//!
//! Source: Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010.

use std::fmt;
use std::str::FromStr;

use rand::{Rng, RngExt as _};
use serde::{Deserialize, Serialize};

const YCSB: [(&str, &str); 6] = [
    ("a", "read=50,update=50"),
    ("b", "read=95,update=5"),
    ("c", "read=100"),
    ("d", "read=95,insert=5"),
    ("e", "scan=95,insert=5"),
    ("f", "read=50,read-modify-write=50"),
];

/// A kind of operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Reads a record.
    Read,
    /// Overwrites a record.
    Update,
    /// Writes a new record.
    Insert,
    /// Reads up to 100 consecutive records.
    Scan,
    /// Reads a record and then overwrites it, without a transaction.
    ReadModifyWrite,
    /// Reads a record, and overwrites it if it still has that value.
    CompareAndSet,
}

/// The weight of each kind of operation. At least one is not zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mix([u16; Kind::SUPPORTED.len()]);

/// How often each record is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyDistribution {
    /// All equally often.
    Uniform,
    /// A few very often, which are scattered over all keys.
    Zipfian,
    /// The most recently inserted ones very often.
    Latest,
}

impl Kind {
    /// All kinds, in the order of their discriminants.
    pub const SUPPORTED: &[Kind] = &[
        Kind::Read,
        Kind::Update,
        Kind::Insert,
        Kind::Scan,
        Kind::ReadModifyWrite,
        Kind::CompareAndSet,
    ];

    /// Returns the name in mixes and reports.
    pub fn name(self) -> &'static str {
        ["read", "update", "insert", "scan", "read-modify-write", "cas"][self as usize]
    }

    /// Returns the names of [`Kind::SUPPORTED`].
    pub fn names() -> Vec<&'static str> {
        Kind::SUPPORTED.iter().map(|kind| kind.name()).collect()
    }
}

impl Mix {
    /// Whether operations of this kind are drawn.
    pub fn has(self, kind: Kind) -> bool {
        self.0[kind as usize] > 0
    }

    /// Returns the distribution that YCSB uses with this mix.
    pub fn usual_distribution(self) -> KeyDistribution {
        if "d".parse() == Ok(self) { KeyDistribution::Latest } else { KeyDistribution::Zipfian }
    }

    pub(super) fn draw(self, random: &mut impl Rng) -> Kind {
        let mut left = random.random_range(0..self.0.iter().map(|it| i32::from(*it)).sum::<i32>());
        let drawn = Kind::SUPPORTED.iter().copied().find(|kind| {
            left -= i32::from(self.0[*kind as usize]);
            left < 0
        });
        drawn.expect("the number is below the sum of the weights")
    }
}

impl Default for Mix {
    fn default() -> Mix {
        "a".parse().expect("YCSB has a workload A")
    }
}

impl FromStr for Mix {
    type Err = String;

    fn from_str(text: &str) -> Result<Mix, String> {
        let wrong = || {
            let kinds = Kind::names().join(", ");
            format!(
                "a mix is a letter of YCSB, a to f, or whole weights such as read=90,update=10 of {kinds}"
            )
        };
        let letter = YCSB.iter().find(|(letter, _)| text.eq_ignore_ascii_case(letter));
        let mut mix = Mix([0; Kind::SUPPORTED.len()]);
        for part in letter.map_or(text, |(_, weights)| weights).split(',') {
            let (name, weight) = part.split_once('=').ok_or_else(wrong)?;
            let kind = Kind::SUPPORTED.iter().find(|it| it.name() == name.trim() && !mix.has(**it));
            mix.0[*kind.ok_or_else(wrong)? as usize] =
                weight.trim().parse().map_err(|_| wrong())?;
        }
        if mix.0.iter().any(|weight| *weight > 0) { Ok(mix) } else { Err(wrong()) }
    }
}

impl fmt::Display for Mix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = Kind::SUPPORTED.iter().copied().filter(|kind| self.has(*kind));
        let parts = kinds.map(|kind| format!("{}={}", kind.name(), self.0[kind as usize]));
        f.write_str(&parts.collect::<Vec<_>>().join(","))
    }
}

impl fmt::Display for KeyDistribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mix_is_read_back_and_nonsense_is_refused() {
        for (letter, _) in YCSB {
            let mix: Mix = letter.to_uppercase().parse().unwrap();
            assert_eq!(mix.to_string().parse(), Ok(mix));
            assert_eq!(mix.usual_distribution() == KeyDistribution::Latest, letter == "d");
        }
        for text in ["", "g", "read=0", "read=0.5", "read=1,read=2", "delete=1", "read=-1"] {
            assert!(text.parse::<Mix>().is_err(), "{text}");
        }
    }
}
