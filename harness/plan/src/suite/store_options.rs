//! The suite options of the bundled store (schism's own Dynamo-style database). Each is written as
//! `cluster.target.schism.KEY` or as `cluster.KEY`. Both forms end up in the fields of [`ClusterSpec`].

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use settings::{Keyspace, Sync};

use super::locate::locate;
use super::{
    ClusterSpec, NodesByLocation, PathSegment, Suite, ValidationError, ValidationResult,
    half_a_second, maybe_duration, yaml_path,
};
use crate::configuration::Weights;
use crate::references;
use crate::scale::Policy;
use crate::schema::values::{DurationText, NodeGroups, NodeWeights};
use crate::targets::{Capability, Description, TargetSpec};

/// The bundled store's name as a target.
pub const BUNDLED_STORE_NAME: &str = "schism";

/// Defines `StoreOptions`. Each `= default` is the value that the field of `ClusterSpec` has if the suite omits it.
macro_rules! store_options {
    ($($(#[$attribute:meta])* $field:ident: $type:ty = $default:expr,)*) => {
        /// The options of the bundled store.
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
        pub struct StoreOptions {
            $($(#[$attribute])* $field: Option<$type>,)*
        }

        const FIELDS: &[&str] = &[$(stringify!($field)),*];

        impl StoreOptions {
            /// Moves the options into `cluster`. Fails with the name of a field that `cluster` has already set.
            fn move_into(self, cluster: &mut ClusterSpec) -> Result<(), &'static str> {
                $(if let Some(value) = self.$field
                    && std::mem::replace(&mut cluster.$field, value.into()) != $default
                {
                    return Err(stringify!($field));
                })*
                Ok(())
            }
        }
    };
}

store_options! {
    /// Keyspaces by name, which is the prefix of a key before its first `:`. Required.
    keyspaces: BTreeMap<String, Keyspace> = BTreeMap::new(),
    /// When to fsync: `always` (the default), `never`, or at an interval such as `100ms`.
    #[schemars(extend("default" = "always"))]
    sync: Sync = Sync::default(),
    /// How long a coordinator waits for a quorum. Default: `500ms`.
    #[serde(with = "maybe_duration")]
    #[schemars(with = "DurationText", extend("default" = "500ms"))]
    timeout: Duration = half_a_second(),
    /// How often nodes remove tombstones: `1m` by default, and at least `10ms`. With another value,
    /// a run must show that some were removed.
    #[serde(with = "maybe_duration")]
    #[schemars(with = "DurationText", extend("default" = "1m"))]
    reap_every: Duration = None,
    /// The size at which a node flushes its memtable. Use about `4000` to exercise compaction. Default: 64 MiB.
    #[schemars(extend("default" = 67_108_864))]
    memtable_bytes: usize = None,
    /// The size of all hints that a node keeps. Default: 64 MiB.
    #[schemars(extend("default" = 67_108_864))]
    hint_bytes: usize = None,
    /// The age at which a node drops a hint. With sloppy quorums, a longer outage can lose acknowledged
    /// writes. Default: `3h`.
    #[serde(with = "maybe_duration")]
    #[schemars(with = "DurationText", extend("default" = "3h"))]
    hint_age: Duration = None,
    /// The interval between gossip rounds, from `10ms` to `250ms`. Default: `100ms`.
    #[serde(with = "maybe_duration")]
    #[schemars(with = "DurationText", extend("default" = "100ms"))]
    gossip_every: Duration = None,
    /// Each node's share of the ring, from 0 to 1000, as in `{ n1: 2 }`. Default: 1.
    #[schemars(with = "NodeWeights")]
    weights: Weights = Weights::new(),
    /// The nodes of each rack, as in `{ r1: [n1, n2], r2: [n3] }`.
    #[schemars(with = "NodeGroups")]
    racks: NodesByLocation = NodesByLocation::new(),
    /// How many nodes, the last ones, are not members at first. They can `join` later.
    #[schemars(extend("default" = 0))]
    spares: usize = 0,
    /// The policy by which spares join and members leave during the phase `faults`. It follows the
    /// measured load, so runs with one seed differ. The suite `elastic` is an example.
    scale: Policy = None,
}

/// Returns the keys of all options, as suites spell them.
pub fn keys() -> impl Iterator<Item = String> {
    FIELDS.iter().map(|field| field.replace('_', "-"))
}

/// Moves the options under `target.schism` into the fields of `cluster`.
pub(super) fn apply(cluster: &mut ClusterSpec) -> Result<(), String> {
    let Some(TargetSpec::Described(target)) = &mut cluster.target else { return Ok(()) };
    let Some(options) = target.schism.take() else { return Ok(()) };
    let name = target.like.get_or_insert_with(|| BUNDLED_STORE_NAME.to_owned());
    if name != BUNDLED_STORE_NAME {
        return Err(format!(
            "cluster.target is like {name}, but has the options of `{BUNDLED_STORE_NAME}`"
        ));
    }
    if **target == Description::like(BUNDLED_STORE_NAME) {
        cluster.target = None; // Nothing else was customized, and the bundled store is the default target.
    }
    options.move_into(cluster).map_err(|field| {
        let key = field.replace('_', "-");
        format!(
            "both cluster.{key} and cluster.target.{BUNDLED_STORE_NAME}.{key} are set; keep only the second"
        )
    })
}

/// Rejects an option `cluster.KEY` in the suite `text` if the target ignores it, or if the other form overrides it.
pub fn reject_ignored_options(text: &str, cluster: &ClusterSpec) -> ValidationResult {
    let target = cluster.target();
    let error = keys().find_map(|key| {
        let path = yaml_path!["cluster", key.as_str()];
        locate(text, path)?; // Skip the options that `text` does not set.
        // The harness itself applies `spares`, to any target whose members can change.
        let has_spares = key == "spares" && target.supports(Capability::Membership);
        let reason = if has_spares || cluster.applies_store_option(&key) {
            path_as_written(text, path)
                .map(|_| format!("cluster.target.{BUNDLED_STORE_NAME} sets it too"))?
        } else {
            format!("it is an option of the bundled store, not of {}", target.info.name)
        };
        Some(ValidationError::at(path, format!("would have no effect, because {reason}")))
    });
    error.map_or(Ok(()), |error| Err(error.help("remove it")))
}

/// Returns a suite as YAML. Omits the options that its target ignores, which would be rejected on reading.
pub fn to_yaml_without_ignored(suite: &Suite) -> serde_yaml::Result<String> {
    let text = references::to_yaml(suite)?;
    // Only these options are serialized even if they have their default.
    let mut ignored = vec!["sync", "timeout", "keyspaces"];
    ignored.retain(|key| !suite.cluster.applies_store_option(key));
    if ignored.is_empty() {
        return Ok(text);
    }
    let mut document: serde_yaml::Value = serde_yaml::from_str(&text)?;
    if let Some(cluster) = document["cluster"].as_mapping_mut() {
        cluster.retain(|key, _| !ignored.iter().any(|ignored| key == ignored));
    }
    serde_yaml::to_string(&document)
}

/// Converts the YAML path `cluster.KEY…` to `cluster.target.schism.KEY…`, if `text` uses that form.
pub(super) fn path_as_written(text: &str, path: &[PathSegment]) -> Option<Vec<PathSegment>> {
    let key = path.iter().position(|segment| *segment == "cluster".into())? + 1;
    keys().find(|option| path.get(key) == Some(&option.as_str().into()))?;
    let nested = [&path[..key], yaml_path!["target", BUNDLED_STORE_NAME], &path[key..]].concat();
    // If `target` is a scalar, `locate` returns its position for any path below it, so compare the two.
    let position = locate(text, nested.get(..key + 3)?)?;
    (Some(position) != locate(text, &nested[..=key])).then_some(nested)
}
