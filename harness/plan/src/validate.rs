//! Validates a plan, which may have been edited by hand.
//!
//! A drawn plan is valid by construction. A mistake made while editing one, such as leaving out
//! faults or moving them, is reported with line and column before anything starts.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Plan;
use crate::plan::configuration;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::validate::validate_with_optional_workloads;
use crate::plan::suite::{ValidationError, known_nodes, roles, steps};

/// Limits the number of connections, because each copy has its own.
const COPIES_MAX: u32 = 1000;

/// Returns the first mistake found, in the order of the file.
pub(super) fn validate(plan: &Plan) -> Result<(), ValidationError> {
    validate_with_optional_workloads(&plan.suite).map_err(|mistake| mistake.below("suite"))?;
    clients(plan)?;
    let mut numbers = BTreeSet::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        if !numbers.insert(fault.fault) {
            let message = format!("duplicate fault number {}", fault.fault);
            return Err(ValidationError::at(steps!["faults", index, "fault"], message));
        }
        fault.validate_leader(&plan.suite, steps!["faults", index])?;
        fault.act.validate(&plan.suite, steps!["faults", index, "act"])?;
        when(plan, index, fault)?;
    }
    reconfigurations(plan)?;
    script(plan)
}

/// Checks that each reconfiguration leads to a configuration that nodes accept.
fn reconfigurations(plan: &Plan) -> Result<(), ValidationError> {
    let sequence = configuration::sequence(&plan.suite, &plan.faults);
    sequence.map(drop).map_err(|(index, why)| {
        why.below(steps!["faults", index, "act", plan.faults[index].act.kind(), "keyspaces"])
    })
}

/// Checks that each line of the script uses an existing client, and a key of that client's
/// workload.
fn script(plan: &Plan) -> Result<(), ValidationError> {
    if plan.copies == 0 || plan.copies > COPIES_MAX {
        let message = format!("must be from 1 to {COPIES_MAX}, not {}", plan.copies);
        return Err(ValidationError::at(steps!["copies"], message));
    }
    if plan.copies > 1 && plan.script.is_empty() {
        return Err(ValidationError::at(steps!["copies"], "there is no script to play"));
    }
    for (index, line) in plan.script.iter().enumerate() {
        if line.at > plan.working_time() {
            let message = format!("clients have stopped by then: after {:?}", plan.working_time());
            return Err(ValidationError::at(steps!["script", index, "at"], message));
        }
        let Some(client) = plan.clients.get(line.client as usize) else {
            let message = format!("there is no client {}", line.client);
            return Err(ValidationError::at(steps!["script", index, "client"], message));
        };
        let keyspace = plan.suite.workloads[client.workload].workload.keyspace();
        if line.key.split_once(':').is_none_or(|(prefix, _)| prefix != keyspace) {
            let message = format!("client {} uses keys of `{keyspace}:`", line.client);
            return Err(ValidationError::at(steps!["script", index, "key"], message));
        }
    }
    Ok(())
}

fn clients(plan: &Plan) -> Result<(), ValidationError> {
    let (workloads, serving) = (plan.suite.workloads.len(), plan.suite.client_nodes());
    for (index, client) in plan.clients.iter().enumerate() {
        if client.client as usize != index {
            let message = format!("clients are numbered from 0, so this is {index}");
            return Err(ValidationError::at(steps!["clients", index, "client"], message));
        }
        if client.workload >= workloads {
            let message = format!("there is no workload {}: {workloads} in all", client.workload);
            return Err(ValidationError::at(steps!["clients", index, "workload"], message)
                .help("workloads are counted from 0"));
        }
        let at = steps!["clients", index, "nodes"];
        if client.nodes.is_empty() {
            return Err(ValidationError::at(at, "names no node"));
        }
        known_nodes(&plan.suite, &client.nodes, at)?;
        roles::require_client_nodes(&serving, &client.nodes, at)?;
    }
    Ok(())
}

