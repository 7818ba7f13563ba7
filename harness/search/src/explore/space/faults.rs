//! Draws the faults of a run: a few of the candidates, each at a pace of its own.
//!
//! Many faults at once hide each other's effects (Groce et al., "Swarm Testing", ISSTA 2012). Paces decide how the few
//! overlap: a long partition with frequent kills hits a fallback replica again and again.

use std::sync::LazyLock;
use std::time::Duration;

use itertools::Itertools as _;
use plan::fault::{FaultSpec, FaultTiming};
use plan::seed::Seed;
use plan::suite::{Suite, validate_faults};
use plan::targets::Capability;
use plan::{registry, schedule};

use super::{Choices, parse_entry};

/// A fault that a run may draw.
#[derive(Clone)]
pub struct FaultCandidate {
    /// The name of this option in recipes and reports.
    pub label: String,
    /// How often it is drawn, relative to the others.
    pub weight: usize,
    /// The fault as an entry of a suite.
    pub spec: FaultSpec,
}

/// Returns the faults for runs that take none from a suite.
pub fn catalogue() -> Vec<FaultCandidate> {
    static CATALOGUE: LazyLock<Vec<FaultCandidate>> = LazyLock::new(|| {
        let candidates = registry::faults().flat_map(|fault| {
            fault.info.explore_presets.iter().map(|&(label, weight, keys)| {
                let entry = serde_yaml::from_str(&format!("{}: {{ {keys} }}", fault.info.name));
                let spec = parse_entry(entry.expect("tests draw every offer"));
                FaultCandidate { label: label.to_owned(), weight, spec }
            })
        });
        candidates.collect()
    });
    CATALOGUE.clone()
}

/// Returns the kinds of faults in the catalogue.
pub fn kinds() -> Vec<&'static str> {
    catalogue().iter().map(|it| it.spec.kind()).unique().collect()
}

pub(super) fn of_suite(suite: &Suite) -> Vec<FaultCandidate> {
    let candidates = suite.faults.iter().enumerate().map(|(index, spec)| FaultCandidate {
        label: format!("{} (faults[{index}] of {})", spec.kind(), suite.suite),
        weight: 1,
        spec: spec.clone(),
    });
    candidates.collect()
}

/// Adds up to four of the candidates that fit the cluster.
pub fn add(suite: &mut Suite, mut candidates: Vec<FaultCandidate>, choices: &mut Choices) {
    for slot in 0..choices.one_of("number of faults", [1, 1, 2, 2, 2, 3, 3, 4]) {
        candidates.retain(|candidate| fits(suite, &candidate.spec));
        if candidates.is_empty() {
            return;
        }
        let FaultCandidate { label, spec, .. } = choose(slot, &candidates, choices).clone();
        candidates.retain(|candidate| candidate.label != label);
        let spec = aimed_at_leader(suite, &spec)
            .filter(|_| choices.one_in(&format!("aims at the leader#{slot}"), 2))
            .unwrap_or(spec);
        let paces = paces(suite, &spec);
        *suite = with_fault(suite, choices.labelled(&format!("pace#{slot}"), paces));
    }
}

/// Returns `fault` with the leader among its victims, if it may hit any node and the target has a leader.
fn aimed_at_leader(suite: &Suite, fault: &FaultSpec) -> Option<FaultSpec> {
    if !suite.cluster.supports(Capability::Leader) || !fault.targets_random_nodes() {
        return None;
    }
    let mut aimed = fault.clone();
    aimed.selectors().swap_remove(0).1.push("leader".to_owned());
    fits(suite, &aimed).then_some(aimed)
}

/// Takes one of the candidates by their weights, as the fault number `slot` of the run.
pub(super) fn choose<'o>(
    slot: usize,
    candidates: impl IntoIterator<Item = &'o FaultCandidate>,
    choices: &mut Choices,
) -> &'o FaultCandidate {
    let weighted = candidates.into_iter().flat_map(|it| vec![(&it.label, it); it.weight]);
    choices.labelled(&format!("fault#{slot}"), weighted)
}

/// Whether `suite` is valid, and each of its faults finds free nodes. That is certain only if all faults name their
/// nodes and times; otherwise it depends on the seed.
pub fn is_schedulable(suite: &Suite) -> bool {
    validate_faults(suite).is_ok() && schedule::draw(suite, Seed(0)).1.is_empty()
}

/// Whether `fault` can be added to `suite`.
pub fn fits(suite: &Suite, fault: &FaultSpec) -> bool {
    validate_faults(&with_fault(suite, fault.clone())).is_ok()
}

/// Returns `suite` with `fault`, and with a faults phase that is long enough for it.
pub fn with_fault(suite: &Suite, fault: FaultSpec) -> Suite {
    let FaultTiming { every, at, lasting, .. } = fault.timing();
    let needed = every.map_or(at.unwrap_or_default() + lasting, |it| (it + lasting).mul_f64(1.5));
    let mut suite = suite.clone();
    suite.phases.faults = suite.phases.faults.max(needed);
    suite.faults.push(fault);
    suite
}

/// Returns `fault` at each pace that it can have. One that comes once stays as it is.
fn paces(suite: &Suite, fault: &FaultSpec) -> Vec<(&'static str, FaultSpec)> {
    let (default, phase) = (fault.timing(), suite.phases.faults);
    if default.every.is_none() || fault.changes_members() {
        return vec![("usual", fault.clone())];
    }
    let mut paces = vec![
        ("usual", default),
        ("usual", default),
        ("twice as fast", default.sped_up(2.0)),
        ("five times as fast", default.sped_up(5.0)),
        // Later writes would hide what the fault has done.
        ("once, at the end", once(phase.saturating_sub(default.lasting), default.lasting)),
    ];
    if suite.cluster.nodes > 1 {
        paces.push(("once, for long", once(phase / 5, phase * 4 / 5)));
    }
    let all = paces.into_iter().map(|(label, timing)| (label, with_pace(fault, timing)));
    all.filter(|(_, fault)| fits(suite, fault)).collect()
}

/// Returns the pace of a fault that comes once.
pub(super) fn once(at: Duration, lasting: Duration) -> FaultTiming {
    FaultTiming { every: None, at: Some(at), after_operations: None, lasting }
}

/// Returns `fault` at another pace, in whole microseconds.
pub(super) fn with_pace(fault: &FaultSpec, timing: FaultTiming) -> FaultSpec {
    let round = |time: Duration| Duration::from_micros(time.as_micros() as u64);
    let (every, at, lasting) =
        (timing.every.map(round), timing.at.map(round), round(timing.lasting));
    let mut fault = fault.clone();
    fault.set_timing(FaultTiming { every, at, lasting, ..timing });
    fault
}
