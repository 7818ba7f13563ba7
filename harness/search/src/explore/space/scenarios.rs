//! `schism explore` searches for bugs with random variants of a suite. This module gives a variant a built-in
//! *scenario* (a script of faults and waits, repeated in rounds) as its only fault, and plans the exploration's first
//! runs. A suite *implies* a scenario if it has all the faults that the scenario uses. `Choices` makes the random
//! decisions for one variant, each under a name. A `Recipe` fixes some of these decisions in advance.
//! The `SearchSpace` describes all the variants that an exploration may draw.

use std::time::Duration;

use ::faults::crash_point::CrashPoint;
use itertools::Itertools as _;
use plan::fault::FaultSpec;
use plan::scenario::{BUILT_IN_SCENARIOS, ScenarioStep, Trigger};
use plan::suite::{Placement, Suite, validate, validate_faults};
use plan::targets::Capability;
use serde_json::json;

use super::faults::{self, FaultCandidate};
use super::{Choices, Recipe, SearchSpace, clients, implied, parse_entry};

/// The name of the choice that picks n, where a node is to crash before its n-th rare file operation, such as a rename.
const RARE_OPERATION: &str = "rare file operation";
const RARE_OPERATIONS_MAX: u64 = 12;
/// The first runs try each n up to this, to crash at every step of replacing a file. That takes up to five rare
/// operations. One more is needed, because every 32 frequent operations, such as appends, also count as one towards n.
const INITIAL_RARE_OPERATIONS: u64 = 6;
/// The key distributions of the first runs on a leaderless target, one per run. None has a single hot key, because
/// later writes to it would hide a lost write. Most bugs of such targets show without that contention.
/// "short-lived" is a few keys that are soon replaced, "many" is dozens, and "cold" is hundreds that are seldom used.
const INITIAL_KEY_PATTERNS: [&str; 4] = ["short-lived", "many", "short-lived", "cold"];

/// Returns the scenarios that `suite` can run on `nodes`. An empty `nodes` means all nodes.
pub fn applicable_scenarios(suite: &Suite, nodes: &[String]) -> Vec<FaultCandidate> {
    all_scenarios(suite, nodes)
        .into_iter()
        .filter(|fault| faults::can_add(suite, &fault.spec))
        .collect()
}

fn all_scenarios(suite: &Suite, nodes: &[String]) -> Vec<FaultCandidate> {
    // A lightweight server restarts and detects failures within a second. Others need longer for each round.
    let lasting = if suite.cluster.target().info.is_lightweight { "6s" } else { "25s" };
    let candidates = BUILT_IN_SCENARIOS.keys().map(|name| {
        let options =
            json!({ "name": name, "nodes": nodes, "repeat": true, "at": "0s", "lasting": lasting });
        let spec = parse_entry(json!({ "scenario": options }));
        FaultCandidate { label: name.clone(), weight: 1, spec }
    });
    candidates.collect()
}

/// Adds one of the scenarios in `candidates` to `suite`. *Requires* at least one candidate.
pub fn add(suite: &mut Suite, candidates: &[FaultCandidate], choices: &mut Choices) {
    let scenario =
        choices.choose("scenario", candidates.iter().map(|fault| (&fault.label, &fault.spec)));
    suite.phases.faults = Duration::ZERO; // The phase then lasts as long as the scenario.
    *suite = faults::with_fault(suite, scenario.clone());
}

/// Returns the scenarios that the user's suite `original` implies, and that can run on its variant `suite`.
pub(super) fn implied_by(
    space: &SearchSpace,
    original: &Suite,
    suite: &Suite,
) -> Vec<FaultCandidate> {
    let mut candidates = all_scenarios(suite, /* all nodes */ &[]);
    candidates.retain(|fault| skip_reason(space, original, suite, &fault.spec).is_none());
    candidates
}

