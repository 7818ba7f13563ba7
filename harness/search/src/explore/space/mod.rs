//! Generates ("draws") the random plans of `schism explore`, by varying a user's suite or building a new suite.
//!
//! ```text
//! a user's suite   -> add faults (random, overlapping or scripted) -> vary the clients' keys and rates -> Plan
//! `SuiteGenerator` -> draw a cluster and workloads                 -> add faults in the same way       -> Plan
//! ```
//!
//! Every random decision goes through [`Choices`], which records it by name in a [`Recipe`] for later runs to mutate.
//! *Invariant*: a run is checked only for properties that its cluster guarantees, so that every violation is a bug. A
//! user's suite therefore keeps its servers and keyspaces, and gets only faults that its own faults *imply*. For
//! example, a server that tolerates partitions must also tolerate delays.

pub mod chain;
mod choices;
pub mod clients;
pub mod faults;
mod implied;
pub mod scenarios;
#[cfg(test)]
mod tests;

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
pub use choices::{Choices, Recipe};

use itertools::Itertools as _;
use plan::Plan;
use plan::fault::{FaultSpec, FaultTag};
use plan::seed::Seed;
use plan::suite::{PlantedBug, Suite, validate};
use plan::targets::Capability;
pub(crate) use scenarios::InitialRuns;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The longest faults phase of a varied suite, unless one of its faults needs more.
const FAULTS_PHASE_MAX: Duration = Duration::from_secs(15);
/// The longest recovery phase of a varied suite. It can be short, as the run then waits until its servers answer.
const RECOVERY_PHASE_MAX: Duration = Duration::from_secs(2);
/// The shortest warm-up of an external cluster, during which each node must answer clients at least once.
const WARM_UP_MIN: Duration = Duration::from_secs(3);
/// How often `draw` tries to find a cluster that supports a requested fault. Some faults suit only one in twenty.
const DRAWS_MAX: usize = 300;

/// Draws a whole suite for the default target, if the user has named none to vary.
pub type SuiteGenerator = fn(&SearchSpace, &mut Choices) -> Suite;

/// All runs that an exploration may draw.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSpace {
    /// The suites to vary. If there are none, a [`SuiteGenerator`] draws suites.
    #[serde(with = "plan::through_yaml")]
    pub suites: Vec<Suite>,
    /// The cluster sizes to choose from. If there are none, the suite or the generator decides.
    pub nodes: Vec<usize>,
    /// The kinds of faults to inject. If there are none, a suite's own faults decide, and a generator may use any.
    pub faults: Vec<String>,
    /// A deliberate defect to switch on in the target.
    pub bug: Option<PlantedBug>,
    /// Whether this machine lacks FUSE, which disk faults need to intercept the file operations of external servers.
    #[serde(default)]
    pub lacks_fuse: bool,
}

impl SearchSpace {
    /// Returns what is explored, for reports.
    pub(crate) fn name(&self) -> String {
        let suites = self.suites.iter().map(|suite| &suite.suite).join(", ");
        let name = if suites.is_empty() { "the bundled store".to_owned() } else { suites };
        self.bug.map_or_else(|| name.clone(), |bug| format!("{name} with the bug {bug}"))
    }

    /// Rejects a node count or planted bug that is invalid for a suite, and a requested fault that no run could have.
    pub fn validate(&self, generate: SuiteGenerator) -> Result<()> {
        for suite in &self.suites {
            let name = &suite.suite;
            for &nodes in self.nodes_of(suite) {
                let validation = validate(&self.without_faults(suite, nodes));
                validation.map_err(|error| {
                    anyhow!("cannot explore {name} with `nodes: {nodes}`: {error}")
                })?;
            }
            // If only the cluster sizes were overridden, each of the suite's faults must fit at least one of them.
            let overrides_only_sizes = self.faults.is_empty() && !self.nodes.is_empty();
            for fault in suite.faults.iter().filter(|_| overrides_only_sizes) {
                let is_valid = |&nodes| faults::can_add(&self.without_faults(suite, nodes), fault);
                let kind = fault.kind();
                ensure!(self.nodes.iter().any(is_valid), "`{kind}` of {name} needs other --nodes");
            }
            clients::validate(suite)?;
        }
        for kind in &self.faults {
            let alone = SearchSpace { faults: vec![kind.clone()], ..self.clone() };
            let mut choices = Choices::new(Seed(0).stream("validate"), /* parent */ None);
            let plan = alone.draw(generate, &mut choices);
            ensure!(
                !plan.faults.is_empty(),
                "the fault `{kind}` needs more nodes, or does not work with {}",
                self.name()
            );
        }
        Ok(())
    }

