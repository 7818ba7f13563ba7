//! Finds the first of several builds that shows a violation.
//!
//! The builds are in order. The first is known to be good, and the last to be bad. A build is bad
//! if any of its runs is invalid. Each build is run several times, because a violation may show in
//! only one run of ten.

use std::path::{Path, PathBuf};

use anyhow::Result;
use checker::Verdict;

use crate::trials;

/// How each build is tried.
#[derive(Clone, Debug)]
pub(crate) struct Bisect {
    /// Arguments of each run, such as `run SUITE --seed 7`.
    pub(crate) words: Vec<String>,
    /// Number of runs, and how many of them at once.
    pub(crate) times: (usize, usize),
    /// Directory for runs, which is removed afterwards.
    pub(crate) scratch: PathBuf,
}

impl Bisect {
    /// Returns in how many runs `build` was invalid.
    pub(crate) fn count(&self, build: &Path) -> Result<usize> {
        let mut invalid = 0;
        let done = trials::repeat(build, &self.words, &self.scratch, self.times, |outcome| {
            invalid += usize::from(outcome.verdict == Verdict::Invalid);
        });
        let _ = std::fs::remove_dir_all(&self.scratch);
        done.map(|()| invalid)
    }
}

/// Returns the index of the first bad one of `count` builds, by binary search. The last is known to
/// be bad.
///
/// *Requires* that all builds after a bad one are bad.
pub(crate) fn first_bad<E>(
    count: usize,
    mut is_bad: impl FnMut(usize) -> Result<bool, E>,
) -> Result<usize, E> {
    let (mut good, mut bad) = (0, count - 1);
    while good < bad {
        let middle = good + (bad - good) / 2;
        if is_bad(middle)? {
            bad = middle;
        } else {
            good = middle + 1;
        }
    }
    Ok(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_bad_one_is_found_with_few_questions() {
        for first in 0..100 {
            let mut asked = 0;
            let found = first_bad(100, |place| {
                asked += 1;
                Ok::<_, ()>(place >= first)
            });
            assert_eq!(found, Ok(first));
            assert!(asked <= 7, "{asked} questions");
        }
    }
}
