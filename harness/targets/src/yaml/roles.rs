//! Resolves and validates the *roles* of a target (system under test) that is defined in YAML. A role is a named group
//! of nodes, such as routers or shards. It may override any of the target's settings, which a `Description` holds.

use plan::suite::{ValidationError, ValidationResult, yaml_path};
use plan::targets::{
    DEFAULT_PORT, Dependencies, Description, NodeGroup, NodeKind, NodeRole, ReadyMadeRole,
    resolve_dependencies,
};
use workloads::Protocol;

use super::YamlTarget;

impl YamlTarget {
    /// Returns a group for each role. A target without roles has a single group of all `nodes`.
    pub(super) fn node_groups(&self, nodes: &[String]) -> Vec<NodeGroup> {
        let groups = self.node_descriptions().iter().enumerate().map(|(index, description)| {
            let role = self.description.roles.get(index);
            let membership = description.membership.as_ref();
            NodeGroup {
                name: role.map_or_default(|role| role.name.clone()),
                nodes: role.map_or(nodes, |role| &role.nodes).to_vec(),
                kind: role.map_or(NodeKind::Tested, NodeRole::kind),
                port: Some(description.port.unwrap_or(DEFAULT_PORT)),
                serves_clients: role.is_none_or(NodeRole::serves_clients),
                has_membership_commands: membership.is_some(),
                min_members: membership.and_then(|commands| commands.min_members).unwrap_or(2),
                image: description.image.clone(),
                volume: description.volume.clone(),
                can_replace_program: true,
                program: description.program.clone(),
                // With `like: postgres`, for example, a role runs that built-in target. Such a role is *ready-made*.
                ready_made: role.and_then(|role| role.like.as_ref()).map(|_| ReadyMadeRole {
                    // Here "role" has another meaning: whether a node is a primary or a replica.
                    can_query_leadership: description
                        .client
                        .as_ref()
                        .is_some_and(Protocol::can_query_role),
                    has_promote_command: !description.promote.is_empty(),
                }),
            }
        });
        groups.collect()
    }

    pub(super) fn role_index(&self, node: &str) -> Option<usize> {
        self.description.roles.iter().position(|role| role.nodes.iter().any(|name| name == node))
    }

    /// Returns the settings of `node`: those of its role, or else of the target.
    pub(super) fn settings_of_node(&self, node: &str) -> &Description {
        self.role_index(node)
            .map_or(&self.description, |index| &self.resolved_role_descriptions[index])
    }

    /// Returns the settings of each role. A target without roles has one entry: its own settings.
    pub(super) fn node_descriptions(&self) -> &[Description] {
        let roles = &self.resolved_role_descriptions[..];
        if roles.is_empty() { std::slice::from_ref(&self.description) } else { roles }
    }

    /// Returns sample nodes with which to test-expand command templates: one per role, or `n1` if there are no roles.
    pub(super) fn example_nodes(&self) -> impl Iterator<Item = &str> {
        let roles = &self.description.roles;
        let firsts = roles.iter().filter_map(|role| role.nodes.first()).map(String::as_str);
        firsts.chain(roles.is_empty().then_some("n1"))
    }

    pub(super) fn port_of(&self, node: &str) -> u16 {
        self.settings_of_node(node).port.unwrap_or(DEFAULT_PORT)
    }

    pub(super) fn validate_roles(&self) -> ValidationResult {
        if let Some(index) =
            self.resolved_role_descriptions.iter().position(|role| !role.has_command())
        {
            let message = "needs `start`, because the target has none";
            return Err(ValidationError::at(yaml_path!["target", "roles", index], message));
        }
        let roles = &self.description.roles;
        for (index, role) in roles.iter().enumerate() {
            // Keys such as `leader` are allowed only in roles under test, and not in one-off jobs or support services.
            if let Some(key) = role.misplaced_key() {
                let path = yaml_path!["target", "roles", index, key];
                let message = "cannot be combined with `job` or `faults: false`";
                return Err(ValidationError::at(path, message));
            }
        }
        if !self.description.promote.is_empty()
            && roles.iter().filter(|role| role.serves_clients()).count() > 1
        {
            let message = "cannot be combined with `promote` if several serve clients, because those nodes share one primary";
            return Err(ValidationError::new("target.roles", message));
        }
        if roles.iter().any(|role| role.depends_on.is_some()) {
            resolve_dependencies(&self.node_groups(&[]), &|node| self.dependencies_of(node))
                .map_err(|message| ValidationError::new("target.roles", message))?;
        }
        Ok(())
    }

    pub(super) fn dependencies_of(&self, node: &str) -> Option<Dependencies> {
        self.description.roles[self.role_index(node)?].depends_on.clone()
    }
}
