//! The results of an exploration: its bugs, what its runs have reached, and what they never tried.

mod cases;
mod html;
mod merge;
mod symptom;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::{FaultWindow, Reason, Verdict};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

pub use self::symptom::BugSymptom;
use crate::batch::Scope;
use crate::known::KnownOutcome;
use crate::marks::Coverage;
use crate::{RenderError, Summary, write_report};

/// Counts by two names.
pub type Counts = BTreeMap<String, BTreeMap<String, u64>>;

/// The results of all calls of one exploration.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Exploration {
    /// What is explored.
    pub name: String,
    /// Random seed.
    pub seed: u64,
    /// The command that goes on with it.
    pub resume: String,
    /// The time of all calls.
    pub duration_ms: u64,
    /// Runs that kept every promise.
    pub valid: u64,
    /// Runs of the last call that did not complete. They are among the undecided ones.
    pub errors: u64,
    /// Operations that ended `ok`.
    pub operations: u64,
    /// The bugs, in the order in which they were found.
    pub bugs: Vec<Bug>,
    /// Runs without a verdict, by reason.
    pub undecided: Vec<Undecided>,
    /// What the runs have and have not checked.
    #[serde(default)]
    pub scope: Scope,
    /// The marks of all runs.
    pub coverage: Coverage,
    /// For two kinds of faults, the runs in which both took effect at the same time. A kind with itself: at any time.
    pub overlaps: Counts,
    /// For each choice of a run, how often each option was taken.
    pub choices: Counts,
    /// Runs that showed known failures, and nothing else.
    #[serde(default)]
    pub known_runs: u64,
    /// The known failures of all runs. `None` if no suite lists any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<KnownOutcome>,
}

/// The failing runs with one symptom.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Bug {
    /// A hash of the symptom, which is the same in other explorations.
    pub fingerprint: String,
    /// The name of the anomaly.
    pub anomaly: String,
    /// The checker that reported it.
    pub checker: String,
    /// Why the first run is a violation.
    pub because: String,
    /// All symptoms of the first run, by fingerprint. Later runs with any of them count as this bug.
    pub symptoms: BTreeMap<String, String>,
    /// The anomalies of its later runs, each with its checker.
    #[serde(default)]
    pub anomalies: BTreeSet<String>,
    /// Nodes, clients and faults of the first run.
    pub setting: String,
    /// How long the exploration had lasted at the end of that run.
    pub found_after_ms: u64,
    /// The number of runs.
    pub runs: u64,
    /// The first run, relative to the exploration.
    pub directory: String,
    /// The options of that run, such as its network mode, which hold for its replays too. `None`: they were not recorded.
    #[serde(default)]
    pub options: Option<Vec<String>>,
    /// The command that shows it again.
    pub repeat: String,
    /// How often it came back. `None`: it was not repeated yet.
    pub replays: Option<Replays>,
    /// What shrinking has left, or why it failed. `None`: it was not tried yet.
    pub smallest: Option<String>,
    /// The entries of `known-failures` that would list its first run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suggestion: Option<String>,
    /// The symptoms of its first run, its own first.
    #[serde(default)]
    pub first_run: Vec<BugSymptom>,
}

impl Bug {
    /// The start of [`Bug::smallest`] if the plan was not shrunk.
    pub const NOT_SHRUNK: &str = "no: ";

    /// Whether shrinking has left a plan.
    pub fn is_shrunk(&self) -> bool {
        self.smallest.as_ref().is_some_and(|it| !it.starts_with(Bug::NOT_SHRUNK))
    }
}

/// How often a plan showed its bug again.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Replays {
    /// Runs that showed it.
    pub shown: usize,
    /// All runs.
    pub of: usize,
}

/// The runs that have no verdict for one reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Undecided {
    /// The reason, in the words of the first run.
    pub why: String,
    /// The number of runs.
    pub runs: u64,
    /// The first run, relative to the exploration.
    pub directory: String,
    /// What went wrong in the first run, if that may be a bug. One such run makes the exploration unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptom: Option<checker::Undecided>,
}

impl Undecided {
    /// Whether random plans often leave `checker` without a verdict, because it only asks whether
    /// the plan took effect. Such runs do not make the exploration undecided.
    pub fn is_expected(checker: &str) -> bool {
        matches!(checker, "faults" | "reaping")
    }
}

impl Exploration {
    /// Adds the operations, marks and faults of a run.
    pub fn add(&mut self, run: &Summary) {
        self.operations += run.operations.ok;
        self.add_known(run.known.as_ref());
        // The description of a mark may have changed since the exploration began.
        for mark in &mut self.coverage.marks {
            if let Some(current) = run.marks.get(&mark.name) {
                mark.about.clone_from(&current.about);
            }
        }
        self.coverage.merge(Coverage::of(&run.marks));
        for fault in &run.faults {
            self.overlaps.entry(fault.kind.clone()).or_default();
        }
        for (one, other) in overlapping(&run.faults) {
            *self
                .overlaps
                .entry(one.to_owned())
                .or_default()
                .entry(other.to_owned())
                .or_default() += 1;
        }
    }

    fn add_known(&mut self, added: Option<&KnownOutcome>) {
        match (&mut self.known, added) {
            (Some(known), Some(added)) => known.merge(added),
            (None, added) => self.known = added.cloned(),
            (Some(_), None) => {}
        }
    }

