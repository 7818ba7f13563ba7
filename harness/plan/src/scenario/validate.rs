//! Validates a scenario (a scripted sequence of faults) by simulating one pass through its steps. It tracks the active
//! faults, and the `NodeBindings` that map selectors such as `leader` to nodes.

use regex_lite::Regex;

use super::{ScenarioStep, Trigger};
use crate::fault::FaultTag;
use crate::fault::selector::{NodeBindings, require_leader};
use crate::suite::{DURATION_MAX, Suite, ValidationError, ValidationResult, bail_at, yaml_path};
use crate::targets::Capability;

/// Checks `steps`, whose selectors choose among `nodes`. An error's YAML path is relative to the scenario: `steps[2]`.
pub fn validate(steps: &[ScenarioStep], nodes: Vec<String>, suite: &Suite) -> ValidationResult {
    let (mut bindings, mut active) = (super::initial_bindings(steps, nodes, suite), Vec::new());
    for (index, step) in steps.iter().enumerate() {
        let path = yaml_path!["steps", index];
        validate_step(step, &mut bindings, &mut active, suite)
            .map_err(|error| error.within(path))?; // Puts `steps[index]` in front of the error's path.
        if *step == ScenarioStep::Await(Trigger::Leader) {
            // The leader may have changed, so bind all selectors afresh for the remaining steps, except `new-leader`.
            let fresh = super::initial_bindings(&steps[index + 1..], bindings.all_nodes, suite);
            bindings = NodeBindings { new_leader: bindings.new_leader, ..fresh };
        }
        // A kill takes effect at once, but a pause or a partition does nothing unless time passes before it is stopped.
        if let Some(fault) = step.fault()
            && fault.spec.has_tag(FaultTag::CausesTimeouts)
            && !fault.has_duration
        {
            let stop = ScenarioStep::Stop(fault.label.clone());
            if !steps[index..].iter().take_while(|step| **step != stop).any(ScenarioStep::is_wait) {
                bail_at!(
                    path,
                    "would be healed at once; add `lasting`, or a later `sleep` or `await`"
                );
            }
        }
    }
    Ok(())
}

/// Checks one step, and applies it to `bindings` and to `active`, the labels of the faults that are not yet stopped.
pub fn validate_step<'s>(
    step: &'s ScenarioStep,
    bindings: &mut NodeBindings,
    active: &mut Vec<&'s str>,
    suite: &Suite,
) -> ValidationResult {
    let no_path = &[]; // Errors point at the step itself. The caller puts the step's YAML path in front.
    let invalid = |why: &str| ValidationError::at(no_path, why);
    // No cluster runs yet, so we pretend that the first node of `ranked_nodes` leads, and the second is elected next.
    let second_node =
        |nodes: &[String]| nodes.get(1).cloned().ok_or(invalid("needs a second node"));
    if step.needs_leader() {
        require_leader(suite, no_path)?;
    }
    if let Some(selection) = step.selection() {
        // The step names nodes, so check that they can be selected. An error's path is cut back to the step.
        selection.nodes(bindings, suite).map_err(|error| error.truncated_to(no_path))?;
    }
    match step {
        ScenarioStep::Start(fault) => {
            fault.bind(bindings, suite).map_err(|error| error.prefixed_with("start"))?;
            active.push(&fault.label);
        }
        ScenarioStep::Stop(label) => {
            let message =
                format!("`{label}` is not among the active faults: [{}]", active.join(", "));
            let index = active.iter().position(|other| other == label);
            active.remove(index.ok_or_else(|| invalid(&message))?);
        }
        ScenarioStep::Sleep(time) | ScenarioStep::SleepUpTo(time) if *time > DURATION_MAX => {
            return Err(invalid("is longer than any run"));
        }
        ScenarioStep::Await(Trigger::NewLeader) => {
            bindings.new_leader = Some(second_node(&bindings.ranked_nodes)?);
        }
        ScenarioStep::Await(Trigger::LeaderOf(role)) => drop(suite.nodes_of_role(role, no_path)?), // Checks the role.
        ScenarioStep::Await(Trigger::NewLeaderOf(role)) => {
            bindings.new_leader = Some(second_node(&suite.nodes_of_role(role, no_path)?)?);
        }
        ScenarioStep::Await(Trigger::Log { pattern, .. }) => {
            Regex::new(pattern)
                .map_err(|error| invalid(&format!("is not a regular expression: {error}")))?;
        }
        ScenarioStep::Await(Trigger::File { .. })
            if !suite.cluster.supports(Capability::FileOperations) =>
        {
            return Err(invalid("file operations are observed only on external targets"));
        }
        _ => {}
    }
    Ok(())
}
