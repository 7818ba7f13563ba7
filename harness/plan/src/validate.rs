//! Validates a plan (a suite with its clients and fault schedule) that was read from a file, and may have been edited
//! by hand. Each error has the YAML path of the invalid value.

use std::collections::BTreeSet;

use crate::schedule::PlannedFault;
use crate::suite::{
    ValidationError, ValidationResult, bail_at, require_known_nodes, roles,
    validate_with_optional_workloads, yaml_path,
};
use crate::{Plan, configuration};

/// The most concurrent copies of a script (a fixed list of operations). Each copy opens its own connections.
const COPIES_MAX: u32 = 1000;

/// Returns the first error found, in the order of the file.
pub fn validate(plan: &Plan) -> ValidationResult {
    validate_with_optional_workloads(&plan.suite).map_err(|error| error.prefixed_with("suite"))?;
    validate_clients(plan)?;
    let mut fault_numbers = BTreeSet::new();
    for (index, planned) in plan.faults.iter().enumerate() {
        let number = planned.fault;
        if !fault_numbers.insert(number) {
            bail_at!(yaml_path!["faults", index, "fault"], "duplicate fault number {number}");
        }
        // A fault aimed at the leader names a placeholder node, because the real leader is known only at run time.
        planned.validate_leader(&plan.suite, yaml_path!["faults", index])?;
        // The *act* is the concrete injection, such as which nodes to kill.
        planned.act.validate(&plan.suite, yaml_path!["faults", index, "act"])?;
        validate_times(plan, index, planned)?;
    }
    // Some faults change keyspace settings at run time. Apply them in order, and check that each result is valid.
    configuration::sequence(&plan.suite, &plan.faults).map_err(|(index, reason)| {
        reason.into_validation_error(yaml_path![
            "faults",
            index,
            "act",
            plan.faults[index].act.kind(),
            "keyspaces"
        ])
    })?;
    validate_script(plan)
}

fn validate_script(plan: &Plan) -> ValidationResult {
    if plan.copies == 0 || plan.copies > COPIES_MAX {
        bail_at!(yaml_path!["copies"], "must be from 1 to {COPIES_MAX}, not {}", plan.copies);
    }
    if plan.copies > 1 && plan.script.is_empty() {
        bail_at!(yaml_path!["copies"], "there is no script to play");
    }
    for (index, line) in plan.script.iter().enumerate() {
        if line.at > plan.workload_duration() {
            let message =
                format!("clients have stopped by then: after {:?}", plan.workload_duration());
            return Err(ValidationError::at(yaml_path!["script", index, "at"], message));
        }
        let Some(client) = plan.clients.get(line.client as usize) else {
            bail_at!(yaml_path!["script", index, "client"], "there is no client {}", line.client);
        };
        let keyspace = plan.suite.workloads[client.workload].workload.keyspace();
        if line.key.split_once(':').is_none_or(|(prefix, _)| prefix != keyspace) {
            let message = format!("client {} uses keys of `{keyspace}:`", line.client);
            return Err(ValidationError::at(yaml_path!["script", index, "key"], message));
        }
    }
    Ok(())
}

fn validate_clients(plan: &Plan) -> ValidationResult {
    let (workloads, client_nodes) = (plan.suite.workloads.len(), plan.suite.client_nodes());
    for (index, client) in plan.clients.iter().enumerate() {
        if client.client as usize != index {
            let message = format!("clients are numbered from 0, so this is {index}");
            return Err(ValidationError::at(yaml_path!["clients", index, "client"], message));
        }
        if client.workload >= workloads {
            let message = format!("there is no workload {}: {workloads} in all", client.workload);
            return Err(ValidationError::at(yaml_path!["clients", index, "workload"], message)
                .help("workloads are counted from 0"));
        }
        let path = yaml_path!["clients", index, "nodes"];
        if client.nodes.is_empty() {
            bail_at!(path, "names no node");
        }
        require_known_nodes(&plan.suite, &client.nodes, path)?;
        roles::require_client_nodes(&client_nodes, &client.nodes, path)?;
    }
    Ok(())
}

/// Checks that `fault` begins and ends within the faults phase, so that the cluster is healed when that phase ends.
fn validate_times(plan: &Plan, index: usize, fault: &PlannedFault) -> ValidationResult {
    let begin = plan.suite.phases.warm_up;
    let end = begin + plan.suite.phases.faults;
    if fault.lasting.is_zero() {
        bail_at!(yaml_path!["faults", index, "lasting"], "must be greater than zero");
    }
    let fault_end = fault.at.checked_add(fault.lasting);
    if fault.at < begin || fault_end.is_none_or(|time| time > end) {
        let message = format!("is not within the faults phase, which is from {begin:?} to {end:?}");
        return Err(ValidationError::at(yaml_path!["faults", index, "at"], message));
    }
    Ok(())
}
