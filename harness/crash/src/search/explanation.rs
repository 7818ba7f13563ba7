//! Describes a crash state: what was lost, what survived, and the operations around them.

use std::collections::BTreeSet;

use anyhow::Result;
use itertools::Itertools as _;
use results::printable::one_line;
use sandbox::disk::recording::{CrashPoint, CrashState, Loss, LossKind, Recording};

use super::run::Run;
use crate::Steps;
use crate::report::{Cause, Fate, LostData, TraceLine};

/// How many losses are listed.
const LOSSES_MAX: usize = 4;
/// How many lines of output are shown between two operations.
const OUTPUT_LINES_MAX: usize = 4;

/// A crash, and the state that it leaves.
pub(super) struct Crash<'a> {
    pub(super) run: &'a Run,
    pub(super) point: &'a CrashPoint<'a>,
    pub(super) losses: &'a [Loss],
    pub(super) state: CrashState,
}

impl<'a> Crash<'a> {
    pub(super) fn new(run: &'a Run, point: &'a CrashPoint<'a>, losses: &'a [Loss]) -> Result<Self> {
        Ok(Crash { run, point, losses, state: point.apply(losses)? })
    }

    /// Describes the crash, which may have interrupted the recovery from a `first` one.
    pub(super) fn explain(&self, first: Option<&Crash<'_>>) -> Result<Cause> {
        let recording = self.point.recording;
        let survivor = self.survivor();
        let first_crash = first.map(|it| {
            let is_kill =
                self.point.unsynced().first().is_some_and(|oldest| *oldest < it.point.index);
            let kill = is_kill
                .then(|| "a kill, so its unsynced changes stayed in the page cache".to_owned());
            let losses =
                it.losses.iter().take(LOSSES_MAX).map(|loss| loss.describe(it.point.recording));
            let no_check = (self.run.steps == Steps::Write)
                .then(|| "then `write` ran without a check".to_owned());
            [it.moment()].into_iter().chain(losses).chain(kill).chain(no_check).join("; ")
        });
        let own = self.point.file_systems(self.losses)?;
        let earlier = first.map_or(Ok(own), |it| it.point.file_systems(it.losses))?;
        let file_systems = own.and(earlier);
        Ok(Cause {
            title: self.title(self.losses),
            possible_on_ext4: file_systems.is_possible_on_ext4(),
            file_systems: file_systems.names(),
            model: file_systems.description(),
            is_during_recovery: first.is_some() && self.is_during_recovery(),
            repair: self.repair(),
            first_crash,
            crash: self.moment(),
            losses: self
                .losses
                .iter()
                .take(LOSSES_MAX)
                .map(|it| lost_data(it, recording))
                .collect(),
            lost_operations: self.state.lost.len(),
            survived: survivor.map(|it| format!("#{it} {}", recording.operations[it])),
            trace: self.trace(first),
            ..Cause::default()
        })
    }

    /// Whether the recovery alone has led to the state, without a later write or a change from before the restart.
    fn is_during_recovery(&self) -> bool {
        let recovery = self.run.facts.first..self.run.facts.ready;
        self.losses.iter().all(|it| recovery.contains(&it.operation))
            && (!self.losses.is_empty() || self.last_surviving_change() < Some(recovery.end))
    }

    pub(super) fn last_surviving_change(&self) -> Option<usize> {
        (self.point.recording.restart_index()..self.point.index)
            .rfind(|it| self.is_surviving_change(*it))
    }

    /// Returns a later change that has reached the disk: the next rename or removal, which may commit, or else the last.
    pub(super) fn survivor(&self) -> Option<usize> {
        let mut later = (self.losses.first()?.operation..self.point.index)
            .filter(|it| self.is_surviving_change(*it));
        later
            .clone()
            .find(|it| self.point.recording.operations[*it].removes_name())
            .or(later.next_back())
    }

    fn title(&self, losses: &[Loss]) -> String {
        let operations = &self.point.recording.operations;
        let name = |loss: &Loss| {
            let kind = match loss.kind {
                LossKind::Whole => "lost",
                LossKind::Torn => "torn",
                LossKind::Hole => "hole in",
            };
            format!("{kind} `{}`", operations[loss.operation].shape().unwrap_or_default())
        };
        if !losses.is_empty() {
            return losses.iter().map(name).dedup().take(LOSSES_MAX).join(" and ");
        }
        self.title_without_losses()
    }

