//! A `RecordedRun` is the input of the commands `replay`, `report`, `check`, `shrink` and `bundle`. It is a saved
//! *plan* (a suite with all random choices made), a *crash state* (the files that a simulated crash left), or a QEMU
//! recording. It is read from a file, a directory, or a *bundle*: an archive from `schism bundle`, packed or unpacked.

mod files;
mod open;
mod recheck;

use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use checker::{Finding, Verdict};
use crash::{SavedState, SubjectSpec};
use plan::Plan;
use results::artifact::with_withheld_files;
use results::{Bundle, RunDirectory, shell_word};
use store_cli::{Failure, bail_usage};
use tempfile::TempDir;

pub(crate) use self::open::UnpackLocation;
use super::input::read_plan;
use crate::output::{Reporter, program_name};

pub(crate) struct RecordedRun {
    pub(crate) kind: RecordedRunKind,
    /// A plan file, or the directory of a run or crash state.
    pub(crate) path: PathBuf,
    /// The root directory of the unpacked bundle, if it came from one.
    bundle: Option<PathBuf>,
    /// Removes an unpacked archive when dropped.
    _temporary: Option<TempDir>,
}

pub(crate) enum RecordedRunKind {
    /// A plan file, or a run directory that contains one. A replay injects the same faults again.
    Plan,
    /// A crash state. The value is `None` for a bundle from an older release, which lacks the saved state.
    CrashState(Option<Box<SavedState>>),
    /// A run that can also be replayed instruction by instruction.
    Recording,
}

/// Enters a directory and loads the secrets of its `.env` file. Returns to the previous directory when dropped.
pub(crate) struct WorkingDirGuard(PathBuf);

impl WorkingDirGuard {
    fn new(directory: &Path) -> Result<WorkingDirGuard, Failure> {
        let previous = env::current_dir().map_err(Failure::usage)?;
        env::set_current_dir(directory)
            .with_context(|| format!("failed to enter {}", directory.display()))
            .map_err(Failure::usage)?;
        secrets::add_env_file(".env".as_ref());
        Ok(WorkingDirGuard(previous))
    }
}

impl Drop for WorkingDirGuard {
    fn drop(&mut self) {
        let _ = env::set_current_dir(&self.0);
    }
}

impl RecordedRun {
    pub(crate) fn directory(&self) -> Result<RunDirectory, Failure> {
        if self.path.is_file() {
            let path = shell_word(&self.path);
            bail_usage!(
                "{path} is no run, crash state or bundle; if it is a plan, `schism replay {path}` runs it"
            );
        }
        RunDirectory::open(&self.path).map_err(Failure::usage)
    }

    pub(crate) fn plan_file(&self) -> PathBuf {
        RunDirectory::open(&self.path)
            .map_or_else(|_| self.path.clone(), |run| Bundle::plan_of(&run))
    }

    pub(crate) fn plan(&self) -> Result<Plan, Failure> {
        // Parsing checks that the plan's relative paths exist, so it must happen in the right working directory.
        let _dir_guard = self.enter_working_dir()?;
        let file = self.plan_file();
        read_plan(file.strip_prefix(env::current_dir().unwrap_or_default()).unwrap_or(&file))
    }

    /// Returns the plan. If parsing fails, retries where the run was started, as its relative paths may exist there.
    pub(crate) fn load_plan_for_check(&self) -> Result<Plan, Failure> {
        self.plan().or_else(|failure| {
            let original = results::events::working_directory(&self.path);
            let Some(original) = original.filter(|dir| dir.is_dir()) else { return Err(failure) };
            let _dir_guard = WorkingDirGuard::new(&original)?;
            read_plan(&self.plan_file())
        })
    }

    pub(crate) fn is_from_bundle(&self) -> bool {
        self.bundle.is_some()
    }

    pub(crate) fn replay_command(&self) -> String {
        let argument = match (&self.bundle, &self.kind) {
            (Some(bundle), _) => shell_word(bundle),
            (None, RecordedRunKind::CrashState(_)) => shell_word(&self.path),
            (None, _) => shell_word(self.plan_file()),
        };
        format!("{} replay {argument}", program_name())
    }

    pub(crate) fn add_test_case(
        &self,
        findings: &[Finding],
        reporter: &mut Reporter,
    ) -> Result<Verdict, Failure> {
        let (suite, _) = self.suite_and_seed()?;
        let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
        let mut case = reporter.new_case(&suite, &self.bundle_name()?, verdict);
        case.explain_findings(findings);
        reporter.keep_for_snapshot(findings, /* known */ None, /* is_incomplete */ false);
        case.repeat = self.replay_command();
        reporter.add(case);
        Ok(verdict)
    }

    pub(crate) fn suite_and_seed(&self) -> Result<(String, u64), Failure> {
        if let RecordedRunKind::CrashState(Some(state)) = &self.kind {
            let _dir_guard = self.enter_working_dir()?;
            return Ok(match &state.subject {
                SubjectSpec::Commands(test, seed) => {
                    (test.suite.as_deref().unwrap_or("crash").to_owned(), *seed)
                }
                SubjectSpec::Server(plan) => {
                    parse_saved_plan(plan).map(|plan| (plan.suite.suite, plan.seed))?
                }
            });
        }
        let hint = || format!("{} is not the directory of a finished run", self.path.display());
        let info =
            results::load_info(&self.directory()?).with_context(hint).map_err(Failure::usage)?;
        Ok((info.suite, info.seed))
    }

    /// Fails for a crash state, because `shrink` reruns smaller plans, and a crash state is a fixed set of files.
    pub(crate) fn require_shrinkable(&self) -> Result<(), Failure> {
        match self.kind {
            RecordedRunKind::Plan | RecordedRunKind::Recording => Ok(()),
            RecordedRunKind::CrashState(_) => bail_usage!(
                "a crash state cannot be shrunk: it is a fixed set of files, and `crash-points` has already reduced its \
                 losses. For a shorter history, search again with a shorter workload or --window"
            ),
        }
    }

    /// Returns the working directory for a replay, or `None` for the current one. A bundle is replayed in its root. A
    /// crash state that is still in its original place is replayed in the directory in which it was made.
    pub(crate) fn working_directory(&self) -> Option<&Path> {
        match (&self.bundle, &self.kind) {
            (None, RecordedRunKind::CrashState(Some(state)))
                if with_withheld_files(&state.directory) == self.path =>
            {
                Some(state.working_directory.as_path()).filter(|dir| dir.is_dir())
            }
            (bundle, _) => bundle.as_deref(),
        }
    }

    /// Makes a path from the command line absolute, if `enter_working_dir` would change the working directory.
    pub(crate) fn absolute_path(&self, path: &Path) -> Result<PathBuf, Failure> {
        match self.working_directory() {
            Some(_) => std::path::absolute(path).map_err(Failure::usage),
            None => Ok(path.to_owned()),
        }
    }

    /// Changes to `working_directory` until the guard is dropped. Make relative paths absolute first.
    pub(crate) fn enter_working_dir(&self) -> Result<Option<WorkingDirGuard>, Failure> {
        self.working_directory().map(WorkingDirGuard::new).transpose()
    }
}

pub(crate) fn parse_saved_plan(plan: &str) -> Result<Plan, Failure> {
    Plan::parse("the saved plan", plan).map_err(Failure::usage)
}

pub(crate) fn missing_state_error() -> Failure {
    Failure::usage(anyhow!(
        "this crash state lacks its crashed files, which earlier releases left out of bundles; pack the original \
         cause directory again"
    ))
}
