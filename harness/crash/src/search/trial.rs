//! The search for one seed: its recording, its control checks, its workers and its time.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Mutex, RwLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{
    Corruption, CrashPoint, Model, RecorderOptions, Recording, Snapshot,
};

use super::causes::Seen;
use super::{Fault, Search, lock};
use crate::worker::{Poll, Worker};
use crate::{ACKNOWLEDGED, Check, Outcome, Recorded, Steps, SubjectSpec, SymptomKind, UsageError};

const QUICK_TIMEOUT_MIN: Duration = Duration::from_millis(500);
const PASSES_ANYTHING: &str = "the check also passes when the data is destroyed. Does the program keep its \
    data in {{data}}, and does the check read it?";

static RUNNING_CHECKS: RwLock<()> = RwLock::new(());

/// A large server would take hours for the default depth.
const DEFAULT_DEPTH_TIME: Duration = Duration::from_mins(5);

/// How much the states that are being checked matter.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    #[default]
    Required,
    /// They may exceed the budget, up to [`DEFAULT_DEPTH_TIME`].
    DefaultDepth,
    Optional,
}

/// Work for any one worker.
pub(super) type Task<'t> = Box<dyn FnOnce(&mut Worker<'_>) -> Result<()> + Send + 't>;

pub(super) struct Trial<'a> {
    pub(super) search: &'a Search<'a>,
    pub(super) subject: &'a SubjectSpec,
    pub(super) seed: u64,
    /// The timeout of a first attempt, so that many states with one cause do not each take the full one.
    pub(super) quick_timeout: Option<Duration>,
    /// By the digest of a state and its position.
    pub(super) seen: Mutex<HashMap<(u64, u64), Seen>>,
    start: Instant,
    budget: Option<Duration>,
    stage: Mutex<Stage>,
    idle: Mutex<Vec<Worker<'a>>>,
    poll: Poll<'a>,
}

/// One recorded run of the workload. Dropping it removes its files.
pub(super) struct Run {
    pub(super) recording: Recording,
    pub(super) facts: Recorded,
    directory: PathBuf,
}

impl Run {
    pub(super) fn position(&self, point: usize) -> u64 {
        self.recording.operations[point].position
    }

    /// Returns the files as the program saw them at `point`.
    pub(super) fn files_at(&self, point: usize) -> Result<Snapshot> {
        Ok(CrashPoint::at(&self.recording, Model::default(), point)?.cached)
    }

    /// Returns the request to check a state against what was acknowledged before `point`.
    pub(super) fn check_at(&self, point: usize, steps: Steps, timeout: Option<Duration>) -> Check {
        Check {
            acknowledged: self.directory.join(ACKNOWLEDGED),
            position: self.position(point),
            steps,
            timeout,
        }
    }

    pub(super) fn is_first_start(&self, point: usize) -> bool {
        self.position(point) < self.facts.first_acknowledgement
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}

pub(super) fn check_files(
    worker: &mut Worker<'_>,
    files: &Snapshot,
    check: Check,
) -> Result<Outcome> {
    files.write_to(&worker.state()).context("failed to write a crash state")?;
    let _shared = RUNNING_CHECKS.read();
    worker.check(check)
}

/// Checks `files` while no other check runs.
pub(super) fn check_alone(
    worker: &mut Worker<'_>,
    files: &Snapshot,
    check: Check,
) -> Result<Outcome> {
    files.write_to(&worker.state()).context("failed to write a crash state")?;
    let _exclusive = RUNNING_CHECKS.write();
    worker.check(check)
}

impl<'a> Trial<'a> {
    pub(super) fn new(
        search: &'a Search<'a>,
        subject: &'a SubjectSpec,
        seed: u64,
        budget: Option<Duration>,
        poll: Poll<'a>,
    ) -> Trial<'a> {
        let (quick_timeout, stage, idle) = Default::default();
        Trial {
            search,
            subject,
            seed,
            quick_timeout,
            seen: Mutex::default(),
            start: Instant::now(),
            budget,
            stage,
            idle,
            poll,
        }
    }

