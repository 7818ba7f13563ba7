//! Generates the suites that `schism sweep dynamo` runs, one for each cell of a grid of clusters (rows) and faults.
//!
//! There are three experiments: *freshness* (stale reads without faults), *availability* under each fault, and *carts*
//! (whether items added to a shopping cart are lost). A *setting* is a pair of read and write quorums, R and W. Each
//! setting in an experiment is one [`Keyspace`] with its own workload. Settings normally share a cluster, but each
//! needs its own if R and W are variables of the user's suite. A *preset* is a fault that `--fault` names.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use plan::suite::{Load, Suite, Timeouts, validate};
use results::sweep::Expected;
use results::sweep::dynamo::{Experiment, Keyspace, Setup}; // A `Setup` holds the conditions of all experiments.
use serde_json::{Value, json};
use serde_yaml::with::singleton_map_recursive;
use workloads::WorkloadSpec;

use super::{Experiments, QuorumControl};
use crate::faults::Column;
use crate::grid::heading;
use crate::prediction::Prediction;
use crate::{Fault, FaultSelection, Grid};

/// The freshness experiment lasts this many times as long as a fault, on a target that is fast and needs little CPU.
const FRESHNESS_FACTOR: u32 = 8;
const EXTERNAL_FRESHNESS_FACTOR: u32 = 5; // The same for all other targets.
/// Operations per second on one shopping cart, which is one key of the `set` workload.
const CART_RATE: u32 = 10;
/// Linearizability is not checked, because last-write-wins violates it at any R and W.
const REGISTER_CHECKERS: [&str; 3] = ["stale-reads", "lost-writes", "convergence"];
/// How long external servers work before measurements count, so that their JIT compilers have warmed up.
const EXTERNAL_WARM_UP: Duration = Duration::from_secs(8);
const CONVERGENCE_WAIT_MIN: Duration = Duration::from_secs(30);

/// A row of the grid: the settings of R and W that run together on one cluster.
struct Row {
    name: String,
    keyspaces: Vec<Keyspace>,
}

