//! Explores: runs random plans until the time is up, and learns from the marks that they reach.
//!
//! ```text
//! State -draw-> Attempt -run-> Outcome -count-> State -save-> explore.json, page
//!                                 a new bug -> FollowUp: repeat, shrink
//! ```
//!
//! One thread owns the state. Each run and each follow-up has a thread that waits for its processes.

mod attempt;
mod corpus;
mod follow_up;
mod state;
mod symptom;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Sender};
use std::thread::Scope;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use itertools::Itertools as _;
use results::explore::Bug;

pub(crate) use state::{State, lock};

use crate::run::signals::Interrupted;
use crate::trials::capacity::Capacity;
use crate::trials::{Outcome, children};
use attempt::Attempt;
use follow_up::FollowUp;

/// How often the time and the load of the machine are checked.
const POLL: Duration = Duration::from_millis(50);
const PROGRESS_EVERY: Duration = Duration::from_secs(15);
/// The idle share of the processors from which another run starts. No run promises answers in time, so little will do.
const IDLE_MIN: f64 = 0.05;
/// After so many runs in a row that did not complete, no later one is likely to.
const ERRORS_MAX: usize = 5;
/// The time limit of the checkers in each run, so that a hard search does not hold up the others.
const TIME_BUDGET: &str = "--time-budget=10s";

/// The parameters of one call.
#[derive(Clone)]
pub(crate) struct Explorer {
    /// The directory of the exploration.
    pub(crate) home: PathBuf,
    pub(crate) duration: Duration,
    /// Runs at the same time. `None`: as many as the machine bears.
    pub(crate) jobs: Option<usize>,
    /// Whether to stop at the first new bug.
    pub(crate) fail_fast: bool,
    /// The `schism` that carries out runs.
    pub(crate) program: PathBuf,
    /// How the user calls it.
    pub(crate) command: String,
    /// Further arguments of each run.
    pub(crate) words: Vec<String>,
    /// Shows progress.
    pub(crate) report: fn(&str),
}

/// What a thread has completed.
enum Completion {
    Run(Box<Attempt>, Result<Outcome>),
    /// A step for the bug with this index.
    FollowUp(usize, Option<FollowUp>),
}

impl Explorer {
    /// Explores until the time is up. `state` is saved after each run, and however this ends.
    pub(crate) fn carry_out(&self, state: &mut State) -> Result<()> {
        // A call that was killed has left its unfinished runs.
        let _ = fs::remove_dir_all(self.scratch());
        state.forget_errors();
        // The exploration may have been moved, or begun in another working directory.
        for bug in &mut state.results.bugs {
            bug.repeat = follow_up::repeat_command(bug, self);
        }
        let earlier_runs = state.results.runs();
        let ended = std::thread::scope(|scope| {
            let (completions, completed) = mpsc::channel();
            let mut search = Search {
                explorer: self,
                state,
                completions,
                running: 0,
                is_following_up: false,
                errors: 0,
            };
            let ended = search.until_time_is_up(scope, &completed);
            children::stop();
            ended.and(search.finish(&completed))
        });
        if earlier_runs > 0 && state.results.runs() == earlier_runs {
            (self.report)("note: no run has ended in this call; all runs counted are earlier ones");
        }
        let _ = fs::remove_dir_all(self.scratch());
        state.save(&self.home).and(ended)
    }

    /// Returns this call with the options under which `bug` was found. On another tier, it may not return.
    fn with_options_of(&self, bug: &Bug) -> Explorer {
        Explorer { words: bug.options.as_ref().unwrap_or(&self.words).clone(), ..self.clone() }
    }

    fn scratch(&self) -> PathBuf {
        self.home.join("scratch")
    }

    fn replay_words(&self, plan: &Path) -> Vec<String> {
        let own = ["replay".to_owned(), plan.display().to_string(), TIME_BUDGET.to_owned()];
        [&own[..], &self.words].concat()
    }

    fn replay_command(&self, plan: &Path) -> String {
        self.command_for("replay", plan)
    }

    /// Returns a command that the user can paste into a shell.
    pub(crate) fn command_for(&self, words: &str, path: &Path) -> String {
        let path = results::shell_word(path);
        [&self.command, words, &path]
            .into_iter()
            .chain(self.words.iter().map(String::as_str))
            .join(" ")
    }
}

