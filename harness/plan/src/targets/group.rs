//! The groups of nodes that make up a *target* (the system under test). A group with a name is also called a *role*.

/// Nodes that run the same server, such as the routers or one shard of a database.
///
/// A group has its own leader and its own members. Faults select it as `role:NAME`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeGroup {
    /// Letters, digits, `-` and `_`. Empty for the only group of a target without roles.
    pub name: String,
    /// The names of the nodes, including spare ones, which join only in a membership change.
    pub nodes: Vec<String>,
    /// Whether the nodes receive faults, and whether they keep running.
    pub kind: NodeKind,
    /// The port on which the nodes serve. `None` means the first of the target's ports.
    pub port: Option<u16>,
    /// Whether clients send requests to these nodes, including the reads that check the data at the end of a run.
    pub serves_clients: bool,
    /// Whether the target's commands for adding and removing cluster members apply to these nodes.
    pub has_membership_commands: bool,
    /// The size below which membership changes do not shrink the group.
    pub min_members: usize,
    /// The container image in which they run: a `docker save` archive, an OCI directory or a local Docker image.
    pub image: Option<String>,
    /// The data directory's mount point in the container. If `None`, that directory holds the image's `VOLUME`s.
    pub volume: Option<String>,
    /// Whether the suite's key `program`, or an upgrade, can replace the executable that these nodes run.
    pub can_replace_program: bool,
    /// The server's executable, which replaces `{{program}}` in the target's command templates.
    pub program: Option<String>,
    /// Set if the role runs a built-in target (`like: etcd`) as a separate cluster with its own data.
    pub ready_made: Option<ReadyMadeRole>,
}

/// The properties of a built-in ("ready-made") target that runs as a role of a larger system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadyMadeRole {
    /// Whether the target's client can ask a node whether it is the leader, and how far it has replicated.
    pub can_query_leadership: bool,
    /// Whether it has a `promote` command, with which the harness performs its failover.
    pub has_promote_command: bool,
}

/// Whether a group is under test, supports the test, or is a one-off job.
///
/// A suite's `cluster.nodes` counts only `Tested` nodes. Other nodes serve no clients, and may have any names.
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
            has_membership_commands: true,
            min_members: 1,
            image: None,
            volume: None,
            can_replace_program: true,
            program: None,
            ready_made: None,
        }
    }

    /// Whether these nodes are under test, unlike jobs and support nodes.
    pub fn receives_faults(&self) -> bool {
        self.kind == NodeKind::Tested
    }

    /// Whether this role runs a built-in target that clients do not connect to, such as a metadata store.
    pub fn is_dependency(&self) -> bool {
        self.ready_made.is_some() && !self.serves_clients
    }

    /// Whether both groups are part of the same cluster. All roles that do not run a built-in target form one cluster.
    pub fn is_in_same_cluster_as(&self, other: &NodeGroup) -> bool {
        self.name == other.name || self.ready_made.is_none() && other.ready_made.is_none()
    }

    /// Whether `node` is in this group.
    pub fn contains(&self, node: &str) -> bool {
        self.nodes.iter().any(|name| name == node)
    }
}
