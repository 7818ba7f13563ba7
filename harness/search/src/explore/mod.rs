//! `schism explore`: a coverage-guided fuzzer that runs random plans until the time is up, and collects distinct bugs.
//!
//! Each iteration generates a plan, runs it, records the outcome in the [`ExplorationState`], and saves that to
//! `explore.json`. Meanwhile, a second thread replays and shrinks one bug at a time (its *follow-up*).
//!
//! The first runs try the built-in fault scenarios. Of the later runs, half get a new random plan. The others mutate
//! the plan of a run that showed rare behaviour, such as a new log line (see `corpus`).
//!
//! The exit code is:
//! - 1 if the exploration has found a bug, even before it was resumed.
//! - 255 after an interrupt, or after five *incomplete* runs (which the harness failed to finish) in a row.
//! - 2 if a run was incomplete, at least half of the verdicts were unknown, or no fault ever took effect.
//!
//! In a random plan, it is normal that a fault has no effect (checker `faults`), or that no tombstone is removed
//! (checker `reaping`). So the exit code does not count a run as unknown for these reasons alone.

mod corpus;
mod explored_run;
mod follow_up;
mod merge;
mod run_numbers;
mod shapes;
mod shard;
pub mod space;
mod state;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anyhow::{Result, ensure};
use batch::executor::{Cancelled, Executor, LOG_INTERVAL};
use batch::runs::Shard;
use batch::{RunOutcome, Seeds};
use explored_run::ExploredRun;
pub(crate) use explored_run::target_name_for_bugs;
use follow_up::FollowUp;
use itertools::Itertools as _;
pub use merge::ExplorationShards;
use results::batch::Scope;
use results::explore::Bug;
use run::progress::status_line;
use run_numbers::RunNumbers;
use space::{InitialRuns, SuiteGenerator};
pub use state::{ExplorationState, lock};

/// Another run starts if at least this share of the CPU is idle. No run checks latency, so a busy machine is fine.
const IDLE_CPU_MIN: f64 = 0.15;
/// The exploration gives up after this many runs in a row that the harness could not complete.
const CONSECUTIVE_ERRORS_MAX: usize = 5;
/// The time limit of the checkers in each run, so that a hard search does not hold up the others.
const TIME_BUDGET: &str = "--time-budget=10s";

/// The parameters of one invocation of `schism explore`.
#[derive(Clone)]
pub struct Explorer {
    /// Where the state, the report and the runs that found bugs are saved.
    pub directory: PathBuf,
    /// Runs the plans, and enforces the time limit.
    pub executor: Executor,
    /// The seeds of the plans to run, also called *run numbers*. `None` continues after those already used.
    pub seeds: Option<Seeds>,
    /// Whether to stop at the first new bug.
    pub fail_fast: bool,
    /// The command with which the user starts `schism`, for the commands that reports suggest.
    pub command: String,
    /// Prints a progress message.
    pub show_progress: fn(&str),
}

impl Explorer {
    /// Explores until the time is up. `state` is saved after each run and at the end, even after an error.
    pub fn execute(&self, state: &mut ExplorationState, generate: SuiteGenerator) -> Result<()> {
        // An earlier invocation that was killed may have left unfinished runs in the scratch directory.
        let _ = fs::remove_dir_all(self.scratch());
        state.forget_errors(); // The cause of earlier incomplete runs and failed replays may have been fixed.
        self.update_commands(state);
        let earlier_runs = state.results.runs();
        if let Some(seeds) = self.seeds {
            state.numbers = RunNumbers::starting_at(seeds.first); // Tracks which run numbers are used.
        }
        state.save(&self.directory)?;
        let (start, earlier_ms) = (Instant::now(), state.results.duration_ms);
        let result = ActiveExploration {
            explorer: self,
            generate,
            state: Mutex::new(state),
            start,
            earlier_ms,
        }
        .execute();
        if earlier_runs > 0 && state.results.runs() == earlier_runs {
            (self.show_progress)(
                "note: no run has finished in this invocation; all runs counted are earlier ones",
            );
        }
        let _ = fs::remove_dir_all(self.scratch());
        state.save(&self.directory).and(result)
    }

    /// Rewrites the commands `resume` (continues the search) and `repeat` (reproduces a bug), as paths may change.
    fn update_commands(&self, state: &mut ExplorationState) {
        state.results.resume = self.command_for("explore --resume", &self.directory);
        for bug in state.results.bugs.iter_mut().filter(|bug| self.has_saved_run(bug)) {
            bug.repeat = follow_up::repro_command(bug, self);
        }
    }

    /// Whether the directory has the run that found `bug`. If a search is split among machines, only one has it.
    fn has_saved_run(&self, bug: &Bug) -> bool {
        self.directory.join(&bug.directory).is_dir()
    }

    /// Returns a copy with the command-line options under which `bug` was found, since it may not recur under others.
    fn with_options_of(&self, bug: &Bug) -> Explorer {
        let mut explorer = self.clone();
        if let Some(options) = &bug.options {
            explorer.executor.run_options.clone_from(options);
        }
        explorer
    }

    fn scratch(&self) -> PathBuf {
        self.directory.join("scratch")
    }

    fn executor_for_runs(&self) -> Executor {
        let mut executor = self.executor.clone();
        executor.min_idle_cpu = IDLE_CPU_MIN;
        executor.run_options.push(TIME_BUDGET.to_owned());
        executor
    }

