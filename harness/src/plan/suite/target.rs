//! What a cluster's target is and can do.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{ClusterSpec, Suite};
use crate::plan::targets::interface::{Target, TargetLookup as _};
use crate::plan::targets::{Capability, Description, TargetSpec};

impl ClusterSpec {
    /// Returns the target that `target` selects. *Requires* a valid suite.
    pub(crate) fn database(&self) -> Arc<dyn Target> {
        self.resolve_target().expect("a valid suite has a valid target")
    }

    /// Returns the keys under `target` in the suite itself, without inherited ones.
    pub(crate) fn own_target(&self) -> Description {
        self.target.as_ref().map_or_default(TargetSpec::description)
    }

    /// Returns the containers of a target that names its nodes itself, and may have others beside them.
    pub(crate) fn project(&self) -> Option<&compose::Project> {
        let Some(TargetSpec::Described(description)) = &self.target else { return None };
        Some(description.compose.as_ref()?.project())
    }

    /// Returns the admin commands of the target and of the suite.
    pub(crate) fn actions(&self) -> BTreeMap<String, Vec<String>> {
        self.database().actions().into_iter().chain(self.own_target().actions).collect()
    }

    /// Whether the target has `capability`.
    pub(crate) fn supports(&self, capability: Capability) -> bool {
        self.database().supports(capability)
    }

    /// Returns the target's name in messages.
    pub(crate) fn target_name(&self) -> String {
        self.database().name().to_owned()
    }

    /// Returns the build of the server that the suite selects with `program`, if any.
    pub fn program(&self) -> Option<&str> {
        let Some(TargetSpec::Described(description)) = &self.target else { return None };
        description.program.as_deref()
    }

    /// Whether the harness partitions nodes for its own purposes.
    pub(crate) fn needs_partitions(&self) -> bool {
        let target = self.database();
        let deployment = target.deployment();
        target.supports(Capability::Failover)
            || deployment.has_role_with_failover
            || deployment.isolated_reads.is_some()
    }

    /// Whether the files of the first start become durable when the cluster is ready.
    pub(crate) fn settles(&self) -> bool {
        self.settle.unwrap_or(true) && self.supports(Capability::FileOperations)
    }

    /// Whether a run must show that tombstones were removed.
    pub(crate) fn must_reap(&self) -> bool {
        self.reap_every.is_some() && self.supports(Capability::Keyspaces)
    }
}

impl Suite {
    /// Returns each set of nodes whose primary the harness appoints.
    pub(crate) fn failover_sets(&self) -> Vec<Vec<String>> {
        let own = self.cluster.supports(Capability::Failover).then(|| self.client_nodes());
        let mut roles = self.groups();
        roles.retain(|it| it.ready_made.is_some_and(|target| target.has_promote));
        own.into_iter().chain(roles.into_iter().map(|it| it.nodes)).collect()
    }
}

/// Returns the error message for a fault or key that needs a capability which the target lacks.
pub(crate) fn lacks(suite: &Suite, capability: Capability) -> String {
    let (needed, target) = (capability.description(), suite.cluster.target_name());
    format!("needs a target with {needed}, which {target} does not have")
}
