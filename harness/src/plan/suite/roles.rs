//! The roles of a suite's nodes: their validation, and the selection of nodes by role.

use itertools::Itertools as _;
use serde_json::{Value, json};

use super::{Mistake, Placement, Step, Suite, different_nodes, steps};
use crate::plan::fault::FaultSpec;
use crate::plan::targets::NodeRole;
use crate::targets::registry;

/// In a fault's list of nodes, `role:NAME` stands for all nodes of that role.
const PREFIX: &str = "role:";

impl Suite {
    /// Returns the target's roles in start order. Most targets have none.
    pub(crate) fn roles(&self) -> Vec<NodeRole> {
        registry::definition(&self.cluster)
            .map(|it| it.description().roles.clone())
            .unwrap_or_default()
    }

    /// Returns the nodes that serve clients, in order.
    pub(crate) fn client_nodes(&self) -> Vec<String> {
        let mut nodes = self.node_names();
        for role in self.roles().iter().filter(|it| !it.serves_clients()) {
            nodes.retain(|node| !role.nodes.contains(node));
        }
        nodes
    }

    pub(super) fn nodes_of_role(&self, name: &str, at: &[Step]) -> Result<Vec<String>, Mistake> {
        let roles = self.roles();
        roles.iter().find(|it| it.name == name).map(|it| it.nodes.clone()).ok_or_else(|| {
            let known = roles.iter().map(|it| &it.name).join(", ");
            Mistake::at(at, format!("there is no role `{name}`"))
                .help(format!("cluster.target.roles has [{known}]"))
        })
    }
}

impl FaultSpec {
    /// Returns this entry with each `role:NAME` replaced by the role's nodes. `at` is the path of its keys.
    pub(crate) fn with_roles_expanded(
        &self,
        suite: &Suite,
        at: &[Step],
    ) -> Result<FaultSpec, Mistake> {
        let original = json!(self);
        let mut entry = original.clone();
        for key in ["nodes", "groups", "peers"] {
            if let Some(list) = entry[self.kind()].get_mut(key) {
                expand(list, suite, &[at, &[key.into()]].concat())?;
            }
        }
        if entry == original {
            return Ok(self.clone());
        }
        serde_json::from_value(entry).map_err(|error| Mistake::at(at, error.to_string()))
    }
}

fn expand(list: &mut Value, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
    let Value::Array(items) = list else { return Ok(()) };
    for mut item in std::mem::take(items) {
        expand(&mut item, suite, at)?;
        match item.as_str().and_then(|it| it.strip_prefix(PREFIX)) {
            Some(role) => items.extend(suite.nodes_of_role(role, at)?.into_iter().map(Value::from)),
            None => items.push(item),
        }
    }
    Ok(())
}

/// Checks that every node has exactly one role, if the target has roles.
pub(super) fn validate(suite: &Suite) -> Result<(), Mistake> {
    let (roles, mut unassigned) = (suite.roles(), suite.node_names());
    if roles.is_empty() {
        return Ok(());
    }
    let at = steps!["cluster", "target", "roles"];
    for (index, NodeRole { name, nodes, .. }) in roles.iter().enumerate() {
        let below = |key: &str| [&at[..], steps![index, key]].concat();
        if name.is_empty()
            || !name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
        {
            return Err(Mistake::at(
                &below("name"),
                "must consist of letters, digits, `-` and `_`",
            ));
        }
        if roles[..index].iter().any(|it| it.name == *name) {
            return Err(Mistake::at(&below("name"), format!("two roles are named `{name}`")));
        }
        if nodes.is_empty() {
            return Err(Mistake::at(&below("nodes"), "names no node"));
        }
        different_nodes(suite, nodes, &below("nodes"))?;
        if let Some(node) = nodes.iter().find(|it| !unassigned.contains(it)) {
            return Err(Mistake::at(&below("nodes"), format!("{node} already has a role")));
        }
        unassigned.retain(|it| !nodes.contains(it));
    }
    if let Some(node) = unassigned.first() {
        return Err(Mistake::at(at, format!("{node} has no role")));
    }
    if !roles.iter().any(NodeRole::serves_clients) {
        return Err(Mistake::at(at, "no role serves clients"));
    }
    Ok(())
}

/// Checks that clients with this placement use only nodes that serve them.
pub(super) fn validate_placement(
    suite: &Suite,
    placement: &Placement,
    at: &[Step],
) -> Result<(), Mistake> {
    if let Placement::Role(name) = placement {
        suite.nodes_of_role(name, at)?;
    }
    require_client_nodes(&suite.client_nodes(), &suite.nodes_of(placement), at)
}

/// Refuses `nodes` unless there are some, and all are among the `serving` ones.
pub(crate) fn require_client_nodes(
    serving: &[String],
    nodes: &[String],
    at: &[Step],
) -> Result<(), Mistake> {
    match nodes.iter().find(|it| !serving.contains(it)) {
        Some(node) => Err(Mistake::at(at, format!("{node} has a role with `clients: false`"))),
        None if nodes.is_empty() => Err(Mistake::at(at, "has no node that serves clients")),
        None => Ok(()),
    }
}