impl Experiments<'_> {
    pub(super) fn grid(&self, setup: &Setup) -> Result<Grid> {
        let detection_timeout = self.quorums.failure_detection.unwrap_or_default();
        let mut grid = Grid { detection_timeout, ..Grid::default() };
        let mut clusters: Vec<(String, Suite)> = Vec::new();
        for row in self.rows(&setup.keyspaces) {
            let setting = row.keyspaces[0]; // If R and W are suite variables, all keyspaces of a row share them.
            let suite = self.base_suite(setting)?;
            if self.quorum_control == QuorumControl::Variables {
                // If two settings give the same cluster, the suite ignores `r` or `w`, so the rows cannot differ.
                let same_cluster =
                    clusters.iter().find(|(_, other)| other.cluster == suite.cluster);
                let label = same_cluster.map_or(setting.quorum_label(), |(label, _)| label.clone());
                ensure!(
                    label == setting.quorum_label(),
                    "{label} and {} give the same cluster; select its settings with --r and --w",
                    setting.quorum_label()
                );
                clusters.push((label, suite.clone()));
            }
            for (name, column) in self.columns(setting, setup)? {
                let fault = column.preset.expect("the column is ready-made");
                let description = column.about.clone();
                let mut suite = self.build_suite(suite.clone(), &row, column, setup)?;
                suite.suite = grid.next_cell_name(&row.name, &name); // The field holds the suite's name.
                validate(&suite).map_err(|it| anyhow!("the options give no valid suite: {it}"))?;
                let cell = grid.push(&heading(&row.name, ""), &heading(&name, &description), suite);
                if !self.is_lightweight() {
                    // Measuring starts after `cell.warm_up`. With a fault, the warm-up's second half is the baseline.
                    cell.warm_up =
                        cell.suite.phases.warm_up / if fault == Fault::None { 1 } else { 2 };
                }
                // `crate::theory` derives the expected verdicts from `cell.preset`. If it cannot, list them here.
                if self.uses_store_keyspaces() && setup.datacentres.is_empty() {
                    cell.preset = Some(fault);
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
                Experiment::Availability => it.quorum(), // The kind of quorum, such as "strict" or "sloppy".
                _ => "carts",
            };
            if self.quorum_control == QuorumControl::Variables {
                format!("{experiment} {}", it.quorum_label())
            } else {
                experiment.to_owned()
            }
        };
        let rows =
            keyspaces.iter().sorted_by_key(|it| it.is_cart()).map(name).unique().map(|row| Row {
                keyspaces: keyspaces.iter().copied().filter(|it| name(it) == row).collect(),
                name: row,
            });
        rows.collect()
    }

    /// Returns the suite of the database under test. If R and W are its variables, they are set as in `keyspace`.
    fn base_suite(&self, keyspace: Keyspace) -> Result<Suite> {
        if self.quorum_control != QuorumControl::Variables {
            return Ok(self.cluster.suite.clone());
        }
        let levels = keyspace.levels().map(|level| level.to_string());
        let values: VariableValues =
            ["r", "w"].map(str::to_owned).into_iter().zip(levels).collect();
        let cluster = self.options.cluster(self.subject, values);
        let cluster =
            cluster.map_err(|error| anyhow!("with {}: {error}", keyspace.quorum_label()))?;
        ensure!(cluster.replicas == self.cluster.replicas, "N must not depend on `r` or `w`");
        Ok(cluster.suite)
    }

    /// Returns the grid's columns for the experiment of `keyspace`: each fault with its phases, by name.
    fn columns(&self, keyspace: Keyspace, setup: &Setup) -> Result<Vec<(String, Column)>> {
        let factor =
            if self.is_lightweight() { FRESHNESS_FACTOR } else { EXTERNAL_FRESHNESS_FACTOR };
        let (kinds, lasting) = match keyspace.experiment {
            Experiment::Freshness => (vec![Fault::None], self.fault_duration() * factor),
            Experiment::Availability => (self.options.fault.clone(), self.fault_duration()),
            _ => (self.options.fault[..1].to_vec(), self.fault_duration()),
        };
        let faults = FaultSelection { kinds, lasting: Some(lasting) };
        let mut columns = Vec::new();
        for (name, column) in faults.columns(/* defaults */ &[], /* targets */ &[])? {
            let build = |kind: &str, mut options: Value, about: &str| -> Result<Column> {
                options["at"] = json!("0s");
                options["lasting"] = json!(in_milliseconds(lasting));
                let faults = singleton_map_recursive::deserialize(json!([{ kind: options }]))?;
                Ok(Column { about: format!("{about}, for {lasting:?}."), faults, ..column.clone() })
            };
            let sites = &setup.datacentres;
            match column.preset {
                Some(Fault::Partition) if !sites.is_empty() => {
                    let groups =
                        json!({ "groups": sites.iter().map(|site| &site.nodes).collect_vec() });
                    let column = build("partition", groups, "No data centre reaches another")?;
                    columns.push((name, column));
                }
                Some(Fault::Kill) if !sites.is_empty() => {
                    for site in sites {
                        let nodes = json!({ "nodes": site.nodes, "at-once": "all" });
                        let column = build("kill", nodes, "All its nodes are killed")?;
                        columns.push((format!("{} is down", site.name), column));
                    }
                }
                _ => columns.push((name, column)),
            }
        }
        // Carts run only the last column. If each column kills a data centre, the last one leaves a majority alive.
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
        let fault = column.preset.expect("the column is ready-made");
        if fault == Fault::None && setup.probed_nodes.is_none() && setup.nodes > setup.n {
            suite.cluster.nodes = setup.n.into();
        }
        suite.phases.warm_up = if self.uses_store_keyspaces() {
            self.add_keyspaces(&mut suite, &row.keyspaces, fault)?;
            // Some carts must be finished before the fault.
            Duration::from_millis(if row.keyspaces[0].is_cart() { 3000 } else { 1500 })
        } else {
            EXTERNAL_WARM_UP.max(suite.phases.warm_up)
        };
        let nodes = suite.client_nodes().len() as u32;
        let entries = row.keyspaces.iter().map(|&it| self.workload_entry(it, fault, nodes, setup));
        suite.workloads =
            singleton_map_recursive::deserialize::<Vec<Load>, _>(entries.collect::<Value>())
                .context("failed to combine the options")?;
        suite.phases.faults = column.phases.faults;
        // Replicas cannot be seen to converge while clients write.
        suite.phases.recovery = Duration::ZERO;
        suite.phases.quiesce = suite.phases.quiesce.max(CONVERGENCE_WAIT_MIN);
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
        if !self.subject.is_user_suite {
            suite.timeouts = Timeouts::default();
        }
        // A new node accepts requests only after one request timeout, and after round trips for each keyspace.
        suite.timeouts.startup.get_or_insert(Duration::from_mins(2));
        Ok(())
    }

    fn workload_entry(&self, keyspace: Keyspace, fault: Fault, nodes: u32, setup: &Setup) -> Value {
        let suite_timeout = self.cluster.suite.workloads.first().map(|it| it.timeout);
        // The bundled store times out before its client does. An external server may never answer.
        let (timeout, longest_wait) = if self.uses_store_keyspaces() {
            (self.timeout(fault) * 3, self.timeout(Fault::Partition))
        } else {
            let timeout =
                (self.timeout(Fault::Partition) * 3).max(suite_timeout.unwrap_or_default());
            (timeout, timeout)
        };
        // There are enough clients for all operations to time out, so blocked clients do not lower availability.
        let clients = (longest_wait.as_secs_f64() * f64::from(keyspace.rate * 3 / 2)) as u32;
        json!({
            "workload": self.workload_spec(keyspace, setup),
            "clients": (clients + nodes).next_multiple_of(nodes),
            "placement": "per-node",
            "rate": keyspace.rate,
            "arrivals": if fault == Fault::None { "poisson" } else { "constant" },
            "timeout": in_milliseconds(timeout),
        })
    }

    fn workload_spec(&self, keyspace: Keyspace, setup: &Setup) -> Value {
        let name = keyspace.name();
        if keyspace.is_cart() {
            return json!({ "set": {
                "keyspace": name, "keys": keyspace.rate.div_ceil(CART_RATE), "ops-per-key": 8,
                "count-siblings": true, "checkers": ["lost-writes", "convergence"],
            } });
        }
        let mut options =
            json!({ "keyspace": name, "checkers": REGISTER_CHECKERS, "fresh-reads-only": true });
        if keyspace.experiment == Experiment::Freshness {
            // On average, a read then follows its write by one link delay.
            let keys = (setup.mean_delay_ms() * f64::from(keyspace.rate) / 1e3) as u64;
            options["keys"] = json!(keys.max(1));
            options["write-once"] = json!(true);
            // Final reads of thousands of keys would take 50 % more time, and the runs with faults make them anyway.
            options["checkers"] = json!(["stale-reads"]);
            options["final-keys"] = json!(10);
        } else if self.is_lightweight() {
            // Availability depends on where a key's replicas are, so keys change often. But a key must stay in use for
            // as long as a write can take, or no read would follow that write and could be stale.
            let operations =
                self.timeout(Fault::Partition).as_secs_f64() * f64::from(keyspace.rate);
            options["keys"] = json!((operations as u64).div_ceil(4).max(8));
            options["ops-per-key"] = json!(4);
        } else {
            // Final reads are slow, so a key is used longer. Many keys at once avoid write conflicts.
            options["keys"] = json!(keyspace.rate.max(24));
            options["ops-per-key"] = json!(if setup.nodes > setup.n { 8 } else { 24 });
            let mut existing =
                self.cluster.suite.workloads.iter().map(|it| it.workload.without_check_command());
            let register = existing.find(|it| matches!(it, WorkloadSpec::Register(_)));
            if let Some(WorkloadSpec::Register(existing)) = register {
                options["conflicts"] = json!(existing.conflicts);
            }
        }
        if self.quorum_control == QuorumControl::Request {
            [options["r"], options["w"]] = keyspace.levels().map(|it| json!(it.to_string()));
        }
        json!({ "register": options })
    }
}

