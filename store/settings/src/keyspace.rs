//! The settings of a keyspace: replication, quorums and conflict policy.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Causality, Level};

/// The replication and conflict settings of a keyspace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Keyspace {
    /// How conflicting writes are resolved: `register` (linearizable if `r + w > n`), `consensus` (also
    /// for conditional writes), `lww` (last write wins) or `siblings`.
    pub policy: Policy,
    /// The number of replicas of each key in each data centre.
    #[schemars(range(min = 1))]
    pub n: usize,
    /// The replies a read waits for: a number, or a level such as `LOCAL_QUORUM`.
    pub r: Level,
    /// The acknowledgements a write waits for.
    pub w: Level,
    /// Which nodes count: `strict` (the default), or `sloppy` to use fallback replicas.
    #[serde(default, skip_serializing_if = "Quorum::is_default")]
    #[schemars(extend("default" = "strict"))]
    pub quorum: Quorum,
    /// How `siblings` orders writes: `dotted` (the default), or `server-vector`, which loses writes by
    /// design.
    #[serde(default, skip_serializing_if = "Causality::is_default")]
    #[schemars(extend("default" = "dotted"))]
    pub causality: Causality,
    /// The maximum number of pairs in a server vector, above which the oldest is dropped; without
    /// it none is dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vector_limit: Option<usize>,
    /// The number of siblings beyond which a write is refused. Default: 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = 100))]
    pub max_siblings: Option<usize>,
}

impl Default for Keyspace {
    fn default() -> Keyspace {
        Keyspace {
            policy: Policy::Lww,
            n: 1,
            r: Level::Count(1),
            w: Level::Count(1),
            quorum: Quorum::default(),
            causality: Causality::default(),
            vector_limit: None,
            max_siblings: None,
        }
    }
}

/// Prints the settings as one line of YAML.
impl std::fmt::Display for Keyspace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let lines = serde_yaml::to_string(self).map_err(|_| std::fmt::Error)?;
        write!(f, "{{ {} }}", lines.trim_end().replace('\n', ", "))
    }
}

/// Which replies and acknowledgements count toward a quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Quorum {
    /// Those of the key's primaries. With `r + w > n` every read sees every acknowledged write; if
    /// too few primaries are reachable, requests fail.
    #[default]
    Strict,
    /// Those of the first healthy nodes of the preference list: a fallback replica replaces an absent
    /// primary, keeps the writes it missed, and hands them over later. Both sides of a partition
    /// answer, and a read may miss writes acknowledged on the other side. So may the read phase of
    /// a register's write; its tag is then too low, and the write is lost although it was
    /// acknowledged.
    Sloppy,
}

impl Quorum {
    /// Whether this is the default.
    pub fn is_default(&self) -> bool {
        *self == Quorum::default()
    }
}

impl std::fmt::Display for Quorum {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Quorum::Strict => "strict",
            Quorum::Sloppy => "sloppy",
        })
    }
}

/// How conflicting writes are resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Policy {
    /// Multi-writer ABD: linearizable if `r + w > n`.
    Register,
    /// Concurrent values are kept until the client merges them; see [`Causality`].
    Siblings,
    /// The write with the latest wall-clock time of its coordinator wins: fast, and wrong under
    /// clock skew.
    Lww,
    /// Paxos for each key: linearizable, also for conditional writes and increments. `r` and `w` must
    /// be a majority.
    Consensus,
}

impl std::fmt::Display for Policy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Policy::Register => "register",
            Policy::Siblings => "siblings",
            Policy::Lww => "lww",
            Policy::Consensus => "consensus",
        })
    }
}
