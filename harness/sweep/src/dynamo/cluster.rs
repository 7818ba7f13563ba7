//! Builds the cluster on which `schism sweep dynamo` compares quorum sizes. N is the number of replicas per key.
//! The *subject* is the database to measure: a built-in target, or a user's suite file. We start from its suite, and
//! apply the command's options, which `DynamoOptions` holds.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use itertools::Itertools as _;
use plan::impairment::Impairment;
use plan::registry;
use plan::suite::variables::VariableValues;
use plan::suite::{Suite, spread_replicas};
use plan::targets::{BuiltInTarget, Description, TargetSpec};
use results::sweep::dynamo::Datacentre;

use super::{DynamoOptions, SweepSubject};

const DEFAULT_REPLICAS: u8 = 3;
const REPLICAS_MAX: usize = 15;
const DEFAULT_DELAY: Duration = Duration::from_millis(5);
const DEFAULT_WAN_DELAY: Duration = Duration::from_millis(30);
/// Measurements skip a short margin at the end of each fault. These limits keep a round trip within that margin.
const MEAN_DELAY_MAX: Duration = Duration::from_millis(50);
const WAN_DELAY_MAX: Duration = Duration::from_millis(100);
const DATACENTRE_NAMES: [&str; 4] = ["east", "west", "north", "south"];

/// The cluster to measure, as a suite. The caller replaces the suite's workloads and faults with its own.
#[derive(Debug)]
pub(super) struct SweepCluster {
    pub(super) suite: Suite,
    /// The number of replicas of a key in each data centre. The sum is N.
    pub(super) replicas: Vec<u8>,
}

impl DynamoOptions {
    /// Builds the cluster from the subject's suite, whose variables are set to `values`.
    pub(super) fn cluster(
        &self,
        subject: &SweepSubject,
        mut values: VariableValues,
    ) -> Result<SweepCluster> {
        // N comes from the first of these that is given: `-n`, the sum of the replica counts in `--datacentres`, and
        // the suite's variable `n`. Without any, a built-in target gets the default, and a user's suite keeps its own.
        let datacentre_sum: u8 = self.datacentres.iter().sum();
        let requested_n = self.n.or((datacentre_sum > 0).then_some(datacentre_sum));
        let n_variable = subject.variables()?.remove("n");
        let variable_override = requested_n.filter(|_| n_variable.is_some());
        values.extend(variable_override.map(|n| ("n".to_owned(), n.to_string())));
        let mut suite = subject.parse(&values)?;
        let sets_n_per_keyspace = suite.cluster.uses_keyspaces();
        let suite_n = n_variable.and_then(|text| text.parse().ok());
        let n_or_default =
            requested_n.or(suite_n).or((!subject.is_user_suite).then_some(DEFAULT_REPLICAS));
        self.place_nodes(&mut suite, subject, n_or_default.unwrap_or(DEFAULT_REPLICAS))?;
        self.impair_links(&mut suite)?;
        let datacentres = suite.cluster.datacentres.clone();
        let nodes = suite.client_nodes().len();
        // Some targets, such as the bundled store, set `n` per keyspace. Each data centre then holds up to `n`
        // replicas. Other targets spread `n` replicas over all data centres.
        let (configured_n, by_datacentre) = if sets_n_per_keyspace {
            let first_n = suite.cluster.keyspaces.values().next().map(|keyspace| keyspace.n);
            let n = n_or_default.map(usize::from).or(first_n).unwrap_or(DEFAULT_REPLICAS.into());
            (n, datacentres.values().map(|nodes| nodes.len().min(n)).collect_vec())
        } else {
            let n = set_replicas(&mut suite, n_or_default.map(usize::from))?;
            (n, spread_replicas(&datacentres, n).into_values().collect_vec())
        };
        let replicas = if by_datacentre.len() > 1 { by_datacentre } else { vec![configured_n] };
        let n: usize = replicas.iter().sum();
        ensure!(nodes >= n, "--nodes is at least N, which is {n}");
        ensure!((2..=REPLICAS_MAX).contains(&n), "N must be from 2 to {REPLICAS_MAX}, not {n}");
        ensure!(!replicas.contains(&0), "every data centre needs a replica, but N is {n}");
        ensure!(
            replicas.len() > 1 || nodes % 2 == 1,
            "--nodes must be odd, so that a partition has a majority"
        );
        Ok(SweepCluster { suite, replicas: replicas.into_iter().map(|it| it as u8).collect() })
    }

