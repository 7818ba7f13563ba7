//! Looks up and validates groups of nodes that run the same server, such as the routers or one shard. Groups *under
//! test* receive faults, and a *role* is such a group with a name. Other groups hold *support* nodes, which run helper
//! services or one-off jobs. A *spare* node starts outside the cluster and may join later.

use itertools::Itertools as _;

use super::{
    NODES_MAX, PathSegment, Placement, Suite, ValidationError, ValidationResult, bail_at,
    require_distinct_nodes, yaml_path,
};
use crate::targets::NodeGroup;

impl Suite {
    /// Returns the groups under test.
    pub fn tested_groups(&self) -> Vec<NodeGroup> {
        self.all_groups().into_iter().filter(NodeGroup::receives_faults).collect()
    }

    /// Returns the names of the nodes that get no faults, including jobs.
    pub fn support_node_names(&self) -> Vec<String> {
        let groups = self.all_groups().into_iter().filter(|group| !group.receives_faults());
        groups.flat_map(|group| group.nodes).collect()
    }

    /// Returns all node groups, including those of support nodes.
    pub fn all_groups(&self) -> Vec<NodeGroup> {
        self.cluster.target().info.groups.clone()
    }

    /// Returns the groups under test that have a name. Most targets have only one unnamed group.
    pub fn roles(&self) -> Vec<NodeGroup> {
        self.tested_groups().into_iter().filter(|group| !group.name.is_empty()).collect()
    }

    /// Returns the nodes that serve clients, in order.
    pub fn client_nodes(&self) -> Vec<String> {
        let mut nodes = self.node_names();
        for role in self.roles().iter().filter(|role| !role.serves_clients) {
            nodes.retain(|node| !role.nodes.contains(node));
        }
        nodes
    }

    pub(crate) fn nodes_of_role(
        &self,
        name: &str,
        path: &[PathSegment],
    ) -> ValidationResult<Vec<String>> {
        let roles = self.roles();
        if let Some(role) = roles.iter().find(|role| role.name == name) {
            return Ok(role.nodes.clone());
        }
        let known = roles.iter().map(|role| &role.name).join(", ");
        Err(ValidationError::at(path, format!("there is no role `{name}`"))
            .help(format!("cluster.target.roles has [{known}]")))
    }
}

/// Checks the name, image and nodes of each group, and that every node belongs to exactly one group.
pub fn validate(suite: &Suite) -> ValidationResult {
    let groups = suite.all_groups();
    let mut unassigned = suite.node_names();
    groups.iter().try_for_each(|group| validate_image(group, suite))?;
    let path = yaml_path!["cluster", "target", "roles"];
    for (index, group @ NodeGroup { name, nodes, .. }) in groups.iter().enumerate() {
        let path_of = |key: &str| [&path[..], yaml_path![index, key]].concat();
        if name.is_empty() && group.receives_faults() && suite.tested_groups().len() > 1
            || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
        {
            bail_at!(&path_of("name"), "must consist of letters, digits, `-` and `_`");
        }
        if !name.is_empty() && groups[..index].iter().any(|other| other.name == *name) {
            bail_at!(&path_of("name"), "two roles are named `{name}`");
        }
        if nodes.is_empty() {
            bail_at!(&path_of("nodes"), "names no node");
        }
        if !group.receives_faults() {
            validate_support_nodes(suite, nodes, &path_of("nodes"))?;
            continue;
        }
        require_distinct_nodes(suite, nodes, &path_of("nodes"))?;
        if let Some(node) = nodes.iter().find(|node| !unassigned.contains(node)) {
            bail_at!(&path_of("nodes"), "{node} already has a role");
        }
        if !suite.member_names().iter().any(|member| nodes.contains(member)) {
            bail_at!(&path_of("nodes"), "has only spare nodes, which have no members to join");
        }
        unassigned.retain(|node| !nodes.contains(node));
    }
    if let Some(node) = unassigned.first() {
        bail_at!(path, "{node} has no role");
    }
    if !groups.iter().any(|group| group.serves_clients) {
        bail_at!(path, "no role serves clients");
    }
    Ok(())
}

fn validate_support_nodes(
    suite: &Suite,
    nodes: &[String],
    path: &[PathSegment],
) -> ValidationResult {
    if !suite.cluster.hosts.is_empty() || !suite.cluster.target().info.needs_sandbox {
        bail_at!(path, "a role without faults needs network namespaces on this machine");
    }
    let all = [suite.node_names(), suite.support_node_names()].concat();
    if all.len() > NODES_MAX {
        bail_at!(path, "there are more than {NODES_MAX} nodes in all");
    }
    for node in nodes {
        if node.trim_matches('.').is_empty()
            || !node.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
        {
            bail_at!(path, "`{node}` cannot name a directory");
        }
        if all.iter().filter(|other| *other == node).count() > 1 {
            return Err(ValidationError::at(path, format!("there is another node {node}"))
                .help("`cluster.nodes` counts only the nodes that get faults; lower it, or use another name"));
        }
    }
    Ok(())
}

/// Checks that every node in `placement` (the nodes that a workload connects to) serves clients.
pub(super) fn validate_placement(
    suite: &Suite,
    placement: &Placement,
    path: &[PathSegment],
) -> ValidationResult {
    if let Placement::Role(name) = placement {
        suite.nodes_of_role(name, path)?;
    }
    require_client_nodes(&suite.client_nodes(), &suite.nodes_for_placement(placement), path)
}

pub(crate) fn require_client_nodes(
    client_nodes: &[String],
    nodes: &[String],
    path: &[PathSegment],
) -> ValidationResult {
    match nodes.iter().find(|node| !client_nodes.contains(node)) {
        Some(node) => bail_at!(path, "{node} has a role with `clients: false`"),
        None if nodes.is_empty() => bail_at!(path, "has no node that serves clients"),
        None => Ok(()),
    }
}

fn validate_image(group: &NodeGroup, suite: &Suite) -> ValidationResult {
    let invalid = |key: &str, message| {
        Err(ValidationError::at(yaml_path!["cluster", "target", key], message))
    };
    match (&group.image, &group.volume) {
        (None, Some(_)) => invalid("volume", "has no effect without `image`"),
        (Some(_), _) if !suite.cluster.hosts.is_empty() => {
            invalid("image", "runs only on this machine, not on `cluster.hosts`")
        }
        (_, Some(volume)) if !volume.starts_with('/') || volume.trim_matches('/').is_empty() => {
            invalid("volume", "must be an absolute path below the root, such as /var/lib/mysql")
        }
        _ => Ok(()),
    }
}
