//! The database that the built-in table measures, and how its R and W are set.

use anyhow::{Result, bail};
use plan::suite::variables::VariableValues;
use plan::suite::{Suite, variables};
use plan::targets::{Capability, Quorums};
use workloads::Level;

/// The bundled store, a ready-made target, or the cluster of a suite.
#[derive(Debug)]
pub struct SweepSubject {
    /// The name of the suite's file, or of the target.
    pub(super) name: String,
    text: String,
    /// Whether the user wrote the suite, which then decides the size of the cluster.
    pub(super) is_suite: bool,
}

/// Where R and W are set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QuorumControl {
    /// In the keyspaces of the bundled store.
    Keyspace,
    /// In each request.
    Request,
    /// In the suite's variables `r` and `w`, so each setting needs a cluster of its own.
    Variables,
}

impl SweepSubject {
    /// Returns a built-in target, with time for servers that start slowly.
    pub fn target(name: &str) -> SweepSubject {
        let text = serde_json::json!({
            "suite": "dynamo",
            "cluster": { "nodes": 3, "target": name },
            "workloads": [],
            "phases": { "warm-up": "1s", "faults": "0s", "recovery": "0s", "quiesce": "30s" },
            "timeouts": { "startup": "5m", "setup": "3m", "connect": "10s", "recovery": "3m" },
        });
        SweepSubject { name: name.to_owned(), text: text.to_string(), is_suite: false }
    }

    /// Returns the cluster of the user's suite `text`. `file` is the name shown in errors.
    pub fn suite(file: &str, text: &str) -> SweepSubject {
        SweepSubject { name: file.to_owned(), text: text.to_owned(), is_suite: true }
    }

    pub(super) fn variables(&self) -> Result<VariableValues> {
        Ok(variables::defaults(&self.name, &self.text)?)
    }

    /// Returns the suite with `values` for its variables.
    pub(super) fn parse(&self, values: &VariableValues) -> Result<Suite> {
        Ok(Suite::parse_cluster(&self.name, &self.text, values)?)
    }

    /// Returns where R and W are set in `suite`, and what the target says of them.
    pub(super) fn control(&self, suite: &Suite) -> Result<(QuorumControl, Quorums)> {
        let mut quorums = suite.cluster.target().info.quorums.clone();
        let variables = self.variables()?;
        let control = if suite.cluster.supports(Capability::Placement) {
            QuorumControl::Keyspace
        } else if quorums.per_request {
            QuorumControl::Request
        } else if variables.contains_key("r") && variables.contains_key("w") {
            QuorumControl::Variables
        } else {
            bail!(
                "{} does not say how its R and W are set. Use a suite with the variables `r` and `w`, \
                 or a target with `quorums: {{ per-request: true }}`, such as cassandra or couchdb",
                self.name
            );
        };
        // A suite whose own value is `QUORUM` has a server that takes such names.
        let is_named = |it: &String| it.parse().is_ok_and(|it| !matches!(it, Level::Count(_)));
        if control == QuorumControl::Variables
            && quorums.levels.is_empty()
            && is_named(&variables["r"])
        {
            quorums.levels = vec![Level::One, Level::Quorum, Level::All];
        }
        Ok((control, quorums))
    }
}
