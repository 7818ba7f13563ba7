//! Semantic validation of a parsed suite (a test definition). Each error has the YAML path of the invalid value.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::Budget;
use itertools::Itertools as _;
use workloads::WorkloadSpec;

use super::{
    ArrivalProcess, NODES_MAX, OPEN_LOOP_RATE_MAX, PathSegment, Phases, Placement, Rate, Suite,
    ValidationError, ValidationResult, bail_at, datacentres, hosts, quorums, require_datacentre,
    roles, yaml_path,
};
use crate::suite_checkers;
use crate::targets::{Capability, compile_fatal_patterns};

/// The most clients of one workload. Each has a connection, and a process has a limit on open files.
pub(super) const CLIENTS_MAX: u32 = 10_000;
/// The capability of a target that accepts the key `bug`, which switches on a deliberate defect.
pub const PLANTED_BUGS: Capability = Capability::Custom("planted bugs");
const TOTAL_CLIENTS_MAX: u64 = 100_000;
/// The longest duration of any part of a run. A longer one is most likely a typing error.
pub const DURATION_MAX: Duration = Duration::from_hours(7 * 24);

/// Returns the first error found, in the order of the file.
pub fn validate(suite: &Suite) -> ValidationResult {
    if suite.workloads.is_empty() {
        validate_cluster(suite)?;
        bail_at!(yaml_path!["workloads"], "without a workload there is nothing to check");
    }
    validate_with_optional_workloads(suite)
}

/// Validates a suite that may have no workloads, as in a plan or in the interactive `schism up`.
pub fn validate_with_optional_workloads(suite: &Suite) -> ValidationResult {
    let clients = suite.workloads.iter().map(|entry| u64::from(entry.clients.min(CLIENTS_MAX)));
    if clients.sum::<u64>() > TOTAL_CLIENTS_MAX {
        bail_at!(yaml_path!["workloads"], "have more than {TOTAL_CLIENTS_MAX} clients in all");
    }
    validate_cluster(suite)?;
    validate_workloads(suite)?;
    quorums::validate(suite)?;
    validate_phases(suite)?;
    suite.timeouts.validate()?;
    if suite.must_elect_within.is_some_and(|time| time.is_zero() || time > DURATION_MAX) {
        bail_at!(yaml_path!["must-elect-within"], "must be above zero and at most 7 days");
    }
    if suite.background_work.is_some_and(|time| time > DURATION_MAX) {
        bail_at!(yaml_path!["background-work"], "must be at most 7 days");
    }
    if suite.must_recover && !suite.expects_recovery() {
        let error = ValidationError::new("expect-recovery", "contradicts `must-recover: true`");
        return Err(error.help("remove one of the two"));
    }
    validate_scale(suite)?;
    validate_fault_entries(suite)?;
    validate_explore_workloads(suite)?;
    validate_expected_checker(suite)
}

/// Revalidates a valid suite after its faults or phases have changed.
pub fn validate_faults(suite: &Suite) -> ValidationResult {
    // `validate_nodes` is slow. Faults affect its result only if the target has no built-in client protocol.
    if suite.cluster.target().info.protocol.is_none() {
        validate_nodes(suite)?;
    }
    validate_phases(suite)?;
    validate_scale(suite)?;
    validate_fault_entries(suite)
}

/// Validates each extra workload that `schism explore` may pick, as if it were the suite's only workload.
fn validate_explore_workloads(suite: &Suite) -> ValidationResult {
    suite.explore_workloads.iter().enumerate().try_for_each(|(index, entry)| {
        let (workloads, explore_workloads) = (vec![entry.clone()], Vec::new());
        // `found_by` names the checker that is expected to fail, which this workload may not have.
        let result =
            validate(&Suite { workloads, explore_workloads, found_by: None, ..suite.clone() });
        let path = yaml_path!["explore-workloads", index].to_vec();
        result.map_err(|error| ValidationError { path, ..error })
    })
}

/// Validates the keys that are needed to start the cluster: the suite's name, its target and its nodes.
pub fn validate_cluster(suite: &Suite) -> ValidationResult {
    let name = &suite.suite;
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
        let message = format!("`{name}` cannot name a run directory");
        return Err(ValidationError::new("suite", message).help("use letters, digits, `-` and `_`"));
    }
    validate_target(suite)?;
    validate_nodes(suite)
}

