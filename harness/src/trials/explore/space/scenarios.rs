//! Draws a built-in scenario as the only fault of a run.

use std::time::Duration;

use itertools::Itertools as _;
use serde_json::json;

use super::faults::{self, Offer};
use super::{Choices, Recipe, Space, implied, parsed};
use crate::plan::fault::FaultOptions;
use crate::plan::scenario::{LIBRARY, ScenarioStep, Trigger};
use crate::plan::suite::{Placement, Suite, validate, validate_faults};
use crate::plan::targets::Capability;

/// Returns the scenarios that can run among `nodes` of `suite`, or among all if there are none.
pub(super) fn fitting(suite: &Suite, nodes: &[String]) -> Vec<Offer> {
    let mut offers = all(suite, nodes);
    offers.retain(|it| faults::fits(suite, &it.spec));
    offers
}

fn all(suite: &Suite, nodes: &[String]) -> Vec<Offer> {
    // Other servers need seconds for an election or a restart.
    let lasting = if suite.cluster.supports(Capability::Instrumented) { "6s" } else { "25s" };
    let offers = LIBRARY.keys().map(|name| {
        let keys =
            json!({ "name": name, "nodes": nodes, "repeat": true, "at": "0s", "lasting": lasting });
        Offer { label: name.clone(), weight: 1, spec: parsed(json!({ "scenario": keys })) }
    });
    offers.collect()
}

/// Adds one of `offers`, and ends the faults phase with it. *Requires* at least one.
pub(super) fn add(suite: &mut Suite, offers: &[Offer], choices: &mut Choices) {
    let scenario = choices.labelled("scenario", offers.iter().map(|it| (&it.label, &it.spec)));
    suite.phases.faults = Duration::ZERO;
    *suite = faults::with(suite, scenario.clone());
}

/// Gives scenarios more time if the suite's repeated faults are long, which suggests a server that reacts slowly.
pub(super) fn allow_for_slow_failover(offers: &mut [Offer], given: &Suite) {
    let longest = given
        .faults
        .iter()
        .map(FaultOptions::pace)
        .filter(|it| it.every.is_some())
        .map(|it| it.lasting)
        .max();
    let needed = longest.unwrap_or_default().min(Duration::from_secs(30)) * 4;
    for Offer { spec, .. } in offers {
        spec.set_pace(faults::once(Duration::ZERO, spec.pace().lasting.max(needed)));
    }
}

/// Keeps clients on every node. They would otherwise leave a deposed leader before it can give a stale answer.
pub(super) fn pin_clients(suite: &mut Suite) {
    let mut pinned = suite.clone();
    for load in pinned.workloads.iter_mut().filter(|it| it.placement == Placement::Any) {
        load.placement = Placement::PerNode;
    }
    if validate(&pinned).is_ok() {
        *suite = pinned;
    }
}

/// The first runs of an exploration: one for each scenario that a suite implies and its target supports.
#[derive(Default)]
pub(crate) struct Opening {
    pub(crate) recipes: Vec<Recipe>,
    /// Lines that say which scenarios these are, and why the others are not.
    pub(crate) notes: Vec<String>,
}

impl Opening {
    pub(crate) fn of(space: &Space) -> Opening {
        let mut opening = Opening::default();
        for suite in space.suites.iter().filter(|_| space.faults.is_empty()) {
            let nodes = space.nodes_of(suite).iter().copied().max().unwrap_or(1);
            let (base, mut tried) = (space.without_faults(suite, nodes), Vec::new());
            for Offer { label, spec, .. } in all(&base, &[]) {
                if !implied::is_implied(&spec, suite) {
                    let kinds = LIBRARY[&label]
                        .iter()
                        .filter_map(ScenarioStep::fault)
                        .map(|it| it.spec.kind())
                        .unique()
                        .join(", ");
                    opening
                        .notes
                        .push(format!("skips   {label}: the suite does not imply all of {kinds}"));
                } else if let Err(mistake) = validate_faults(&faults::with(&base, spec)) {
                    opening.notes.push(format!("skips   {label}: {}", mistake.message));
                } else if LIBRARY[&label].contains(&ScenarioStep::Await(Trigger::NewLeader)) {
                    // Elections have the most races.
                    tried.insert(0, label);
                } else {
                    tried.push(label);
                }
            }
            opening.recipes.extend(tried.iter().map(|name| recipe(&suite.suite, nodes, name)));
            opening
                .notes
                .extend((!tried.is_empty()).then(|| format!("first   {}", tried.join(", "))));
        }
        opening
    }
}

/// Returns the choices for a scenario under the suite's own workloads and rates, with many clients on one key.
fn recipe(suite: &str, nodes: usize, scenario: &str) -> Recipe {
    let mut recipe = Recipe::new();
    for (choice, option) in [
        ("suite", suite),
        ("nodes", &nodes.to_string()),
        ("another workload", "no"),
        ("faults follow a scenario", "yes"),
        ("scenario", scenario),
        ("keys", "one hot key"),
        ("share of reads", "0.5"),
        ("share of deletes", "0.05"),
        ("lives of a key", "1"),
        ("clients", "14"),
        ("factor of the rate", "1"),
    ] {
        recipe.insert(choice.to_owned(), option.to_owned());
    }
    recipe
}
