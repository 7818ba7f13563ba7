//! Consistency levels: how many replicas must answer a request, and in which data centres.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// How many replicas must answer a request. Written as a number, or as a name in any case: `QUORUM`,
/// `local_quorum`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// This many, wherever they are.
    Count(usize),
    /// One, wherever it is.
    One,
    /// A majority of all.
    Quorum,
    /// All.
    All,
    /// One in the client's data centre.
    LocalOne,
    /// A majority in the client's data centre.
    LocalQuorum,
    /// All in the client's data centre.
    LocalAll,
    /// A majority in each data centre.
    EachQuorum,
}

const NAMES: [(Level, &str); 7] = [
    (Level::One, "ONE"),
    (Level::Quorum, "QUORUM"),
    (Level::All, "ALL"),
    (Level::LocalOne, "LOCAL_ONE"),
    (Level::LocalQuorum, "LOCAL_QUORUM"),
    (Level::LocalAll, "LOCAL_ALL"),
    (Level::EachQuorum, "EACH_QUORUM"),
];

impl Level {
    /// Returns the answers needed from `n` replicas in one data centre, or `None` unless that is from 1 to `n`.
    pub fn of(self, n: usize) -> Option<usize> {
        Some(self.size(&[n])).filter(|count| (1..=n).contains(count))
    }

    /// Returns the fewest answers that suffice in the first data centre, given the `replicas` of each.
    pub fn size<N: Copy + Into<usize>>(self, replicas: &[N]) -> usize {
        let counts = || replicas.iter().map(|&it| it.into());
        match self {
            Level::Count(count) => count,
            Level::One | Level::LocalOne => 1,
            Level::Quorum => counts().sum::<usize>() / 2 + 1,
            Level::All => counts().sum(),
            Level::LocalQuorum => replicas[0].into() / 2 + 1,
            Level::LocalAll => replicas[0].into(),
            Level::EachQuorum => counts().map(|it| it / 2 + 1).sum(),
        }
    }

    /// Whether these `answers` of the `replicas` in each data centre suffice for a client in the one at `home`.
    pub fn is_met(self, answers: &[u8], replicas: &[u8], home: usize) -> bool {
        let is_met_in = |at: usize| usize::from(answers[at]) >= self.size(&replicas[at..=at]);
        match self {
            Level::LocalOne | Level::LocalQuorum | Level::LocalAll => is_met_in(home),
            Level::EachQuorum => (0..replicas.len()).all(is_met_in),
            _ => usize::from(answers.iter().sum::<u8>()) >= self.size(replicas),
        }
    }
}

impl From<usize> for Level {
    fn from(count: usize) -> Level {
        Level::Count(count)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Level::Count(count) = self {
            return count.fmt(f);
        }
        let name = NAMES.iter().find(|(level, _)| level == self);
        f.write_str(name.expect("each other level has a name").1)
    }
}

impl FromStr for Level {
    type Err = String;

    fn from_str(text: &str) -> Result<Level, String> {
        if let Some((level, _)) = NAMES.iter().find(|(_, name)| name.eq_ignore_ascii_case(text)) {
            return Ok(*level);
        }
        let count = text.parse().ok().filter(|count| *count > 0);
        count.map(Level::Count).ok_or_else(|| {
            let names = NAMES.map(|(_, name)| name).join(", ");
            format!("a level is a number from 1, or one of {names}, not `{text}`")
        })
    }
}

impl Serialize for Level {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Level::Count(count) => count.serialize(serializer),
            named => serializer.collect_str(named),
        }
    }
}

impl<'de> Deserialize<'de> for Level {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Level, D::Error> {
        deserializer.deserialize_any(LevelParser)
    }
}

struct LevelParser;

impl de::Visitor<'_> for LevelParser {
    type Value = Level;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number of replicas, or a level such as QUORUM or LOCAL_QUORUM")
    }

    fn visit_u64<E: de::Error>(self, count: u64) -> Result<Level, E> {
        // 0 is refused later, by a message that also has the number of replicas.
        usize::try_from(count).map(Level::Count).map_err(E::custom)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Level, E> {
        text.parse().map_err(E::custom)
    }
}

impl JsonSchema for Level {
    fn schema_name() -> Cow<'static, str> {
        "Level".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let names = NAMES.map(|(_, name)| name);
        let pattern = format!("^([1-9][0-9]*|{})$", names.join("|").to_lowercase());
        let other =
            json_schema!({ "type": ["integer", "string"], "minimum": 1, "pattern": pattern });
        json_schema!({ "anyOf": [{ "enum": names }, other] })
    }
}