    /// Draws a plan, retrying if its cluster supports none of the requested faults. *Requires* a valid space.
    pub fn draw(&self, generate: SuiteGenerator, choices: &mut Choices) -> Plan {
        let mut retries = 1..if self.faults.is_empty() { 1 } else { DRAWS_MAX };
        loop {
            let suite =
                if self.suites.is_empty() { generate(self, choices) } else { self.vary(choices) };
            if !suite.faults.is_empty() || retries.next().is_none() {
                // `unplaced` lists faults that were skipped because no node was free. Random faults often are.
                return Plan { unplaced: Vec::new(), ..Plan::resolve(suite, choices.seed()) };
            }
            choices.start_over();
        }
    }

    fn vary(&self, choices: &mut Choices) -> Suite {
        let original =
            choices.choose("suite", self.suites.iter().map(|suite| (&suite.suite, suite)));
        let mut suite =
            self.without_faults(original, *choices.one_of("nodes", self.nodes_of(original)));
        suite.phases.faults = original.phases.faults.clamp(FAULTS_PHASE_MAX / 5, FAULTS_PHASE_MAX);
        // With `must-recover`, the recovery phase counts towards the recovery deadline, so it must not be shortened.
        if !original.must_recover {
            suite.phases.recovery = original.phases.recovery.min(RECOVERY_PHASE_MAX);
        }
        let alternatives = std::mem::take(&mut suite.explore_workloads);
        if !alternatives.is_empty() && choices.one_in("another workload", 2) {
            let labelled =
                alternatives.into_iter().map(|spec| (spec.workload.keyspace().to_owned(), spec));
            suite.workloads = vec![choices.choose("workload", labelled)];
        }
        self.add_faults(&mut suite, original, choices);
        clients::vary(&mut suite, choices);
        clients::abandon_requests(&mut suite, choices);
        require_recovery(&mut suite);
        suite
    }

    fn add_faults(&self, suite: &mut Suite, original: &Suite, choices: &mut Choices) {
        let candidates = if self.faults.is_empty() {
            let scenarios = scenarios::implied_by(self, original, suite);
            if !scenarios.is_empty() && choices.one_in("faults follow a scenario", 2) {
                return scenarios::add_adapted(suite, original, &scenarios, choices);
            }
            implied::draw_candidates(self, original, suite, choices)
        } else {
            faults::all_presets().into_iter().filter(|fault| self.allows(&fault.spec)).collect()
        };
        // A *chain* is a series of overlapping faults. It picks their nodes and times, so it needs faults with neither.
        let mut chainable = candidates.clone();
        chainable.retain(|fault| {
            fault.spec.targets_random_nodes()
                && fault.spec.timing().every.is_some()
                && faults::can_add(suite, &fault.spec)
        });
        if chain::is_possible(suite, &chainable) && choices.one_in("faults form a chain", 4) {
            let victim = choices.one_of("victim", suite.node_names());
            return chain::add(suite, &chainable, &victim, choices);
        }
        faults::add(suite, candidates, choices);
    }

    fn nodes_of<'s>(&'s self, suite: &'s Suite) -> &'s [usize] {
        if self.nodes.is_empty() { std::slice::from_ref(&suite.cluster.nodes) } else { &self.nodes }
    }

    /// Whether the user has asked for faults of this kind, or for any.
    pub fn allows(&self, fault: &FaultSpec) -> bool {
        self.faults.is_empty() || self.faults.iter().any(|kind| kind == fault.kind())
    }

    fn lacks_fuse_for(&self, suite: &Suite, fault: &FaultSpec) -> bool {
        self.lacks_fuse
            && fault.has_tag(FaultTag::InterceptsDisk)
            && suite.cluster.supports(Capability::FileOperations)
    }

    fn without_faults(&self, original: &Suite, nodes: usize) -> Suite {
        let bug = self.bug.or(original.bug);
        let mut suite =
            Suite { bug, found_by: None, swarm: false, faults: Vec::new(), ..original.clone() };
        suite.about = format!("A variation of {}.", original.suite);
        (suite.cluster.nodes, suite.cluster.scale) = (nodes, None);
        suite
    }
}

/// Turns on `must-recover` if the suite stays valid with it, so that a node that stays unavailable is a violation.
fn require_recovery(suite: &mut Suite) {
    let mut strict = Suite { must_recover: true, ..suite.clone() };
    if !suite.must_recover {
        // The user did not choose these times as deadlines, so double them to tolerate slow nodes.
        strict.phases.quiesce = suite.phases.quiesce * 2;
        strict.timeouts.recovery = suite.timeouts.recovery.map(|it| it * 2);
    }
    let starts_slowly = !suite.cluster.target().info.is_lightweight;
    if starts_slowly && suite.cluster.nodes > 1 && !suite.phases.warm_up.is_zero() {
        strict.phases.warm_up = suite.phases.warm_up.max(WARM_UP_MIN);
    }
    if validate(&strict).is_ok() {
        *suite = strict;
    }
}

/// Parses a part of a suite, given in the syntax of suite files. *Panics* if it is invalid.
#[expect(clippy::needless_pass_by_value, reason = "callers build the value in place")]
pub fn parse_entry<T: DeserializeOwned>(value: serde_json::Value) -> T {
    plan::through_yaml::parse_entry(&value).expect("tests draw every option")
}