fn skip_reason(
    space: &SearchSpace,
    original: &Suite,
    suite: &Suite,
    scenario: &FaultSpec,
) -> Option<String> {
    let missing = implied::missing_faults(scenario, original);
    let reasons = [
        (!missing.is_empty()).then(|| format!("the suite's faults lack {}", missing.join(" and "))),
        validate_faults(&faults::with_fault(suite, scenario.clone())).err().map(|e| e.message),
        space.lacks_fuse_for(suite, scenario).then(|| "needs access to /dev/fuse".to_owned()),
    ];
    Some(reasons.into_iter().flatten().join("; ")).filter(|why| !why.is_empty())
}

/// Like [`add`], but adapts the scenario to the servers and the request rate of `original`.
pub(super) fn add_adapted(
    suite: &mut Suite,
    original: &Suite,
    candidates: &[FaultCandidate],
    choices: &mut Choices,
) {
    let FaultCandidate { label, spec, .. } =
        choices.choose("scenario", candidates.iter().map(|fault| (&fault.label, fault)));
    let lasting = spec.timing().lasting.max(time_for_failovers(original));
    let mut steps = BUILT_IN_SCENARIOS[label].clone();
    // A wait for client operations gets a timeout somewhat below `lasting`, so that a round ends even at a low rate.
    for step in &mut steps {
        if let ScenarioStep::Await(Trigger::Operations { at_most, .. }) = step {
            at_most.get_or_insert(lasting * 4 / 5);
        }
    }
    for step in steps.iter_mut().filter(|step| prefers_rare_operations(step)) {
        // Crash at the same operation in every round, so that a run shows one failure and a replay repeats it.
        let nth = json!(choices.one_of(RARE_OPERATION, 1..=RARE_OPERATIONS_MAX));
        if let ScenarioStep::Start(crash) = step {
            *crash = crash.with_option("nth", &nth).expect("a crash point has this key");
        }
    }
    if suite.cluster.supports(Capability::Leader)
        && !steps.iter().any(ScenarioStep::needs_leader)
        && choices.one_in("aims at the leader", 2)
    {
        // In half of the variants, wait for a leader. The node that the steps call `first` is then that leader.
        steps.insert(0, ScenarioStep::Await(Trigger::Leader));
    }
    let [lasting, overtime] = [lasting, lasting * 2].map(|time| format!("{}ms", time.as_millis()));
    let options = json!({
        "name": label, "steps": steps, "repeat": true,
        "at": "0s", "lasting": lasting, "overtime": overtime, // Extra time to finish the first round.
    });
    pin_clients(suite); // Keep each client on one node, even if that node loses its leadership.
    suite.phases.faults = Duration::ZERO; // The phase then lasts as long as the scenario.
    *suite = faults::with_fault(suite, parse_entry(json!({ "scenario": options })));
}

/// Estimates the time for four failovers. It assumes that the suite's longest repeated fault is long enough for one.
fn time_for_failovers(original: &Suite) -> Duration {
    let repeated =
        original.faults.iter().map(FaultSpec::timing).filter(|timing| timing.every.is_some());
    repeated.map(|timing| timing.lasting).max().unwrap_or_default().min(Duration::from_secs(30)) * 4
}

fn prefers_rare_operations(step: &ScenarioStep) -> bool {
    let crash = step.fault().and_then(|fault| fault.spec.options::<CrashPoint>());
    crash.is_some_and(|crash| crash.prefer_rare)
}

/// Ties each client to one node. Otherwise clients would leave a deposed leader before it can give a stale answer.
fn pin_clients(suite: &mut Suite) {
    let mut pinned = suite.clone();
    for workload in pinned.workloads.iter_mut().filter(|it| it.placement == Placement::Any) {
        workload.placement = Placement::PerNode;
    }
    if validate(&pinned).is_ok() {
        *suite = pinned;
    }
}