fn validate_target(suite: &Suite) -> ValidationResult {
    let target = suite.cluster.try_target()?;
    compile_fatal_patterns(&suite.cluster.target_overrides().fail_on_log)?;
    let name = &target.info.name;
    // (key, whether it is set, what the target must support). `Placement` is knowing which nodes hold a key.
    let keys: [(&[PathSegment], _, _); 3] = [
        (yaml_path!["cluster", "spares"], suite.cluster.spares > 0, Capability::Membership),
        (yaml_path!["cluster", "scale"], suite.cluster.scale.is_some(), Capability::Placement),
        (yaml_path!["bug"], suite.bug.is_some(), PLANTED_BUGS),
    ];
    let unsupported = keys.iter().find(|(_, is_set, needed)| *is_set && !target.supports(*needed));
    if let Some((path, _, needed)) = unsupported {
        bail_at!(path, "needs a target with {}, not {name}", needed.description());
    }
    for (index, entry) in suite.workloads.iter().enumerate() {
        let workload = entry.workload.build();
        // This fails if the target's client library (`driver`) does not support the workload's operations.
        if let Err(error) = workloads::connector(&*workload, &*target.info.driver, &[]) {
            let path = yaml_path!["workloads", index, "workload"];
            let error = ValidationError::at(path, format!("{name}: {error}"));
            return Err(error.help(if suite.cluster.target_overrides().operations.is_empty() {
                "`schism targets --support` shows which workloads run on which target"
            } else {
                "`cluster.target.operations` must list each of them under its datatype"
            }));
        }
    }
    Ok(())
}

fn validate_nodes(suite: &Suite) -> ValidationResult {
    let cluster = &suite.cluster;
    if cluster.nodes == 0 || cluster.nodes > NODES_MAX {
        let message = format!("a cluster has 1 to {NODES_MAX} nodes, not {}", cluster.nodes);
        return Err(ValidationError::at(yaml_path!["cluster", "nodes"], message));
    }
    if cluster.nodes != suite.node_names().len() {
        let message = format!("the target has the nodes {}", suite.node_names().join(", "));
        return Err(ValidationError::new("cluster.nodes", message).help("leave `nodes` out"));
    }
    if cluster.spares >= cluster.nodes {
        let message = format!("leaves no members: the cluster has {} nodes", cluster.nodes);
        return Err(ValidationError::at(yaml_path!["cluster", "spares"], message));
    }
    roles::validate(suite)?;
    datacentres::validate(suite)?;
    hosts::validate(suite)?;
    cluster.target().validate(suite)
}

/// `abandon: share` makes clients disconnect during that fraction of their updates. Returns why it is invalid here.
fn abandon_error(workload: &WorkloadSpec, share: f64) -> Option<&'static str> {
    match workload.without_check_command() {
        _ if !(0.0..=1.0).contains(&share) => Some("must be from 0 to 1"),
        WorkloadSpec::Lock(_) => Some("does not work with locks, which may end with a connection"),
        WorkloadSpec::TestTemplate(_) | WorkloadSpec::Http(_) => {
            Some("needs a workload whose clients send updates")
        }
        _ => None,
    }
}

fn validate_workloads(suite: &Suite) -> ValidationResult {
    let mut used_keyspaces = BTreeSet::new();
    for (index, entry) in suite.workloads.iter().enumerate() {
        let spec = &entry.workload;
        let keyspace = spec.keyspace();
        let name = spec.build().describe().name;
        let path = yaml_path!["workloads", index, "workload", name];
        let has_keyspace = !matches!(spec.without_check_command(), WorkloadSpec::TestTemplate(_));
        if has_keyspace && suite.cluster.uses_keyspaces() {
            require_keyspace(suite, keyspace, path)?;
        }
        if !used_keyspaces.insert(keyspace) {
            let message = format!("keyspace `{keyspace}` already has a workload");
            return Err(
                ValidationError::at(path, message).help("give each workload a keyspace of its own")
            );
        }
        spec.validate().map_err(|error| ValidationError::at(path, error.to_string()))?;
        if matches!(spec.without_check_command(), WorkloadSpec::TestTemplate(test) if test.is_in_containers())
            && (spec != spec.without_check_command()
                || suite.all_groups().iter().all(|group| group.image.is_none()))
        {
            bail_at!(path, "needs `directory`, or else nodes in images and no `check-command`");
        }
        if entry.clients == 0 || entry.clients > CLIENTS_MAX {
            let message = format!("needs 1 to {CLIENTS_MAX} clients, not {}", entry.clients);
            return Err(ValidationError::at(yaml_path!["workloads", index, "clients"], message));
        }
        if let Some(message) = entry.abandon.and_then(|share| abandon_error(spec, share)) {
            return Err(ValidationError::at(yaml_path!["workloads", index, "abandon"], message));
        }
        if entry.timeout.is_zero() {
            bail_at!(yaml_path!["workloads", index, "timeout"], "must be greater than zero");
        }
        if let Some(message) = entry.rate.as_ref().and_then(Rate::why_invalid) {
            return Err(ValidationError::at(yaml_path!["workloads", index, "rate"], message));
        }
        if entry.arrival_process() != ArrivalProcess::ClosedLoop {
            let path = yaml_path!["workloads", index, "arrivals"];
            let Some(rate) = &entry.rate else {
                bail_at!(path, "needs a `rate` to schedule operations");
            };
            if rate.highest() > OPEN_LOOP_RATE_MAX {
                bail_at!(
                    path,
                    "needs a `rate` of at most {OPEN_LOOP_RATE_MAX} operations per second"
                );
            }
        }
        if let Placement::Nodes(nodes) = &entry.placement {
            let path = yaml_path!["workloads", index, "placement", "nodes"];
            if nodes.is_empty() {
                bail_at!(path, "names no node");
            }
            require_known_nodes(suite, nodes, path)?;
        }
        if let Placement::Datacentre(name) = &entry.placement {
            require_datacentre(
                suite,
                name,
                yaml_path!["workloads", index, "placement", "datacentre"],
            )?;
        }
        let path = yaml_path!["workloads", index, "placement"];
        roles::validate_placement(suite, &entry.placement, path)?;
    }
    Ok(())
}

