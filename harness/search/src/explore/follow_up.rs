//! Follows up a bug that `schism explore` has found, in two steps. First the failing plan is replayed to measure how
//! often the bug recurs. If it recurs in most replays, the plan is then *shrunk*: cut down to the operations and
//! faults that the bug needs. `Bug::smallest` summarizes the result, and `Bug::repeat` is the command to reproduce it.

use std::time::{Duration, Instant};

use anyhow::Result;
use batch::read_plan;
use checker::Signature;
use results::RunDirectory;
use results::explore::{Bug, Replays};

use super::Explorer;
use crate::shrink::{AnomalyFilter, ShrinkOptions, describe_faults, describe_operations};

/// The number of replays that decide whether a plan reproduces the bug.
const REPLAYS: usize = 3;
/// The time for shrinking one bug. `schism shrink` can be given more.
const SHRINK_BUDGET: Duration = Duration::from_secs(90);
const SMALLEST_PLAN_FILE: &str = "smallest.yaml";

pub(super) enum FollowUp {
    Replayed(Replays),
    /// A summary of the shrunk plan: its operations and faults.
    Shrunk(String),
    NotShrunk(String), // Holds the reason.
}

impl FollowUp {
    /// Replays `bug`, or shrinks it if it was replayed before. Returns `None` if the exploration was stopped meanwhile;
    /// a resumed exploration then repeats the step.
    pub(super) fn next(bug: &Bug, explorer: &Explorer) -> Option<FollowUp> {
        let explorer = &explorer.with_options_of(bug); // The bug may not recur under other command-line options.
        let step = match bug.replays {
            None => replay_bug(bug, explorer),
            Some(replays) if usually_recurs(replays) => shrink_bug(bug, explorer),
            Some(_) => Ok(FollowUp::NotShrunk("it recurs too rarely".to_owned())),
        };
        match step {
            Ok(step) => Some(step),
            Err(_) if explorer.executor.stopped().is_some() => None,
            Err(_) if bug.replays.is_none() => {
                Some(FollowUp::NotShrunk("a replay did not complete".to_owned()))
            }
            Err(error) => Some(FollowUp::NotShrunk(format!("{error:#}"))),
        }
    }

    pub(super) fn apply_to(self, bug: &mut Bug, explorer: &Explorer) {
        match self {
            FollowUp::Replayed(replays) => bug.replays = Some(replays),
            FollowUp::Shrunk(summary) => bug.smallest = Some(summary),
            FollowUp::NotShrunk(why) => bug.smallest = Some(format!("{}{why}", Bug::NOT_SHRUNK)),
        }
        bug.repeat = repro_command(bug, explorer);
    }
}

/// Returns the command that reproduces `bug`. Its paths are valid in the current working directory.
pub(super) fn repro_command(bug: &Bug, explorer: &Explorer) -> String {
    // `smallest.yaml` may exist although this bug was not shrunk, if `schism shrink` wrote it for another anomaly.
    let directory = explorer.directory.join(&bug.directory);
    let is_shrunk = bug.is_shrunk() && directory.join(SMALLEST_PLAN_FILE).exists();
    let plan = if is_shrunk { SMALLEST_PLAN_FILE } else { "plan.yaml" };
    let times = if bug.replays.is_none_or(usually_recurs) { "" } else { " --times 10" };
    explorer.with_options_of(bug).command_for("replay", &directory.join(plan)) + times
}

/// Returns what identifies the bug in other runs: the signature of the first anomaly in the run that found it.
fn signature(bug: &Bug) -> &Signature {
    &bug.first_run[0].symptom.signature // `first_run` lists the anomalies of that run, with this bug's own first.
}

/// Whether more than half of the replays reproduced the bug (`shown` out of `of`).
fn usually_recurs(replays: Replays) -> bool {
    replays.shown * 2 > replays.of
}

fn replay_bug(bug: &Bug, explorer: &Explorer) -> Result<FollowUp> {
    let run = RunDirectory::open(&explorer.directory.join(&bug.directory))?;
    let (plan, scratch) = (read_plan(&run.plan())?, explorer.scratch().join(&bug.directory));
    // Replay one at a time. Parallel replays would slow the exploration's other runs, which have deadlines.
    let (executor, times) = (explorer.executor_for_runs(), 1); // This executor has the limits of the exploration's own runs.
    let replay = |_| executor.count_anomaly(&plan, signature(bug), times, &scratch);
    let shown = (0..REPLAYS).map(replay).sum::<Result<usize>>()?;
    Ok(FollowUp::Replayed(Replays { shown, of: REPLAYS }))
}

fn shrink_bug(bug: &Bug, explorer: &Explorer) -> Result<FollowUp> {
    let run = RunDirectory::open(&explorer.directory.join(&bug.directory))?;
    let options = ShrinkOptions {
        runs_per_candidate: REPLAYS,
        was_replayed: true,
        deadline: Instant::now() + SHRINK_BUDGET,
        output_file: run.path().join(SMALLEST_PLAN_FILE),
        scratch: explorer.scratch().join(&bug.directory).join("shrink"),
        executor: explorer.executor.clone(),
    };
    let wanted = AnomalyFilter { checker: None, signature: Some(signature(bug)) };
    let plan = options.run(read_plan(&run.plan())?, &run, wanted, /* progress */ &|_| {})?.plan;
    Ok(FollowUp::Shrunk(format!("to {}, {}", describe_operations(&plan), describe_faults(&plan))))
}
