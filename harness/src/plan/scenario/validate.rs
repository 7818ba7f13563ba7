//! Validates the steps of a scenario by walking through one round.

use regex_lite::Regex;

use super::{Bindings, ScenarioStep, Trigger, needs_leader};
use crate::faults::registry::lacks;
use crate::plan::fault::Tag;
use crate::plan::suite::{DURATION_MAX, Suite};
use crate::plan::targets::Capability;

/// Checks `steps` for a round among `nodes`. An error has the index of its step.
pub(crate) fn validate(
    steps: &[ScenarioStep],
    nodes: Vec<String>,
    suite: &Suite,
) -> Result<(), (usize, String)> {
    let (mut bindings, mut active) = (Bindings { order: nodes, new_leader: None }, Vec::new());
    for (index, step) in steps.iter().enumerate() {
        validate_step(step, &mut bindings, &mut active, suite).map_err(|why| (index, why))?;
        // A kill has its effect at once, but a pause or a partition needs time.
        if let Some(fault) =
            step.fault().filter(|it| it.has(Tag::CausesTimeouts) && !it.has_duration())
        {
            let stop = ScenarioStep::Stop(fault.label().to_owned());
            if !steps[index..].iter().take_while(|it| **it != stop).any(ScenarioStep::is_wait) {
                return Err((
                    index,
                    "would be healed at once; add `lasting`, or a later `sleep` or `await`"
                        .to_owned(),
                ));
            }
        }
    }
    Ok(())
}

fn validate_step<'s>(
    step: &'s ScenarioStep,
    bindings: &mut Bindings,
    active: &mut Vec<&'s str>,
    suite: &Suite,
) -> Result<(), String> {
    if needs_leader(std::slice::from_ref(step)) && !suite.cluster.supports(Capability::Leader) {
        return Err(lacks(suite, Capability::Leader));
    }
    step.selection().map(|it| bindings.select(it, suite)).transpose()?;
    match step {
        ScenarioStep::Start(fault) => {
            fault.bind(bindings, suite)?;
            active.push(fault.label());
        }
        ScenarioStep::Stop(label) => {
            let index = active.iter().position(|it| it == label);
            active.remove(index.ok_or_else(|| {
                format!("`{label}` is not among the active faults: [{}]", active.join(", "))
            })?);
        }
        ScenarioStep::Sleep(time) | ScenarioStep::SleepUpTo(time) if *time > DURATION_MAX => {
            return Err("is longer than any run".to_owned());
        }
        ScenarioStep::Await(Trigger::NewLeader) => {
            bindings.new_leader = Some(bindings.order.get(1).ok_or("needs a second node")?.clone());
        }
        ScenarioStep::Await(Trigger::Log { pattern, .. }) => {
            Regex::new(pattern).map_err(|it| format!("is not a regular expression: {it}"))?;
        }
        ScenarioStep::Await(Trigger::File { .. })
            if suite.cluster.supports(Capability::Instrumented) =>
        {
            return Err("file operations are observed only on external targets".to_owned());
        }
        _ => {}
    }
    Ok(())
}