    /// Returns the number of runs that have ended.
    pub fn runs(&self) -> u64 {
        self.valid + self.failing_runs() + self.undecided_runs()
    }

    /// Returns the verdict, which a known failure makes invalid too.
    pub fn verdict(&self) -> Verdict {
        let has_known = self.known.iter().any(|it| it.occurred().next().is_some());
        if has_known { Verdict::Invalid } else { self.conclusion() }
    }

    /// Returns the verdict on everything but the known failures.
    pub fn conclusion(&self) -> Verdict {
        Verdict::of(!self.bugs.is_empty(), &self.gaps())
    }

    /// Returns why the search is unknown. Random faults leave some runs undecided, which without a symptom counts only
    /// if they are half of all.
    fn gaps(&self) -> Vec<checker::Undecided> {
        let is_expected =
            |it: &&Undecided| it.directory.rsplit('/').next().is_some_and(Undecided::is_expected);
        let expected: u64 = self.undecided.iter().filter(is_expected).map(|it| it.runs).sum();
        let is_decided = self.valid + self.known_runs + expected > self.undecided_runs() - expected;
        let had_effect =
            self.overlaps.is_empty() || self.faults_without_effect().count() < self.overlaps.len();
        let own = [
            (self.errors > 0).then(|| Reason::Interrupted.because("a run did not complete")),
            (!is_decided).then(|| Reason::NotExercised.because("too few runs had a verdict")),
            (!had_effect).then(|| Reason::FaultWithoutEffect.because("no fault took effect")),
        ];
        self.symptoms().into_iter().chain(own.into_iter().flatten()).collect()
    }

    fn symptoms(&self) -> Vec<checker::Undecided> {
        self.undecided.iter().filter_map(|it| it.symptom.clone()).collect()
    }

    /// Writes `report.html` to `directory`.
    pub fn write(&self, directory: &Path) -> Result<(), RenderError> {
        Ok(write_report(&directory.join("report.html"), html::html(self)?.as_bytes())?)
    }

    /// Returns the kinds of faults that were injected, and never left evidence.
    fn faults_without_effect(&self) -> impl Iterator<Item = &String> {
        self.overlaps.iter().filter(|(_, runs)| runs.is_empty()).map(|(kind, _)| kind)
    }

    fn failing_runs(&self) -> u64 {
        self.known_runs + self.bugs.iter().map(|bug| bug.runs).sum::<u64>()
    }

    fn undecided_runs(&self) -> u64 {
        self.undecided.iter().map(|it| it.runs).sum()
    }
}

/// Returns the pairs of kinds whose faults took effect at the same time. A fault counts until it is recalled:
/// its end is recorded when its node answers, which the next fault can postpone.
fn overlapping(faults: &[FaultWindow]) -> BTreeSet<(&str, &str)> {
    let spans = faults
        .iter()
        .filter(|fault| fault.took_effect)
        .filter_map(|it| Some((&*it.kind, it.begin?, it.recalled.or(it.end)?.max(it.begin?))));
    let pairs = spans.clone().cartesian_product(spans);
    pairs
        .filter(|((_, begin, end), (_, from, to))| begin <= to && from <= end)
        .map(|(one, other)| (one.0, other.0))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_overlap_only_if_both_took_effect_at_the_same_time() {
        let faults = [
            ("kill", 1, 3, true),
            ("pause", 2, 5, true),
            ("wipe", 6, 7, true),
            ("disk", 0, 9, false),
        ]
        .map(|(kind, begin, recalled, bit)| {
            let fault = serde_json::json!({
                "fault": 1, "kind": kind, "nodes": [], "description": "", "evidence": {},
                "begin": begin, "recalled": recalled, "end": 9, "took_effect": bit,
            });
            serde_json::from_value(fault).unwrap()
        });
        let pairs = overlapping(&faults).into_iter().filter(|(one, other)| one < other);
        assert_eq!(pairs.collect_vec(), [("kill", "pause")]);
    }

    #[test]
    fn faults_that_never_took_effect_are_no_success() {
        let overlaps = [("kill".to_owned(), BTreeMap::new())].into();
        let idle = Exploration { valid: 9, overlaps, ..Exploration::default() };
        assert_eq!(idle.verdict(), Verdict::Unknown);
        assert!(idle.effort().ends_with("never left evidence: kill."));
    }

    #[test]
    fn one_symptom_among_many_valid_runs_is_no_success() {
        let verdict = |symptom| {
            let run = Undecided {
                why: String::new(),
                runs: 1,
                directory: "undecided/a".to_owned(),
                symptom,
            };
            Exploration { valid: 99, undecided: vec![run], ..Exploration::default() }.verdict()
        };
        assert_eq!(verdict(None), Verdict::Valid);
        assert_eq!(verdict(Some(Reason::SeveralLeaders.because("so"))), Verdict::Unknown);
    }

    #[test]
    fn no_runs_or_an_incomplete_one_are_no_success() {
        let verdict =
            |valid, errors| Exploration { valid, errors, ..Exploration::default() }.verdict();
        assert_eq!(
            [verdict(0, 0), verdict(9, 1), verdict(9, 0)],
            [Verdict::Unknown, Verdict::Unknown, Verdict::Valid]
        );
    }
}
