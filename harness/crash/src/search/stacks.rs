//! Adds call stacks to the causes, by recording the workload or a recovery again.

use std::path::Path;

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::recording::{CallStack, RecorderOptions, Recording, Snapshot, StackRequest};

use super::explanation::Crash;
use super::run::Run;
use super::trial::{Trial, check_files};
use crate::report::OperationStack;
use crate::scratch::Storage;
use crate::{Check, Steps};

/// An operation whose stack a cause should show.
#[derive(Clone)]
pub(super) struct WantedStack {
    index: usize,
    is_lost: bool,
    request: StackRequest,
    /// `None` for an operation of the workload.
    recovery: Option<Recovery>,
}

/// What to record again for an operation that follows a first crash.
#[derive(Clone)]
struct Recovery {
    point: usize,
    files: Snapshot,
    steps: Steps,
}

impl Crash<'_> {
    /// Returns the first lost operation and the surviving one.
    pub(super) fn wanted_stacks(&self, first: Option<&Crash<'_>>) -> Result<Vec<WantedStack>> {
        let lost = self.losses.first().map(|it| it.operation);
        let kept = if lost.is_some() { self.survivor() } else { self.last_surviving_change() };
        let torn = self.losses.get(1).map(|it| it.operation);
        let mut wanted = Vec::new();
        for index in lost.into_iter().chain(kept.or(torn)) {
            let recovery = first.filter(|it| index >= it.point.index);
            let request = if recovery.is_some() {
                let own = Recording::open(&self.run.directory)?;
                own.stack_request(
                    index + own.operations.len() - self.point.recording.operations.len(),
                )
            } else {
                first.map_or(self.run, |it| it.run).recording.stack_request(index)
            };
            let recovery = recovery.map(|it| Recovery {
                point: it.point.index,
                files: it.state.snapshot.clone(),
                steps: self.run.steps,
            });
            wanted.extend(request.map(|request| WantedStack {
                index,
                is_lost: Some(index) != kept,
                request,
                recovery,
            }));
        }
        Ok(wanted)
    }
}

impl Trial<'_> {
    pub(super) fn add_stacks(&self, run: &Run) -> Result<()> {
        let by_cause = std::mem::take(&mut *super::lock(&self.wanted_stacks));
        if by_cause.is_empty() {
            return Ok(());
        }
        if !CallStack::is_available() {
            self.search
                .monitor
                .print_note("note: install gdb to see the call stacks of each cause");
            return Ok(());
        }
        "recording call stacks".clone_into(&mut self.search.report().phase);
        let mut of_workload = Vec::new();
        for (&cause, stacks) in &by_cause {
            for wanted in stacks {
                let Some(Recovery { point, files, steps }) = &wanted.recovery else {
                    of_workload.push((cause, wanted));
                    continue;
                };
                let options = RecorderOptions {
                    stacks: vec![wanted.request.clone()],
                    ..self.recorder_options()
                };
                let check =
                    Check { recorder: Some(options.clone()), ..run.check_at(*point, *steps, None) };
                check_files(&mut self.take_worker()?, files, check)?;
                self.add_stack(cause, wanted, &options.directory, 0);
            }
        }
        if !of_workload.is_empty() {
            let stacks = of_workload.iter().map(|(_, it)| it.request.clone()).collect_vec();
            let options = RecorderOptions {
                stacks,
                fsync_delay: self.search.options.fsync_delay,
                ..self.recorder_options()
            };
            // The debugger's pauses may make the program time out after some stacks were taken.
            let _ = self.new_worker(Storage::for_recording(self.subject))?.record(options.clone());
            for (position, (cause, wanted)) in of_workload.into_iter().enumerate() {
                self.add_stack(cause, wanted, &options.directory, position);
            }
        }
        Ok(())
    }

    fn add_stack(&self, cause: usize, wanted: &WantedStack, recording: &Path, position: usize) {
        let stack = CallStack::read(recording, position).map(|stack| OperationStack {
            operation: wanted.index,
            is_lost: wanted.is_lost,
            stack,
        });
        self.search.report().causes[cause].call_stacks.extend(stack);
    }
}
