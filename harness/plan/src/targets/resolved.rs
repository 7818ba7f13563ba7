//! Looks up a suite's *target* (the database under test) in the registry, and caches it together with its metadata.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context, Result};
use itertools::Itertools as _;

use super::inspection::Inspector;
use super::keyspaces::Keyspaces;
use super::{Capability, NodeGroup, Replicas, Target, TargetInfo, TargetSpec};
use crate::registry;
use crate::suite::{Suite, ValidationResult};

/// A target with its [`TargetInfo`] for one cluster. It dereferences to the target.
pub struct ResolvedTarget {
    /// The target's metadata. Every node group has a port, and there is at least one group.
    pub info: TargetInfo,
    target: Arc<dyn Target>,
}

impl ResolvedTarget {
    /// Gets the metadata of `target` for a cluster of `nodes`, and fills in defaults for its *node groups*: sets of
    /// nodes with the same role. If the target defines none, all nodes form one group.
    pub fn new(target: Arc<dyn Target>, nodes: &[String]) -> ResolvedTarget {
        let mut info = target.describe(nodes);
        if info.groups.is_empty() {
            info.groups.push(NodeGroup::new("", nodes));
        }
        for group in &mut info.groups {
            group.port.get_or_insert_with(|| info.ports[0]);
            // A group that receives no faults is only a supporting service, so clients do not connect to it.
            group.serves_clients &= group.receives_faults();
        }
        ResolvedTarget { info, target }
    }

    /// Whether the target has `capability`.
    pub fn supports(&self, capability: Capability) -> bool {
        match capability {
            Capability::Leader => self.leader().is_some(),
            Capability::Membership => self.membership().is_some(),
            Capability::Repair => self.replicas().and_then(Replicas::repairer).is_some(),
            Capability::Inspection => self.inspector().is_some(),
            Capability::Placement => self.keyspaces().is_some(),
            Capability::FileOperations => self.info.needs_sandbox,
            other => self.info.capabilities.contains(&other),
        }
    }

    /// Returns the interface that shows each replica's copy of a key, if the target has it.
    pub fn inspector(&self) -> Option<&dyn Inspector> {
        self.replicas()?.inspector()
    }

    /// Returns the interface that tells which nodes store a key. Only a target whose placement the suite sets has it.
    pub fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        self.replicas()?.keyspaces()
    }

    /// Returns [`ResolvedTarget::keyspaces`], or an error if the target has none.
    pub fn require_keyspaces(&self) -> Result<&dyn Keyspaces> {
        self.keyspaces().context("the target has no keyspaces")
    }

    /// Returns the replication factor of `keyspace`, or 0 if the harness cannot know it.
    pub fn replica_count(&self, suite: &Suite, keyspace: &str) -> usize {
        self.replicas()
            .map_or(suite.cluster.nodes, |replicas| replicas.replication_factor(suite, keyspace))
    }

    /// Returns an error if this machine lacks something that the target's clients need.
    pub fn check_prerequisites(&self) -> Result<()> {
        let environment = self.info.client_environment.as_ref();
        environment.map_or(Ok(()), |environment| environment.check_prerequisites())
    }

    /// Checks that the fault `restart` can upgrade `nodes` to another executable.
    pub fn validate_upgrade(&self, nodes: &[String]) -> Result<(), &'static str> {
        let groups =
            self.info.groups.iter().filter(|group| nodes.iter().any(|node| group.contains(node)));
        if !groups.clone().all(|group| group.can_replace_program) {
            return Err("needs a target that has a `program`, and starts it as `{{program}}`");
        }
        if !groups.map(|group| &group.program).all_equal() {
            return Err("would replace different programs; select one role with `nodes`");
        }
        Ok(())
    }
}

impl Deref for ResolvedTarget {
    type Target = dyn Target;

    fn deref(&self) -> &Self::Target {
        &*self.target
    }
}

/// Caches the target that a suite last resolved. All caches are equal, so this field of `Suite` does not affect `==`.
#[derive(Default)]
pub struct TargetCache(Mutex<Option<Arc<CacheEntry>>>);

struct CacheEntry {
    spec: Option<TargetSpec>,
    nodes: Vec<String>,
    target: Arc<ResolvedTarget>,
}

impl TargetCache {
    /// Returns the target that `spec` selects, for a cluster of `nodes`.
    pub(crate) fn resolve(
        &self,
        spec: Option<&TargetSpec>,
        nodes: Vec<String>,
    ) -> ValidationResult<Arc<ResolvedTarget>> {
        let cached = self.entry().filter(|it| it.spec.as_ref() == spec && it.nodes == nodes);
        if let Some(cached) = cached {
            return Ok(Arc::clone(&cached.target));
        }
        let target = Arc::new(ResolvedTarget::new(registry::resolve_target(spec)?, &nodes));
        let entry = CacheEntry { spec: spec.cloned(), nodes, target: Arc::clone(&target) };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(entry));
        Ok(target)
    }

    fn entry(&self) -> Option<Arc<CacheEntry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Clone for TargetCache {
    fn clone(&self) -> TargetCache {
        TargetCache(Mutex::new(self.entry()))
    }
}

impl PartialEq for TargetCache {
    fn eq(&self, _: &TargetCache) -> bool {
        true
    }
}

impl fmt::Debug for TargetCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}
