//! The systems that are compared.

use std::fmt;

use clap::ValueEnum;
use serde_json::{Value, json};
use store::Policy;

use super::durability::Durability;

/// The systems that are compared, in the order of the tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum System {
    /// Our store with linearizable registers.
    OursRegister,
    /// Our store with the latest wall clock winning.
    OursLww,
    /// The store of an earlier release (`--before`) with linearizable registers.
    BeforeRegister,
    /// The store of an earlier release (`--before`) with the latest wall clock winning.
    BeforeLww,
    /// etcd.
    Etcd,
    /// Redis. In a cluster it has two replicas, and each write is followed by `WAIT 1`.
    Redis,
}

impl System {
    /// Whether this is our store, as built now.
    pub(crate) fn is_ours(self) -> bool {
        matches!(self, System::OursRegister | System::OursLww)
    }

    /// Whether this is our store in another release.
    pub(crate) fn is_before(self) -> bool {
        matches!(self, System::BeforeRegister | System::BeforeLww)
    }

    /// Returns the conflict policy, if this is our store in any release.
    pub(crate) fn policy(self) -> Option<Policy> {
        match self {
            System::OursRegister | System::BeforeRegister => Some(Policy::Register),
            System::OursLww | System::BeforeLww => Some(Policy::Lww),
            System::Etcd | System::Redis => None,
        }
    }

    /// Returns the `cluster` section of a benchmark file.
    pub(crate) fn cluster(self, nodes: u8, durability: Durability) -> Value {
        let quorum = nodes / 2 + 1;
        match self {
            System::Etcd => json!({ "nodes": nodes, "target": "etcd" }),
            System::Redis => json!({ "nodes": nodes, "target": {
                "like": "redis",
                "client": if nodes > 1 { "redis-wait" } else { "redis" },
                // Without Sentinel, which could start a failover under load.
                "start": ["{{program}}", "{{home}}/redis.conf", "--appendfsync", durability.redis()],
            }}),
            _ => json!({
                "nodes": nodes,
                "sync": durability.ours(),
                "timeout": format!("{}ms", store::Limits::default().deadline_ms),
                "keyspaces": { "bench": { "policy": self.policy(), "n": nodes, "r": quorum, "w": quorum } },
            }),
        }
    }

    /// Returns the Debian package of the system, unless it is our store.
    pub(crate) fn package(self) -> Option<&'static str> {
        match self {
            _ if self.policy().is_some() => None,
            System::Etcd => Some("etcd-server"),
            _ => Some("redis-server"),
        }
    }
}

impl fmt::Display for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            System::OursRegister => "ours, register",
            System::OursLww => "ours, lww",
            System::BeforeRegister => "before, register",
            System::BeforeLww => "before, lww",
            System::Etcd => "etcd",
            System::Redis => "redis",
        })
    }
}
