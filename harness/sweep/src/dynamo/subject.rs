//! The database that `schism sweep dynamo` measures, and how its read and write quorums (R and W) can be set.

use anyhow::{Result, bail, ensure};
use plan::suite::variables::VariableValues;
use plan::suite::{Suite, source};
use plan::targets::Quorums;
use workloads::Level;

/// The database under test: the bundled store, a built-in external target, or the cluster of the user's suite.
#[derive(Debug)]
pub struct SweepSubject {
    /// The name of the suite's file, or of the target.
    pub(super) name: String,
    suite_yaml: String,
    /// The variables that the command line sets.
    values: VariableValues,
    /// Whether the user wrote the suite, which then decides the size of the cluster.
    pub(super) is_user_suite: bool,
}

/// Where R and W are set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QuorumControl {
    /// In the settings of each keyspace (a key prefix).
    Keyspace,
    /// In each request.
    Request,
    /// In the suite's variables `r` and `w`. Changing them requires a new cluster.
    Variables,
}

impl SweepSubject {
    /// Wraps the built-in target `name` in a minimal suite, whose timeouts allow for servers that start slowly.
    pub fn from_target(name: &str) -> SweepSubject {
        let text = serde_json::json!({
            "suite": "dynamo",
            "cluster": { "nodes": 3, "target": name },
            "workloads": [],
            "phases": { "warm-up": "1s", "faults": "0s", "recovery": "0s", "quiesce": "30s" },
            "timeouts": { "startup": "5m", "setup": "3m", "connect": "10s", "recovery": "3m" },
        });
        SweepSubject { is_user_suite: false, ..SweepSubject::from_suite(name, &text.to_string()) }
    }

    /// Wraps the user's suite, whose YAML source is `text`. `file` is the name shown in errors.
    pub fn from_suite(file: &str, text: &str) -> SweepSubject {
        let (name, suite_yaml) = (file.to_owned(), text.to_owned());
        SweepSubject { name, suite_yaml, values: VariableValues::new(), is_user_suite: true }
    }

    /// Returns this subject with `values` in place of the defaults of its variables.
    #[must_use]
    pub fn with_variables(self, values: VariableValues) -> SweepSubject {
        SweepSubject { values, ..self }
    }

    pub(super) fn variables(&self) -> Result<VariableValues> {
        Ok(source::used_variables(&self.name, &self.suite_yaml, &self.values)?)
    }

    pub(super) fn parse(&self, values: &VariableValues) -> Result<Suite> {
        let values = self.values.clone().into_iter().chain(values.clone()).collect();
        Ok(Suite::parse_with_optional_workloads(&self.name, &self.suite_yaml, &values)?)
    }

    /// Returns where R and W are set in `suite`, and which quorum settings its target supports.
    pub(super) fn quorum_control(&self, suite: &Suite) -> Result<(QuorumControl, Quorums)> {
        let mut quorums = suite.cluster.target().info.quorums.clone();
        let variables = self.variables()?;
        let quorum_control = if suite.cluster.uses_keyspaces() {
            QuorumControl::Keyspace
        } else if quorums.per_request {
            QuorumControl::Request
        } else if variables.contains_key("r") && variables.contains_key("w") {
            ensure!(
                !self.values.contains_key("r") && !self.values.contains_key("w"),
                "the sweep varies `r` and `w`: select their values with --r and --w, not --set"
            );
            QuorumControl::Variables
        } else {
            bail!(
                "{} does not say how its R and W are set. Use a suite with the variables `r` and `w`, \
                 or a target with `quorums: {{ per-request: true }}`, such as cassandra or couchdb",
                self.name
            );
        };
        // If the default of `r` is a name such as `QUORUM`, the server accepts named consistency levels.
        let is_named = |r: &String| r.parse().is_ok_and(|level| !matches!(level, Level::Count(_)));
        if quorum_control == QuorumControl::Variables
            && quorums.levels.is_empty()
            && is_named(&variables["r"])
        {
            quorums.levels = vec![Level::One, Level::Quorum, Level::All];
        }
        Ok((quorum_control, quorums))
    }
}
