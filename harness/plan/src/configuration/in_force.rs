//! Finds the configuration in force at a given time, as planned or as recorded in a history.

use std::time::Duration;

use checker::{FaultWindow, History};

use super::{Configuration, InvalidConfiguration, Reconfiguration};
use crate::plan::Plan;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::Suite;

/// Returns every configuration of a run of `suite` with these faults, with the time from which it
/// is in force. The first is the initial one.
///
/// A reconfiguration that waits for operations is placed at its latest possible time, and those of a scenario at
/// its start.
///
/// *Errors*: the index of the first fault that leads to a configuration nodes would refuse.
pub(crate) fn sequence(
    suite: &Suite,
    faults: &[PlannedFault],
) -> Result<Vec<(Duration, Configuration)>, (usize, InvalidConfiguration)> {
    let mut changes: Vec<(Duration, usize, Reconfiguration)> = Vec::new();
    for (index, fault) in faults.iter().enumerate() {
        let steps = fault.act.scenario().into_iter().flat_map(|it| &it.steps);
        let of_steps = steps.filter_map(|step| step.fault()?.reconfiguration(suite));
        let all = of_steps.chain(fault.act.reconfiguration.as_ref().cloned());
        changes.extend(all.map(|change| (fault.at, index, change)));
    }
    changes.sort_by_key(|(at, index, _)| (*at, *index));
    let mut last = Configuration::initial(suite);
    let mut sequence = vec![(Duration::ZERO, last.clone())];
    // Which steps are reached is known only at run time, where an impossible change is skipped.
    let has_steps = changes.iter().any(|(_, index, _)| faults[*index].act.scenario().is_some());
    for (at, index, change) in changes {
        last = match last.after(&change) {
            Ok(next) => next,
            Err(_) if has_steps => continue,
            Err(why) => return Err((index, why)),
        };
        sequence.push((at, last.clone()));
    }
    Ok(sequence)
}

/// Returns the configuration in force at `time` of a run of `suite` with these faults.
pub(crate) fn at(suite: &Suite, faults: &[PlannedFault], time: Duration) -> Configuration {
    let before = faults.iter().filter(|fault| fault.at <= time).cloned().collect::<Vec<_>>();
    let last = sequence(suite, &before).ok().and_then(|mut sequence| sequence.pop());
    last.map_or_else(|| Configuration::initial(suite), |(_, configuration)| configuration)
}

/// Returns the configuration at the end of a run, with only the reconfigurations that its history
/// shows.
pub(crate) fn at_end(plan: &Plan, history: &History) -> Configuration {
    let mut windows = history.faults();
    windows.retain(|window| window.begin.is_some());
    windows.sort_by_key(|window| (window.begin, window.fault));
    // Scenarios never overlap, so a step belongs to the one that began last.
    let mut scenario = None;
    let changes = windows.iter().filter_map(|window| {
        if let Some(planned) = plan.faults.iter().find(|it| it.fault == window.fault) {
            scenario = planned.act.scenario().or(scenario);
            return planned.act.reconfiguration.as_ref().cloned();
        }
        let index = window.evidence.get(FaultWindow::STEP)?.as_u64()?;
        scenario?.steps.get(index as usize)?.fault()?.reconfiguration(&plan.suite)
    });
    changes.fold(Configuration::initial(&plan.suite), |last, change| {
        // An impossible change is skipped at run time as well.
        last.after(&change).unwrap_or(last)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::smoke_with;

    /// Returns a plan of the smoke suite, whose keyspaces have n = 3, with `faults` instead of its
    /// own.
    fn plan(faults: &[&str]) -> Plan {
        let suite = smoke_with("", faults).unwrap_or_else(|error| panic!("{error}"));
        Plan::resolve(suite, 1)
    }

    fn grown_twice() -> Plan {
        plan(&[
            "reconfigure: { keyspaces: { register: { r: 3 } }, at: 9s, lasting: 1s }",
            "reconfigure: { keyspaces: { register: { n: 4 } }, at: 3s, lasting: 1s }",
        ])
    }

    fn quorum(configuration: &Configuration) -> (usize, usize) {
        let keyspace = &configuration.keyspaces["register"];
        (keyspace.n, keyspace.r.of(keyspace.n).expect("possible"))
    }

    #[test]
    fn changes_add_up_in_the_order_of_their_times() {
        let plan = grown_twice();
        let seconds = |time| at(&plan.suite, &plan.faults, Duration::from_secs(time));
        // The phase of faults begins after 2 s.
        assert_eq!([4, 6, 12].map(|time| quorum(&seconds(time))), [(3, 2), (4, 2), (4, 3)]);
        let all = sequence(&plan.suite, &plan.faults).expect("possible");
        assert_eq!(
            all.iter().map(|(_, it)| quorum(it)).collect::<Vec<_>>(),
            [(3, 2), (4, 2), (4, 3)]
        );
    }

    #[test]
    fn only_changes_that_were_made_count_at_the_end() {
        let plan = grown_twice();
        let begun = |fault: u64| {
            format!(
                "{{\"time\":{fault},\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"begin\",\
                 \"value\":{{\"fault\":{fault},\"kind\":\"reconfigure\"}}}}\n"
            )
        };
        let last = |history: &str| {
            quorum(&at_end(&plan, &History::parse(history.as_bytes()).expect("a history")))
        };
        assert_eq!(last(""), (3, 2));
        assert_eq!(last(&begun(2)), (3, 3));
        assert_eq!(last(&(begun(1) + &begun(2))), (4, 3));
    }

    #[test]
    fn a_key_is_cut_off_where_it_lives_by_then() {
        let cut = |at: &str| {
            let cut =
                format!("partition: {{ primaries-of: \"register:7\", at: {at}, lasting: 1s }}");
            let change = "reconfigure: { keyspaces: { register: { n: 1, r: 1, w: 1 } }, at: 5s, lasting: 1s }";
            let plan = plan(&[&cut, change]);
            let cut = plan.faults.into_iter().find(|fault| fault.act.kind() == "partition");
            // With n = 1 one node is cut off from all others, which still hear each other.
            let sides = cut.and_then(|fault| Some(fault.act.sides()?.len()));
            sides.expect("a clean split")
        };
        assert_eq!((cut("2s"), cut("8s")), (4, 2));
    }
}
