//! Randomizes the clients of a run of `schism explore`: their number, request rate, keys and placement on nodes.
//! [`Choices`] makes each random choice and records it under a name, so that a later run can reuse it.

use std::time::Duration;

use anyhow::{Result, ensure};
use checker::{Budget, Function, Property};
use plan::suite::{
    ArrivalProcess, Load, OPEN_LOOP_RATE_MAX, Placement, Rate, Suite, validate as validate_suite,
};
use plan::targets::Capability;
use serde_json::json;
use workloads::{Datatype, OptionalVariations, Variation};

use super::Choices;

/// Requests per second for a workload that sets no rate. A much higher rate would starve concurrent runs of CPU.
const DEFAULT_RATE: f64 = 400.0;
/// The share of updates whose client disconnects before the reply. Their outcome is unknown, which weakens checks.
const ABANDON_RATIO: f64 = 0.05;
/// Limits the rate of abandoned requests, because each may require starting a new client process.
const ABANDONED_PER_SECOND_MAX: f64 = 2.0;

/// Rejects a suite in which a workload checks only *deadlines*, such as "answers within 5 s". Deadlines hold only under
/// the suite's own faults and load, so an exploration drops them, and would have nothing left to check.
pub(super) fn validate(suite: &Suite) -> Result<()> {
    for load in suite.workloads.iter().chain(&suite.explore_workloads) {
        let workload = load.workload.build();
        let checkers = workload.checkers(1, &Budget::default()); // Assumes one replica per key.
        let is_deadline = |name: &str| name.parse().is_ok_and(Property::is_deadline);
        let is_measuring_checker = |name| ["activity", "service", "staleness"].contains(&name);
        let has_only_deadlines = checkers
            .iter()
            .all(|checker| is_measuring_checker(checker.name()) || is_deadline(checker.name()));
        ensure!(
            !has_only_deadlines || workload.describe().checker_command.is_some(),
            "`{}` of {} has only availability properties, which explorations do not check",
            load.workload.keyspace(),
            suite.suite
        );
    }
    Ok(())
}

/// Whether `suite` has several nodes, and its target reports neither a leader nor the placement of keys.
pub(super) fn is_leaderless(suite: &Suite) -> bool {
    let lacks = |capability| !suite.cluster.supports(capability);
    suite.cluster.nodes > 1 && lacks(Capability::Leader) && lacks(Capability::Placement)
}

/// Randomizes the parameters of all workloads of `suite`, without changing which properties must hold.
pub fn vary(suite: &mut Suite, choices: &mut Choices) {
    let target = suite.cluster.target();
    // Some servers have several client protocols with the same guarantees. Pick one of them.
    let equivalents = target.info.protocol.as_ref().map_or(&[][..], |client| client.equivalents());
    if let Some(target) = suite.cluster.target.as_mut().filter(|_| !equivalents.is_empty()) {
        let options = equivalents
            .iter()
            .map(|client| (json!(client).as_str().unwrap_or_default().to_owned(), client));
        *target = target.with_client(choices.choose("client", options).clone());
    }
    let adds_deletes =
        is_leaderless(suite) && target.info.driver.supports(Datatype::Register, &Function::Delete);
    for load in &mut suite.workloads {
        // Keep a client on each node, or a node could become unavailable unnoticed.
        let is_per_node = load.placement == Placement::PerNode;
        let clients_min =
            if is_per_node { load.clients.min(suite.cluster.nodes as u32) } else { 1 };
        vary_workload(load, target.info.variations, adds_deletes, suite.phases.warm_up, choices);
        load.clients = load.clients.max(clients_min);
    }
}

/// In a quarter of the runs, makes clients disconnect in mid-request, as they would after a timeout.
pub(super) fn abandon_requests(suite: &mut Suite, choices: &mut Choices) {
    let mut abandoning = suite.clone();
    for load in &mut abandoning.workloads {
        let rate = load.rate.as_ref().map_or(DEFAULT_RATE, Rate::highest);
        load.abandon.get_or_insert(ABANDON_RATIO.min(ABANDONED_PER_SECOND_MAX / rate));
    }
    if validate_suite(&abandoning).is_ok() && choices.one_in("clients abandon requests", 4) {
        *suite = abandoning;
    }
}

/// Randomizes one workload's options, and then its clients. `adds_deletes` adds deletes to a workload of registers.
fn vary_workload(
    load: &mut Load,
    allowed: OptionalVariations,
    adds_deletes: bool,
    warm_up: Duration,
    choices: &mut Choices,
) {
    let keyspace = load.workload.keyspace().to_owned();
    let name = |choice: &str| format!("{choice}#{keyspace}");
    let mut choose =
        |choice: &str, labels: &[String]| choices.choose(&name(choice), labels.iter().zip(0..));
    // A `Variation` tells the workload which options it may draw, and brings back its limits on the clients.
    let mut variation = Variation::new(&mut choose);
    variation.allowed = allowed;
    variation.adds_deletes = adds_deletes;
    load.workload.vary(&mut variation);
    // `requests` is the average number per operation. `is_searched` says that a checker searches for a valid order of
    // the operations. With `keeps_clients`, the clients must stay as the suite has them.
    let Variation { requests, is_searched, keeps_clients: false, .. } = variation else { return };
    // A few clients soon all block on a partitioned node, so try 40 too, unless that would overwhelm such a search.
    let many_clients = (allowed.many_clients && !is_searched).then_some(40);
    load.clients = choices.one_of(&name("clients"), [3, 7, 14].into_iter().chain(many_clients));
    let base_rate =
        load.rate.as_ref().map_or(DEFAULT_RATE / requests, |rate| rate.highest_since(warm_up));
    let factor = choices.one_of(&name("factor of the rate"), [0.4, 1.0, 1.0, 4.0]);
    load.rate = Some(Rate::Constant((base_rate * factor).clamp(1.0, OPEN_LOOP_RATE_MAX)));
    // Operations that are evenly spaced hardly ever overlap.
    load.arrivals = Some(ArrivalProcess::Poisson);
    let may_pin_clients = allowed.pinned_clients && load.placement == Placement::Any;
    if may_pin_clients && choices.one_in(&name("clients stay with a node"), 2) {
        load.placement = Placement::PerNode;
    }
}
