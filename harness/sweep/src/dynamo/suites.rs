//! The suites of the built-in table: one for freshness, one for each quorum type and fault, and one for carts.
//! If variables set R and W, each setting has these suites.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use plan::suite::{Load, Suite, Timeouts, validate};
use results::sweep::Expected;
use results::sweep::dynamo::{Experiment, Keyspace, Setup};
use serde_json::{Value, json};
use serde_yaml::with::singleton_map_recursive;
use workloads::WorkloadSpec;

use super::{Experiments, QuorumControl};
use crate::faults::Column;
use crate::grid::heading;
use crate::prediction::Prediction;
use crate::{Fault, Faults, Grid};

/// The freshness probes run this many times as long as a fault of the bundled store, or of another target.
const PROBING_FACTOR: u32 = 8;
const PROBING_FACTOR_OF_TARGETS: u32 = 5;
/// Operations per second on one cart.
const CART_RATE: u32 = 10;
/// `lww` is not linearizable at any R and W, so that is not checked.
const REGISTER_CHECKERS: [&str; 3] = ["stale-reads", "lost-writes", "convergence"];
/// Virtual machines compile their code in this time.
const WARM_UP_OF_TARGETS: Duration = Duration::from_secs(8);
const QUIESCE: Duration = Duration::from_secs(30);

/// The keyspaces that share a cluster.
struct Row {
    name: String,
    keyspaces: Vec<Keyspace>,
}