/// An exploration under way.
struct Search<'e, 's> {
    explorer: &'e Explorer,
    state: &'s mut State,
    completions: Sender<Completion>,
    running: usize,
    /// One bug is followed up at a time, so that the search for others goes on.
    is_following_up: bool,
    /// Runs in a row that did not complete.
    errors: usize,
}

impl<'e> Search<'e, '_> {
    fn until_time_is_up(
        &mut self,
        scope: &'e Scope<'e, '_>,
        completed: &mpsc::Receiver<Completion>,
    ) -> Result<()> {
        let Explorer { home, duration, jobs, fail_fast, report, .. } = self.explorer;
        let (begun, mut capacity) = (Instant::now(), Capacity::new(*jobs).with_idle_min(IDLE_MIN));
        let (before_ms, known) = (self.state.results.duration_ms, self.state.results.bugs.len());
        let mut reported = begun;
        self.state.save(home)?;
        while begun.elapsed() < *duration && !(*fail_fast && self.state.results.bugs.len() > known)
        {
            if children::are_stopped() {
                bail!(Interrupted("interrupted"));
            }
            self.start_follow_up(scope);
            if capacity.admits(self.running) {
                self.start_run(scope);
            }
            let completion = completed.recv_timeout(POLL);
            self.state.results.duration_ms = before_ms + begun.elapsed().as_millis() as u64;
            if let Ok(completion) = completion {
                self.complete(completion)?;
                self.state.save(home)?;
            }
            if reported.elapsed() >= PROGRESS_EVERY {
                reported = Instant::now();
                report(&format!("{}; {} running", self.state.results.progress(), self.running));
            }
        }
        Ok(())
    }

    /// Waits for the threads, whose processes were killed. A plan that was shrunk in part is kept.
    fn finish(&mut self, completed: &mpsc::Receiver<Completion>) -> Result<()> {
        // The channel closes when the last thread has ended.
        self.completions = mpsc::channel().0;
        completed.iter().try_for_each(|completion| self.complete(completion))
    }

    fn start_run(&mut self, scope: &'e Scope<'e, '_>) {
        let (plan, choices) = self.state.draw();
        let (explorer, completions) = (self.explorer, self.completions.clone());
        let scratch = explorer.scratch().join(self.state.drawn.to_string());
        let attempt = Box::new(Attempt { plan, choices, scratch });
        self.running += 1;
        scope.spawn(move || {
            let outcome = attempt.carry_out(explorer);
            drop(completions.send(Completion::Run(attempt, outcome)));
        });
    }

    fn start_follow_up(&mut self, scope: &'e Scope<'e, '_>) {
        let open =
            self.state.results.bugs.iter().enumerate().filter(|(_, bug)| bug.smallest.is_none());
        // To repeat a bug is quick, and so comes before shrinking another.
        let next = open.min_by_key(|(_, bug)| bug.replays.is_some());
        let Some((index, bug)) = next.filter(|_| !self.is_following_up) else { return };
        let (bug, explorer, completions) = (bug.clone(), self.explorer, self.completions.clone());
        self.is_following_up = true;
        scope.spawn(move || {
            drop(completions.send(Completion::FollowUp(index, FollowUp::next(&bug, explorer))));
        });
    }

    fn complete(&mut self, completion: Completion) -> Result<()> {
        match completion {
            Completion::FollowUp(index, step) => {
                self.is_following_up = false;
                if let Some(step) = step {
                    step.apply_to(&mut self.state.results.bugs[index], self.explorer);
                }
            }
            Completion::Run(attempt, outcome) => {
                self.running -= 1;
                self.count(&attempt, outcome)?;
                let _ = fs::remove_dir_all(&attempt.scratch);
            }
        }
        Ok(())
    }

    fn count(&mut self, attempt: &Attempt, outcome: Result<Outcome>) -> Result<()> {
        match outcome {
            Ok(outcome) => {
                self.errors = 0;
                let known = self.state.results.bugs.len();
                attempt.count(&outcome, self.explorer, self.state)?;
                if let Some(bug) = self.state.results.bugs.get(known) {
                    (self.explorer.report)(&format!("found {}: {}", bug.title(), bug.repeat));
                }
            }
            Err(error) if error.is::<Interrupted>() => {}
            Err(error) => {
                self.errors += 1;
                attempt.count_error(&error, self.explorer, self.state)?;
                if self.errors == ERRORS_MAX {
                    bail!("gave up after {ERRORS_MAX} runs in a row that did not complete");
                }
            }
        }
        Ok(())
    }
}
