//! The suites of the built-in table: one for freshness, one for each quorum type and fault, and one for carts.

use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use results::sweep::dynamo::{Experiment, Keyspace};
use serde_json::{Map, Value, json};

use super::DynamoTable;
use crate::plan::impairment::Impairment;
use crate::plan::suite::{Suite, validate};
use crate::targets::Capability;
use crate::trials::sweep::grid::heading;
use crate::trials::sweep::{Fault, Faults, Grid};

/// The freshness probes run this many times as long as a fault.
const PROBING_FACTOR: u32 = 8;
/// Operations per second on one cart.
const CART_RATE: u32 = 10;
/// `lww` is not linearizable at any R and W, so that is not checked.
const REGISTER_CHECKERS: [&str; 3] = ["stale-reads", "lost-writes", "convergence"];

impl DynamoTable {
    pub(super) fn grid(&self, keyspaces: &[Keyspace]) -> Result<Grid> {
        let mut grid = Grid::default();
        let mut add_row = |name, faults: &[Fault], selects: &dyn Fn(&Keyspace) -> bool| {
            let keyspaces: Vec<_> = keyspaces.iter().copied().filter(selects).collect();
            if keyspaces.is_empty() {
                Ok(())
            } else {
                self.add_row(&mut grid, name, faults, &keyspaces)
            }
        };
        add_row("freshness", &[Fault::Calm], &|it| it.experiment == Experiment::Freshness)?;
        for quorum in ["strict", "sloppy"] {
            add_row(quorum, &self.fault, &move |it| {
                it.experiment == Experiment::Availability && it.quorum() == quorum
            })?;
        }
        add_row("carts", &self.fault[..1], &|it| it.is_cart())?;
        Ok(grid)
    }

    fn add_row(
        &self,
        grid: &mut Grid,
        row: &str,
        faults: &[Fault],
        keyspaces: &[Keyspace],
    ) -> Result<()> {
        let lasting = self.lasting * if faults == [Fault::Calm] { PROBING_FACTOR } else { 1 };
        let faults = Faults { kinds: faults.to_vec(), lasting: Some(lasting) };
        for (name, column) in faults.columns(&[], &[vec![Capability::Keyspaces]])? {
            let fault = column.ready_made.expect("the column is ready-made");
            let mut suite = self.suite(&grid.next_name(row, &name), fault, keyspaces)?;
            suite.phases.faults = column.phases.faults;
            suite.faults = column.faults;
            validate(&suite)
                .map_err(|it| anyhow!("the options give no valid suite: {}", it.message))?;
            grid.push(&heading(row, ""), &heading(&name, &column.about), suite).ready_made =
                Some(fault);
        }
        Ok(())
    }

    /// Returns a suite that still lacks its fault.
    fn suite(&self, name: &str, fault: Fault, keyspaces: &[Keyspace]) -> Result<Suite> {
        let nodes = if fault == Fault::Calm { self.n } else { self.nodes() };
        let settings = keyspaces.iter().map(|it| {
            (it.name(), json!({ "policy": it.policy(), "n": self.n, "r": it.r, "w": it.w, "quorum": it.quorum() }))
        });
        // Some carts must be finished before the fault.
        let warm_up = if keyspaces[0].is_cart() { "3s" } else { "1.5s" };
        let suite = json!({
            "suite": name,
            "cluster": {
                "nodes": nodes,
                "lan": Impairment { delay: self.delay, tail: self.tail, ..Impairment::default() },
                "timeout": in_milliseconds(self.timeout(fault)),
                "keyspaces": settings.collect::<Map<_, _>>(),
            },
            "workloads": keyspaces.iter().map(|&it| self.load(it, fault, nodes)).collect::<Value>(),
            // A new node serves only after one request timeout, and after round trips for each keyspace.
            "timeouts": { "startup": "2m" },
            // Replicas cannot be seen to converge while clients write.
            "phases": { "warm-up": warm_up, "faults": "0s", "recovery": "0s", "quiesce": "30s" },
        });
        serde_yaml::from_str(&suite.to_string()).context("failed to combine the options")
    }

    fn load(&self, keyspace: Keyspace, fault: Fault, nodes: u8) -> Value {
        // Enough for all operations to time out, so that blocked clients do not lower the availability.
        let clients = keyspace.rate * 3 / 2 * self.timeout(Fault::Cut).as_millis() as u32 / 1000;
        json!({
            "workload": self.workload(keyspace),
            "clients": (clients + u32::from(nodes)).next_multiple_of(nodes.into()),
            "placement": "per-node",
            "rate": keyspace.rate,
            "arrivals": if fault == Fault::Calm { "poisson" } else { "constant" },
            "timeout": in_milliseconds(self.timeout(fault) * 3),
        })
    }

    fn workload(&self, keyspace: Keyspace) -> Value {
        let name = keyspace.name();
        if keyspace.is_cart() {
            json!({ "set": {
                "keyspace": name, "keys": keyspace.rate.div_ceil(CART_RATE), "ops-per-key": 8,
                "count-siblings": true, "checkers": ["lost-writes", "convergence"],
            } })
        } else if keyspace.experiment == Experiment::Freshness {
            // On average, a read then follows its write by one link delay.
            let keys = (self.mean_delay() * keyspace.rate).as_secs().max(1);
            json!({ "register": { "keyspace": name, "keys": keys, "write-once": true, "checkers": REGISTER_CHECKERS } })
        } else {
            // Availability depends on where a key's replicas are, so keys change often.
            json!({ "register": { "keyspace": name, "ops-per-key": 4, "checkers": REGISTER_CHECKERS } })
        }
    }
}

fn in_milliseconds(duration: Duration) -> String {
    format!("{}ms", duration.as_millis())
}
