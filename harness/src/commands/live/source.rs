//! Builds the suite for `schism up` from its `SOURCE` arguments: a suite file, a Compose file, or the names of targets
//! (kinds of servers, such as etcd). Scheduled faults are removed, because the user injects faults by hand.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use plan::registry;
use plan::suite::known_failures::KEYSPACE_PREFIX;
use plan::suite::variables::VariableValues;
use plan::suite::{NODES_MAX, Suite, TARGET_SUITES};
use plan::targets::TargetSpec;
use plan::through_yaml::parse_entry;
use serde_json::{Value, json};
use targets::yaml as yaml_target;
use workloads::{Protocol, WorkloadSpec};

use crate::options::{compose, read_suite_text};

/// The target name of schism's own key-value store.
pub(super) const BUNDLED_TARGET: &str = "schism";
/// Defaults for YAML keys that the suite may omit. The faults phase lasts a week, so it runs until the user quits.
const DEFAULTS: [(&str, &str); 2] = [
    ("workloads", "[]"),
    ("phases", "{ warm-up: 500ms, faults: 168h, recovery: 1s, quiesce: 30s }"),
];

pub(super) fn is_target(source: &str) -> bool {
    registry::target_names().iter().any(|name| name == source)
}

/// Loads a target, suite or Compose file, or several targets. A built-in target comes with a workload. `values` are
/// the suite's variables, from `--set`.
pub(super) fn load_suite(sources: &[String], values: &VariableValues) -> Result<Suite> {
    let mut suite = match sources {
        [source] if source != BUNDLED_TARGET && !is_target(source) => file_suite(source, values)?,
        _ if !values.is_empty() => bail!("--set needs a suite, not a target"),
        [source] if source == BUNDLED_TARGET => parse(source, include_str!("dynamo.yaml"))?,
        [source] => target_suite(source)?,
        _ => combined_suite(sources)?,
    };
    suite.faults.clear();
    suite.explore_workloads.clear(); // Only `schism explore` runs these.
    suite.swarm = false; // Swarm testing picks a random subset of the faults, and there are none.
    suite.cluster.scale = None; // Turns autoscaling off.
    suite.found_by = None; // It names the checker that is expected to fail, and none is without faults.
    "Repeats the steps of a session of `schism up`.".clone_into(&mut suite.about);
    Ok(suite)
}

fn parse(name: &str, text: &str) -> Result<Suite> {
    parse_with(name, text, &VariableValues::new())
}

fn parse_with(name: &str, text: &str, values: &VariableValues) -> Result<Suite> {
    let keys = yaml::parse::<Value>(text).unwrap_or_default();
    let mut text = text.to_owned();
    // The defaults are added to the text, not to the parsed value, so that errors keep their line numbers.
    let is_missing = |key: &str| keys.is_object() && keys.get(key).is_none();
    for (key, value) in DEFAULTS.into_iter().filter(|(key, _)| is_missing(key)) {
        text = if text.trim_start().starts_with('{') {
            text.replacen('{', &format!("{{ {key}: {value}, "), 1)
        } else {
            format!("{text}\n{key}: {value}")
        };
    }
    Ok(Suite::parse_with_optional_workloads(name, &text, values)?)
}

/// Returns a suite for one target. A built-in YAML target takes its node count, timeouts and workloads from the first
/// of its example suites, which are embedded in the program. Any other target gets three nodes and no workload.
fn target_suite(name: &str) -> Result<Suite> {
    let embedded = TARGET_SUITES.iter().find(|suite| suite.name.starts_with(name));
    let is_built_in_yaml = registry::find_ready_made(name).is_some();
    let Some(embedded) = embedded.filter(|_| is_built_in_yaml) else {
        return parse(name, &format!("suite: {name}\ncluster: {{ nodes: 3, target: {name} }}"));
    };
    let mut suite = parse(name, embedded.text)?;
    name.clone_into(&mut suite.suite);
    suite.cluster.target = Some(TargetSpec::Named(name.to_owned()));
    Ok(suite)
}