    /// Returns the title of an earlier crash that leaves this state with fewer losses, if there is one.
    /// Whichever worker reaches a state first names it. A hole in a write that something has overtaken is a form of
    /// its loss, because the same sync prevents both.
    pub(super) fn equivalent_title(&self) -> Option<String> {
        let operations = &self.point.recording.operations;
        if let [Loss { operation, kind: LossKind::Hole, .. }] = *self.losses {
            let lost = &operations[operation];
            let is_overtaken =
                self.survivor().is_some() || operations[self.point.index].position > lost.position;
            return lost.shape().filter(|_| is_overtaken).map(|it| format!("lost `{it}`"));
        }
        let last_kept = (0..self.point.index).rfind(|it| self.is_surviving_change(*it));
        let is_trailing = |&(&index, kind): &(&usize, &LossKind)| {
            *kind == LossKind::Whole
                && last_kept < Some(index)
                && operations[index].position == operations[self.point.index].position
        };
        let (&earlier, _) = self.state.lost.iter().rev().take_while(is_trailing).last()?;
        let count = self.losses.partition_point(|it| it.operation < earlier);
        let title = if self.state.lost.range(..earlier).next().is_none() {
            self.title_without_losses()
        } else if count > 0 {
            self.title(&self.losses[..count])
        } else {
            return None;
        };
        (title != self.title(self.losses)).then_some(title)
    }

    fn title_without_losses(&self) -> String {
        let operations = &self.point.recording.operations;
        match self.last_surviving_change().and_then(|it| operations[it].shape()) {
            Some(shape) => format!("crash after `{shape}`, with nothing lost"),
            None => "crash before the first change".to_owned(),
        }
    }

    fn moment(&self) -> String {
        let (index, operation) =
            (self.point.index, &self.point.recording.operations[self.point.index]);
        if operation.path().is_empty() {
            "after the last operation".to_owned()
        } else {
            format!("before #{index} {operation}")
        }
    }

    fn is_surviving_change(&self, index: usize) -> bool {
        let operation = &self.point.recording.operations[index];
        !operation.path().is_empty()
            && !operation.is_fsync()
            && !self.state.lost.contains_key(&index)
    }

    /// Lists the operations around each loss, and those before the crash.
    fn trace(&self, first: Option<&Crash<'_>>) -> Vec<TraceLine> {
        let (operations, end) = (&self.point.recording.operations, self.point.index);
        let around = self
            .losses
            .iter()
            .take(LOSSES_MAX)
            .flat_map(|it| it.operation.saturating_sub(4)..end.min(it.operation + 5));
        let shown: BTreeSet<usize> = around.chain(end.saturating_sub(8)..=end).collect();
        let restart = first.and_then(|first| {
            (first.point.index..=end).find(|it| *it == end || !operations[*it].path().is_empty())
        });
        let loss =
            |index: usize| self.state.lost.get(&index).or_else(|| first?.state.lost.get(&index));
        let line = |index: usize| TraceLine {
            index,
            operation: operations[index].to_string(),
            called_by: operations[index].caller.as_ref().map(ToString::to_string),
            follows_gap: index > 0 && !shown.contains(&(index - 1)),
            follows_restart: restart == Some(index),
            follows_progress: !self.run.lines_before(index).is_empty(),
            output: self
                .run
                .lines_before(index)
                .iter()
                .tail(OUTPUT_LINES_MAX)
                .map(|it| one_line(it, 200))
                .collect(),
            fate: match loss(index) {
                _ if index == end => Fate::Crash,
                Some(LossKind::Whole) => Fate::Lost,
                Some(_) => Fate::Torn,
                None => Fate::Done,
            },
        };
        let is_listed = |it: &usize| *it == end || !operations[*it].path().is_empty();
        shown.iter().copied().filter(is_listed).map(line).collect()
    }
}

fn lost_data(loss: &Loss, recording: &Recording) -> LostData {
    let operation = &recording.operations[loss.operation];
    let bytes =
        operation.written().map(|it| it.start.max(loss.bytes.start)..it.end.min(loss.bytes.end));
    LostData {
        description: loss.describe(recording),
        file: operation.path().to_owned(),
        offset: bytes.as_ref().map(|it| it.start),
        length: bytes.map(|it| it.end - it.start),
    }
}
