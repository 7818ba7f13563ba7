//! The results of a cell's runs so far, and whether another run is useful.

use std::time::Duration;

use checker::Verdict;

use super::prediction::{Fate, Prediction};
use crate::trials::Outcome;

/// How long a cell is tried.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    /// Number of runs in which a promise that holds must not be found broken.
    pub(crate) runs: u64,
    /// How long runs are repeated until a promise that breaks is found broken.
    pub(crate) timeout: Duration,
}

/// A prediction, and its results.
#[derive(Clone, Debug)]
pub(crate) struct Sight {
    pub(crate) said: Prediction,
    /// Seed of the first run that showed the promise broken, and the checker that found it.
    pub(crate) broken: Option<(u64, String)>,
    /// Number of runs that could have shown it broken, but did not.
    clear: u64,
}

impl Sight {
    /// Returns whether runs and theory agree. Unknown if no run was conclusive.
    pub(crate) fn verdict(&self) -> Verdict {
        match (self.said.fate, &self.broken) {
            (_, None) if self.clear == 0 => Verdict::Unknown,
            (Fate::Holds, Some(_)) | (Fate::Breaks, None) => Verdict::Invalid,
            (Fate::Breaks, Some(_)) | (Fate::Holds, None) => Verdict::Valid,
        }
    }
}

/// The results of all runs of a cell.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    pub(crate) sights: Vec<Sight>,
    pub(crate) runs: u64,
    /// Number of inconclusive runs: a fault had no effect, or too few operations were done.
    blank: u64,
    pub(crate) took: Duration,
}

impl Tally {
    pub(super) fn new(predictions: &[Prediction]) -> Tally {
        let sight = |said: &Prediction| Sight { said: said.clone(), broken: None, clear: 0 };
        let sights = predictions.iter().map(sight).collect();
        Tally { sights, runs: 0, blank: 0, took: Duration::ZERO }
    }

    /// Adds the result of the run with `seed`.
    pub(super) fn add(&mut self, seed: u64, outcome: &Outcome) {
        self.runs += 1;
        self.took += outcome.took;
        let is_telling = outcome.findings.iter().all(|it| it.verdict != Verdict::Unknown);
        let mut is_blank = false;
        for sight in &mut self.sights {
            let objects = |it: &&String| !outcome.anomalies_of(it).is_empty();
            match sight.said.checkers.iter().find(objects) {
                Some(checker) => {
                    sight.broken.get_or_insert_with(|| (seed, checker.clone()));
                }
                None if is_telling => sight.clear += 1,
                None => is_blank = true,
            }
        }
        self.blank += u64::from(is_blank);
    }

    /// Returns whether further runs are useless: every promise that breaks was found broken or its
    /// time is up, and every promise that holds had its runs or was found broken.
    pub(super) fn is_over(&self, budget: &Budget) -> bool {
        let any = |fate| self.sights.iter().any(|it| it.said.fate == fate && it.broken.is_none());
        let is_missing = any(Fate::Breaks) && self.took < budget.timeout;
        let is_untried = any(Fate::Holds) && self.runs < budget.runs;
        self.runs > 0 && !is_missing && (self.has_unexpected_violation() || !is_untried)
    }

    /// Whether a property that should hold was violated.
    pub(super) fn has_unexpected_violation(&self) -> bool {
        self.sights.iter().any(|it| it.said.fate == Fate::Holds && it.broken.is_some())
    }

    /// Formats the number of runs: `1 run`, `3 runs`, `3 runs of which 1 had no verdict`.
    pub(super) fn counted(&self) -> String {
        let runs = format!("{} {}", self.runs, if self.runs == 1 { "run" } else { "runs" });
        if self.blank == 0 {
            runs
        } else {
            format!("{runs} of which {} had no verdict", self.blank)
        }
    }

    /// Returns whether runs and theory agree in all predictions.
    pub(crate) fn verdict(&self) -> Verdict {
        Verdict::worst(self.sights.iter().map(Sight::verdict))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use checker::{Anomaly, Finding};

    use super::*;

    /// Returns the outcome of a run with these verdicts.
    pub(crate) fn outcome(verdicts: &[(&str, Verdict)]) -> Outcome {
        let finding = |&(checker, verdict): &(&str, Verdict)| {
            let (name, because) = ("it".to_owned(), String::new());
            let anomaly =
                Anomaly { name, key: None, witness: Vec::new(), because, cycle: Vec::new() };
            let anomalies = if verdict == Verdict::Invalid { vec![anomaly] } else { Vec::new() };
            let (checker, summary) = (checker.to_owned(), String::new());
            Finding { checker, keyspace: None, verdict, summary, anomalies, levels: Vec::new() }
        };
        let findings: Vec<Finding> = verdicts.iter().map(finding).collect();
        let verdict = Verdict::worst(findings.iter().map(|it| it.verdict));
        Outcome {
            verdict,
            findings,
            operations: 1,
            known: None,
            took: Duration::from_secs(4),
            directory: "run".into(),
        }
    }

    pub(crate) fn said(promise: &str, checker: &str, fate: Fate, why: &str) -> Prediction {
        let (promise, why) = (promise.to_owned(), why.to_owned());
        Prediction { promise, checkers: vec![checker.to_owned()], fate, why }
    }

    const BUDGET: Budget = Budget { runs: 2, timeout: Duration::from_secs(12) };

    /// Returns how many runs with these verdicts are made, and the final verdict.
    fn tried(fate: Fate, verdicts: &[(&str, Verdict)]) -> (u64, Verdict) {
        let mut tally = Tally::new(&[said("LIN", "linearizability", fate, "")]);
        while !tally.is_over(&BUDGET) {
            tally.add(tally.runs + 1, &outcome(verdicts));
        }
        (tally.runs, tally.verdict())
    }

    #[test]
    fn what_breaks_is_tried_until_it_is_found_and_what_holds_as_often_as_asked() {
        let (broken, sound) =
            ([("linearizability", Verdict::Invalid)], [("linearizability", Verdict::Valid)]);
        assert_eq!(tried(Fate::Breaks, &broken), (1, Verdict::Valid));
        assert_eq!(tried(Fate::Breaks, &sound), (3, Verdict::Invalid));
        assert_eq!(tried(Fate::Holds, &sound), (2, Verdict::Valid));
        assert_eq!(tried(Fate::Holds, &broken), (1, Verdict::Invalid));
    }

    #[test]
    fn a_run_whose_faults_did_not_bite_shows_no_promise_kept() {
        let blank = [("linearizability", Verdict::Valid), ("faults", Verdict::Unknown)];
        assert_eq!(tried(Fate::Holds, &blank), (2, Verdict::Unknown));
        let mut tally = Tally::new(&[said("LIN", "linearizability", Fate::Holds, "")]);
        tally.add(1, &outcome(&blank));
        tally.add(2, &outcome(&blank[..1]));
        assert_eq!(tally.verdict(), Verdict::Valid, "one conclusive run must be enough");
        assert_eq!(tally.counted(), "2 runs of which 1 had no verdict");
        tally.add(
            3,
            &outcome(&[("linearizability", Verdict::Invalid), ("faults", Verdict::Unknown)]),
        );
        assert_eq!(
            tally.counted(),
            "3 runs of which 1 had no verdict",
            "a run that found a violation must not count as inconclusive"
        );
    }
}
