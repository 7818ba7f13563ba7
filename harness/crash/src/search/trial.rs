//! The search for one seed: its recording and its workers.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, RwLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use checker::Reason;
use sandbox::disk::recording::{
    CrashPoint, InitialData, Loss, Model, RecorderOptions, Recording, Snapshot,
};

use super::budget::Stage;
use super::causes::Seen;
use super::run::Run;
use super::stacks::WantedStack;
use super::symptoms::Example;
use super::{Fault, Search, lock};
use crate::large_files::{self, LargeFiles};
use crate::scratch::Storage;
use crate::worker::{InterruptedCall, Poll, Worker};
use crate::{Check, Outcome, SubjectSpec};

/// After this many interrupted recordings in a row, file calls are no longer intercepted.
const INTERRUPTED_RECORDINGS_MAX: usize = 3;
const NOT_INTERCEPTED: &str = "some writes during an fsync, early writeback of mapped pages and \
    files outside the data directory, because the program's signals interrupt intercepted calls";

static RUNNING_CHECKS: RwLock<()> = RwLock::new(());

/// Work for any one worker.
pub(super) type Task<'t> = Box<dyn FnOnce(&mut Worker<'_>) -> Result<()> + Send + 't>;

pub(super) struct Trial<'a> {
    pub(super) search: &'a Search<'a>,
    pub(super) subject: &'a SubjectSpec,
    pub(super) seed: u64,
    /// The timeout of a first attempt, so that many states with one cause do not each take the full one.
    pub(super) quick_timeout: Option<Duration>,
    /// By [`Run::key`].
    pub(super) seen: Mutex<HashMap<(u64, u64), Seen>>,
    /// Those that were not varied yet.
    pub(super) examples: Mutex<Vec<Example>>,
    /// By cause.
    pub(super) wanted_stacks: Mutex<BTreeMap<usize, Vec<WantedStack>>>,
    pub(super) start: Instant,
    pub(super) time_limit: Option<Duration>,
    pub(super) stage: Mutex<Stage>,
    pub(super) poll: Poll<'a>,
    has_large_files: bool,
    intercepts_file_calls: AtomicBool,
    idle: Mutex<Vec<Worker<'a>>>,
}

pub(super) fn check_files(
    worker: &mut Worker<'_>,
    files: &Snapshot,
    check: Check,
) -> Result<Outcome> {
    let _shared = RUNNING_CHECKS.read();
    worker.check_files(files, check)
}

/// Checks `files` while no other check runs.
pub(super) fn check_alone(
    worker: &mut Worker<'_>,
    files: &Snapshot,
    check: Check,
) -> Result<Outcome> {
    let _exclusive = RUNNING_CHECKS.write();
    worker.check_files(files, check)
}

