//! The optional features of a *target* (a database under test), which faults and suite settings can require.

/// An optional feature of a target. A suite is rejected if it uses a fault or a setting that needs a missing one.
/// A target has the first five by implementing a trait. It declares the others in
/// [`TargetInfo::capabilities`](super::TargetInfo::capabilities).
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
    /// The servers elect no leader, so the harness fences a lost primary and calls
    /// [`Leader::promote`](super::Leader::promote).
    Failover,
    /// Every node serves reads, not only the primary.
    ReplicaReads,
    /// [`Replicas::state`](super::Replicas::state) returns digests (hashes) of a node's data, which show whether
    /// replicas have converged. Without them, the harness reads every key.
    Digests,
    /// Nodes report pending background work, so equal digests on idle nodes prove that replication is complete. A write
    /// that is still missing then counts as lost, without waiting for a deadline. Requires `Digests`.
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
