//! Draws a built-in scenario as the only fault of a run.

use std::time::Duration;

use serde_json::json;

use super::faults::{self, Offer};
use super::{Choices, parsed};
use crate::plan::scenario::LIBRARY;
use crate::plan::suite::Suite;
use crate::plan::targets::Capability;

/// Returns the scenarios that can run among `nodes` of `suite`, or among all if there are none.
pub(super) fn fitting(suite: &Suite, nodes: &[String]) -> Vec<Offer> {
    // Other servers need seconds for an election or a restart.
    let lasting = if suite.cluster.supports(Capability::Instrumented) { "6s" } else { "25s" };
    let offers = LIBRARY.keys().map(|name| {
        let keys =
            json!({ "name": name, "nodes": nodes, "repeat": true, "at": "0s", "lasting": lasting });
        Offer { label: name.clone(), weight: 1, spec: parsed(json!({ "scenario": keys })) }
    });
    offers.filter(|it| faults::fits(suite, &it.spec)).collect()
}

/// Adds one of `offers`, and ends the faults phase with it. *Requires* at least one.
pub(super) fn add(suite: &mut Suite, offers: &[Offer], choices: &mut Choices) {
    let scenario = choices.labelled("scenario", offers.iter().map(|it| (&it.label, &it.spec)));
    suite.phases.faults = Duration::ZERO;
    *suite = faults::with(suite, scenario.clone());
}