impl Experiments<'_> {
    pub(super) fn grid(&self, setup: &Setup) -> Result<Grid> {
        let detection = self.quorums.failure_detection.unwrap_or_default();
        let mut grid = Grid { detection, ..Grid::default() };
        let mut clusters: Vec<(String, Suite)> = Vec::new();
        for row in self.rows(&setup.keyspaces) {
            let first = row.keyspaces[0];
            let suite = self.base_suite(first)?;
            if self.control == QuorumControl::Variables {
                let equal = clusters.iter().find(|it| it.1.cluster == suite.cluster);
                let other = equal.map_or(first.sizes(), |it| it.0.clone());
                ensure!(
                    other == first.sizes(),
                    "{other} and {} give the same cluster; select its settings with --r and --w",
                    first.sizes()
                );
                clusters.push((other, suite.clone()));
            }
            for (name, column) in self.columns(first, setup)? {
                let fault = column.ready_made.expect("the column is ready-made");
                let about = column.about.clone();
                let mut suite = self.build_suite(suite.clone(), &row, column, setup)?;
                suite.suite = grid.next_name(&row.name, &name);
                validate(&suite).map_err(|it| anyhow!("the options give no valid suite: {it}"))?;
                let cell = grid.push(&heading(&row.name, ""), &heading(&name, &about), suite);
                if !self.is_lightweight() {
                    // Before a fault, the second half is the baseline.
                    cell.warm_up =
                        cell.suite.phases.warm_up / if fault == Fault::None { 1 } else { 2 };
                }
                if self.has_keyspaces() && setup.datacentres.is_empty() {
                    cell.ready_made = Some(fault);
                } else {
                    let predictions = row.keyspaces.iter().flat_map(|it| predict(setup, *it));
                    cell.predictions = predictions.collect();
                }
            }
        }
        Ok(grid)
    }

    fn rows(&self, keyspaces: &[Keyspace]) -> Vec<Row> {
        let name = |it: &Keyspace| {
            let experiment = match it.experiment {
                Experiment::Freshness => "freshness",
                Experiment::Availability => it.quorum(),
                _ => "carts",
            };
            let is_own_row = self.control == QuorumControl::Variables;
            if is_own_row { format!("{experiment} {}", it.sizes()) } else { experiment.to_owned() }
        };
        let rows =
            keyspaces.iter().sorted_by_key(|it| it.is_cart()).map(name).unique().map(|row| Row {
                keyspaces: keyspaces.iter().copied().filter(|it| name(it) == row).collect(),
                name: row,
            });
        rows.collect()
    }

    /// Returns the subject's suite, with the quorums of `keyspace` if its variables set them.
    fn base_suite(&self, keyspace: Keyspace) -> Result<Suite> {
        if self.control != QuorumControl::Variables {
            return Ok(self.cluster.suite.clone());
        }
        let levels = keyspace.levels().map(|it| it.to_string());
        let values: VariableValues =
            ["r", "w"].map(str::to_owned).into_iter().zip(levels).collect();
        let cluster = self.options.cluster(self.subject, values);
        let cluster = cluster.map_err(|it| anyhow!("with {}: {it}", keyspace.sizes()))?;
        ensure!(cluster.replicas == self.cluster.replicas, "N must not depend on `r` or `w`");
        Ok(cluster.suite)
    }

    /// Returns the faults of the experiment of `keyspace`, by name.
    fn columns(&self, keyspace: Keyspace, setup: &Setup) -> Result<Vec<(String, Column)>> {
        let factor = if self.is_lightweight() { PROBING_FACTOR } else { PROBING_FACTOR_OF_TARGETS };
        let (kinds, lasting) = match keyspace.experiment {
            Experiment::Freshness => (vec![Fault::None], self.fault_duration() * factor),
            Experiment::Availability => (self.options.fault.clone(), self.fault_duration()),
            _ => (self.options.fault[..1].to_vec(), self.fault_duration()),
        };
        let faults = Faults { kinds, lasting: Some(lasting) };
        let mut columns = Vec::new();
        for (name, column) in faults.columns(&[], &[])? {
            let with = |kind: &str, mut options: Value, about: &str| -> Result<Column> {
                options["at"] = json!("0s");
                options["lasting"] = json!(in_milliseconds(lasting));
                let faults = singleton_map_recursive::deserialize(json!([{ kind: options }]))?;
                Ok(Column { about: format!("{about}, for {lasting:?}."), faults, ..column.clone() })
            };
            let sites = &setup.datacentres;
            match column.ready_made {
                Some(Fault::Partition) if !sites.is_empty() => {
                    let groups =
                        json!({ "groups": sites.iter().map(|it| &it.nodes).collect_vec() });
                    columns
                        .push((name, with("partition", groups, "No data centre reaches another")?));
                }
                Some(Fault::Kill) if !sites.is_empty() => {
                    for site in sites {
                        let nodes = json!({ "nodes": site.nodes, "at-once": "all" });
                        let column = with("kill", nodes, "All its nodes are killed")?;
                        columns.push((format!("{} is down", site.name), column));
                    }
                }
                _ => columns.push((name, column)),
            }
        }
        // Carts are compared under one fault, in which a majority remains.
        if keyspace.is_cart() {
            columns.drain(..columns.len() - 1);
        }
        Ok(columns)
    }

    /// Replaces the workloads, phases and faults of `suite`.
    fn build_suite(
        &self,
        mut suite: Suite,
        row: &Row,
        column: Column,
        setup: &Setup,
    ) -> Result<Suite> {
        let fault = column.ready_made.expect("the column is ready-made");
        if fault == Fault::None && setup.probed_nodes.is_none() && setup.nodes > setup.n {
            suite.cluster.nodes = setup.n.into();
        }
        suite.phases.warm_up = if self.has_keyspaces() {
            self.add_keyspaces(&mut suite, &row.keyspaces, fault)?;
            // Some carts must be finished before the fault.
            Duration::from_millis(if row.keyspaces[0].is_cart() { 3000 } else { 1500 })
        } else {
            WARM_UP_OF_TARGETS.max(suite.phases.warm_up)
        };
        let nodes = suite.client_nodes().len() as u32;
        let loads = row.keyspaces.iter().map(|&it| self.load(it, fault, nodes, setup));
        suite.workloads =
            singleton_map_recursive::deserialize::<Vec<Load>, _>(loads.collect::<Value>())
                .context("failed to combine the options")?;
        suite.phases.faults = column.phases.faults;
        // Replicas cannot be seen to converge while clients write.
        suite.phases.recovery = Duration::ZERO;
        suite.phases.quiesce = suite.phases.quiesce.max(QUIESCE);
        Ok(Suite {
            faults: column.faults,
            swarm: false,
            found_by: None,
            known_failures: Vec::new(),
            waive: Vec::new(),
            explore_workloads: Vec::new(),
            ..suite
        })
    }

    fn add_keyspaces(&self, suite: &mut Suite, keyspaces: &[Keyspace], fault: Fault) -> Result<()> {
        let n = self.cluster.replicas.iter().max();
        let settings = keyspaces.iter().map(|it| {
            let [r, w] = it.levels();
            let (policy, quorum) = (it.policy(), it.quorum());
            (it.name(), json!({ "policy": policy, "n": n, "r": r, "w": w, "quorum": quorum }))
        });
        suite.cluster.keyspaces = serde_json::from_value(settings.collect())?;
        suite.cluster.timeout = self.timeout(fault);
        if !self.subject.is_suite {
            suite.timeouts = Timeouts::default();
        }
        // A new node serves only after one request timeout, and after round trips for each keyspace.
        suite.timeouts.startup.get_or_insert(Duration::from_mins(2));
        Ok(())
    }

    fn load(&self, keyspace: Keyspace, fault: Fault, nodes: u32, setup: &Setup) -> Value {
        let own = self.cluster.suite.workloads.first().map(|it| it.timeout);
        // The store gives up before its client does. Another server may never answer.
        let (timeout, longest_wait) = if self.has_keyspaces() {
            (self.timeout(fault) * 3, self.timeout(Fault::Partition))
        } else {
            let timeout = (self.timeout(Fault::Partition) * 3).max(own.unwrap_or_default());
            (timeout, timeout)
        };
        // Enough for all operations to time out, so that blocked clients do not lower the availability.
        let clients = (longest_wait.as_secs_f64() * f64::from(keyspace.rate * 3 / 2)) as u32;
        json!({
            "workload": self.workload(keyspace, setup),
            "clients": (clients + nodes).next_multiple_of(nodes),
            "placement": "per-node",
            "rate": keyspace.rate,
            "arrivals": if fault == Fault::None { "poisson" } else { "constant" },
            "timeout": in_milliseconds(timeout),
        })
    }

    fn workload(&self, keyspace: Keyspace, setup: &Setup) -> Value {
        let name = keyspace.name();
        if keyspace.is_cart() {
            return json!({ "set": {
                "keyspace": name, "keys": keyspace.rate.div_ceil(CART_RATE), "ops-per-key": 8,
                "count-siblings": true, "checkers": ["lost-writes", "convergence"],
            } });
        }
        let mut options = json!({ "keyspace": name, "checkers": REGISTER_CHECKERS });
        if keyspace.experiment == Experiment::Freshness {
            // On average, a read then follows its write by one link delay.
            let keys = (setup.mean_delay_ms() * f64::from(keyspace.rate) / 1e3) as u64;
            options["keys"] = json!(keys.max(1));
            options["write-once"] = json!(true);
            // Final reads of thousands of keys would add half to the time. The runs with faults have them.
            options["checkers"] = json!(["stale-reads"]);
            options["final-keys"] = json!(10);
        } else if self.is_lightweight() {
            // Availability depends on where a key's replicas are, so keys change often.
            options["ops-per-key"] = json!(4);
        } else {
            // Final reads are slow, so keys last longer. Some servers refuse concurrent writes, so there are more.
            options["keys"] = json!(keyspace.rate.max(24));
            options["ops-per-key"] = json!(if setup.nodes > setup.n { 8 } else { 24 });
            let mut own =
                self.cluster.suite.workloads.iter().map(|it| it.workload.without_command());
            let register = own.find(|it| matches!(it, WorkloadSpec::Register(_)));
            if let Some(WorkloadSpec::Register(own)) = register {
                options["conflicts"] = json!(own.conflicts);
            }
        }
        if self.control == QuorumControl::Request {
            [options["r"], options["w"]] = keyspace.levels().map(|it| json!(it.to_string()));
        }
        json!({ "register": options })
    }
}

