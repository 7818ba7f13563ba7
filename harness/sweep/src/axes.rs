//! A *sweep* compares configurations of the *bundled store* (schism's own database), or of an external `--target`. This
//! module turns options such as `--r 1,2 --w 2,3` into a `Table` with a row for each combination.

use anyhow::{Context, Result, ensure};
use clap::{Args, value_parser};
use itertools::{Itertools as _, iproduct};
use plan::words::parse_variant;
use serde_json::{Value, json};
use settings::{Policy, Quorum};
use workloads::Protocol;

use super::table::{Row, Table};

/// How long the bundled store tries to reach a quorum. It is shorter than the time that a client waits for a reply.
const QUORUM_TIMEOUT: &str = "200ms";
const CLIENT_TIMEOUT_MS: u32 = 250;
/// The default operations per second. External targets get fewer, because their clients use more CPU time.
const STORE_RATE: u32 = 1000;
const EXTERNAL_RATE: u32 = 500;

/// The settings to combine.
#[derive(Debug, Args)]
#[command(next_help_heading = "Configurations (lists are separated by commas)")]
pub struct Axes {
    /// Replicas of each key
    #[arg(short, long, value_delimiter = ',', default_value = "3", value_parser = value_parser!(u8).range(1..))]
    n: Vec<u8>,
    /// Replies that a read waits for [default: 1 to N]
    #[arg(short, long, value_delimiter = ',', value_parser = value_parser!(u8).range(1..))]
    r: Vec<u8>,
    /// Acknowledgements that a write waits for [default: 1 to N]
    #[arg(short, long, value_delimiter = ',', value_parser = value_parser!(u8).range(1..))]
    w: Vec<u8>,
    /// Quorum type: strict, sloppy
    #[arg(long, value_delimiter = ',', default_value = "strict", value_parser = parse_variant::<Quorum>)]
    quorum: Vec<Quorum>,
    /// Conflict resolution: register, lww, siblings, consensus (only strict majorities)
    #[arg(long, value_delimiter = ',', default_value = "register", value_parser = parse_variant::<Policy>)]
    policy: Vec<Policy>,
    /// When a write is durable: always, never, or an interval such as 100ms
    #[arg(long, value_delimiter = ',', default_value = "always")]
    sync: Vec<settings::Sync>,
    /// An external target instead of the bundled store; see `schism targets`
    #[arg(long, conflicts_with_all = ["n", "r", "w", "quorum", "policy", "sync"])]
    target: Option<String>,
    /// Clients of the --target, such as etcd,etcd-serializable
    #[arg(long, value_delimiter = ',', requires = "target", value_parser = parse_variant::<Protocol>)]
    client: Vec<Protocol>,
    /// Nodes of the cluster [default: 5; with --target 3, for redis-cluster 6]
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u8).range(1..))]
    nodes: Option<u8>,
    /// Operations per second, half of them reads [default: 1000; with --target 500]
    #[arg(long, value_parser = value_parser!(u32).range(1..=30_000))]
    rate: Option<u32>,
}

impl Axes {
    /// Returns a table with a row for each combination. Combinations in which R or W exceeds N are left out.
    pub fn table(&self) -> Result<Table> {
        let rows = match &self.target {
            Some(target) => self.target_rows(target)?,
            None => self.store_rows()?,
        };
        let parse_row = |(name, row): (String, Value)| {
            Ok((name, serde_yaml::from_str::<Row>(&row.to_string())?))
        };
        let rows = rows.into_iter().map(parse_row).collect::<Result<_>>();
        rows.map(Table::from_rows).context("failed to combine the settings")
    }

