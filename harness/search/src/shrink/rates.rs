//! Shrinking looks for a smaller plan that still shows the anomaly of a failed run. Runs are not deterministic, so this
//! module runs each candidate plan several times, counts the runs that reproduce the anomaly, and saves the best plan.

use std::path::Path;
use std::time::Instant;
use std::{fmt, fs};

use anyhow::{Context, Result};
use plan::{Plan, configuration, references};
use results::printable::one_line;

use super::run_script::with_faults;
use super::{Shrinker, describe_faults, describe_operations};

/// How many runs of a plan have shown the anomaly.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReproRate {
    pub(super) reproduced: usize,
    pub(super) runs: usize,
}

impl fmt::Display for ReproRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} replays", self.reproduced, self.runs)
    }
}

impl Shrinker<'_> {
    /// Whether most runs of `plan` show the anomaly, or all if `requires_all_runs` is set. See `reproduces_at_least`.
    pub(super) fn reproduces(&mut self, plan: &Plan) -> Option<bool> {
        let runs = self.options.runs_per_candidate;
        self.reproduces_at_least(plan, if self.requires_all_runs { runs } else { runs / 2 + 1 })
    }

    /// Like `run_candidate`, but also saves `plan` as the result if it reproduces the anomaly. It is not saved if an
    /// earlier stage of the search has found a much smaller plan, one with at most half as many faults.
    pub(super) fn reproduces_at_least(&mut self, plan: &Plan, needed: usize) -> Option<bool> {
        let is_reproduced = self.run_candidate(plan, needed)?;
        if is_reproduced && self.much_smaller_plan(&plan.faults).is_none() {
            self.save(plan).map_err(|error| self.harness_error = Some(error)).ok()?;
        }
        Some(is_reproduced)
    }

    /// Returns whether at least `needed` runs of `plan` show the anomaly, or `None` after the deadline or an error.
    /// Adds `plan` to `tried`, with its *hits*: the number of runs that showed the anomaly.
    pub(super) fn run_candidate(&mut self, plan: &Plan, needed: usize) -> Option<bool> {
        if self.harness_error.is_some() || Instant::now() >= self.options.deadline {
            return None;
        }
        if configuration::sequence(&plan.suite, &plan.faults).is_err() {
            // The plan's configuration changes no longer form a valid sequence, because shrinking removed one of them.
            return Some(false);
        }
        let (number, runs) = (self.tried.len() + 1, self.options.runs_per_candidate);
        let scratch = self.options.scratch.join(number.to_string());
        let result = self.options.executor.count_anomaly(plan, &self.signature, runs, &scratch);
        let hits = result.map_err(|error| self.harness_error = Some(error)).ok()?;
        self.tried.push((plan.clone(), hits));
        let verdict = if hits >= needed { "reproduced" } else { "not reproduced" };
        let (operations, faults) = (describe_operations(plan), describe_faults(plan));
        let line = format!("{number:>3}  {operations}, {faults}: {verdict} ({hits} of {runs})");
        (self.print_progress)(&line);
        Some(hits >= needed)
    }

    pub(super) fn repro_rate(&self, plan: &Plan) -> ReproRate {
        let batches = self.tried.iter().filter(|(tried, _)| is_equivalent(tried, plan));
        let runs = batches.clone().count() * self.options.runs_per_candidate;
        ReproRate { reproduced: batches.map(|(_, hits)| hits).sum(), runs }
    }

    /// Returns the candidate that showed the anomaly most often, if any did. Ties go to the earlier, smaller candidate.
    /// The original plan, `self.plan`, is returned only if no other showed it.
    pub(super) fn most_reproducible_plan(&self) -> Option<Plan> {
        let tried = self.tried.iter().rev().filter(|(_, hits)| *hits > 0);
        tried.max_by_key(|(plan, hits)| (*plan != self.plan, *hits)).map(|(plan, _)| plan.clone())
    }

    /// Writes `plan` to the output file, with its `ReproRate` in a comment. Backs up an earlier search's result first.
    pub(super) fn save(&self, plan: &Plan) -> Result<()> {
        let (out, rate) = (&self.options.output_file, self.repro_rate(plan));
        let kind = one_line(&self.signature.to_string(), /* chars_max */ 200);
        let text = format!("# {rate} {RESULT_MARK} {kind}.\n{}", references::to_yaml(plan)?);
        if let Some(earlier) = self.earlier_result.take() {
            let mut backups = (1..u32::MAX).map(|n| out.with_extension(format!("{n}.yaml")));
            let backup = backups.find(|path| !path.exists()).expect("a name is free");
            results::write_atomically(&backup, &earlier)?;
            (self.print_progress)(&format!("the earlier result is now {}", backup.display()));
        }
        let created = out.parent().map_or(Ok(()), fs::create_dir_all);
        let written = created.and_then(|()| fs::write(out, text));
        written.with_context(|| format!("failed to write {}", out.display()))
    }
}

/// The text in the first line of a saved plan that identifies it as a result of shrinking.
const RESULT_MARK: &str = "of this plan showed:";

/// Whether the file at `path` is the result of an earlier search.
pub fn is_shrunk_plan(path: &Path) -> bool {
    let text = decoding::read_text(path).unwrap_or_default();
    text.lines().next().is_some_and(|line| line.starts_with('#') && line.contains(RESULT_MARK))
}

/// Whether two plans are equal, ignoring the suite entries that generated their faults. `with_faults` clears those.
fn is_equivalent(one: &Plan, other: &Plan) -> bool {
    with_faults(one.clone(), &one.faults) == with_faults(other.clone(), &other.faults)
}
