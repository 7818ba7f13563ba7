//! The faults that a server must survive because it survives those of its suite.
//!
//! A server that tolerates any partition also tolerates late packets, and one that may be killed at any time may be
//! killed at a file operation. An entry that names its nodes implies nothing.

use serde_json::{Value, json};

use super::faults::{self, Offer};
use super::{Choices, parsed};
use crate::faults::registry;
use crate::plan::fault::AnyFault;
use crate::plan::fault::FaultOptions;
use crate::plan::fault::FaultSpec;
use crate::plan::scenario::ScenarioStep;
use crate::plan::suite::Suite;

/// Returns the faults of `given`, some replaced by one that they imply, and its admin commands.
/// Adding them instead would take down more nodes at once than `given` does.
pub(super) fn offers(given: &Suite, suite: &Suite, choices: &mut Choices) -> Vec<Offer> {
    let mut offers = faults::of_suite(given);
    for (index, offer) in offers.iter_mut().enumerate() {
        let alone = Suite { faults: vec![offer.spec.clone()], ..given.clone() };
        let mut implied = faults::catalogue();
        implied.retain(|it| {
            it.spec.kind() != offer.spec.kind()
                && is_implied(&it.spec, &alone)
                && faults::fits(suite, &it.spec)
        });
        if !implied.is_empty() && choices.one_in(&format!("a fault is replaced#{index}"), 3) {
            let labelled = implied.into_iter().map(|it| (it.label, it.spec));
            offer.spec = choices.labelled(&format!("implied fault#{index}"), labelled);
        }
    }
    let spec = parsed(json!({ "command": { "action": "any", "every": "2s", "lasting": "500ms" } }));
    if is_implied(&spec, given) {
        offers.push(Offer { label: "admin command".to_owned(), weight: 1, spec });
    }
    offers
}

pub(super) fn is_implied(fault: &FaultSpec, given: &Suite) -> bool {
    let entries = match fault {
        FaultSpec::Scenario(it) => {
            it.steps().iter().filter_map(ScenarioStep::fault).map(|it| json!(it)).collect()
        }
        _ => vec![json!(fault)],
    };
    entries.iter().filter_map(Value::as_object).flatten().all(|(kind, keys)| {
        let source = match kind.as_str() {
            // The target declares its actions as safe.
            "command" => return !given.faults.is_empty(),
            "hold" | "impair" => "partition",
            "crash-point" => keys["by"].as_str().unwrap_or("kill"),
            kind => registry::named(kind).map_or(kind, |it| it.name),
        };
        given.faults.iter().filter(|own| own.kind() == source).any(|own| {
            json!(own)[source].get("nodes").is_none()
                && (own.affects_any() || own.changes_members())
        })
    })
}
