//! Tests the check: it must pass on intact files, and fail when an acknowledged change is missing.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use checker::Reason;
use itertools::Itertools as _;
use results::printable::one_line;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{Corruption, CrashPoint, Loss, Model, Snapshot};

use super::Fault;
use super::run::Run;
use super::trial::{Trial, check_files};
use crate::worker::Worker;
use crate::{Check, Recorded, Steps, SymptomKind, UsageError};

const QUICK_TIMEOUT_MIN: Duration = Duration::from_millis(500);
/// How many acknowledgements are tried. Some may stand for no change, as that of a compaction does.
const PROBES_MAX: usize = 12;
/// Lines that follow more file operations than this are not taken for one commit.
const COMMIT_OPERATIONS_MAX: usize = 200;
/// In how many places such lines are split.
const SPLITS_MAX: usize = 4;
/// How many untouched blocks of a large file are destroyed.
const UNTOUCHED_BLOCKS_MAX: u64 = 64;
const PASSES_ANYTHING: &str = "the check also passes when the data is destroyed. Does the program keep its \
    data in {{data}}, and does the check read it?";
const LATE_OUTPUT: &str = "most output came at once, at the workload's end; print one line for each commit, \
    and flush each line";
const OPT_OUT: &str =
    "To test only consistency, set `consistency-only: true` or use --consistency-only";

impl Trial<'_> {
    /// Reports what the check cannot notice. Returns a reason if that makes a search pointless.
    pub(super) fn control(&mut self, worker: &mut Worker<'_>, run: &Run) -> Result<Option<String>> {
        let Recorded { first, restart, .. } = run.facts;
        let files = run.files_at(restart)?;
        let start = Instant::now();
        if run.facts.after_restart.is_none()
            && let Some(symptom) =
                check_files(worker, &files, run.check_at(restart, Steps::All, None))?
        {
            let why = format!("on an intact copy of the data directory, {}", symptom.summary);
            if self.subject.commands().is_none() {
                bail!(crate::NeedsLiveRuns(why));
            }
            bail!(UsageError(format!("{why}. The commands must keep all their state in $DATA")));
        }
        self.quick_timeout = Some(QUICK_TIMEOUT_MIN.max(start.elapsed() * 3));
        let last = (first..restart).rfind(|it| !run.recording.operations[*it].path().is_empty());
        if self.search.options.accepts_first_start
            && last.is_some_and(|it| run.position(it) == 0 && run.is_first_start(it))
        {
            return Ok(Some(format!(
                "every crash counts as one of the first start, because {LATE_OUTPUT}"
            )));
        }
        if let Some(commands) = self.subject.commands() {
            if commands.consistency_only {
                self.note_not_checked("durability, because the test is `consistency-only`");
            } else if last.is_some() && run.position(restart) > 0 {
                let Some(why) = self.find_unnoticed_loss(worker, run)? else { return Ok(None) };
                self.search
                    .report()
                    .add_gap(Reason::WeakCheck.because(format!("{why}. {OPT_OUT}")));
            }
        }
        self.check_destroyed(worker, run, files)
    }

    /// Checks the files at one acknowledgement against the next. Returns a reason unless that fails somewhere in
    /// the second half of the workload.
    fn find_unnoticed_loss(&self, worker: &mut Worker<'_>, run: &Run) -> Result<Option<String>> {
        let mut points = acknowledgements(run);
        let lines = |pair: &[usize]| run.lines(run.position(pair[0])..run.position(pair[1]));
        let mut groups = points.windows(2).map(lines).collect_vec();
        drop_closing_message(&mut groups);
        let last_count = groups.last().map_or(0, Vec::len);
        if last_count > 1 && 2 * last_count > groups.iter().map(Vec::len).sum::<usize>() {
            if groups.len() > 2 {
                groups.pop();
            } else if !is_one_commit(worker, run, points[groups.len() - 1], points[groups.len()])? {
                return Ok(Some(format!("no loss of a commit can show, because {LATE_OUTPUT}")));
            }
            self.note_not_checked(&format!(
                "the durability of any commit before its line was printed, because {LATE_OUTPUT}"
            ));
        }
        points.truncate(groups.len() + 1);
        let later = &points[groups.len().div_ceil(2).min(groups.len() - 1)..];
        for pair in later.windows(2).rev().take(PROBES_MAX) {
            let point = CrashPoint::at(&run.recording, Model::default(), pair[0])?;
            // With group commit, the next change may be written already.
            let unsynced = point.unsynced().into_iter().map(Loss::whole).collect_vec();
            let durable = point.apply(&unsynced)?.snapshot;
            // Files that fail anyway show nothing, unless the program need not recover from them.
            let may_fail =
                run.is_first_start(pair[0]) || self.search.options.fault == Fault::Corruption;
            for files in
                [&point.cached, &durable].into_iter().dedup_by(|a, b| a.digest() == b.digest())
            {
                // A short timeout could pass for a noticed loss.
                if !passes(worker, run, files, pair[1], None)?
                    && (may_fail || passes(worker, run, files, pair[0], None)?)
                {
                    return Ok(None);
                }
            }
        }
        let line = one_line(groups.iter().flatten().next_back().map_or("", String::as_str), 80);
        Ok(Some(format!(
            "the check does not notice the loss of the change that was acknowledged with `{line}`; \
             it must compare $DATA with every line of $OUTPUT"
        )))
    }

    fn check_destroyed(
        &self,
        worker: &mut Worker<'_>,
        run: &Run,
        mut files: Snapshot,
    ) -> Result<Option<String>> {
        let mut accepts =
            |files: &Snapshot| passes(worker, run, files, run.facts.restart, self.quick_timeout);
        if !accepts(&run.files_at(run.facts.first)?)? {
            return Ok(None);
        }
        if run.facts.checks_durability && run.is_first_start(run.facts.first) {
            return Ok(Some(PASSES_ANYTHING.to_owned()));
        }
        if !run.facts.checks_durability && self.subject.commands().is_none() {
            self.note_not_checked("durability, because the check also passes when all changes of the workload are lost");
        }
        // A check may only compare files with each other, so they are destroyed in two steps.
        let blocks = files.blocks_up_to(&FilePattern::default(), UNTOUCHED_BLOCKS_MAX)?;
        for half in blocks.chunks(blocks.len().div_ceil(2).max(1)) {
            for block in half {
                files.corrupt(block, Corruption::Zeros)?;
            }
            if !accepts(&files)? {
                return Ok(None);
            }
        }
        self.search.report().add_gap(Reason::WeakCheck.because(PASSES_ANYTHING));
        Ok(None)
    }
}

