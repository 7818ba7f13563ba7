//! The optional features of a *target* (a database under test), which faults and suite settings can require.

/// An optional feature of a target. A suite is rejected if it needs one that its target lacks. A target gets those from
/// `Leader` to `Placement` by implementing a trait, and lists the others in its [`TargetInfo`](super::TargetInfo).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// The harness can find the current leader, through [`Leader`](super::Leader).
    Leader,
    /// Nodes can join and leave, through [`MembershipApi`](super::membership::MembershipApi).
    Membership,
    /// The harness can make replicas synchronise their data, through [`Repairer`](super::Repairer).
    Repair,
    /// The harness can read each node's own copy of a key, through [`Inspector`](super::inspection::Inspector).
    Inspection,
    /// The harness knows which nodes hold a key, through [`Keyspaces`](super::keyspaces::Keyspaces).
    Placement,
    /// A node's data directory is on the harness's FUSE file system, which sees its file operations. This holds for
    /// every target with [`needs_sandbox`](super::TargetInfo::needs_sandbox).
    FileOperations,
    /// The servers elect no leader. If the primary is lost, the harness cuts it off from the network, and makes another
    /// node the primary with [`Leader::promote`](super::Leader::promote).
    Failover,
    /// Every node serves reads, not only the primary.
    ReplicaReads,
    /// [`Replicas::state`](super::Replicas::state) returns digests (hashes) of a node's data, which show whether
    /// replicas have converged. Without them, the harness reads every key.
    Digests,
    /// Nodes report whether they have background work left. If none has and all digests are equal, replication is
    /// complete. The harness can then report a missing write as lost without waiting any longer. Requires `Digests`.
    BackgroundWork,
    /// A node can restart with another build of its program.
    Upgrade,
    /// A capability that only one target and its own faults use. The text completes "needs a target with …".
    Custom(&'static str),
}

impl Capability {
    /// Returns the words that complete "needs a target with …".
    pub fn description(self) -> &'static str {
        match self {
            Capability::Leader => "a leader",
            Capability::Membership => "membership changes",
            Capability::Repair => "a `repair` command",
            Capability::Inspection => "nodes that show their replicas",
            Capability::Placement => "keyspaces",
            Capability::FileOperations => "a data directory on FUSE",
            Capability::Failover => "a `promote` command",
            Capability::ReplicaReads => "reads from every node",
            Capability::Digests => "digests of replicas",
            Capability::BackgroundWork => "reports of background work",
            Capability::Upgrade => "rolling upgrades",
            Capability::Custom(text) => text,
        }
    }
}
