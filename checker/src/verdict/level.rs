//! Isolation levels: what a store promises about transactions.
//!
//! A level has two parts. The [`Isolation`] says what a transaction may see of the others. The
//! [`ClientOrder`] says which orders that clients can observe by themselves the store must respect.
//!
//! Each isolation implies those that its arrows lead to:
//!
//! ```text
//! serializable -> snapshot -> prefix -> causal -> read atomic -> monotonic atomic view
//!                    v                    ^                               v
//!                    parallel snapshot ---┴-> cursor stability -> read committed -> read uncommitted
//! ```
//!
//! Source: Adya, "Weak Consistency", 1999, §3.2; Cerone and Gotsman, "Analysing Snapshot Isolation",
//! 2016, §4; Daudjee and Salem, "Lazy Database Replication with Snapshot Isolation", 2006, for the
//! strong variants. The names are those that Elle uses.

use std::cmp::Ordering;
use std::fmt::{Display, Formatter};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// What a transaction may see of the others. No isolation [implies](Isolation::implies) a greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Isolation {
    /// The writes of transactions take effect in one order on all keys.
    ReadUncommitted,
    /// Reads return only what other transactions have committed.
    ReadCommitted,
    /// Each transaction reads one snapshot, and concurrent transactions write different keys.
    Snapshot,
    /// Transactions behave as if they ran one after the other.
    Serializable,
    /// No other write of a key takes effect between a transaction's read and its write of that key.
    CursorStability,
    /// Once a transaction has read one write of another, its later reads see all of them.
    MonotonicAtomicView,
    /// A transaction sees all writes of another, or none.
    ReadAtomic,
    /// A transaction that sees another also sees all that the other saw.
    Causal,
    /// Each transaction sees a prefix of the commit order.
    Prefix,
    /// Causal, and of two transactions that write one key, the later sees the earlier.
    ParallelSnapshot,
}

impl Isolation {
    /// The four isolations of SQL databases, the weakest first. [`Isolation::all`] also has the others.
    pub const ALL: [Isolation; 4] = [
        Isolation::ReadUncommitted,
        Isolation::ReadCommitted,
        Isolation::Snapshot,
        Isolation::Serializable,
    ];

    /// Returns every isolation, ascending.
    pub fn all() -> impl DoubleEndedIterator<Item = Isolation> {
        NAMES.iter().map(|(isolation, _)| *isolation)
    }

    /// Whether every history that satisfies this isolation also satisfies `other`.
    pub fn implies(self, other: Isolation) -> bool {
        match other {
            Isolation::CursorStability => self == other || self >= Isolation::ParallelSnapshot,
            Isolation::Prefix => self == other || self >= Isolation::Snapshot,
            _ => self >= other,
        }
    }

    /// Returns the index in [`NAMES`]. It is not the discriminant, which must stay the same across releases.
    fn rank(self) -> usize {
        [0, 1, 8, 9, 2, 3, 4, 5, 6, 7][self as usize]
    }
}

