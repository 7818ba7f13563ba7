//! A group of nodes that run the same server. Suites call a named group a *role*.

/// Nodes that run the same server, such as the routers or one shard of a database.
///
/// A group has its own leader and its own members. Faults select it as `role:NAME`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeGroup {
    /// Letters, digits, `-` and `_`. Empty for the only group of a target without roles.
    pub name: String,
    /// The nodes, including spare ones.
    pub nodes: Vec<String>,
    /// Whether they get faults, and whether they keep running.
    pub kind: NodeKind,
    /// The port on which they serve. `None`: the first of the target's ports.
    pub port: Option<u16>,
    /// Whether clients and final reads use these nodes.
    pub serves_clients: bool,
    /// Whether the target's membership commands apply to these nodes.
    pub changes_members: bool,
    /// The size below which membership changes do not shrink the group.
    pub min_members: usize,
    /// The container image in which they run: a `docker save` archive, an OCI directory or a local Docker image.
    pub image: Option<String>,
    /// The path in the image at which the data directory also appears. `None`: it holds the image's volumes.
    pub volume: Option<String>,
    /// Whether another `program` changes what they run.
    pub uses_program: bool,
    /// The value of `{{program}}` in templates.
    pub program: Option<String>,
    /// Set if the group is a target of its own, which shares no data with the other groups.
    pub ready_made: Option<ReadyMadeRole>,
}

/// What the harness must know of a ready-made target in a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadyMadeRole {
    /// Whether its built-in client reports the leader and the progress of each replica.
    pub has_standing: bool,
    /// Whether the harness manages its failover.
    pub has_promote: bool,
}

/// The part that a group has in a test.
///
/// `cluster.nodes` counts only tested nodes. Other groups name their nodes freely, and serve no clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeKind {
    /// Its nodes get faults.
    Tested,
    /// Its nodes run without faults, and may exit with code 0.
    Support,
    /// Its nodes must exit with code 0 before the test begins.
    Job,
}

impl NodeGroup {
    /// Returns a group that serves clients, and runs without an image.
    pub fn new(name: &str, nodes: &[String]) -> NodeGroup {
        NodeGroup {
            name: name.to_owned(),
            nodes: nodes.to_vec(),
            kind: NodeKind::Tested,
            port: None,
            serves_clients: true,
            changes_members: true,
            min_members: 1,
            image: None,
            volume: None,
            uses_program: true,
            program: None,
            ready_made: None,
        }
    }

    /// Whether these nodes are under test, unlike jobs and support nodes.
    pub fn receives_faults(&self) -> bool {
        self.kind == NodeKind::Tested
    }

    /// Whether this is a ready-made target that the workloads reach only through other nodes, if at all.
    pub fn is_dependency(&self) -> bool {
        self.ready_made.is_some() && !self.serves_clients
    }

    /// Whether both groups belong to one target. All roles without `like` do.
    pub fn shares_target_with(&self, other: &NodeGroup) -> bool {
        self.name == other.name || self.ready_made.is_none() && other.ready_made.is_none()
    }

    /// Whether `node` is in this group.
    pub fn contains(&self, node: &str) -> bool {
        self.nodes.iter().any(|it| it == node)
    }
}
