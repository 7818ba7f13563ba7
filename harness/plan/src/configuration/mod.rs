//! The replication settings of the bundled Dynamo-style store at one time of a run: the quorums of each keyspace (a key
//! prefix with its own N, R and W), and each node's weight, which is its share of the hash ring.
//!
//! A run starts with the configuration of its suite, and each [`Reconfiguration`] fault changes some fields. The active
//! configuration, found by [`active_at`], decides which nodes hold a key and how many copies a checker expects.
//!
//! ```text
//! Suite -initial-> Configuration -after(Reconfiguration)-> Configuration -after(…)-> …
//! ```
//!
//! *Invariant*: `Configuration::after` never returns a configuration that a node would reject at startup.

mod over_time;

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use settings::{Keyspace, Level};

pub use self::over_time::{active_at, at_end, sequence};
use crate::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, bail_at, require_known_nodes,
};

/// The largest weight that a node accepts.
pub const WEIGHT_MAX: u32 = 1_000;

/// The weight of each node. A node that is not listed has weight 1.
pub type Weights = BTreeMap<String, u32>;

/// New quorums of a keyspace. Absent fields keep their values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QuorumChange {
    /// Replicas of each key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub n: Option<usize>,
    /// Replies a read waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub r: Option<Level>,
    /// Acknowledgements a write waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub w: Option<Level>,
}

/// A change of every node's configuration, made while all of them are stopped.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reconfiguration {
    /// All nodes of the cluster, because all are stopped for the change.
    pub nodes: Vec<String>,
    /// New quorums by keyspace.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub keyspaces: BTreeMap<String, QuorumChange>,
    /// New weights by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub weights: Weights,
}

/// Shows the changed fields: `accounts n=3 r=2 w=2, n4 weight=1`.
impl fmt::Display for Reconfiguration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quorums = self.keyspaces.iter().map(|(name, &QuorumChange { n, r, w })| {
            let fields = [("n", n.map(Level::Count)), ("r", r), ("w", w)].into_iter();
            let changed = fields.filter_map(|(field, value)| Some(format!(" {field}={}", value?)));
            format!("{name}{}", changed.collect::<String>())
        });
        let weights = self.weights.iter().map(|(node, weight)| format!("{node} weight={weight}"));
        f.write_str(&quorums.chain(weights).collect::<Vec<_>>().join(", "))
    }
}

/// The configuration of all nodes at one time of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Configuration {
    /// The settings of each keyspace, by name.
    pub keyspaces: BTreeMap<String, Keyspace>,
    /// The weight of every node that is a member of the cluster.
    pub weights: Weights,
    /// Data centres and racks of the nodes.
    pub sites: BTreeMap<String, Site>,
    /// A node's ring positions are hashed from a seed string. A node that replaced a dead one maps to that one's seed.
    pub token_seeds: BTreeMap<String, String>,
}

/// The location of a node. A name is empty if the suite does not set it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Site {
    /// The name of its data centre.
    pub datacentre: String,
    /// The name of its rack.
    pub rack: String,
}

/// Why nodes would refuse a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("keyspace `{keyspace}`: {message}")]
pub struct InvalidConfiguration {
    pub(crate) keyspace: String,
    /// The invalid field: `n`, `r` or `w`.
    pub(crate) field: &'static str,
    pub(crate) message: String,
}

impl InvalidConfiguration {
    /// Converts this to a validation error. `keyspaces` is the YAML path of the map that holds the keyspace.
    pub fn into_validation_error(self, keyspaces: &[PathSegment]) -> ValidationError {
        let field = [self.keyspace.as_str().into(), self.field.into()];
        ValidationError::at(&[keyspaces, &field].concat(), self.message)
    }
}

impl Configuration {
    /// Returns the configuration that the members of `suite` are first started with.
    pub fn initial(suite: &Suite) -> Configuration {
        let members = suite.member_names().into_iter();
        let weights = members.map(|node| (node.clone(), suite.weight(&node))).collect();
        let (keyspaces, sites) = (suite.cluster.keyspaces.clone(), suite.sites());
        Configuration { keyspaces, weights, sites, token_seeds: BTreeMap::new() }
    }

