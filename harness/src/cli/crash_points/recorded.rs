//! Runs a search over a recording, checks a saved state again, and serves as a worker for both.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::Verdict;
use crash::{Monitor, Options, SavedState, Search, SubjectSpec, SymptomKind, UsageError};

use super::CrashPointsArguments;
use crate::cli::result::Reporter;
use crate::cli::{Failure, command_line, exit_code, ground, print_error, say, style};
use crate::cluster::tier::Tier;
use crate::plan::Plan;
use crate::run::status_line;
use crate::trials::crash_points::server;
use crate::trials::executor::{Executor, LOG_INTERVAL, Stop};

/// How long a search goes on without `--depth` and `--time-limit`.
const DEFAULT_BUDGET: Duration = Duration::from_secs(30);

impl Monitor for Executor {
    fn is_stopped(&self) -> bool {
        self.stopped().is_some()
    }

    fn show_status(&self, status: &dyn Fn() -> String) {
        status_line::update(LOG_INTERVAL, status);
    }

    fn note(&self, text: &str) {
        print_error(text);
    }
}

fn failure(error: anyhow::Error) -> Failure {
    if error.is::<UsageError>() { Failure::usage(error) } else { Failure::harness(error) }
}

/// Builds the target if there is one, and enters a sandbox.
pub(super) fn enter_sandbox(plan: Option<&Plan>) -> Result<(), Failure> {
    match plan {
        Some(plan) => ground::enter(plan, Tier::Namespaces).map(drop),
        None => Tier::Namespaces.enter().map(drop).map_err(Failure::harness),
    }
}

/// Searches with each seed. Returns the exit code, or `None` if only live runs can test the subject.
pub(super) fn search(
    arguments: &CrashPointsArguments,
    executor: &Executor,
    options: Options,
    reporter: &mut Reporter,
    subject: &dyn Fn(u64) -> Result<SubjectSpec>,
) -> Result<Option<u8>, Failure> {
    let (seeds, home) = (arguments.execution.seeds_from(None)?, options.home.clone());
    let budget =
        arguments.execution.time_limit.or(arguments.depth.is_none().then_some(DEFAULT_BUDGET));
    let budget = budget.map(|it| it / seeds.count().try_into().unwrap_or(u32::MAX));
    let run = || {
        let search = Search::new(options, executor)?;
        for seed in seeds.iter() {
            let was_stopped = executor.is_stopped();
            search.run(&subject(seed)?, seed, budget)?;
            if was_stopped || search.has_violation() {
                break;
            }
        }
        search.finish()
    };
    let report = match run() {
        Err(error) if error.is::<crash::NeedsLiveRuns>() => {
            print_error(&format!("note: {error}"));
            return Ok(None);
        }
        result => result.map_err(failure)?,
    };
    report.cases(&command_line()).into_iter().for_each(|case| reporter.add(case));
    say(&format!("\n{}Report  {}", report.text(style()), home.join("report.html").display()))?;
    match (report.conclusion(), executor.stopped()) {
        (Verdict::Valid | Verdict::Unknown, Some((Stop::Signal, _))) => {
            Err(Failure::harness(Stop::Signal))
        }
        (verdict, _) => Ok(Some(exit_code(verdict))),
    }
}

/// Checks the state that a search has saved in `directory`, up to so many `times`.
pub(in crate::cli) fn replay(directory: &Path, times: u16) -> Result<u8, Failure> {
    let saved = SavedState::read(directory).map_err(Failure::usage)?;
    let directory =
        directory.canonicalize().context("failed to find the state").map_err(Failure::usage)?;
    if directory != saved.directory || std::env::set_current_dir(&saved.working_directory).is_err()
    {
        print_error(
            "note: the state was moved, so its commands run in the current directory, and its data has another path",
        );
    }
    let plan = match &saved.subject {
        SubjectSpec::Server(plan) => {
            Some(Plan::parse("the saved plan", plan).map_err(Failure::usage)?)
        }
        SubjectSpec::Commands(..) => None,
    };
    enter_sandbox(plan.as_ref())?;
    let (executor, mut verdict) =
        (Executor::new(None, None, "").map_err(Failure::harness)?, Verdict::Valid);
    for _ in 0..times {
        let Some(symptom) = saved.check(&directory, &|| !executor.is_stopped()).map_err(failure)?
        else {
            continue;
        };
        say(format!("{}\n{}", symptom.detail, style().wrap("Result  ", &symptom.summary)).trim())?;
        verdict = match symptom.kind {
            SymptomKind::Detected => continue,
            SymptomKind::Undecided => Verdict::Unknown,
            SymptomKind::Violation | SymptomKind::Timeout => Verdict::Invalid,
        };
        break;
    }
    say(&format!("Verdict {verdict}"))?;
    Ok(exit_code(verdict))
}

/// Runs the hidden command of a worker.
pub(in crate::cli) fn worker() -> Result<u8, Failure> {
    crash::serve(server::open).map(|()| 0).map_err(failure)
}