/// Returns which checkers must pass for `keyspace` on an external target, or in several data centres.
fn predict(setup: &Setup, keyspace: Keyspace) -> Vec<Prediction> {
    let is_fresh = setup.guarantees_fresh_reads(keyspace);
    let reason = if setup.overlaps(keyspace) {
        "the quorums are not strict"
    } else {
        "the quorums need not overlap"
    };
    let stale_reads =
        if is_fresh { Expected::Holds } else { Expected::MayBreak(reason.to_owned()) };
    let converges = setup.facts.reports_convergence;
    // `lost-writes` expects a write on every replica in the end, which quorums alone do not guarantee.
    let keeps_writes = converges && keyspace.experiment != Experiment::LwwCart;
    let mut expected = vec![("stale-reads", stale_reads)];
    expected.extend(keeps_writes.then_some(("lost-writes", Expected::Holds)));
    expected.extend(converges.then_some(("convergence", Expected::Holds)));
    let predictions = expected.into_iter().map(|(checker, expected)| Prediction {
        property: checker.to_owned(),
        checkers: vec![checker.to_owned()],
        expected,
        keyspace: Some(keyspace.name()),
    });
    predictions.collect()
}

fn in_milliseconds(duration: Duration) -> String {
    format!("{}ms", duration.as_millis())
}
