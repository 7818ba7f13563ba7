//! Isolation levels: what a store promises about transactions.
//!
//! A level has two parts. The [`Isolation`] says what a transaction may see of the others. The
//! [`ClientOrder`] says which orders that clients can observe by themselves the store must respect.
//!
//! Source: Adya, "Weak Consistency", 1999, §3.2; Cerone and Gotsman, "Analysing Snapshot Isolation",
//! 2016, §4; Daudjee and Salem, "Lazy Database Replication with Snapshot Isolation", 2006, for the
//! strong variants. The names are those that Elle uses.

use std::fmt::{Display, Formatter};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// What a transaction may see of the others. Each variant implies those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Isolation {
    /// The writes of transactions take effect in one order on all keys.
    ReadUncommitted,
    /// Reads return only what other transactions have committed.
    ReadCommitted,
    /// Each transaction reads one snapshot, and concurrent transactions write different keys.
    Snapshot,
    /// Transactions behave as if they ran one after the other.
    Serializable,
}

impl Isolation {
    /// Every isolation, the weakest first.
    pub const ALL: [Isolation; 4] = [
        Isolation::ReadUncommitted,
        Isolation::ReadCommitted,
        Isolation::Snapshot,
        Isolation::Serializable,
    ];
}

/// The order of transactions that clients observe. Each variant implies those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ClientOrder {
    /// The store may order transactions as it likes.
    Any,
    /// The transactions of each process take effect in their order.
    Process,
    /// A transaction takes effect after all that were acknowledged before it began.
    RealTime,
}

impl ClientOrder {
    /// Every order, the weakest first.
    pub const ALL: [ClientOrder; 3] =
        [ClientOrder::Any, ClientOrder::Process, ClientOrder::RealTime];
}

/// An isolation level. Serialized as its [name](Level::name).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "&str", try_from = "String")]
pub struct Level {
    /// What a transaction may see of the others.
    pub isolation: Isolation,
    /// The order of clients that the store respects.
    pub order: ClientOrder,
}

/// The names of levels, by isolation and then by order.
const NAMES: [[&str; 3]; 4] = [
    ["read-uncommitted", "strong-session-read-uncommitted", "strong-read-uncommitted"],
    ["read-committed", "strong-session-read-committed", "strong-read-committed"],
    ["snapshot-isolation", "strong-session-snapshot-isolation", "strong-snapshot-isolation"],
    ["serializable", "strong-session-serializable", "strict-serializable"],
];

impl Level {
    /// The strongest level: serializable, in the order of real time.
    pub const STRICT_SERIALIZABLE: Level =
        Level { isolation: Isolation::Serializable, order: ClientOrder::RealTime };

    /// Returns every level. No level implies a later one.
    pub fn all() -> impl DoubleEndedIterator<Item = Level> {
        let of = |isolation| ClientOrder::ALL.map(|order| Level { isolation, order });
        Isolation::ALL.into_iter().flat_map(of)
    }

    /// Whether every history that keeps this level also keeps `other`.
    pub fn implies(self, other: Level) -> bool {
        self.isolation >= other.isolation && self.order >= other.order
    }

    /// Returns the level's name, such as `strong-session-snapshot-isolation`.
    pub fn name(self) -> &'static str {
        NAMES[self.isolation as usize][self.order as usize]
    }

    /// Returns another name that is accepted for the level, if there is one. Adya's repeatable read
    /// differs from serializability only for reads by predicate, which histories do not have.
    pub fn alias(self) -> Option<&'static str> {
        match (self.isolation, self.order) {
            (Isolation::Serializable, ClientOrder::Any) => Some("repeatable-read"),
            (Isolation::Serializable, ClientOrder::RealTime) => Some("strong-serializable"),
            _ => None,
        }
    }
}

impl From<Isolation> for Level {
    fn from(isolation: Isolation) -> Level {
        Level { isolation, order: ClientOrder::Any }
    }
}

impl Display for Level {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// No isolation level has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no isolation level is called {0:?}; known are {known}", known = NAMES.concat().join(", "))]
pub struct NoSuchLevel(String);

impl FromStr for Level {
    type Err = NoSuchLevel;

    fn from_str(name: &str) -> Result<Level, NoSuchLevel> {
        let same = |level: &Level| level.name() == name || level.alias() == Some(name);
        Level::all().find(same).ok_or_else(|| NoSuchLevel(name.to_owned()))
    }
}

impl TryFrom<String> for Level {
    type Error = NoSuchLevel;

    fn try_from(name: String) -> Result<Level, NoSuchLevel> {
        name.parse()
    }
}

impl From<Level> for &'static str {
    fn from(level: Level) -> &'static str {
        level.name()
    }
}
