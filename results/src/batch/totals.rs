//! Counts the runs of a batch by their status.

use std::fmt;

use itertools::Itertools as _;
use serde::{Serialize, Serializer};

use super::Status;
use crate::text::quantity::{count, counted};

/// Numbers of runs by status. In JSON it is a map with every status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals([u64; Status::IN_ORDER.len()]);

impl Totals {
    /// Counts a run.
    pub fn add(&mut self, status: Status) {
        self.0[status as usize] += 1;
    }

    /// Returns the number of runs with this status.
    pub fn of(&self, status: Status) -> u64 {
        self.0[status as usize]
    }

    /// Returns the number of all runs.
    pub fn runs(&self) -> u64 {
        self.0.iter().sum()
    }

    /// Formats the numbers, with `noun` for what is counted.
    pub(super) fn describe(self, noun: &str) -> String {
        let part = |(status, runs): (Status, u64)| match status {
            Status::Error => counted(runs, status.word()),
            _ => format!("{} {}", count(runs), status.word()),
        };
        match self.runs() {
            0 => format!("no {noun}s"),
            runs => format!("{}: {}", counted(runs, noun), self.occurring().map(part).join(", ")),
        }
    }

    /// Returns each status that some run has, with the number of these runs.
    pub(super) fn occurring(self) -> impl Iterator<Item = (Status, u64)> {
        Status::IN_ORDER.iter().map(move |&it| (it, self.of(it))).filter(|&(_, runs)| runs > 0)
    }
}

impl FromIterator<Status> for Totals {
    fn from_iter<I: IntoIterator<Item = Status>>(statuses: I) -> Totals {
        let mut totals = Totals::default();
        statuses.into_iter().for_each(|status| totals.add(status));
        totals
    }
}

impl<'t> std::iter::Sum<&'t Totals> for Totals {
    fn sum<I: Iterator<Item = &'t Totals>>(parts: I) -> Totals {
        let add =
            |sum: Totals, part: &Totals| Totals(std::array::from_fn(|at| sum.0[at] + part.0[at]));
        parts.fold(Totals::default(), add)
    }
}

/// `20 runs: 3 invalid, 17 valid`.
impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe("run"))
    }
}

impl Serialize for Totals {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(Status::IN_ORDER.iter().map(|&status| (status, self.of(status))))
    }
}
