//! Commands: a client's request after parsing, before the coordinator executes it.
//!
//! [`parse`] converts the arguments of a request into a [`Command`] for the node, a
//! [`ConnectionCommand`] that concerns the connection only, or the reason why it is [`Refused`],
//! with the error messages of Redis, because some clients examine them.

use bytes::Bytes;
use smallvec::SmallVec;

use crate::config::Level;
use crate::operation::Operation;

mod connection;
mod key;
mod options;
mod parse;
mod refused;
mod table;

pub use connection::ConnectionCommand;
pub use key::{KeyCommand, ReplyFormat};
pub use parse::{Parsed, parse};
pub use refused::Refused;
pub(crate) use table::names;

/// The keys of a command, usually one.
pub type Keys = SmallVec<Bytes, 1>;
/// Keys and their values, usually one pair.
pub type Pairs = SmallVec<(Bytes, Bytes), 1>;

/// The scope of `KV.REPAIR`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairScope {
    /// The records that this node shares with the named one.
    With(String),
    /// The files of this node, and all its records.
    All,
    /// As [`RepairScope::All`]; keys that corruption has taken from too many replicas are given up.
    AcceptLoss,
}

/// A request that concerns keys or the node. Those that concern only the connection (PING, HELLO,
/// SELECT, …) are [`ConnectionCommand`]s.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// `GET`, `MGET`: one reply for each key.
    Get {
        /// The keys in the order of the replies; exactly one unless `many`.
        keys: Keys,
        /// Whether the reply is an array, as for `MGET`, even with one key.
        many: bool,
    },
    /// `SET`, `MSET`.
    Set {
        /// Keys and values in the order of the request.
        pairs: Pairs,
    },
    /// `DEL`.
    Delete {
        /// The keys; one may appear twice.
        keys: Keys,
    },
    /// `EXISTS`.
    Exists {
        /// The keys; one that appears twice is counted twice.
        keys: Keys,
    },
    /// `KV.GET`.
    KvGet {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
        /// The number of replies to wait for; `None` for the keyspace's default.
        r: Option<Level>,
    },
    /// `KV.PUT`, and without a value `KV.DEL`.
    KvPut {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
        /// The new value; `None` deletes.
        value: Option<Bytes>,
        /// The causal history that the client has read, in encoded form.
        context: Option<Bytes>,
        /// The number of replies to wait for in a read phase; `None` for the keyspace's default.
        r: Option<Level>,
        /// The number of acknowledgements to wait for; `None` for the keyspace's default.
        w: Option<Level>,
    },
    /// `KV.RESTORE`.
    KvRestore {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
        /// The values it gets if it has none, at least one.
        values: Vec<Bytes>,
    },
    /// `KV.REPLICA`.
    KvReplica {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
    },
    /// `KV.ROOTS`.
    KvRoots,
    /// `KV.REPAIR`.
    KvRepair(RepairScope),
    /// `KV.MEMBERS`.
    KvMembers,
    /// `KV.MAP`.
    KvMap,
    /// `KV.KEYSPACES`.
    KvKeyspaces,
    /// `KV.CHANGE`.
    KvChange(ClusterChangeCommand),
    /// `INFO`, for one section or all.
    Info {
        /// The section's name, as the client wrote it.
        section: Option<String>,
    },
    /// `DBSIZE`.
    DbSize,
    /// `TIME`.
    Time,
    /// `CONFIG GET`.
    ConfigGet {
        /// Names or glob patterns, at least one.
        patterns: Vec<String>,
    },
    /// `KV.BACKUP`: an encoded request of the backup tools.
    KvBackup(Bytes),
    /// A command with an expiry or a condition, or another [`Operation`].
    Key(Box<KeyCommand>),
    /// `KV.RESTOREAT`.
    KvRestoreAt {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
        /// When the value expires, in milliseconds since 1970.
        expires_ms: u64,
        /// The value that the key gets if it has none.
        value: Bytes,
    },
    /// `SCAN`.
    Scan {
        /// Where the page begins; 0 for the first.
        cursor: u16,
        /// The glob pattern of `MATCH`; `None` if `TYPE` rules out all keys.
        pattern: Option<Bytes>,
        /// About how many records of each keyspace a node examines.
        count: u64,
    },
    /// `KV.INSPECT`.
    KvInspect {
        /// The key, including the prefix of its keyspace.
        key: Bytes,
    },
}

/// A change of the members or keyspaces of a working cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterChangeCommand {
    /// `LEAVE node`.
    Leave(String),
    /// `REMOVE node [ACCEPT-LOSS]`: takes out a dead member.
    Remove {
        /// The member.
        node: String,
        /// Whether the only copies of acknowledged writes may be lost with it.
        accepts_loss: bool,
    },
    /// `WEIGHT node weight`.
    Weight(String, u32),
    /// `CANCEL`: undoes the change that is under way.
    Cancel,
    /// `ADD-KEYSPACE name settings`, with the settings as a YAML mapping.
    AddKeyspace(String, String),
    /// `ALTER-KEYSPACE name settings`, with only those that change.
    AlterKeyspace(String, String),
    /// `DROP-KEYSPACE name [ACCEPT-LOSS]`.
    DropKeyspace {
        /// The keyspace.
        name: String,
        /// Whether to drop it even if it has values.
        accepts_loss: bool,
    },
}

impl ClusterChangeCommand {
    /// Follows `ERR ` in the reply to a change that was not decided in time, and may still begin.
    pub const UNDECIDED: &str = "no decision";
}

/// The keys that a command accesses, which decide whether it can run concurrently with others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Touched<'a> {
    /// Reads these keys, and changes nothing.
    Read(SmallVec<&'a [u8], 1>),
    /// Changes these keys.
    Written(SmallVec<&'a [u8], 1>),
    /// Accesses the node as a whole.
    All,
}

impl<'a> Touched<'a> {
    /// The keys; none for [`Touched::All`].
    pub fn keys(&self) -> &[&'a [u8]] {
        match self {
            Touched::Read(keys) | Touched::Written(keys) => keys,
            Touched::All => &[],
        }
    }
}

impl Command {
    /// The keys that this command accesses.
    pub fn touched(&self) -> Touched<'_> {
        match self {
            Command::Get { keys, .. } | Command::Exists { keys } => {
                Touched::Read(keys.iter().map(|key| &key[..]).collect())
            }
            Command::KvGet { key, .. }
            | Command::KvReplica { key }
            | Command::KvInspect { key } => Touched::Read(SmallVec::from([&key[..]])),
            Command::Set { pairs } => {
                Touched::Written(pairs.iter().map(|(key, _)| &key[..]).collect())
            }
            Command::Delete { keys } => Touched::Written(keys.iter().map(|key| &key[..]).collect()),
            Command::KvPut { key, .. }
            | Command::KvRestore { key, .. }
            | Command::KvRestoreAt { key, .. } => Touched::Written(SmallVec::from([&key[..]])),
            Command::Key(it) if it.operation == Operation::Read => {
                Touched::Read(SmallVec::from([&it.key[..]]))
            }
            Command::Key(it) => Touched::Written(SmallVec::from([&it.key[..]])),
            Command::KvRoots
            | Command::Scan { .. }
            | Command::KvBackup(_)
            | Command::KvMembers
            | Command::KvMap
            | Command::KvKeyspaces
            | Command::KvChange(_)
            | Command::KvRepair(_)
            | Command::Info { .. }
            | Command::DbSize
            | Command::Time
            | Command::ConfigGet { .. } => Touched::All,
        }
    }
}
