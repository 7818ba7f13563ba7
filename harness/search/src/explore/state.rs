//! The state of `schism explore`, which runs random suites to find bugs. It is saved in the exploration's directory,
//! `home`, so that an exploration can be resumed, or split into *shards* (parallel processes) that are merged later.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use batch::read_json;
use batch::runs::Shard;
use plan::Plan;
use plan::seed::Seed;
use results::explore::Exploration;
use serde::{Deserialize, Serialize};

use super::corpus::Corpus;
use super::explored_run::ERROR_PREFIX;
use super::run_numbers::RunNumbers;
use super::space::{Choices, InitialRuns, SearchSpace, SuiteGenerator};
use crate::migration::exploration as migration;

/// The version of the format of `explore.json`.
const FORMAT: u64 = 3;

/// The content of `explore.json`.
#[derive(Clone, Serialize, Deserialize)]
pub struct ExplorationState {
    /// The results of the runs in this directory. In a shard, the list of bugs also has those inherited from `base`.
    pub results: Exploration,
    /// The suites and faults from which runs are generated.
    pub(super) space: SearchSpace,
    #[serde(flatten)]
    pub(super) numbers: RunNumbers, // The run numbers that are already used.
    /// The random choices of runs that reached a *coverage mark*: a sign, such as a log line, that a node executed
    /// certain code. Includes the runs of `base`.
    pub(super) corpus: Corpus,
    /// One ID for each call of the command `schism explore` that `results` covers, so that a merge counts no run twice.
    #[serde(default)]
    pub(super) calls: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) shard: Option<Shard>,
    /// For a shard, the merged state from which all shards started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) base: Option<Box<ExplorationState>>,
}

impl ExplorationState {
    /// The name of the state file.
    pub const FILE: &str = "explore.json";

    /// Returns the state of an exploration that has no runs yet.
    pub fn new(space: SearchSpace, seed: u64, shard: Option<Shard>) -> ExplorationState {
        ExplorationState {
            results: Exploration { name: space.name(), seed, ..Exploration::default() },
            space,
            numbers: RunNumbers::default(),
            corpus: Corpus::default(),
            calls: BTreeSet::new(),
            shard,
            base: None,
        }
    }

    /// Reads the state of the exploration in `home`, in order to continue it.
    pub fn load(home: &Path, generate: SuiteGenerator) -> Result<ExplorationState> {
        let mut state = ExplorationState::read(home)?;
        state.space.validate(generate)?;
        // Files of earlier releases do not say how each bug showed in its first run, so recompute that.
        migration::add_first_run_symptoms(&mut state.results.bugs, home);
        Ok(state)
    }

    /// Reads the state in `home`. Unlike [`Self::load`], it does not check that this machine can run the suites.
    pub(super) fn read(home: &Path) -> Result<ExplorationState> {
        #[derive(Deserialize)]
        struct Header {
            format: u64,
        }
        let file = home.join(ExplorationState::FILE);
        let Header { format } = read_json(&file)?;
        ensure!(
            (1..=FORMAT).contains(&format),
            "{} has format {format}; this release reads formats up to {FORMAT}",
            file.display()
        );
        let mut state = read_json(&file)?;
        if format < FORMAT {
            migration::migrate(&mut state)?;
        }
        serde_json::from_value(state).with_context(|| format!("{} is corrupted", file.display()))
    }

    /// Forgets the errors of earlier invocations, because their cause may have been fixed. These are runs that did not
    /// complete (`undecided` lists them with `ERROR_PREFIX`), and attempts to replay a bug that ended in an error.
    pub(super) fn forget_errors(&mut self) {
        self.results.errors = 0;
        self.results.undecided.retain(|run| !run.directory.contains(ERROR_PREFIX));
        // `replays` counts how often a bug came back. `smallest` has the result of shrinking it, or else the error.
        for bug in self.results.bugs.iter_mut().filter(|bug| bug.replays.is_none()) {
            bug.smallest = None;
        }
    }

    /// Writes the state, and the reports that follow from it.
    pub(super) fn save(&self, home: &Path) -> Result<()> {
        let mut file = serde_json::to_value(self)?;
        file["format"] = FORMAT.into();
        results::write_report(&home.join(ExplorationState::FILE), format!("{file:#}").as_bytes())?;
        Ok(self.results.write(home)?)
    }

    /// Draws the next run, and returns its number, its plan and the random choices behind it. A *recipe* is a list of
    /// such choices. The first runs follow the fixed recipes of `initial_runs`. Later runs may mutate the recipe of an
    /// earlier run, the `parent`. `generate` draws a whole suite if the user has named none.
    pub(super) fn generate_run(
        &mut self,
        initial_runs: &InitialRuns,
        generate: SuiteGenerator,
    ) -> (u64, Plan, Choices) {
        let number = self.numbers.take_next(self.shard.unwrap_or(Shard::UNSHARDED));
        let mut rng = Seed(self.results.seed).stream(&format!("explore/{number}"));
        let mut choices =
            if let Some(recipe) = initial_runs.recipes.get(number.wrapping_sub(1) as usize) {
                Choices::from_recipe(rng, recipe.clone())
            } else {
                let parent = self.corpus.choose_parent(&mut rng);
                Choices::new(rng, parent)
            };
        (number, self.space.draw(generate, &mut choices), choices)
    }
}

/// Keeps other processes from exploring in `home`, until the result is dropped.
pub fn lock(home: &Path) -> Result<File> {
    let directory =
        File::open(home).with_context(|| format!("failed to open {}", home.display()))?;
    ensure!(directory.try_lock().is_ok(), "another process explores in {}", home.display());
    Ok(directory)
}