impl Ord for Isolation {
    fn cmp(&self, other: &Isolation) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for Isolation {
    fn partial_cmp(&self, other: &Isolation) -> Option<Ordering> {
        Some(self.cmp(other))
    }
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
#[rustfmt::skip]
const NAMES: [(Isolation, [&str; 3]); 10] = [
    (Isolation::ReadUncommitted, ["read-uncommitted", "strong-session-read-uncommitted", "strong-read-uncommitted"]),
    (Isolation::ReadCommitted, ["read-committed", "strong-session-read-committed", "strong-read-committed"]),
    (Isolation::CursorStability, ["cursor-stability", "strong-session-cursor-stability", "strong-cursor-stability"]),
    (Isolation::MonotonicAtomicView, ["monotonic-atomic-view", "strong-session-monotonic-atomic-view", "strong-monotonic-atomic-view"]),
    (Isolation::ReadAtomic, ["read-atomic", "strong-session-read-atomic", "strong-read-atomic"]),
    (Isolation::Causal, ["causal-cerone", "strong-session-causal", "strong-causal"]),
    (Isolation::Prefix, ["prefix", "strong-session-prefix", "strong-prefix"]),
    (Isolation::ParallelSnapshot, ["parallel-snapshot-isolation", "strong-session-parallel-snapshot-isolation", "strong-parallel-snapshot-isolation"]),
    (Isolation::Snapshot, ["snapshot-isolation", "strong-session-snapshot-isolation", "strong-snapshot-isolation"]),
    (Isolation::Serializable, ["serializable", "strong-session-serializable", "strict-serializable"]),
];

/// The other accepted names of levels. Adya's repeatable read differs from serializability only for
/// predicate reads: see [`Level::is_item_only_alias`].
const ALIASES: [(&str, &[&str]); 12] = [
    ("read-uncommitted", &["PL-1"]),
    ("strong-session-read-uncommitted", &["strong-session-PL-1"]),
    ("strong-read-uncommitted", &["strong-PL-1"]),
    ("read-committed", &["PL-2"]),
    ("strong-session-read-committed", &["strong-session-PL-2"]),
    ("strong-read-committed", &["strong-PL-2"]),
    ("cursor-stability", &["PL-CS"]),
    ("strong-session-causal", &["causal"]),
    ("parallel-snapshot-isolation", &["consistent-view", "PL-2+"]),
    ("snapshot-isolation", &["PL-SI"]),
    ("serializable", &["repeatable-read", "conflict-serializable", "PL-2.99", "PL-3"]),
    ("strict-serializable", &["strong-serializable", "PL-SS"]),
];

/// Elle's models that are not checked, after the nearest level and its relation to them.
#[rustfmt::skip]
const NEAREST: [(&str, &str, &[&str]); 7] = [
    ("read-committed", "weaker", &["monotonic-snapshot-read", "PL-MSR"]),
    ("monotonic-atomic-view", "weaker", &["monotonic-view", "PL-2L"]),
    ("read-atomic", "weaker", &["update-atomic"]),
    ("parallel-snapshot-isolation", "weaker", &["forward-consistent-view", "PL-FCV", "update-serializable", "PL-3U"]),
    ("causal", "stronger", &["PRAM", "monotonic-reads", "monotonic-writes", "read-your-writes", "writes-follow-reads"]),
    ("serializable", "at least as strong", &["view-serializable", "1SR"]),
    ("strong-session-serializable", "at least as strong", &["session-serializable"]),
];

impl Level {
    /// The strongest level: serializable, in the order of real time.
    pub const STRICT_SERIALIZABLE: Level =
        Level { isolation: Isolation::Serializable, order: ClientOrder::RealTime };

    /// Causal consistency in its usual sense, which includes the order of each process.
    #[doc(hidden)]
    pub const CAUSAL: Level = Level { isolation: Isolation::Causal, order: ClientOrder::Process };

    /// Returns every level. No level implies a later one.
    pub fn all() -> impl DoubleEndedIterator<Item = Level> {
        let of = |isolation| ClientOrder::ALL.map(|order| Level { isolation, order });
        Isolation::all().flat_map(of)
    }

    /// Whether every history that keeps this level also keeps `other`.
    pub fn implies(self, other: Level) -> bool {
        self.order >= other.order && self.isolation.implies(other.isolation)
    }

    /// Returns the level's name, such as `strong-session-snapshot-isolation`.
    pub fn name(self) -> &'static str {
        NAMES[self.isolation.rank()].1[self.order as usize]
    }

    /// Returns the first of the level's [aliases](Level::aliases), if it has any.
    pub fn alias(self) -> Option<&'static str> {
        self.aliases().first().copied()
    }

    /// Returns the other names that are accepted for the level.
    pub fn aliases(self) -> &'static [&'static str] {
        ALIASES.iter().find(|(name, _)| *name == self.name()).map_or(&[], |(_, aliases)| aliases)
    }

    /// Whether `name` is Adya's repeatable read, which allows phantoms. It parses as `serializable`, and so
    /// must be refused for transactions with predicate reads.
    pub fn is_item_only_alias(name: &str) -> bool {
        matches!(name, "repeatable-read" | "PL-2.99")
    }

    /// If `name` is a model of Elle that is not checked, returns a message that names the nearest level.
    pub fn suggest_nearest(name: &str) -> Option<String> {
        let (level, relation, _) = NEAREST.iter().find(|(.., models)| models.contains(&name))?;
        let hint = if *level == "causal" { ". For registers, use `sessions`" } else { "" };
        Some(format!(
            "{name} is not checked; the nearest level is {level}, which is {relation}{hint}"
        ))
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
pub struct NoSuchLevel(String);

impl Display for NoSuchLevel {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        if let Some(suggestion) = Level::suggest_nearest(&self.0) {
            return f.write_str(&suggestion);
        }
        let known: Vec<&str> = Level::all().map(Level::name).collect();
        write!(f, "unknown isolation level {:?}; expected one of {}", self.0, known.join(", "))
    }
}

impl FromStr for Level {
    type Err = NoSuchLevel;

    fn from_str(name: &str) -> Result<Level, NoSuchLevel> {
        let same = |level: &Level| level.name() == name || level.aliases().contains(&name);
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
