//! `schism bisect`: binary search for the first build of a server that shows a violation.
//!
//! Each build is run several times, because a violation may show in only one run of ten. A build is good if its verdict
//! is valid, and bad if it is invalid. A build with an unknown verdict is skipped, as by `git bisect skip`.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::Result;
use batch::executor::{Executor, ProcessOutput};
use batch::subject::RunSubject;
use batch::{Seeds, anomaly_kinds};
use checker::Verdict;
use itertools::{Itertools as _, iproduct};

/// The results of the runs of one build.
#[derive(Default)]
pub struct BuildResult {
    verdicts: Vec<Verdict>,
    anomalies: BTreeSet<checker::Signature>,
    /// The error of each run that gave no verdict.
    pub errors: Vec<anyhow::Error>,
}

impl BuildResult {
    /// Runs `build` (a suite and a server build) repeatedly with each seed. Fails only if `executor` is cancelled.
    pub fn run_build(
        build: &RunSubject,
        seeds: Seeds,
        runs_per_seed: u8,
        executor: &Executor,
        runs_dir: &Path,
    ) -> Result<BuildResult> {
        let mut result = BuildResult::default();
        let jobs = iproduct!(1..=runs_per_seed, seeds.iter())
            .map(|(repeat, seed)| build.job(seed, runs_dir.join(format!("seed-{seed}-{repeat}"))));
        let run_job = |job: &_| Ok(executor.run(job).and_then(ProcessOutput::outcome));
        executor.for_each(jobs, run_job, |_, outcome| {
            match outcome {
                Ok(outcome) => {
                    result.verdicts.push(outcome.verdict);
                    result.anomalies.extend(anomaly_kinds(&outcome.findings));
                }
                Err(error) => result.errors.push(error),
            }
            Ok(())
        })?;
        Ok(result)
    }

    /// Returns `Invalid` if any run was invalid, and `Valid` only if all runs completed and most were valid.
    pub fn verdict(&self) -> Verdict {
        let has_enough_verdicts =
            self.errors.is_empty() && self.count(Verdict::Unknown) * 2 < self.verdicts.len();
        let unknown_reason = (!has_enough_verdicts)
            .then(|| checker::Reason::NotExercised.because("too few runs had a verdict"));
        let has_violation = self.count(Verdict::Invalid) > 0;
        Verdict::of(has_violation, unknown_reason.as_slice())
    }

    fn count(&self, verdict: Verdict) -> usize {
        self.verdicts.iter().filter(|found| **found == verdict).count()
    }
}

impl fmt::Display for BuildResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = self.verdicts.len() + self.errors.len();
        write!(f, "invalid in {} of {runs} runs", self.count(Verdict::Invalid))?;
        if let unknown @ 1.. = self.count(Verdict::Unknown) {
            write!(f, ", unknown in {unknown}")?;
        }
        if let Some(error) = self.errors.first() {
            write!(f, ", no verdict in {}\n  {error:#}", self.errors.len())?;
        }
        self.anomalies.iter().try_for_each(|anomaly| write!(f, "\n  {anomaly}"))
    }
}

/// Returns the range of builds that may be the first bad one. It is longer than one if adjacent builds were skipped.
///
/// *Requires* that build 0 is good, that build `bad` is bad, and that all builds after a bad one are bad.
pub fn first_bad<E>(
    mut bad: usize,
    mut test: impl FnMut(usize) -> Result<Verdict, E>,
) -> Result<RangeInclusive<usize>, E> {
    let (mut good, mut untested) = (0, (1..bad).collect_vec());
    while !untested.is_empty() {
        let middle = untested.remove(untested.len() / 2);
        match test(middle)? {
            Verdict::Valid => good = middle,
            Verdict::Invalid => bad = middle,
            Verdict::Unknown => {}
        }
        untested.retain(|build| (good..bad).contains(build));
    }
    Ok(good + 1..=bad)
}

#[cfg(test)]
mod tests {
    use Verdict::{Invalid, Unknown, Valid};

    use super::*;

    #[test]
    fn the_first_bad_build_is_found_with_few_tests() {
        for first in 1..=100 {
            let mut tests = 0;
            let found = first_bad(100, |build| {
                tests += 1;
                Ok::<_, ()>(if build >= first { Invalid } else { Valid })
            });
            assert_eq!(found, Ok(first..=first));
            assert!(tests <= 7, "{tests} tests");
        }
    }

    #[test]
    fn a_skipped_build_is_a_candidate_unless_its_neighbours_rule_it_out() {
        let search = |builds: [Verdict; 3]| first_bad(4, |build| Ok::<_, ()>(builds[build - 1]));
        assert_eq!(search([Valid, Unknown, Invalid]), Ok(2..=3));
        assert_eq!(search([Invalid, Unknown, Invalid]), Ok(1..=1));
        assert_eq!(search([Valid, Unknown, Valid]), Ok(4..=4));
        assert_eq!(search([Unknown; 3]), Ok(1..=4));
    }

    #[test]
    fn a_good_build_completes_all_runs_and_most_are_valid() {
        let verdict = |verdicts: &[Verdict], errors: usize| {
            let errors = (0..errors).map(|_| anyhow::anyhow!("failed")).collect();
            BuildResult { verdicts: verdicts.to_vec(), errors, ..BuildResult::default() }.verdict()
        };
        assert_eq!(verdict(&[Valid, Unknown, Valid], 0), Valid);
        assert_eq!(verdict(&[Valid, Unknown], 0), Unknown);
        assert_eq!(verdict(&[Valid, Valid], 1), Unknown);
        assert_eq!(verdict(&[Valid, Valid, Invalid], 1), Invalid);
    }
}