fn validate_phases(suite: &Suite) -> ValidationResult {
    let Phases { warm_up, faults, recovery, quiesce } = suite.phases;
    let phases =
        [("warm-up", warm_up), ("faults", faults), ("recovery", recovery), ("quiesce", quiesce)];
    for (name, lasting) in phases {
        if lasting > DURATION_MAX {
            bail_at!(yaml_path!["phases", name], "is longer than any run ({DURATION_MAX:?})");
        }
    }
    if faults.is_zero() && !suite.faults.is_empty() {
        bail_at!(yaml_path!["phases", "faults"], "is empty, but there are faults");
    }
    if (warm_up + faults + recovery).is_zero() {
        bail_at!(yaml_path!["phases"], "leaves no time for client operations");
    }
    if quiesce.is_zero() {
        let message = "replicas need some time to converge before they are read";
        return Err(ValidationError::at(yaml_path!["phases", "quiesce"], message));
    }
    Ok(())
}

fn validate_scale(suite: &Suite) -> ValidationResult {
    let Some(policy) = &suite.cluster.scale else { return Ok(()) };
    policy.validate().map_err(|error| error.prefixed_with("scale").prefixed_with("cluster"))?;
    let (nodes, members) = (suite.cluster.nodes, suite.member_names().len());
    if policy.max > nodes {
        let message = format!("the cluster has only {nodes} nodes, spares included");
        return Err(ValidationError::at(yaml_path!["cluster", "scale", "max"], message));
    }
    if !(policy.min..=policy.max).contains(&members) {
        let message = format!("the cluster begins with {members} members, outside min and max");
        return Err(ValidationError::new("cluster.scale", message).help("change cluster.spares"));
    }
    if suite.phases.faults.is_zero() {
        bail_at!(yaml_path!["phases", "faults"], "is empty, but members change only in this phase");
    }
    Ok(())
}

fn validate_fault_entries(suite: &Suite) -> ValidationResult {
    if suite.swarm && suite.faults.is_empty() {
        bail_at!(yaml_path!["swarm"], "a swarm needs faults to choose from");
    }
    let mut faults = suite.faults.iter().enumerate();
    faults.try_for_each(|(index, fault)| fault.validate(suite, yaml_path!["faults", index]))
}

/// Checks that `found-by`, the checker that is expected to fail, is one of the suite's checkers.
fn validate_expected_checker(suite: &Suite) -> ValidationResult {
    let checkers = suite_checkers(suite, &Budget::default());
    let checkers: BTreeSet<&str> = checkers.iter().map(|checker| checker.name()).collect();
    match &suite.found_by {
        Some(name) if !checkers.contains(name.as_str()) => {
            let message = format!("no checker of this suite is called `{name}`");
            let help = format!("there are: {}", Vec::from_iter(checkers).join(", "));
            Err(ValidationError::at(yaml_path!["found-by"], message).help(help))
        }
        _ => Ok(()),
    }
}

/// Refuses the first of `nodes` that the cluster does not have.
pub fn require_known_nodes(
    suite: &Suite,
    nodes: &[String],
    path: &[PathSegment],
) -> ValidationResult {
    let known = suite.node_names();
    let Some(index) = nodes.iter().position(|node| !known.contains(node)) else { return Ok(()) };
    let message = format!("there is no node `{}`", nodes[index]);
    Err(ValidationError::at(&[path, &[index.into()]].concat(), message)
        .help(format!("the cluster's nodes are {}", known.join(", "))))
}

/// Rejects unknown nodes, and duplicates, which a fault would count as two nodes.
pub fn require_distinct_nodes(
    suite: &Suite,
    nodes: &[String],
    path: &[PathSegment],
) -> ValidationResult {
    require_known_nodes(suite, nodes, path)?;
    let mut named = BTreeSet::new();
    if let Some(index) = nodes.iter().position(|node| !named.insert(node)) {
        let path = [path, &[index.into()]].concat();
        bail_at!(&path, "node `{}` is named twice", nodes[index]);
    }
    Ok(())
}

/// Refuses a keyspace that the cluster does not have.
pub fn require_keyspace(suite: &Suite, name: &str, path: &[PathSegment]) -> ValidationResult {
    let keyspaces = &suite.cluster.keyspaces;
    if keyspaces.contains_key(name) {
        return Ok(());
    }
    Err(ValidationError::at(path, format!("keyspace `{name}` is not in cluster.keyspaces"))
        .help(format!("there are: {}", keyspaces.keys().join(", "))))
}
