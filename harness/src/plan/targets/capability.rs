//! What a target can do besides starting nodes and serving clients.

/// An optional ability of a target. Faults and suite keys name those that they need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Capability {
    /// A node's status tells whether it is the leader.
    Leader,
    /// The harness promotes a new primary, because the servers elect none.
    Failover,
    /// Nodes can join and leave a running cluster.
    Membership,
    /// The suite's `keyspaces` and `weights` decide which nodes hold a key.
    Keyspaces,
    /// A node can be told to crash at a named point in its code.
    CrashPoints,
    /// A node refuses the data directory of another node.
    DiskIdentity,
    /// A node can restart with another program.
    Upgrade,
}

impl Capability {
    /// Returns the words that complete "needs a target with …".
    pub(crate) fn description(self) -> &'static str {
        match self {
            Capability::Leader => "a leader",
            Capability::Failover => "a `promote` command",
            Capability::Membership => "membership changes",
            Capability::Keyspaces => "keyspaces",
            Capability::CrashPoints => "crash points",
            Capability::DiskIdentity => "data directories that identify their node",
            Capability::Upgrade => "rolling upgrades",
        }
    }
}
