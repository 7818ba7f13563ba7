//! Queries about a suite's *target* (the database under test): its name, nodes, capabilities and settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use settings::Keyspace;

use super::{ClusterSpec, NODES_MAX, Suite, ValidationResult};
use crate::Plan;
use crate::targets::{Capability, Description, ResolvedTarget, TargetSpec};

impl ClusterSpec {
    /// Returns the target that the key `target` selects. *Requires* a valid suite.
    pub fn target(&self) -> Arc<ResolvedTarget> {
        self.try_target().expect("a valid suite has a valid target")
    }

    /// Returns the cached target, even for an invalid suite. A bad node count is clamped here; validation reports it.
    pub fn try_target(&self) -> ValidationResult<Arc<ResolvedTarget>> {
        self.resolved.resolve(self.target.as_ref(), self.node_names(self.nodes.clamp(1, NODES_MAX)))
    }

    /// Returns `n1` to `n{count}`, or the names from the Compose file if the target has one.
    pub(super) fn node_names(&self, count: usize) -> Vec<String> {
        let numbered = || (1..=count).map(|number| format!("n{number}")).collect();
        let Some(project) = self.project() else { return numbered() };
        let mut names = project.nodes();
        if self.spares > 0 {
            // The last names become the spares, which join the cluster later. Only servers can join, so sort them last.
            names.sort_by_key(|node| project.container(node).kind == compose::Kind::Server);
        }
        names
    }

    /// Returns the keys that the suite itself sets under `target`, not those inherited from a built-in target.
    pub fn target_overrides(&self) -> Description {
        self.target.as_ref().map_or_default(TargetSpec::description)
    }

    /// Returns the Docker Compose project, if the target is defined by a Compose file.
    pub fn project(&self) -> Option<&compose::Project> {
        let Some(TargetSpec::Described(description)) = &self.target else { return None };
        Some(description.compose.as_ref()?.project())
    }

    /// Returns the *actions* of the target and of the suite: named admin commands that the fault `command` can run.
    pub fn actions(&self) -> BTreeMap<String, Vec<String>> {
        let mut actions = self.target().info.actions.clone();
        actions.extend(self.target_overrides().actions);
        actions
    }

    /// Whether the target has `capability`.
    pub fn supports(&self, capability: Capability) -> bool {
        self.target().supports(capability)
    }

    /// Returns the name by which messages refer to the target.
    pub fn target_name(&self) -> String {
        self.target().info.name.clone()
    }

    /// Returns the build of the server that the suite selects with `program`, if any.
    pub fn program(&self) -> Option<&str> {
        let Some(TargetSpec::Described(description)) = &self.target else { return None };
        description.program.as_deref()
    }

    /// Whether the harness needs partitions even without faults. It uses them to isolate a former primary after a
    /// failover, and to isolate a replica so that a read shows only that replica's own data.
    pub(crate) fn needs_partitions(&self) -> bool {
        let target = self.target();
        let mut built_in_roles = target.info.groups.iter().filter_map(|group| group.ready_made);
        target.supports(Capability::Failover)
            || built_in_roles.any(|role| role.has_promote_command)
            || target.info.isolated_reads.is_some()
    }

    /// Whether the files written during the first start are made durable, so that a power loss cannot destroy them.
    /// The suite key `settle` turns this off. It applies only if the harness intercepts the target's file operations.
    pub fn syncs_first_start(&self) -> bool {
        self.settle.unwrap_or(true) && self.supports(Capability::FileOperations)
    }

    /// Whether a run must show that tombstones were removed ("reaped"). The suite asks for that with `reap-every`.
    pub fn must_reap_tombstones(&self) -> bool {
        self.reap_every.is_some() && self.applies_store_option("reap-every")
    }

    /// Whether the target applies the store option `key`.
    pub(super) fn applies_store_option(&self, key: &str) -> bool {
        self.target().info.store_options.iter().any(|option| option == key)
    }

    /// Whether the target takes its replica counts, quorums and conflict policies from the key `keyspaces`.
    pub fn uses_keyspaces(&self) -> bool {
        self.applies_store_option("keyspaces")
    }

    /// Returns the settings of the keyspace `name`, if the suite has them and the target applies them.
    pub fn keyspace(&self, name: &str) -> Option<&Keyspace> {
        self.keyspaces.get(name).filter(|_| self.uses_keyspaces())
    }

    /// Whether a power loss can lose any sector of an append: the key `append-holes`, or the target's default.
    pub fn has_append_holes(&self) -> bool {
        self.append_holes.unwrap_or_else(|| self.target().info.tolerates_append_holes)
    }
}

impl Suite {
    /// Some databases elect no leader, so the harness must promote a new primary itself. Returns the nodes of each such
    /// replica set: the main cluster, or a *role* (named node group) that runs a built-in target (`ready_made`).
    pub fn failover_sets(&self) -> Vec<Vec<String>> {
        let main_set = self.cluster.supports(Capability::Failover).then(|| self.client_nodes());
        let mut roles = self.tested_groups();
        roles.retain(|role| role.ready_made.is_some_and(|target| target.has_promote_command));
        main_set.into_iter().chain(roles.into_iter().map(|role| role.nodes)).collect()
    }
}

impl Plan {
    /// Returns the settings that a report's header shows. A target with keyspaces shows their replication settings.
    pub fn settings(&self) -> BTreeMap<String, String> {
        /// A target's name defaults to the first word of its command. These names are too generic to show.
        const LAUNCHERS: [&str; 9] =
            ["sh", "bash", "env", "python", "python3", "perl", "ruby", "node", "java"];
        let target = self.suite.cluster.target();
        if let Some(keyspaces) = target.keyspaces() {
            return keyspaces.describe_settings(self);
        }
        let mut settings = BTreeMap::new();
        if !LAUNCHERS.contains(&target.info.name.rsplit('/').next().unwrap_or_default()) {
            settings.insert("target".to_owned(), target.info.name.clone());
        }
        let roles: Vec<_> = self.suite.roles().into_iter().map(|role| role.name).collect();
        if !roles.is_empty() && self.suite.cluster.project().is_none() {
            settings.insert("roles".to_owned(), roles.join(", "));
        }
        settings
    }
}

/// Returns the error message for a fault or key that needs a capability which the target lacks.
pub fn missing_capability_message(suite: &Suite, capability: Capability) -> String {
    let (needed, target) = (capability.description(), suite.cluster.target_name());
    format!("needs a target with {needed}, which {target} does not have")
}
