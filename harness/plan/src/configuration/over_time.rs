//! Finds the configuration (quorums and node weights) that is active at a given time, since faults can change it.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::{FaultWindow, History};

use super::{Configuration, InvalidConfiguration, Reconfiguration};
use crate::Plan;
use crate::schedule::PlannedFault;
use crate::suite::Suite;

/// Returns the initial configuration of `suite`, and then each one that `faults` switch to, with its start time.
///
/// Some times are estimates. A fault that waits for a number of operations (`after-operations`) is placed at the latest
/// time at which it may start. All steps of a scenario (a scripted sequence of faults) are placed at its start.
///
/// *Errors*: the index of the first fault that leads to a configuration that the nodes would refuse.
pub fn sequence(
    suite: &Suite,
    faults: &[PlannedFault],
) -> Result<Vec<(Duration, Configuration)>, (usize, InvalidConfiguration)> {
    let mut changes: Vec<(Duration, usize, Reconfiguration)> = Vec::new();
    for (index, fault) in faults.iter().enumerate() {
        changes.extend(fault.reconfigurations(suite).map(|change| (fault.at, index, change)));
    }
    changes.sort_by_key(|(at, index, _)| (*at, *index));
    let mut current = Configuration::initial(suite);
    let mut sequence = vec![(Duration::ZERO, current.clone())];
    // A scenario may end before some steps, so an invalid change may never happen. If it does, the run skips it.
    let has_scenario = changes.iter().any(|(_, index, _)| faults[*index].act.scenario().is_some());
    for (at, index, change) in changes {
        current = match current.after(&change) {
            Ok(next) => next,
            Err(_) if has_scenario => continue,
            Err(error) => return Err((index, error)),
        };
        sequence.push((at, current.clone()));
    }
    Ok(sequence)
}

/// Returns the active configuration at `time` of a run of `suite` with these faults.
pub fn active_at(suite: &Suite, faults: &[PlannedFault], time: Duration) -> Configuration {
    let begun = faults.iter().filter(|fault| fault.at <= time).cloned().collect::<Vec<_>>();
    let current = sequence(suite, &begun).ok().and_then(|mut sequence| sequence.pop());
    current.map_or_else(|| Configuration::initial(suite), |(_, configuration)| configuration)
}

/// Returns the configuration at the end of a run. Only reconfigurations that began according to `history` count.
pub fn at_end(plan: &Plan, history: &History) -> Configuration {
    let mut fault_windows = history.faults();
    fault_windows.retain(|window| window.begin.is_some());
    fault_windows.sort_by_key(|window| (window.begin, window.fault));
    // A fault that is not in the plan is a step of a scenario. Scenarios never overlap, so it belongs to the latest.
    let mut scenario = None;
    let by_number: BTreeMap<_, _> =
        plan.faults.iter().map(|planned| (planned.fault, planned)).collect();
    let changes = fault_windows.iter().filter_map(|window| {
        if let Some(planned) = by_number.get(&window.fault) {
            scenario = planned.act.scenario().or(scenario);
            return planned.act.reconfiguration.clone();
        }
        let step_index = window.evidence.get(FaultWindow::STEP)?.as_u64()?;
        scenario?.steps.get(step_index as usize)?.fault()?.reconfiguration(&plan.suite)
    });
    changes.fold(Configuration::initial(&plan.suite), |current, change| {
        // An impossible change is skipped at run time as well.
        current.after(&change).unwrap_or(current)
    })
}
