//! A batch under way: starts runs, stops them, and keeps the record up to date.

use std::collections::VecDeque;
use std::fs;
use std::time::Instant;

use anyhow::Result;
use results::batch::{Report, Run, Status};

use super::process::{NOT_JUDGED, Process};
use super::record::{Call, Ending, Record};
use super::{Batch, Event, Keep, run_directory};
use crate::plan::Plan;
use crate::plan::suite::Suite;
use crate::trials::capacity::Capacity;
use crate::trials::children::SAME_SIGNAL;

/// So many runs of each status keep their witnesses in the record, which is written anew after each run.
const DETAILED_MAX: usize = 50;

pub(super) struct Scheduler<'b> {
    batch: &'b Batch,
    hear: &'b mut dyn FnMut(Event<'_>),
    call: Call,
    /// Suite and seed of the runs that have not started.
    waiting: VecDeque<(&'b str, u64)>,
    /// Each process, with the index of its run in `call`.
    running: Vec<(usize, Process)>,
    capacity: Capacity,
    begun: Instant,
    /// When the runs were asked to end.
    stopped: Option<Instant>,
    /// When the first signal arrived.
    signalled: Option<Instant>,
}

impl<'b> Scheduler<'b> {
    /// Saves a record in which no run has started.
    pub(super) fn start(
        batch: &'b Batch,
        hear: &'b mut dyn FnMut(Event<'_>),
    ) -> Result<Scheduler<'b>> {
        let (started, selection) = (jiff::Timestamp::now(), batch.selection.clone());
        let scheduler = Scheduler {
            batch,
            hear,
            call: Call { started, selection, ending: Ending::Unfinished, runs: Vec::new() },
            waiting: batch.selection.runs().collect(),
            running: Vec::new(),
            capacity: Capacity::new(batch.jobs),
            begun: Instant::now(),
            stopped: None,
            signalled: None,
        };
        scheduler.save()?;
        (scheduler.hear)(Event::Started(scheduler.waiting.len()));
        Ok(scheduler)
    }

    /// Does what is due. Returns the report once the batch has ended.
    pub(super) fn step(&mut self) -> Result<Option<Report>> {
        self.collect_ended()?;
        if self.batch.time_limit.is_some_and(|limit| self.begun.elapsed() >= limit) {
            self.stop(Ending::TimeLimit);
        }
        if self.stopped.is_some_and(|at| at.elapsed() >= self.batch.grace) {
            self.kill();
        }
        if let Some(&(suite, seed)) = self.waiting.front()
            && self.may_start(&self.batch.suites[suite].suite)
        {
            self.waiting.pop_front();
            self.start_run(suite, seed)?;
        }
        (self.hear)(Event::Tick);
        if !self.waiting.is_empty() || !self.running.is_empty() {
            return Ok(None);
        }
        if self.stopped.is_none() {
            self.call.ending = Ending::Complete;
        }
        self.save().map(Some)
    }

    /// Decides how many runs go at once: whether a run of `next` may start beside those under way.
    fn may_start(&mut self, next: &Suite) -> bool {
        if !next.cluster.hosts.is_empty() {
            // A host carries one node at a time.
            return self.running.is_empty();
        }
        self.capacity.admits(self.running.len())
    }

    /// Stops the batch at the first signal, and kills its runs at a later one.
    pub(super) fn interrupt(&mut self) {
        self.stop(Ending::Interrupted);
        if self.signalled.get_or_insert_with(Instant::now).elapsed() >= SAME_SIGNAL {
            self.kill();
        }
    }

    fn stop(&mut self, ending: Ending) {
        if self.stopped.is_some() || (self.waiting.is_empty() && self.running.is_empty()) {
            return;
        }
        (self.stopped, self.call.ending) = (Some(Instant::now()), ending);
        self.waiting.clear();
        self.running.iter_mut().for_each(|(_, process)| process.stop());
        (self.hear)(Event::Stopping(ending));
    }

    fn kill(&mut self) {
        self.running.iter_mut().for_each(|(_, process)| process.kill());
    }

    fn start_run(&mut self, suite: &str, seed: u64) -> Result<()> {
        let (batch, index) = (self.batch, self.call.runs.len());
        let member = &batch.suites[suite];
        let directory = run_directory(&batch.directory, suite, seed);
        let repeat = format!("{} --seed {seed}", member.command);
        self.call.runs.push(Run {
            message: NOT_JUDGED.to_owned(),
            file: member.file.clone(),
            directory: Some(directory.clone()),
            ..Run::new(suite, seed, Status::CutShort, &repeat)
        });
        self.save()?;
        (self.hear)(Event::RunStarted(&self.call.runs[index]));
        let plan = Plan::resolve(member.suite.clone(), seed);
        let words = [&batch.words[..], &[format!("--repeat={repeat}")]].concat();
        match Process::start(&batch.program, &plan, &directory, &words) {
            Ok(process) => self.running.push((index, process)),
            Err(error) => {
                let run = &mut self.call.runs[index];
                (run.status, run.message) = (Status::Error, format!("The harness {error:#}"));
                self.finish_run(index)?;
            }
        }
        Ok(())
    }

    fn collect_ended(&mut self) -> Result<()> {
        for at in (0..self.running.len()).rev() {
            if let Some(exit) = self.running[at].1.ended()? {
                let (index, process) = self.running.remove(at);
                process.conclude(exit, &mut self.call.runs[index]);
                self.finish_run(index)?;
            }
        }
        Ok(())
    }

    /// Saves the result of a run, and only then removes its directory.
    fn finish_run(&mut self, index: usize) -> Result<()> {
        let status = self.call.runs[index].status;
        let alike = self.call.runs.iter().filter(|run| run.status == status).count();
        let run = &mut self.call.runs[index];
        if alike > DETAILED_MAX {
            run.details.clear();
        }
        let unwanted = run.directory.take_if(|_| match self.batch.keep {
            Keep::Failed => status == Status::Valid,
            Keep::All => false,
            Keep::None => true,
        });
        self.save()?;
        if let Some(directory) = unwanted {
            // What cannot be removed only takes space. The suite's directory stays if it holds other runs.
            let _ = fs::remove_dir_all(&directory);
            let _ = directory.parent().map(fs::remove_dir);
        }
        (self.hear)(Event::RunEnded(&self.call.runs[index]));
        if self.batch.fail_fast && matches!(status, Status::Invalid | Status::Error) {
            self.stop(Ending::FailFast);
        }
        Ok(())
    }

    fn save(&self) -> Result<Report> {
        Record { calls: vec![self.call.clone()], ..Record::default() }.save(&self.batch.directory)
    }
}
