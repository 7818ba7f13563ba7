//! Picks up to four faults for a run of `schism explore`, from a list of candidates, and a random timing for each.
//!
//! A run gets only a few, because many faults at once mask each other (Groce et al., "Swarm Testing", ISSTA 2012).
//! Varying their frequency and duration varies how they overlap, for example frequent kills during one long partition.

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
    /// The name under which reports and the saved choices of a run refer to this candidate.
    pub label: String,
    /// How often it is drawn, relative to the others.
    pub weight: usize,
    /// The fault and its options, as a suite would list them.
    pub spec: FaultSpec,
}

/// Returns the candidates to use if no suite supplies faults. Each fault lists its own in `explore_presets`.
pub fn all_presets() -> Vec<FaultCandidate> {
    static CATALOGUE: LazyLock<Vec<FaultCandidate>> = LazyLock::new(|| {
        let candidates = registry::faults().flat_map(|fault| {
            fault.info.explore_presets.iter().map(|&(label, weight, options_yaml)| {
                let entry =
                    serde_yaml::from_str(&format!("{}: {{ {options_yaml} }}", fault.info.name));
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
    all_presets().iter().map(|fault| fault.spec.kind()).unique().collect()
}

/// Returns the suite's own faults as candidates of equal weight.
pub(super) fn from_suite(suite: &Suite) -> Vec<FaultCandidate> {
    let candidates = suite.faults.iter().enumerate().map(|(index, spec)| FaultCandidate {
        label: format!("{} (faults[{index}] of {})", spec.kind(), suite.suite),
        weight: 1,
        spec: spec.without_rotation(),
    });
    candidates.collect()
}

/// Adds up to four of `candidates` to `suite`, skipping those that would make it invalid. `choices` makes each random
/// decision, and records it under a name such as `pace#0`, so that a later run can repeat it.
pub fn add(suite: &mut Suite, mut candidates: Vec<FaultCandidate>, choices: &mut Choices) {
    for slot in 0..choices.one_of("number of faults", [1, 1, 2, 2, 2, 3, 3, 4]) {
        candidates.retain(|candidate| can_add(suite, &candidate.spec));
        if candidates.is_empty() {
            return;
        }
        let FaultCandidate { label, spec, .. } = choose(slot, &candidates, choices).clone();
        candidates.retain(|candidate| candidate.label != label);
        let spec = aimed_at_leader(suite, &spec)
            .filter(|_| choices.one_in(&format!("aims at the leader#{slot}"), 2))
            .unwrap_or(spec);
        let timings = timing_variants(suite, &spec);
        *suite = with_fault(suite, choices.choose(&format!("pace#{slot}"), timings));
    }
}

/// Returns `fault` changed to always hit the leader. `None` if it names its nodes or the target has no leader.
fn aimed_at_leader(suite: &Suite, fault: &FaultSpec) -> Option<FaultSpec> {
    if !suite.cluster.supports(Capability::Leader) || !fault.targets_random_nodes() {
        return None;
    }
    let mut aimed = fault.clone();
    let (_, nodes) = aimed.selectors_mut().swap_remove(0); // The first list is the key `nodes`.
    nodes.push("leader".to_owned());
    can_add(suite, &aimed).then_some(aimed)
}

/// Makes a weighted choice among `candidates`. `slot` is the index of the fault within the run.
pub(super) fn choose<'o>(
    slot: usize,
    candidates: impl IntoIterator<Item = &'o FaultCandidate>,
    choices: &mut Choices,
) -> &'o FaultCandidate {
    let weighted =
        candidates.into_iter().flat_map(|fault| vec![(&fault.label, fault); fault.weight]);
    choices.choose(&format!("fault#{slot}"), weighted)
}

/// Whether the faults of `suite` are valid, and each finds nodes that no other fault is using at that time. Only seed 0
/// is tried. The answer holds for other seeds only if all faults have fixed nodes and times.
pub fn is_schedulable(suite: &Suite) -> bool {
    validate_faults(suite).is_ok()
        && matches!(schedule::draw(suite, Seed(0)), (_, unplaced) if unplaced.is_empty())
}

/// Whether the faults of `suite` still pass validation after `fault` is added.
pub fn can_add(suite: &Suite, fault: &FaultSpec) -> bool {
    validate_faults(&with_fault(suite, fault.clone())).is_ok()
}

/// Returns `suite` with `fault`, and with a faults phase that is long enough for it.
pub fn with_fault(suite: &Suite, fault: FaultSpec) -> Suite {
    let FaultTiming { every, at, lasting, .. } = fault.timing();
    let phase_min =
        every.map_or(at.unwrap_or_default() + lasting, |every| (every + lasting).mul_f64(1.5));
    let mut suite = suite.clone();
    suite.phases.faults = suite.phases.faults.max(phase_min);
    suite.faults.push(fault);
    suite
}

/// Returns `fault` with each valid timing, labelled. One-off faults and membership changes keep their own timing.
fn timing_variants(suite: &Suite, fault: &FaultSpec) -> Vec<(&'static str, FaultSpec)> {
    let (default, phase) = (fault.timing(), suite.phases.faults);
    if default.every.is_none() || fault.changes_members() {
        return vec![("usual", fault.clone())];
    }
    let mut timings = vec![
        ("usual", default),
        ("usual", default), // Listed twice, so that it is chosen twice as often.
        ("twice as fast", default.sped_up(2.0)),
        ("five times as fast", default.sped_up(5.0)),
        // Inject it at the end of the phase, so that no later write can overwrite the damage.
        ("once, at the end", once(phase.saturating_sub(default.lasting), default.lasting)),
    ];
    if suite.cluster.nodes > 1 {
        timings.push(("once, for long", once(phase / 5, phase * 4 / 5)));
    }
    let all = timings.into_iter().map(|(label, timing)| (label, with_timing(fault, timing)));
    all.filter(|(_, fault)| can_add(suite, fault)).collect()
}

pub(super) fn once(at: Duration, lasting: Duration) -> FaultTiming {
    FaultTiming { every: None, at: Some(at), after_operations: None, lasting }
}

/// Returns `fault` with `timing`, rounded down to whole microseconds.
pub(super) fn with_timing(fault: &FaultSpec, timing: FaultTiming) -> FaultSpec {
    let round = |time: Duration| Duration::from_micros(time.as_micros() as u64);
    let (every, at, lasting) =
        (timing.every.map(round), timing.at.map(round), round(timing.lasting));
    let mut fault = fault.clone();
    fault.set_timing(FaultTiming { every, at, lasting, ..timing });
    fault
}