/// Returns what theory expects of `keyspace` on another target, or in several data centres.
fn predict(setup: &Setup, keyspace: Keyspace) -> Vec<Prediction> {
    let is_fresh = setup.guarantees_fresh_reads(keyspace);
    let gap = if setup.overlaps(keyspace) {
        "the quorums are not strict"
    } else {
        "the quorums need not overlap"
    };
    let stale_reads = if is_fresh { Expected::Holds } else { Expected::MayBreak(gap.to_owned()) };
    let converges = setup.facts.reports_convergence;
    // `lost-writes` expects a write on every replica in the end, which quorums alone do not guarantee.
    let keeps_writes = converges && keyspace.experiment != Experiment::LwwCart;
    let predictions = [
        ("stale-reads", Some(stale_reads)),
        ("lost-writes", keeps_writes.then_some(Expected::Holds)),
        ("convergence", converges.then_some(Expected::Holds)),
    ];
    let predictions = predictions.into_iter().filter_map(|(checker, expected)| {
        Some(Prediction {
            property: checker.to_owned(),
            checkers: vec![checker.to_owned()],
            expected: expected?,
            keyspace: Some(keyspace.name()),
        })
    });
    predictions.collect()
}

fn in_milliseconds(duration: Duration) -> String {
    format!("{}ms", duration.as_millis())
}