    /// Returns the configuration after `change`, if nodes would accept it.
    pub fn after(&self, change: &Reconfiguration) -> Result<Configuration, InvalidConfiguration> {
        let mut next = self.clone();
        next.weights.extend(change.weights.clone());
        for (name, QuorumChange { n, r, w }) in &change.keyspaces {
            let Some(keyspace) = next.keyspaces.get_mut(name) else { continue };
            keyspace.n = n.unwrap_or(keyspace.n);
            keyspace.r = r.unwrap_or(keyspace.r);
            keyspace.w = w.unwrap_or(keyspace.w);
        }
        next.check().map(|()| next)
    }

    /// Returns an error for the first keyspace whose quorums are impossible.
    pub fn check(&self) -> Result<(), InvalidConfiguration> {
        // `n` applies per data centre. Passing `usize::MAX` as `n` counts all nodes that hold keys in each of them.
        let n_max = self.replicas_per_datacentre(usize::MAX).into_iter().max().unwrap_or(0);
        let has_centres = self.sites.values().any(|site| *site != Site::default());
        self.keyspaces.iter().try_for_each(|(name, &Keyspace { n, r, w, .. })| {
            let invalid = |field, message| {
                Err(InvalidConfiguration { keyspace: name.clone(), field, message })
            };
            if !(1..=n_max).contains(&n) {
                let scope = if has_centres { " in one data centre" } else { "" };
                let message = format!(
                    "n must be from 1 to the number of nodes that hold keys{scope} ({n_max}), not {n}"
                );
                return invalid("n", message);
            }
            let total = self.replicas_per_datacentre(n).iter().sum();
            let limit_name = if has_centres { "the replicas in all data centres" } else { "n" };
            for (field, value) in [("r", r), ("w", w)] {
                if value.of(total).is_none() {
                    return invalid(field, format!("{field} must be from 1 to {limit_name} ({total}), not {value}"));
                }
            }
            Ok(())
        })
    }

    /// Returns how many replicas a key has in each data centre, in a keyspace with this `n`.
    pub fn replicas_per_datacentre(&self, n: usize) -> Vec<usize> {
        self.key_holders_by_datacentre().values().map(|nodes| nodes.len().min(n)).collect()
    }

    /// Returns the nodes with a weight above 0, by data centre.
    pub(crate) fn key_holders_by_datacentre(&self) -> BTreeMap<&str, Vec<&String>> {
        let mut centres = BTreeMap::<_, Vec<_>>::new();
        for (node, _) in self.weights.iter().filter(|(_, weight)| **weight > 0) {
            let centre = self.sites.get(node).map_or("", |site| &site.datacentre);
            centres.entry(centre).or_default().push(node);
        }
        centres
    }

    /// Whether all copies of an acknowledged write to `keyspace` may be on these `nodes`.
    pub fn may_hold_all_copies(&self, keyspace: &str, nodes: &[String]) -> bool {
        let Some(&Keyspace { n, w, .. }) = self.keyspaces.get(keyspace) else {
            return false;
        };
        let copies = self.key_holders_by_datacentre().into_values().map(|centre| {
            let selected_count = centre.iter().filter(|node| nodes.contains(node)).count();
            (selected_count.min(n), centre.len().min(n))
        });
        settings::may_hold_all_copies(w, &copies.collect::<Vec<_>>())
    }

    /// Returns `suite` with this configuration as its initial one.
    pub fn applied_to(self, suite: &Suite) -> Suite {
        let mut suite = suite.clone();
        suite.cluster.keyspaces = self.keyspaces;
        suite.cluster.weights = self.weights;
        suite
    }
}

/// Rejects weights of unknown nodes, and weights above [`WEIGHT_MAX`]. `path` is the YAML path for errors.
pub fn validate_weights(
    suite: &Suite,
    weights: &Weights,
    path: &[PathSegment],
) -> ValidationResult {
    for (node, &weight) in weights {
        let path = [path, &[node.as_str().into()]].concat();
        require_known_nodes(suite, std::slice::from_ref(node), &path)
            .map_err(|error| error.truncated_to(&path))?;
        if weight > WEIGHT_MAX {
            bail_at!(&path, "a weight must be from 0 to {WEIGHT_MAX}, not {weight}");
        }
    }
    Ok(())
}
