//! The optional features of a *target* (a database under test), which faults and suite keys can require.

/// Something that faults and suite keys may need of a target.
///
/// Where a variant names a trait, the target has it by implementing that. The others are listed in
/// [`TargetInfo::capabilities`](super::TargetInfo::capabilities).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// It implements [`Leader`](super::Leader).
    Leader,
    /// It implements [`MembershipApi`](super::membership::MembershipApi).
    Membership,
    /// It implements [`Repairer`](super::Repairer).
    Repair,
    /// It implements [`Inspector`](super::inspection::Inspector).
    Inspection,
    /// It implements [`Keyspaces`](super::keyspaces::Keyspaces).
    Placement,
    /// The harness sees the file operations of a node, as for every target that
    /// [needs the sandbox](super::TargetInfo::needs_sandbox).
    FileOperations,
    /// The servers elect no leader, so the harness fences a lost primary and calls
    /// [`Leader::promote`](super::Leader::promote).
    Failover,
    /// Every node serves reads, not only the primary.
    ReplicaReads,
    /// [`Replicas::state`](super::Replicas::state) tells whether replicas have converged. Otherwise the harness
    /// compares them by reading every key.
    Digests,
    /// Nodes report pending background work, so equal digests on idle nodes prove that replication is complete. A final
    /// read that misses an acknowledged write is then a violation at once. Requires `Digests`.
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
