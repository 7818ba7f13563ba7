//! Implements `Keyspaces` for the bundled store: computes which nodes replicate a key on the consistent-hash ring, and
//! reads and edits the nodes' configuration files. A keyspace is a key prefix with its own replication settings.

mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use plan::configuration::Configuration;
use plan::scale::LoadSurvey;
use plan::targets::NodeContext;
use plan::targets::keyspaces::{CONFIG_FILE, ConfigEdit, Keyspaces};
use plan::{Plan, configuration};
use resp::ConnectOptions;
use store::Keyspace;
use store::cluster::ring::{NodeId, Ring, Site, Token};
use workloads::BoxFuture;

use crate::scale::survey;
use crate::{BundledStore, config, control};

impl Keyspaces for BundledStore {
    fn describe_settings(&self, plan: &Plan) -> BTreeMap<String, String> {
        summary::describe_keyspaces(plan)
    }

    fn primaries(&self, configuration: &Configuration, key: &str) -> Vec<String> {
        let keyspace = key.split_once(':').and_then(|(name, _)| configuration.keyspaces.get(name));
        let n = keyspace.map_or_else(|| Keyspace::default().n, |keyspace| keyspace.n);
        let preference_list = ring(configuration).preference(Token::of(key.as_bytes()), n);
        preference_list.primaries.iter().map(ToString::to_string).collect()
    }

    fn configuration(&self, node: &NodeContext) -> Result<Configuration> {
        let store::Config { keyspaces, members, .. } = read_config(node)?;
        let site = |member: &store::Member| {
            let (datacentre, rack) = (member.datacentre.clone(), member.rack.clone());
            (member.node.clone(), configuration::Site { datacentre, rack })
        };
        let sites = members.iter().map(site).collect();
        let seed = |member: &store::Member| Some((member.node.clone(), member.token_seed.clone()?));
        let seeds = members.iter().filter_map(seed).collect();
        let weights = members.into_iter().map(|member| (member.node, member.weight)).collect();
        Ok(Configuration { keyspaces, weights, sites, token_seeds: seeds })
    }

    fn edit_config(&self, node: &NodeContext, edit: ConfigEdit<'_>) -> Result<String> {
        let mut file = read_config(node)?;
        match edit {
            ConfigEdit::Apply(Configuration { keyspaces, weights, .. }) => {
                file.keyspaces.clone_from(keyspaces);
                for member in &mut file.members {
                    member.weight = weights.get(&member.node).copied().unwrap_or(member.weight);
                }
            }
            ConfigEdit::Join { replaces } => {
                (file.join, file.replaces) = (true, replaces.map(str::to_owned));
            }
            ConfigEdit::Members(view, suite) => {
                let members = node.nodes.iter().filter_map(|peer| {
                    let member = view.members.get(&peer.name)?;
                    let (weight, token_seed) =
                        (member.weight.unwrap_or(1), member.token_seed.clone());
                    Some(store::Member { weight, token_seed, ..config::member_entry(suite, peer) })
                });
                (file.members, file.join, file.replaces) = (members.collect(), false, None);
            }
        }
        serde_yaml::to_string(&file).context("failed to write a node's configuration as YAML")
    }

    fn survey_load(&self, nodes: Vec<SocketAddr>) -> BoxFuture<'static, LoadSurvey> {
        Box::pin(async {
            let nodes = nodes.into_iter().map(Into::into).collect();
            let result = survey::collect(&nodes, &ConnectOptions::default()).await;
            result.map_or_default(|(_, survey)| survey)
        })
    }
}

/// Reads the configuration file of `node`. Edits of that file take effect when the node next starts.
pub(crate) fn read_config(node: &NodeContext) -> Result<store::Config> {
    let path = node.local_directory.join(CONFIG_FILE);
    let text = std::fs::read_to_string(&path)
        .with_context(|| format!("failed to read {}", path.display()))?;
    yaml::parse(&text).with_context(|| format!("failed to parse {}", path.display()))
}

/// Builds the ring from each node's weight, site (data centre and rack) and the seed of its tokens (ring positions).
fn ring(Configuration { weights, sites, token_seeds, .. }: &Configuration) -> Ring {
    let id = |node: &str| NodeId::new(node).expect("nodes are named n1, n2, …");
    let sites = sites.iter().map(|(node, site)| {
        (id(node), Site { datacentre: site.datacentre.clone(), rack: site.rack.clone() })
    });
    let seeds = token_seeds.iter().map(|(node, seed)| (id(node), seed.clone())).collect();
    let weights = weights.iter().map(|(node, weight)| (id(node), *weight));
    Ring::with_seeds(weights, sites.collect(), &seeds)
}

/// Returns the replica sets (groups of nodes that store the same keys) of `node`, such as `accounts/n1,n2,n3`.
pub fn replica_sets(configuration: &Configuration, node: &str) -> BTreeSet<String> {
    let ring = ring(configuration);
    let sets = configuration.keyspaces.iter().flat_map(|(name, keyspace)| {
        let sets = ring.replica_sets(keyspace.n).into_iter();
        let own = sets.filter(|set| set.nodes().iter().any(|member| member.as_str() == node));
        own.map(move |set| format!("{name}/{set}"))
    });
    sets.collect()
}

/// Whether `node` has adopted `configuration`. The node reports one Merkle root for each of its replica sets, so this
/// compares the reported sets with those that `configuration` implies.
pub(crate) async fn has_adopted(
    configuration: &Configuration,
    node: &str,
    address: SocketAddr,
) -> Result<bool> {
    let roots = control::merkle_roots(address, Duration::from_millis(250)).await?;
    let is_suite_keyspace = |set: &String| {
        set.split_once('/').is_some_and(|(name, _)| configuration.keyspaces.contains_key(name))
    };
    let reported: BTreeSet<_> =
        roots.into_iter().map(|(set, _)| set).filter(is_suite_keyspace).collect();
    Ok(reported == replica_sets(configuration, node))
}