/// Returns one cluster of several targets. Each becomes a role (a named group of nodes) with its usual node count. Only
/// the first target's workloads run.
fn combined_suite(names: &[String]) -> Result<Suite> {
    if let Some(name) = names.iter().find(|name| !is_target(name)) {
        bail!(
            "`{name}` is no target, and only targets can be combined; see `schism targets`. \
             A command goes after `--`, and a suite adds a target as a role with `like`"
        );
    }
    let mut suite = target_suite(&names[0])?;
    let mut roles = Vec::new();
    suite.cluster.nodes = 0;
    for (index, name) in names.iter().enumerate() {
        yaml_target::find_role_base(name).map_err(anyhow::Error::msg)?; // Fails if this target cannot be a role.
        let standalone = target_suite(name)?;
        let first = suite.cluster.nodes + 1;
        suite.cluster.nodes += standalone.cluster.nodes;
        suite.timeouts = suite.timeouts.merge_longest(standalone.timeouts);
        let nodes: Vec<_> =
            (first..=suite.cluster.nodes).map(|number| format!("n{number}")).collect();
        let role = match names[..index].iter().filter(|earlier| *earlier == name).count() {
            0 => name.clone(),
            earlier => format!("{name}-{}", earlier + 1),
        };
        // `like` copies the target's settings. With an empty `depends-on`, the role waits for no other role to start.
        roles.push(json!({ "name": role, "nodes": nodes, "like": name, "depends-on": {} }));
    }
    let count = suite.cluster.nodes;
    ensure!(
        count <= NODES_MAX,
        "these targets have {count} nodes, and a cluster has at most {NODES_MAX}"
    );
    suite.suite = names.join("-");
    suite.cluster.target = Some(serde_json::from_value(json!({ "roles": roles }))?);
    Ok(suite)
}

fn file_suite(source: &str, values: &VariableValues) -> Result<Suite> {
    let text = match read_suite_text(source) {
        Err(_) if !Path::new(source).exists() => bail!(
            "`{source}` is no file, target or embedded suite; see `schism targets` and `schism suites`. \
             A command goes after `--`"
        ),
        text => text?,
    };
    if !compose::is_compose_file(&text) {
        return parse_with(source, &text, values);
    }
    ensure!(values.is_empty(), "--set needs a suite, but {source} is a Compose file");
    // The survey guesses what each Compose service is, and a workload. `refusals` lists services that cannot run.
    let survey = compose::survey(source)?;
    if !survey.options.workload.is_empty() || !survey.refusals.is_empty() {
        return compose::default_suite(source);
    }
    parse(source, &compose::cluster_yaml(&survey)?)
}

/// Prefixes the names of all workloads' keys, so that a user's manual write to `cart:1` causes no false anomaly. This
/// skips custom clients and checkers, and clients that derive table or stream names from the keyspace.
pub(super) fn prefix_keyspaces(suite: &mut Suite) -> Result<()> {
    use Protocol::{
        Etcd, EtcdSerializable, EtcdTransactions, Redis, RedisCluster, RedisWait, Resp,
    };
    let protocol = suite.cluster.target().info.protocol.clone();
    if !matches!(
        protocol,
        Some(Resp | Redis | RedisWait | RedisCluster | Etcd | EtcdSerializable | EtcdTransactions)
    ) {
        return Ok(());
    }
    for entry in &mut suite.workloads {
        let workload = &mut entry.workload;
        let old = workload.keyspace().to_owned();
        let is_custom = !workload.checker_commands().is_empty()
            || matches!(workload, WorkloadSpec::Registered(_) | WorkloadSpec::TestTemplate(_));
        if is_custom || old.starts_with(KEYSPACE_PREFIX) {
            continue;
        }
        let new = format!("{KEYSPACE_PREFIX}{old}");
        let mut json = json!(workload);
        let options = json.as_object_mut().and_then(|map| map.values_mut().next());
        options.context("a workload has no options")?["keyspace"] = json!(new);
        *workload = parse_entry(&json).map_err(anyhow::Error::msg)?;
        if let Some(settings) = suite.cluster.keyspaces.get(&old) {
            suite.cluster.keyspaces.insert(new.clone(), settings.clone());
        }
        for known in
            suite.known_failures.iter_mut().filter(|known| known.keyspace.as_ref() == Some(&old))
        {
            known.keyspace = Some(new.clone());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use plan::suite::{STORE_SUITES, validate};

    use super::*;

    #[test]
    fn every_target_and_embedded_suite_is_valid_with_separate_keyspaces() {
        let suites = STORE_SUITES.iter().chain(TARGET_SUITES).map(|it| it.name);
        for source in suites
            .chain(registry::ready_made_targets().iter().map(|it| it.name))
            .chain([BUNDLED_TARGET])
        {
            let mut suite = load_suite(&[source.to_owned()], &VariableValues::new()).unwrap();
            prefix_keyspaces(&mut suite).unwrap();
            validate(&suite).unwrap_or_else(|error| panic!("{source}: {error}"));
        }
    }

    #[test]
    fn a_suite_in_flow_style_may_omit_workloads_and_phases() {
        let suite = parse("a", "{ suite: a, cluster: { nodes: 3, target: etcd } }").unwrap();
        assert!(suite.workloads.is_empty());
    }
}