/// Checks that each fault begins and ends within the faults phase, so that all are healed
/// afterwards.
fn when(plan: &Plan, index: usize, fault: &PlannedFault) -> Result<(), ValidationError> {
    let begin = plan.suite.phases.warm_up;
    let end = begin + plan.suite.phases.faults;
    if fault.lasting.is_zero() {
        let message = "must be greater than zero";
        return Err(ValidationError::at(steps!["faults", index, "lasting"], message));
    }
    let ends: Option<Duration> = fault.at.checked_add(fault.lasting);
    if fault.at < begin || ends.is_none_or(|ends| ends > end) {
        let message = format!("is not within the faults phase, which is from {begin:?} to {end:?}");
        return Err(ValidationError::at(steps!["faults", index, "at"], message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::fault::Act;
    use crate::plan::suite::{EMBEDDED, Suite};

    /// Returns why the plan of the smoke suite is refused after `edit`.
    fn complaint(edit: impl FnOnce(&mut Plan)) -> String {
        let suite = Suite::parse("smoke", EMBEDDED[0].text).expect("the embedded suite is valid");
        let mut plan = Plan::resolve(suite, 1);
        edit(&mut plan);
        let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
        Plan::parse("plan.yaml", &text).expect_err("a mistake").to_string()
    }

    #[test]
    fn a_line_of_a_script_needs_a_client_and_a_key_of_its_workload() {
        let line = |client, key: &str| crate::plan::script::Line {
            at: Duration::ZERO,
            after: 0,
            client,
            f: checker::Function::Read,
            key: key.to_owned(),
            value: checker::Value::Nil,
            abandon: false,
        };
        let said = complaint(|plan| plan.script.push(line(99, "register:1")));
        assert!(said.contains("script[0].client: there is no client 99"), "{said}");
        let said = complaint(|plan| plan.script.push(line(0, "elsewhere:1")));
        assert!(said.contains("script[0].key: client 0 uses keys of `register:`"), "{said}");
    }

    #[test]
    fn a_node_or_workload_that_is_not_there_is_refused() {
        let nowhere = || vec!["n9".to_owned()];
        let said = complaint(|plan| plan.clients[1].nodes = nowhere());
        assert!(said.contains("clients[1].nodes[0]: there is no node `n9`"), "{said}");
        let said = complaint(|plan| plan.clients[1].nodes.clear());
        assert!(said.contains("clients[1].nodes: names no node"), "{said}");
        let said = complaint(|plan| plan.clients[1].workload = 2);
        assert!(said.contains("clients[1].workload: there is no workload 2"), "{said}");
        let said = complaint(|plan| plan.clients[1].client = 0);
        assert!(said.contains("clients[1].client: "), "{said}");
        let said =
            complaint(|plan| plan.faults[0].act = Act::new::<crate::faults::kill::Kill>(nowhere()));
        assert!(said.contains("faults[0].act.kill: there is no node `n9`"), "{said}");
        let cut = crate::plan::grudge::Grudge::one_way(&nowhere(), &["n1".to_owned()]);
        let said = complaint(|plan| {
            plan.faults[0].act = Act::new::<crate::faults::partition::Partition>(cut)
        });
        assert!(said.contains("faults[0].act.partition: there is no node `n9`"), "{said}");
        assert!(said.contains("plan.yaml:"), "{said}");
    }

    #[test]
    fn a_fault_outside_its_phase_or_without_end_or_twice_is_refused() {
        let said = complaint(|plan| plan.faults[0].at = Duration::from_secs(1));
        assert!(said.contains("faults[0].at: is not within the faults phase"), "{said}");
        let said = complaint(|plan| plan.faults[0].at = Duration::from_secs(22));
        assert!(said.contains("faults[0].at: is not within the faults phase"), "{said}");
        let said = complaint(|plan| plan.faults[0].lasting = Duration::ZERO);
        assert!(said.contains("faults[0].lasting: must be greater"), "{said}");
        let said = complaint(|plan| plan.faults[1].fault = 1);
        assert!(said.contains("faults[1].fault: duplicate fault number 1"), "{said}");
    }

    #[test]
    fn a_change_that_leaves_out_a_node_or_became_impossible_is_refused() {
        let change = |text: &str| -> crate::plan::configuration::Reconfiguration {
            serde_yaml::from_str(text).expect("a change")
        };
        let said = complaint(|plan| {
            plan.faults[0].act = Act::new::<crate::faults::reconfigure::Reconfigure>(change(
                "{ nodes: [n1], weights: { n1: 2 } }",
            ));
        });
        assert!(said.contains("faults[0].act.reconfigure.nodes: must name every node"), "{said}");
        let said = complaint(|plan| {
            let all = "nodes: [n1, n2, n3, n4, n5]";
            let six = change(&format!("{{ {all}, keyspaces: {{ register: {{ n: 6 }} }} }}"));
            plan.faults[0].act = Act::new::<crate::faults::reconfigure::Reconfigure>(six);
        });
        let told = "faults[0].act.reconfigure.keyspaces.register.n: n must be from 1 to the number of nodes";
        assert!(said.contains(told), "{said}");
    }

    #[test]
    fn a_suite_made_impossible_within_a_plan_is_refused() {
        let said = complaint(|plan| plan.suite.workloads[0].clients = 0);
        assert!(said.contains("suite.workloads[0].clients: "), "{said}");
    }

    #[test]
    fn faults_may_be_dropped_and_stand_in_any_order() {
        let suite = Suite::parse("smoke", EMBEDDED[0].text).expect("the embedded suite is valid");
        let mut plan = Plan::resolve(suite, 1);
        plan.faults.remove(0);
        plan.faults.reverse();
        let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
        assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
    }
}