impl<'a> Trial<'a> {
    pub(super) fn new(
        search: &'a Search<'a>,
        subject: &'a SubjectSpec,
        seed: u64,
        time_limit: Option<Duration>,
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
            time_limit,
            examples: Mutex::default(),
            wanted_stacks: Mutex::default(),
            has_large_files: false,
            intercepts_file_calls: AtomicBool::new(true),
            stage,
            idle,
            poll,
        }
    }

    pub(super) fn run(&mut self) -> Result<()> {
        let Search { options, monitor, .. } = self.search;
        monitor.print_note(&format!(
            "seed {}: recording the file operations of {}",
            self.seed, options.suite
        ));
        let (run, mut recorder) = self.record(None)?;
        self.search.report().gaps.extend(run.facts.gaps.iter().cloned());
        run.write_trace(&options.directory.join(format!("trace-{}.txt", self.seed)))?;
        self.has_large_files = run.recording.base_bytes() >= large_files::BYTES_MIN;
        let mut worker = self.take_worker()?;
        let unknown = match run.facts.unknown.clone() {
            None => self.control(&mut worker, &run)?.map(|it| Reason::WeakCheck.because(it)),
            known => known,
        };
        if let Some(why) = unknown {
            let is_waived = options.waivers.iter().any(|it| it.covers(&why));
            self.search.report().add_gap(why);
            if !is_waived {
                return Ok(());
            }
        }
        lock(&self.idle).push(worker);
        self.report_restart(&run, &mut recorder, None)?;
        drop(recorder);
        match options.fault {
            Fault::PowerLoss | Fault::Kill => self.crash_at_each_point(&run),
            Fault::FsyncError => self.fail_each_fsync(&run),
            Fault::Corruption => self.corrupt_each_block(&run),
        }
    }

    pub(super) fn intercepts_file_calls(&self) -> bool {
        self.intercepts_file_calls.load(Ordering::Relaxed)
    }

    /// Returns the options for a recording that begins on a known state.
    pub(super) fn recorder_options(&self) -> RecorderOptions {
        RecorderOptions {
            limit_bytes: self.search.options.limit_bytes,
            initial_data: InitialData::Omitted,
            intercepts_file_calls: self.intercepts_file_calls(),
            ..RecorderOptions::new(self.search.scratch.new_recording())
        }
    }

    /// Repeats `record` until no signal interrupts a call, or else without intercepting file calls.
    pub(super) fn record_uninterrupted<T>(
        &self,
        options: RecorderOptions,
        mut record: impl FnMut(RecorderOptions) -> Result<T>,
    ) -> Result<T> {
        for _ in 0..INTERRUPTED_RECORDINGS_MAX {
            match record(options.clone()) {
                Err(error) if error.is::<InterruptedCall>() => {
                    std::fs::remove_dir_all(&options.directory)?;
                }
                result => return result,
            }
        }
        self.intercepts_file_calls.store(false, Ordering::Relaxed);
        self.note_not_checked(NOT_INTERCEPTED);
        record(RecorderOptions { intercepts_file_calls: false, ..options })
    }

    /// Records the workload in a new worker.
    pub(super) fn record(
        &self,
        failing_fsync: Option<(String, usize)>,
    ) -> Result<(Run, Worker<'a>)> {
        let options = RecorderOptions {
            failing_fsync,
            initial_data: if self.subject.commands().is_some() {
                InitialData::Copies
            } else {
                InitialData::Writes
            },
            fsync_delay: self.search.options.fsync_delay,
            ..self.recorder_options()
        };
        let directory = options.directory.clone();
        let (facts, worker) = self.record_uninterrupted(options, |options| {
            let mut worker = self.new_worker(Storage::for_recording(self.subject))?;
            Ok((worker.record(options)?, worker))
        })?;
        let recording = Recording::open(&directory).context("failed to read the recording")?;
        Ok((Run::new(recording, facts, directory, self.subject)?, worker))
    }

    pub(super) fn new_worker(&self, storage: Storage) -> Result<Worker<'a>> {
        Worker::start(self.subject, &self.search.scratch, storage, self.poll)
    }

    /// Returns an idle worker for checks, or a new one.
    pub(super) fn take_worker(&self) -> Result<Worker<'a>> {
        if let Some(worker) = lock(&self.idle).pop() {
            return Ok(worker);
        }
        let mut worker =
            self.new_worker(if self.has_large_files { Storage::Disk } else { Storage::Memory })?;
        worker.large_files = self.has_large_files.then(|| LargeFiles::new(self.recorder_options()));
        Ok(worker)
    }

    /// Does the tasks in order on all workers, until one fails or the budget is used up.
    pub(super) fn for_each(
        &self,
        tasks: &mut (dyn Iterator<Item = Result<Task<'_>>> + Send),
    ) -> Result<()> {
        let (tasks, error) = (Mutex::new(tasks), Mutex::new(None));
        let work = || -> Result<()> {
            while self.has_budget() && lock(&error).is_none() {
                let Some(task) = lock(&tasks).next() else { break };
                let mut worker = self.take_worker()?;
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

    /// Returns the model of ext4, and then the user's if that is another.
    pub(super) fn models(&self) -> Vec<Model> {
        let model = self.search.options.model;
        let mut models = vec![Model { posix: false, ..model }, model];
        models.dedup();
        models
    }

    /// Lists the systematic states of `point` up to `depth`.
    pub(super) fn loss_sets<'p>(
        &self,
        point: &'p CrashPoint<'_>,
        classes: &[usize],
        depth: usize,
    ) -> Box<dyn Iterator<Item = Vec<Loss>> + 'p> {
        if self.search.options.fault == Fault::Kill {
            return Box::new(std::iter::once(Vec::new()));
        }
        let ranks = 0..depth.div_ceil(2);
        Box::new(
            point
                .systematic(ranks.clone(), classes)
                .into_iter()
                .chain(point.sole_survivors(ranks, classes)),
        )
    }

    pub(super) fn note_not_checked(&self, limit: &str) {
        self.search.report().add_gap(checker::Gap::scope(limit));
    }

    /// Makes the verdict unknown, because there is nothing to enumerate.
    pub(super) fn report_no(&self, what: &str) {
        let why =
            format!("the program made no matching {what}; check that it writes to {{{{data}}}}");
        self.search.report().add_gap(Reason::DataOutsideDisk.because(why));
    }
}