    fn store_rows(&self) -> Result<Vec<(String, Value)>> {
        let max_n = self.n.iter().copied().max().unwrap_or(1);
        for (name, levels) in [("--r", &self.r), ("--w", &self.w)] {
            ensure!(levels.iter().all(|it| *it <= max_n), "{name} is at most N, which is {max_n}");
        }
        let [r, w] = [&self.r, &self.w].map(|requested| {
            if requested.is_empty() { (1..=max_n).collect() } else { requested.clone() }
        });
        let (nodes, rate) = (self.nodes.unwrap_or(max_n.max(5)), self.rate.unwrap_or(STORE_RATE));
        let combinations = iproduct!(&self.policy, &self.sync, &self.quorum, &self.n, &r, &w);
        let valid = combinations.filter(|&(policy, _, quorum, n, r, w)| {
            let is_strict_majority = *quorum == Quorum::Strict && [*r, *w] == [n / 2 + 1; 2];
            *policy != Policy::Consensus || is_strict_majority
        });
        let rows = valid.filter(|(.., n, r, w)| r.max(w) <= n).map(|(policy, sync, quorum, n, r, w)| {
            let name = [
                Some(format!("N={n} R={r} W={w} {quorum}")),
                (self.policy.len() > 1).then(|| policy.to_string()),
                (self.sync.len() > 1).then(|| format!("sync={sync}")),
            ];
            let workload_name = if *policy == Policy::Siblings { "set" } else { "register" };
            let keyspace = json!({ "policy": policy, "n": n, "r": r, "w": w, "quorum": quorum });
            let row = json!({
                "about": format!("{nodes} nodes, policy {policy}, sync {sync}, {rate} operations per second."),
                "cluster": {
                    "nodes": nodes, "sync": sync, "timeout": QUORUM_TIMEOUT, "keyspaces": { workload_name: keyspace },
                },
                "workloads": [workload(workload_name, rate, nodes, "per-node")],
            });
            (name.into_iter().flatten().join(" "), row)
        });
        let rows: Vec<_> = rows.collect();
        ensure!(
            !rows.is_empty(),
            "policy consensus needs strict quorums with majorities as R and W"
        );
        Ok(rows)
    }

    fn target_rows(&self, target: &str) -> Result<Vec<(String, Value)>> {
        // Redis Cluster needs three primaries, each with a replica.
        let default_nodes = if target == "redis-cluster" { 6 } else { 3 };
        let (nodes, rate) =
            (self.nodes.unwrap_or(default_nodes), self.rate.unwrap_or(EXTERNAL_RATE));
        let mut clients: Vec<Value> = self.client.iter().map(|client| json!(client)).collect();
        if clients.is_empty() {
            // Null selects the target's default client, which is named after the target.
            clients.push(Value::Null);
        }
        let rows = clients.into_iter().map(|client| {
            let name = client.as_str().unwrap_or(target).to_owned();
            ensure!(name.starts_with(target), "--client {name} is not a client of {target}");
            let protocol = parse_variant::<Protocol>(&name).unwrap_or_default();
            let workload_name = if protocol == Protocol::Nats { "set" } else { "register" };
            let placement = if protocol.needs_primary() { "any" } else { "per-node" };
            let row = json!({
                "about": format!("{nodes} nodes of {target}, {rate} operations per second."),
                "cluster": { "nodes": nodes, "target": { "like": target, "client": client } },
                "workloads": [workload(workload_name, rate, nodes, placement)],
            });
            Ok((name, row))
        });
        rows.collect()
    }
}

/// Returns a row's workload. It has a client for each operation that can be in flight, so that timeouts delay no other
/// operation. It has many keys, because a key's availability depends on where its replicas are.
fn workload(name: &str, rate: u32, nodes: u8, client_placement: &str) -> Value {
    json!({
        "workload": { name: { "keys": 24, "ops-per-key": 20, "read-ratio": 0.5 } },
        "clients": (rate * CLIENT_TIMEOUT_MS).div_ceil(1000).next_multiple_of(nodes.into()),
        "placement": client_placement,
        "rate": rate,
        "timeout": format!("{CLIENT_TIMEOUT_MS}ms"),
    })
}