    fn place_nodes(&self, suite: &mut Suite, subject: &SweepSubject, n: u8) -> Result<()> {
        if !self.datacentres.is_empty() {
            ensure!(
                (2..=DATACENTRE_NAMES.len()).contains(&self.datacentres.len()),
                "--datacentres takes the replicas of two to four data centres, such as 3,2"
            );
            let mut nodes = (1..).map(|number| format!("n{number}"));
            let sites = DATACENTRE_NAMES.iter().zip(&self.datacentres).map(|(name, count)| {
                ((*name).to_owned(), nodes.by_ref().take((*count).into()).collect())
            });
            suite.cluster.datacentres = sites.collect();
            suite.cluster.nodes = n.into();
        } else if let Some(nodes) = self.nodes {
            suite.cluster.nodes = nodes.into();
        } else if !subject.is_user_suite {
            // Nodes that are cheap to start get a cluster of 5 or 7. Others get only N, rounded up to an odd number.
            let is_lightweight = suite.cluster.target().info.is_lightweight;
            let lightweight_nodes = if n < 5 { 5 } else { 7 };
            suite.cluster.nodes =
                usize::from(if is_lightweight { lightweight_nodes } else { n | 1 });
        }
        Ok(())
    }

    fn impair_links(&self, suite: &mut Suite) -> Result<()> {
        let cluster = &mut suite.cluster;
        // A link has a fixed `delay`, plus a random one whose mean is `tail`.
        let default_lan =
            Impairment { delay: DEFAULT_DELAY, tail: DEFAULT_DELAY, ..Impairment::default() };
        let lan = cluster.lan.get_or_insert(default_lan);
        lan.delay = self.delay.unwrap_or(lan.delay);
        lan.tail = self.tail.unwrap_or(lan.tail);
        lan.tail_shape = self.tail_shape.or(lan.tail_shape); // The Pareto shape of the random delay.
        ensure!(!lan.delay.is_zero(), "--delay must be above zero");
        ensure!(
            lan.delay.saturating_add(lan.tail) <= MEAN_DELAY_MAX,
            "--delay and --tail add up to at most {MEAN_DELAY_MAX:?}"
        );
        if let Err(error) = lan.validate() {
            bail!("--{} {}", error.part, error.why); // `part` names the invalid parameter.
        }
        if cluster.datacentres.len() < 2 {
            ensure!(self.wan.is_none(), "--wan needs --datacentres, or a suite that has several");
            return Ok(());
        }
        let wan = cluster
            .wan
            .get_or_insert(Impairment { delay: DEFAULT_WAN_DELAY, ..Impairment::default() });
        wan.delay = self.wan.unwrap_or(wan.delay);
        ensure!(
            wan.delay.saturating_add(wan.tail) <= WAN_DELAY_MAX,
            "--wan is at most {WAN_DELAY_MAX:?}"
        );
        Ok(())
    }
}

/// Sets an external target's replicas per key to `requested`, if its templates use `{{replicas}}`. Returns the
/// resulting N. An N above the node count is returned unchanged, so that the caller reports the lack of nodes.
fn set_replicas(suite: &mut Suite, requested: Option<usize>) -> Result<usize> {
    let spec = suite.cluster.target_overrides();
    let base =
        spec.like.as_deref().and_then(registry::find_ready_made).map(BuiltInTarget::description);
    let templates = serde_json::to_string(&spec.merged_over(base.unwrap_or_default()))?;
    let usage = regex_lite::Regex::new(r"\{[{%][^}]*\breplicas").expect("the pattern is valid");
    if requested.is_some() && usage.is_match(&templates) {
        let target = Description { replicas: requested, ..spec };
        suite.cluster.target = Some(TargetSpec::Described(Box::new(target)));
    }
    let replicas = suite.cluster.target().replica_count(suite, /* keyspace */ "");
    match requested {
        Some(requested) if requested > suite.cluster.nodes => Ok(requested),
        Some(requested) if requested != replicas => bail!(
            "N is to be {requested}, but the target holds each key on {replicas} nodes. Pass `{{{{replicas}}}}` \
             to the servers, or use the variable `n` for them and as the target's `replicas`"
        ),
        _ => Ok(replicas),
    }
}

impl SweepCluster {
    pub(super) fn n(&self) -> u8 {
        self.replicas.iter().sum()
    }

    /// Returns the mean delay within a data centre.
    pub(super) fn lan_delay(&self) -> Duration {
        self.suite.cluster.lan.map_or_default(|lan| lan.delay + lan.tail)
    }

    /// Returns the additional mean delay between data centres.
    pub(super) fn wan_delay(&self) -> Option<Duration> {
        self.suite.cluster.wan.map(|wan| wan.delay + wan.tail)
    }

    pub(super) fn datacentres(&self) -> Vec<Datacentre> {
        let sites = self.suite.cluster.datacentres.iter().zip(&self.replicas);
        let several = sites.filter(|_| self.replicas.len() > 1).map(|((name, nodes), replicas)| {
            let mut datacentre = Datacentre::default();
            datacentre.name.clone_from(name);
            datacentre.nodes.clone_from(nodes);
            datacentre.replicas = *replicas;
            datacentre
        });
        several.collect()
    }
}