    pub(super) fn run(&mut self) -> Result<()> {
        let Search { options, monitor, .. } = self.search;
        monitor.note(&format!(
            "seed {}: recording the file operations of {}",
            self.seed, options.suite
        ));
        let (run, mut recorder) = self.record(None)?;
        self.search.report().not_checked.extend(run.facts.not_checked.iter().cloned());
        if let Some(why) =
            run.facts.unknown.clone().map_or_else(|| self.control(&run), |it| Ok(Some(it)))?
        {
            self.search.report().unknown.insert(why);
            return Ok(());
        }
        self.report_restart(&run, &mut recorder, None)?;
        drop(recorder);
        match options.fault {
            Fault::PowerLoss | Fault::Kill => self.crash_at_each_point(&run),
            Fault::FsyncError => self.fail_each_fsync(&run),
            Fault::Corruption => self.corrupt_each_block(&run),
        }
    }

    pub(super) fn recorder_options(&self) -> RecorderOptions {
        RecorderOptions {
            limit_bytes: self.search.options.limit_bytes,
            ..RecorderOptions::new(self.search.scratch.new_recording())
        }
    }

    /// Records the workload in a new worker.
    pub(super) fn record(
        &self,
        failing_fsync: Option<(String, usize)>,
    ) -> Result<(Run, Worker<'a>)> {
        let options = RecorderOptions {
            failing_fsync,
            fsync_delay: self.search.options.fsync_delay,
            ..self.recorder_options()
        };
        let (mut worker, directory) = (self.new_worker()?, options.directory.clone());
        let facts = worker.record(options)?;
        let recording = Recording::open(&directory).context("failed to read the recording")?;
        Ok((Run { recording, facts, directory }, worker))
    }

    /// Verifies that the check passes on intact files, and fails on destroyed ones. Otherwise returns why it does not.
    fn control(&mut self, run: &Run) -> Result<Option<String>> {
        let (mut worker, point) = (self.new_worker()?, run.facts.restart);
        let (files, start) = (run.files_at(point)?, Instant::now());
        let is_server = matches!(self.subject, SubjectSpec::Server(_));
        if run.facts.after_restart.is_none()
            && let Some(symptom) =
                check_files(&mut worker, &files, run.check_at(point, Steps::All, None))?
        {
            let why = format!("on an intact copy of the data directory, {}", symptom.summary);
            if is_server {
                bail!(crate::NeedsLiveRuns(why));
            }
            bail!(UsageError(format!("{why}. The commands must keep all their state in $DATA")));
        }
        if let Some(why) = self.late_output(run)? {
            return Ok(Some(why));
        }
        self.quick_timeout = Some(QUICK_TIMEOUT_MIN.max(start.elapsed() * 3));
        let why = self.check_destroyed(&mut worker, run, files)?;
        lock(&self.idle).push(worker);
        Ok(why)
    }

    /// Reports what the check cannot notice. Returns a reason if that makes a search pointless.
    fn check_destroyed(
        &self,
        worker: &mut Worker<'_>,
        run: &Run,
        mut files: Snapshot,
    ) -> Result<Option<String>> {
        let mut passes = |files: &Snapshot| {
            let outcome = check_files(
                worker,
                files,
                run.check_at(run.facts.restart, Steps::All, self.quick_timeout),
            );
            outcome.map(|it| it.is_none_or(|symptom| symptom.kind == SymptomKind::Undecided))
        };
        if !passes(&run.files_at(run.facts.first)?)? {
            return Ok(None);
        }
        if !run.facts.checks_durability {
            let limit = "durability, because the check also passes when all changes of the workload are lost";
            self.search.report().not_checked.insert(limit.to_owned());
        } else if run.is_first_start(run.facts.first) {
            return Ok(Some(PASSES_ANYTHING.to_owned()));
        }
        // A check may only compare files with each other, so they are destroyed in two steps.
        let blocks = files.blocks(&FilePattern::default())?;
        for half in blocks.chunks(blocks.len().div_ceil(2).max(1)) {
            for block in half {
                files.corrupt(block, Corruption::Zeros);
            }
            if !passes(&files)? {
                return Ok(None);
            }
        }
        self.search.report().unknown.insert(PASSES_ANYTHING.to_owned());
        Ok(None)
    }

