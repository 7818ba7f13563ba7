//! Combines the runs of a cell into a verdict on each promise of each keyspace.

use std::collections::BTreeMap;

use checker::{Finding, History, Verdict};
use itertools::Itertools as _;
use results::sweep::{self, Expected, Promise, Samples};

use super::table::Cell;
use super::theory;

/// The checker that says whether a keyspace had operations to judge, which is no promise of the store.
const ACTIVITY: &str = "activity";
/// The checker of nodes that ended by themselves, which no configuration may do.
const CRASHES: &str = "crashes";

/// The runs of one cell so far.
pub(super) struct Tally<'c> {
    cell: &'c Cell,
    /// The runs by seed.
    runs: BTreeMap<u64, Run>,
    samples: BTreeMap<&'c str, Samples>,
}

struct Run {
    link: String,
    findings: Vec<Finding>,
}

impl<'c> Tally<'c> {
    pub(super) fn new(cell: &'c Cell) -> Tally<'c> {
        Tally { cell, runs: BTreeMap::new(), samples: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, seed: u64, link: &str, findings: &[Finding], history: &History) {
        for keyspace in self.cell.suite.workloads.iter().map(|load| load.workload.keyspace()) {
            self.samples.entry(keyspace).or_default().add(history, keyspace);
        }
        self.runs.insert(seed, Run { link: link.to_owned(), findings: findings.to_vec() });
    }

    /// Returns the results of each keyspace; none without a run.
    pub(super) fn results(&self) -> impl Iterator<Item = sweep::Cell> {
        self.samples.iter().map(|(&keyspace, samples)| {
            let worst = self.runs.values().rev().max_by_key(|run| run.severity(keyspace));
            let findings = self.runs.values().flat_map(|run| run.about(keyspace));
            let promises = findings.filter(|it| is_promise(it)).map(|it| &it.checker).unique();
            sweep::Cell {
                configuration: self.cell.configuration.clone(),
                fault: self.cell.fault.clone(),
                keyspace: keyspace.to_owned(),
                runs: self.runs.values().map(|run| run.link.clone()).collect(),
                worst_run: worst.expect("samples come from runs").link.clone(),
                promises: promises.map(|checker| self.promise(keyspace, checker)).collect(),
                clients: samples.clients(),
                staleness: samples.staleness(theory::quorum(&self.cell.suite, keyspace)),
                fell_behind: samples.fell_behind(),
            }
        })
    }

    fn promise(&self, keyspace: &str, checker: &str) -> Promise {
        let verdicts = || self.runs.values().map(|run| run.verdict(keyspace, checker));
        let conclusive = verdicts().filter(|verdict| *verdict != Verdict::Unknown);
        let crash = (checker == CRASHES).then_some(Expected::Holds);
        Promise {
            name: checker.to_owned(),
            verdict: Verdict::worst(conclusive),
            broken_runs: verdicts().filter(|verdict| *verdict == Verdict::Invalid).count(),
            expected: self.cell.expected(keyspace, checker).or(crash),
        }
    }
}

/// Whether a finding is shown as a promise. Those about the whole run are shown only if they are violations.
fn is_promise(finding: &Finding) -> bool {
    finding.verdict == Verdict::Invalid || finding.keyspace.is_some() && finding.checker != ACTIVITY
}

impl Run {
    /// Returns the findings about `keyspace` and about the whole run.
    fn about(&self, keyspace: &str) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(move |it| it.keyspace.as_ref().is_none_or(|of| of == keyspace))
    }

    /// Returns the verdict of `checker`. A run shows no promise kept if its faults had no effect, or the like.
    fn verdict(&self, keyspace: &str, checker: &str) -> Verdict {
        let findings = self.about(keyspace).filter(|it| it.checker == checker || !is_promise(it));
        Verdict::worst(findings.map(|finding| finding.verdict))
    }

    fn severity(&self, keyspace: &str) -> (Verdict, usize) {
        let verdict = Verdict::worst(self.about(keyspace).map(|finding| finding.verdict));
        (verdict, self.about(keyspace).map(|finding| finding.anomalies.len()).sum())
    }
}

#[cfg(test)]
mod tests {
    use Verdict::{Invalid, Unknown, Valid};

    use super::super::table::tests::grid;
    use super::*;

    /// Returns the result of runs with these verdicts on linearizability, faults and crashes.
    fn result(runs: &[[Verdict; 3]]) -> sweep::Cell {
        let cell = grid("--r 2 --w 2", &[]).unwrap().cells.remove(0);
        let mut tally = Tally::new(&cell);
        let checkers = [("linearizability", Some("register")), ("faults", None), (CRASHES, None)];
        for (seed, verdicts) in (1..).zip(runs) {
            let findings = checkers.iter().zip(verdicts).map(|(&(checker, keyspace), &verdict)| {
                let (checker, keyspace) = (checker.to_owned(), keyspace.map(str::to_owned));
                Finding {
                    checker,
                    keyspace,
                    verdict,
                    summary: String::new(),
                    anomalies: Vec::new(),
                    levels: Vec::new(),
                }
            });
            let history = History::from_events([]).unwrap();
            tally.add(seed, &seed.to_string(), &findings.collect_vec(), &history);
        }
        tally.results().next().unwrap()
    }

    #[test]
    fn one_violation_breaks_a_promise_and_its_run_is_the_worst() {
        let cell = result(&[[Valid; 3], [Invalid, Unknown, Valid], [Valid; 3]]);
        assert_eq!((cell.promises.len(), cell.promises[0].broken_runs), (1, 1));
        assert!(cell.promises[0].contradicts_theory());
        assert_eq!(cell.worst_run, "2");
    }

    #[test]
    fn a_run_whose_fault_had_no_effect_shows_no_promise_kept() {
        assert_eq!(result(&[[Valid, Unknown, Valid]]).promises[0].verdict, Unknown);
        assert_eq!(result(&[[Valid, Unknown, Valid], [Valid; 3]]).promises[0].verdict, Valid);
    }

    #[test]
    fn a_crash_is_never_expected() {
        let promises = result(&[[Valid; 3], [Valid, Valid, Invalid]]).promises;
        assert!(promises[1].name == CRASHES && promises[1].contradicts_theory(), "{promises:?}");
    }
}