    fn command_for(&self, subcommand: &str, path: &Path) -> String {
        let path = results::shell_word(path);
        let options = self.executor.run_options.iter().map(String::as_str);
        [&self.command, subcommand, &path].into_iter().chain(options).join(" ")
    }
}

struct ActiveExploration<'s> {
    explorer: &'s Explorer,
    generate: SuiteGenerator,
    state: Mutex<&'s mut ExplorationState>,
    start: Instant,
    /// The duration of earlier invocations.
    earlier_ms: u64,
}

impl<'s> ActiveExploration<'s> {
    /// Locks the state, and updates its duration.
    fn state(&self) -> MutexGuard<'_, &'s mut ExplorationState> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.results.duration_ms = self.earlier_ms + self.start.elapsed().as_millis() as u64;
        state
    }

    fn execute(&self) -> Result<()> {
        let initial_runs = &InitialRuns::for_space(&self.state().space);
        // The report's `Scope` says what was and was not checked. Add the scenarios that this machine cannot run.
        let mut skipped = Scope::default();
        skipped.not_checked.clone_from(&initial_runs.not_checked);
        self.state().results.scope.merge(&skipped);
        let result = std::thread::scope(|scope| {
            let (run_ended, ended_runs) = mpsc::channel();
            scope.spawn(move || self.follow_up(initial_runs, &ended_runs));
            let result = self.execute_runs(initial_runs, &run_ended);
            status_line::clear();
            result
        });
        // These are the regular ends of an exploration.
        result.or_else(|error| match error.downcast_ref() {
            Some(Cancelled::TimeLimit | Cancelled::Failure) => Ok(()),
            _ => Err(error),
        })
    }

    fn execute_runs(&self, initial_runs: &InitialRuns, run_ended: &Sender<()>) -> Result<()> {
        let (explorer, executor) = (self.explorer, self.explorer.executor_for_runs());
        for note in &initial_runs.messages {
            (explorer.show_progress)(note);
        }
        let shard = self.state().shard.unwrap_or(Shard::UNSHARDED);
        let runs = (0..explorer.seeds.map_or(u64::MAX, |it| shard.count_runs_in(it))).map(|_| {
            let (number, plan, choices) = self.state().generate_run(initial_runs, self.generate);
            ExploredRun { plan, choices, scratch: explorer.scratch().join(number.to_string()) }
        });
        let work = |run: &ExploredRun| match executor.run_plan(&run.plan, &run.scratch) {
            Err(error) if error.is::<Cancelled>() => Err(error),
            outcome => Ok(outcome),
        };
        let mut errors = 0;
        let on_result = |run, outcome: Result<RunOutcome>| {
            errors = if outcome.is_ok() { 0 } else { errors + 1 };
            self.record_outcome(&run, outcome, run_ended)?;
            ensure!(
                errors < CONSECUTIVE_ERRORS_MAX,
                "gave up after {CONSECUTIVE_ERRORS_MAX} runs in a row that did not complete"
            );
            Ok(())
        };
        executor.for_each_with_status(runs, work, on_result, |_, running| {
            let results = &self.state().results;
            status_line::update(LOG_INTERVAL, || {
                format!("{}; {running} running", results.progress())
            });
        })
    }

    fn record_outcome(
        &self,
        run: &ExploredRun,
        outcome: Result<RunOutcome>,
        run_ended: &Sender<()>,
    ) -> Result<()> {
        let (explorer, mut state) = (self.explorer, self.state());
        let known_bugs = state.results.bugs.len();
        match outcome {
            Ok(outcome) => run.record_outcome(&outcome, explorer, &mut state)?,
            Err(error) => run.record_error(&error, explorer, &mut state)?,
        }
        let _ = fs::remove_dir_all(&run.scratch);
        if let Some(bug) = state.results.bugs.get(known_bugs) {
            (explorer.show_progress)(&format!("found {}: {}", bug.title(), bug.repeat));
            if explorer.fail_fast {
                explorer.executor.stop(Cancelled::Failure);
            }
        }
        run_ended.send(()).ok();
        state.save(&explorer.directory)
    }

    /// Replays and shrinks bugs until the executor stops, or until none is left and `ended_runs` has closed.
    fn follow_up(&self, initial_runs: &InitialRuns, ended_runs: &Receiver<()>) {
        // Wait for the initial runs. They find the most bugs per second, so they get the machine to themselves.
        let shard = self.state().shard.unwrap_or(Shard::UNSHARDED);
        let initial_count =
            (0..initial_runs.recipes.len() as u64).filter(|it| shard.owns_run(*it)).count() as u64;
        let has_initial_runs_left = || self.state().corpus.runs() < initial_count;
        while has_initial_runs_left() && ended_runs.recv().is_ok() {}
        while self.explorer.executor.stopped().is_none() {
            let bugs = self.state().results.bugs.clone();
            let is_pending = |bug: &Bug| bug.smallest.is_none() && self.explorer.has_saved_run(bug);
            let pending = bugs.iter().enumerate().filter(|(_, bug)| is_pending(bug));
            // Replaying is quick, so replay every new bug before shrinking any.
            if let Some((index, bug)) = pending.min_by_key(|(_, bug)| bug.replays.is_some()) {
                let Some(step) = FollowUp::next(bug, self.explorer) else { return };
                let mut state = self.state();
                step.apply_to(&mut state.results.bugs[index], self.explorer);
                // If the error persists, the main thread's next save reports it.
                let _ = state.save(&self.explorer.directory);
            } else if ended_runs.recv().is_err() {
                return;
            }
        }
    }
}