    /// Notes acknowledgements that all follow the last file operation. Returns why that leaves nothing to check, if so.
    fn late_output(&self, run: &Run) -> Result<Option<String>> {
        let Recorded { first, restart, .. } = run.facts;
        let last = (first..restart).rfind(|it| !run.recording.operations[*it].path().is_empty());
        let Some(last) = last.filter(|it| run.position(*it) == 0) else { return Ok(None) };
        let fact = "all output came after the last file operation; if the workload buffers it, flush each line";
        if self.search.options.accepts_first_start && run.is_first_start(last) {
            return Ok(Some(format!(
                "every crash counts as one of the first start, because {fact}"
            )));
        }
        let output = std::fs::read(run.directory.join(ACKNOWLEDGED))?;
        if output[..run.position(restart) as usize].trim_ascii_end().contains(&b'\n') {
            self.search
                .report()
                .not_checked
                .insert(format!("durability before the workload's end, because {fact}"));
        }
        Ok(None)
    }

    fn new_worker(&self) -> Result<Worker<'a>> {
        Worker::start(self.subject, &self.search.scratch, self.poll)
    }

    /// Does the tasks in order on all workers, until one fails or the time is up.
    pub(super) fn for_each(
        &self,
        tasks: &mut (dyn Iterator<Item = Result<Task<'_>>> + Send),
    ) -> Result<()> {
        let (tasks, error) = (Mutex::new(tasks), Mutex::new(None));
        let work = || -> Result<()> {
            while self.has_time() && lock(&error).is_none() {
                let Some(task) = lock(&tasks).next() else { break };
                let idle = lock(&self.idle).pop();
                let mut worker = idle.map_or_else(|| self.new_worker(), Ok)?;
                task?(&mut worker)?;
                lock(&self.idle).push(worker);
            }
            Ok(())
        };
        std::thread::scope(|scope| {
            for _ in 0..self.search.options.jobs {
                scope.spawn(|| {
                    work().map_err(|it| {
                        lock(&error).get_or_insert(it);
                    })
                });
            }
        });
        lock(&error).take().map_or(Ok(()), Err)?;
        // A task with only duplicates never asks its worker, which would notice the stop.
        anyhow::ensure!((self.poll)(), crate::worker::Stopped);
        Ok(())
    }

    /// Notes that all further states are optional.
    pub(super) fn end_required(&self) {
        self.enter(Stage::Optional);
    }

    pub(super) fn enter(&self, stage: Stage) {
        *lock(&self.stage) = stage;
    }

    pub(super) fn is_past_required(&self) -> bool {
        *lock(&self.stage) != Stage::Required
    }

    /// Whether to check another state. Required ones are given up only once the verdict is invalid.
    pub(super) fn has_time(&self) -> bool {
        let (elapsed, stage) = (self.start.elapsed(), *lock(&self.stage));
        let is_needed = stage == Stage::Required
            || stage == Stage::DefaultDepth && elapsed < DEFAULT_DEPTH_TIME;
        let has_time = (self.poll)()
            && self.budget.map_or(is_needed, |budget| {
                elapsed < budget || is_needed && !self.search.has_violation()
            });
        if is_needed && !has_time {
            self.search.report().has_given_up = true;
        }
        has_time
    }

    /// Makes the verdict unknown, because there is nothing to enumerate.
    pub(super) fn report_no(&self, what: &str) {
        let why =
            format!("the program made no matching {what}; check that it writes to {{{{data}}}}");
        self.search.report().unknown.insert(why);
    }
}