/// The first runs of an exploration: at least one for each scenario that a suite implies and its target supports.
/// On a leaderless target, some runs with random faults come before these.
#[derive(Default)]
pub(crate) struct InitialRuns {
    pub(crate) recipes: Vec<Recipe>,
    /// Messages for the user that list the scenarios to be run, and say why the others are skipped.
    pub(crate) messages: Vec<String>,
    /// The implied scenarios that are skipped only because this machine or the suites' remote hosts cannot run them.
    pub(crate) not_checked: Vec<String>,
}

impl InitialRuns {
    pub(crate) fn for_space(space: &SearchSpace) -> InitialRuns {
        let mut runs = InitialRuns::default();
        for suite in space.suites.iter().filter(|_| space.faults.is_empty()) {
            let nodes = space.nodes_of(suite).iter().copied().max().unwrap_or(1);
            let base = space.without_faults(suite, nodes);
            if clients::is_leaderless(&base) && !suite.faults.is_empty() {
                let random =
                    INITIAL_KEY_PATTERNS.map(|keys| random_recipe(&suite.suite, nodes, keys));
                runs.recipes.extend(random);
                runs.messages.push("first   random faults on many keys, with deletes".to_owned());
            }
            let mut local = base.clone();
            local.cluster.hosts.clear();
            let with_fuse = SearchSpace { lacks_fuse: false, ..space.clone() };
            let mut supported = Vec::new();
            for FaultCandidate { label, spec, .. } in all_scenarios(&base, &[]) {
                match skip_reason(space, suite, &base, &spec) {
                    Some(why) => {
                        runs.messages.push(format!("skips   {label}: {why}"));
                        if skip_reason(&with_fuse, suite, &local, &spec).is_none() {
                            runs.not_checked.push(format!("the scenario {label}: {why}"));
                        }
                    }
                    None => supported.push(label),
                }
            }
            // Run scenarios with an election first, because elections have the most races.
            supported.sort_by_key(|it| {
                !BUILT_IN_SCENARIOS[it].contains(&ScenarioStep::Await(Trigger::NewLeader))
            });
            for nth in 1..=INITIAL_RARE_OPERATIONS {
                let needs_run = |it: &&String| {
                    nth == 1 || BUILT_IN_SCENARIOS[*it].iter().any(prefers_rare_operations)
                };
                let names = supported.iter().filter(needs_run);
                runs.recipes.extend(names.map(|name| recipe(&suite.suite, nodes, name, nth)));
            }
            if !supported.is_empty() {
                runs.messages.push(format!("first   {}", supported.join(", ")));
            }
        }
        runs
    }
}

/// Returns the choices for a scenario under the suite's own workloads and rates, with many clients on one key.
fn recipe(suite: &str, nodes: usize, scenario: &str, nth: u64) -> Recipe {
    to_recipe(&[
        ("suite", suite),
        ("nodes", &nodes.to_string()),
        ("another workload", "no"),
        ("faults follow a scenario", "yes"),
        ("scenario", scenario),
        ("aims at the leader", "yes"),
        (RARE_OPERATION, &nth.to_string()),
        ("clients abandon requests", "no"),
        ("keys", "one hot key"),
        ("share of reads", "0.5"),
        ("share of deletes", "0.05"),
        ("lives of a key", "1"),
        ("clients", "14"),
        ("factor of the rate", "1"),
    ])
}

fn to_recipe(choices: &[(&str, &str)]) -> Recipe {
    choices.iter().map(|&(choice, option)| (choice.to_owned(), option.to_owned())).collect()
}

/// Returns the choices for several random faults, while clients mostly update and delete these `keys`.
fn random_recipe(suite: &str, nodes: usize, keys: &str) -> Recipe {
    let mut recipe = recipe(suite, nodes, "", 0);
    recipe.retain(|choice, _| !["scenario", RARE_OPERATION].contains(&choice.as_str()));
    recipe.extend(to_recipe(&[
        ("faults follow a scenario", "no"),
        ("faults form a chain", "no"),
        ("number of faults", "3"),
        ("keys", keys),
        ("share of reads", "0.1"),
        ("share of deletes", "0.4"),
    ]));
    recipe
}
