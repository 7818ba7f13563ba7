//! Unsets the optional keys of a parsed suite that equal their default, so that writing down a default changes nothing.
//! Otherwise it could: if `reap-every` is set at all, the run checks that tombstones get removed.

use std::time::Duration;

use settings::{Keyspace, Limits};

use super::{ClusterSpec, Suite, store_options};
use crate::targets::{DEFAULT_PORT, TargetSpec};

impl Suite {
    /// Unsets the keys that equal their default, except those that `unset_defaults_of_target` handles.
    pub(super) fn unset_defaults(&mut self) {
        self.expect_recovery.take_if(|is_expected| *is_expected);
        if let Some(recording_vm) = &mut self.record {
            recording_vm.memory_mb.take_if(|mb| *mb == vm::RecordOptions::default().memory_mb());
        }
        self.timeouts.unset_defaults(self.phases.quiesce); // `recovery` defaults to at least this time to converge.
        self.cluster.unset_store_defaults();
        let bundled_store = TargetSpec::Named(store_options::BUNDLED_STORE_NAME.into());
        self.cluster.target.take_if(|spec| *spec == bundled_store);
        // A target may inherit a port from a built-in target (`like`) or a Compose file. Then `port` must stay.
        if let Some(TargetSpec::Described(target)) = &mut self.cluster.target
            && target.like.is_none()
            && target.compose.is_none()
            && target.roles.iter().all(|role| role.like.is_none())
        {
            target.port.take_if(|port| *port == DEFAULT_PORT);
        }
    }
}

impl ClusterSpec {
    /// Unsets the keys whose default depends on the target. *Requires* a valid target.
    pub(super) fn unset_defaults_of_target(&mut self) {
        let default = self.target().info.tolerates_append_holes;
        self.append_holes.take_if(|value| *value == default);
    }

    fn unset_store_defaults(&mut self) {
        let limits = Limits::default();
        self.reap_every.take_if(|time| *time == Duration::from_millis(limits.reap_every_ms));
        self.gossip_every.take_if(|time| *time == Duration::from_millis(limits.gossip_every_ms));
        self.hint_age.take_if(|age| *age == Duration::from_millis(limits.hint_age_ms));
        self.hint_bytes.take_if(|bytes| *bytes == limits.hint_bytes);
        self.memtable_bytes.take_if(|bytes| *bytes == limits.memtable_bytes);
        let max_siblings = Keyspace::default().siblings_allowed();
        for keyspace in self.keyspaces.values_mut() {
            keyspace.max_siblings.take_if(|max| *max == max_siblings);
        }
    }
}