fn passes(
    worker: &mut Worker<'_>,
    run: &Run,
    files: &Snapshot,
    point: usize,
    timeout: Option<Duration>,
) -> Result<bool> {
    let outcome = check_files(worker, files, run.check_at(point, Steps::All, timeout))?;
    Ok(outcome.is_none_or(|symptom| matches!(symptom.kind, SymptomKind::Undecided(_))))
}

/// Whether the lines between two points stand for one change: no files in between satisfy only the first of them.
fn is_one_commit(worker: &mut Worker<'_>, run: &Run, start: usize, end: usize) -> Result<bool> {
    if end - start > COMMIT_OPERATIONS_MAX {
        return Ok(false);
    }
    let mut accepts = |files: &Snapshot, position: u64| {
        let check = Check { position, ..run.check_at(end, Steps::Recover, None) };
        check_files(worker, files, check).map(|it| it.is_none())
    };
    let mut point = CrashPoint::at(&run.recording, Model::default(), start)?;
    let mut line_ends = run.line_ends(run.position(start)..run.position(end));
    line_ends.pop();
    let mut splits = Vec::new();
    for &split in line_ends.iter().step_by(line_ends.len().div_ceil(SPLITS_MAX).max(1)) {
        if !accepts(&point.cached, split)? {
            splits.push(split);
        }
    }
    for index in start + 1..end {
        let previous = point.cached.digest();
        point.advance_to(index)?;
        if point.cached.digest() == previous || accepts(&point.cached, run.position(end))? {
            continue;
        }
        for &split in &splits {
            if accepts(&point.cached, split)? {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Returns the start of the workload, and each of its crash points that follows new output.
fn acknowledgements(run: &Run) -> Vec<usize> {
    let Recorded { first, restart, .. } = run.facts;
    let points = (first..restart)
        .filter(|it| *it == first || !run.recording.operations[*it].path().is_empty());
    points.chain([restart]).dedup_by(|a, b| run.position(*a) == run.position(*b)).collect()
}

/// Removes a last line such as `done`, if the one before it has a number.
fn drop_closing_message(groups: &mut Vec<Vec<String>>) {
    let numbered = groups.iter().flatten().rev().take(2).map(|it| it.contains(char::is_numeric));
    if numbered.eq([false, true]) {
        groups.last_mut().and_then(Vec::pop);
        groups.pop_if(|it| it.is_empty());
    }
}
