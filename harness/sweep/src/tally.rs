//! Combines the runs of a sweep's cell (one configuration under one fault) into a verdict on each property.
//!
//! A property is violated if any run violated it. Otherwise it holds if some run was conclusive, which means that its
//! faults took effect and enough operations succeeded. A `Finding` is the result of one checker in one run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use batch::RunOutcome;
use checker::{Finding, Undecided, Verdict};
use itertools::Itertools as _;
use results::sweep::{self, Expected, PropertyVerdict, Samples};

use super::grid::Cell;
use super::theory; // Derives from a configuration what it should guarantee.

/// These checkers test the run, not the database. `activity` checks that enough operations succeeded, and `evidence`
/// that the faults took effect.
const PRECONDITIONS: [&str; 2] = ["activity", PropertyVerdict::EVIDENCE];
/// The checker that reports nodes that exited unexpectedly, which is a violation in every configuration.
const CRASHES: &str = "crashes";

/// The runs of one cell so far.
pub struct CellTally<'c> {
    /// The configuration and fault under which the runs were made.
    pub cell: &'c Cell,
    /// The total time of its runs.
    pub total_time: Duration,
    pub(super) runs: BTreeMap<u64, CellRun>,
}

pub(super) struct CellRun {
    directory: PathBuf,
    findings: Vec<Finding>,
}

impl<'c> CellTally<'c> {
    pub(super) fn new(cell: &'c Cell) -> CellTally<'c> {
        CellTally { cell, total_time: Duration::ZERO, runs: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, seed: u64, outcome: &RunOutcome) {
        self.total_time += outcome.took;
        let run =
            CellRun { directory: outcome.directory.clone(), findings: outcome.findings.clone() };
        self.runs.insert(seed, run);
    }

    /// Returns the number of runs that ended with a verdict.
    pub fn run_count(&self) -> u64 {
        self.runs.len() as u64
    }

    /// Returns the worst verdict of `checkers` on `keyspace` over all runs. `None` means all keyspaces. A run with the
    /// verdict unknown is ignored, unless one of the reasons for that (`Undecided`) may be a bug in the server.
    pub(super) fn verdict(&self, keyspace: Option<&str>, checkers: &[String]) -> Verdict {
        let is_counted = |run: &&CellRun| {
            let mut reasons = run.checker_findings(keyspace, checkers).flat_map(|it| &it.undecided);
            run.verdict(keyspace, checkers) != Verdict::Unknown
                || reasons.any(Undecided::may_be_a_bug)
        };
        let counted = self.runs.values().filter(is_counted);
        Verdict::worst(counted.map(|run| run.verdict(keyspace, checkers)))
    }

    /// Builds this cell's entry in the report, for `keyspace`. `samples` holds the latencies and outcomes of its
    /// operations. Links to runs are relative to `output_dir`. *Requires* at least one run.
    pub(super) fn summarize(
        &self,
        keyspace: &str,
        samples: &Samples,
        output_dir: &Path,
    ) -> sweep::Cell {
        let link = |run: &CellRun| {
            run.directory.strip_prefix(output_dir).unwrap_or(&run.directory).display().to_string()
        };
        let worst = self.runs.values().rev().max_by_key(|run| run.severity(keyspace));
        let findings = self.runs.values().flat_map(|run| run.keyspace_findings(Some(keyspace)));
        // Besides the properties, list the checker that reports whether the faults took effect on this keyspace.
        let is_evidence = |finding: &Finding| {
            finding.keyspace.is_some() && finding.checker == PropertyVerdict::EVIDENCE
        };
        let listed = findings.filter(|finding| is_property(finding) || is_evidence(finding));
        let checkers = listed.map(|finding| &finding.checker).unique();
        let mut properties =
            checkers.map(|checker| self.property(keyspace, checker, samples)).collect_vec();
        if samples.fails_without_faults() {
            downgrade_to_unknown(&mut properties);
        }
        // Three fields warn of distorted measurements: many operations were sent late (`fell_behind`), the machine was
        // overloaded (`busy`), or operations were dropped because all clients awaited replies (`lacked_clients`).
        sweep::Cell {
            configuration: self.cell.configuration.clone(),
            fault: self.cell.fault.clone(),
            keyspace: keyspace.to_owned(),
            runs: self.runs.values().map(link).collect(),
            worst_run: link(worst.expect("samples come from runs")),
            properties,
            clients: samples.clients(),
            staleness: samples.staleness(theory::quorum(&self.cell.suite, keyspace)),
            fell_behind: samples.fell_behind(),
            datacentres: samples.clients_by_datacentre(),
            busy: samples.describe_stalls().map(str::to_owned),
            lacked_clients: samples.lacked_clients(),
        }
    }

    /// Describes a run for a progress line. Some configurations, such as small quorums, are expected to show anomalies.
    /// So a run is called invalid only if it violates a property that its configuration should guarantee.
    pub(super) fn describe(&self, outcome: &RunOutcome) -> String {
        let violated = outcome.findings.iter().filter(|it| it.verdict() == Verdict::Invalid);
        let (unexpected, allowed): (Vec<_>, Vec<_>) = violated.partition(|finding| {
            let keyspace = finding.keyspace.as_deref().unwrap_or_default();
            self.expected(keyspace, &finding.checker) == Some(Expected::Holds)
        });
        let names =
            |findings: &[&Finding]| findings.iter().map(|it| &it.checker).unique().join(", ");
        if !unexpected.is_empty() {
            format!("invalid, although theory guarantees {}", names(&unexpected))
        } else if !allowed.is_empty() {
            format!("anomalies that nothing rules out ({})", names(&allowed))
        } else {
            outcome.verdict.to_string()
        }
    }

    fn expected(&self, keyspace: &str, checker: &str) -> Option<Expected> {
        self.cell.expected(keyspace, checker).or((checker == CRASHES).then_some(Expected::Holds))
    }

    fn property(&self, keyspace: &str, checker: &str, samples: &Samples) -> PropertyVerdict {
        let checkers = [checker.to_owned()];
        let verdicts = self.runs.values().map(|run| run.verdict(Some(keyspace), &checkers));
        let verdict = self.verdict(Some(keyspace), &checkers);
        PropertyVerdict {
            name: checker.to_owned(),
            verdict,
            broken_runs: verdicts.filter(|verdict| *verdict == Verdict::Invalid).count(),
            expected: self.expected(keyspace, checker),
            not_exercised: verdict == Verdict::Valid && !samples.has_exercised(checker),
        }
    }
}

/// For a cell whose operations fail even without a fault: downgrades valid properties to unknown, and adds the reason.
fn downgrade_to_unknown(properties: &mut Vec<PropertyVerdict>) {
    for property in &mut *properties {
        property.verdict = property.verdict.max(Verdict::Unknown);
    }
    properties.push(PropertyVerdict {
        name: PropertyVerdict::BASELINE.to_owned(),
        verdict: Verdict::Unknown,
        broken_runs: 0,
        expected: None,
        not_exercised: false,
    });
}

/// Whether a finding is shown as a property. A finding without a keyspace is shown only if it is a violation.
fn is_property(finding: &Finding) -> bool {
    finding.verdict() == Verdict::Invalid
        || finding.keyspace.is_some() && !PRECONDITIONS.contains(&finding.checker.as_str())
}

impl CellRun {
    /// Returns the findings about the whole run, and about one keyspace or all.
    fn keyspace_findings(&self, keyspace: Option<&str>) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(move |it| {
            keyspace.zip(it.keyspace.as_deref()).is_none_or(|(wanted, actual)| wanted == actual)
        })
    }

    /// Returns the verdict of `checkers`, which is unknown at best if the run was inconclusive.
    pub(super) fn verdict(&self, keyspace: Option<&str>, checkers: &[String]) -> Verdict {
        Verdict::worst(self.checker_findings(keyspace, checkers).map(Finding::verdict))
    }

    fn checker_findings(
        &self,
        keyspace: Option<&str>,
        checkers: &[String],
    ) -> impl Iterator<Item = &Finding> {
        self.keyspace_findings(keyspace)
            .filter(|it| checkers.contains(&it.checker) || !is_property(it))
    }

    fn severity(&self, keyspace: &str) -> (Verdict, usize) {
        let findings = || self.keyspace_findings(Some(keyspace));
        let anomalies = findings().map(|finding| finding.anomalies.len()).sum();
        (Verdict::worst(findings().map(Finding::verdict)), anomalies)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use Verdict::{Invalid, Unknown, Valid};
    use checker::History;

    use super::super::table::tests::grid;
    use super::*;

    pub(crate) fn outcome(verdicts: &[(&str, Verdict)]) -> RunOutcome {
        let finding = |&(checker, verdict): &(&str, Verdict)| {
            let keyspace = (!["faults", CRASHES].contains(&checker)).then_some("register");
            let finding = serde_json::json!({ "checker": checker, "keyspace": keyspace, "verdict": verdict, "summary": "" });
            serde_json::from_value::<Finding>(finding).unwrap()
        };
        RunOutcome {
            symptoms: Vec::new(),
            verdict: Verdict::worst(verdicts.iter().map(|it| it.1)),
            findings: verdicts.iter().map(finding).collect(),
            operations: 1,
            known_failures: None,
            took: Duration::from_secs(4),
            directory: PathBuf::new(),
        }
    }

    fn summarize(checkers: [&str; 3], runs: &[[Verdict; 3]], samples: &Samples) -> sweep::Cell {
        let cell = grid("--r 2 --w 2", &[]).unwrap().cells.remove(0);
        let mut tally = CellTally::new(&cell);
        for (seed, verdicts) in (1_u64..).zip(runs) {
            let outcome = outcome(&checkers.into_iter().zip(*verdicts).collect_vec());
            tally.add(seed, &RunOutcome { directory: format!("home/{seed}").into(), ..outcome });
        }
        tally.summarize("register", samples, Path::new("home"))
    }

    /// Returns the result of runs with these verdicts on linearizability, faults and crashes.
    fn result(runs: &[[Verdict; 3]]) -> sweep::Cell {
        summarize(["linearizability", "faults", CRASHES], runs, &Samples::default())
    }

    #[test]
    fn a_failing_baseline_makes_a_cell_unknown_and_hides_no_violation() {
        let mut events = (0..60).zip(["invoke", "fail"].iter().cycle()).map(|(time, kind)| {
            serde_json::json!({ "time": time, "process": 0, "type": kind, "f": "read", "key": "register:1" })
        });
        let mut samples = Samples::default();
        samples.add(&History::parse(events.join("\n").as_bytes()).unwrap(), "register");
        let cell = summarize(
            ["linearizability", "lost-writes", "evidence"],
            &[[Invalid, Valid, Valid]],
            &samples,
        );
        let verdicts =
            cell.properties.iter().map(|it| (it.name.as_str(), it.verdict)).collect_vec();
        assert_eq!(
            verdicts,
            [
                ("linearizability", Invalid),
                ("lost-writes", Unknown),
                ("evidence", Unknown),
                ("baseline", Unknown)
            ]
        );
        assert_eq!(cell.failing_baseline().unwrap(), "0% of reads were answered without any fault");
    }

    #[test]
    fn one_violation_breaks_a_promise_and_its_run_is_the_worst() {
        let cell = result(&[[Valid; 3], [Invalid, Unknown, Valid], [Valid; 3]]);
        assert_eq!((cell.properties.len(), cell.properties[0].broken_runs), (1, 1));
        assert!(cell.properties[0].contradicts_theory());
        assert_eq!(cell.worst_run, "2");
    }

    #[test]
    fn a_run_whose_fault_had_no_effect_shows_no_promise_kept() {
        assert_eq!(result(&[[Valid, Unknown, Valid]]).properties[0].verdict, Unknown);
        assert_eq!(result(&[[Valid, Unknown, Valid], [Valid; 3]]).properties[0].verdict, Valid);
    }

    #[test]
    fn progress_calls_a_run_invalid_only_if_theory_rules_its_anomaly_out() {
        for (options, checker, is_invalid) in [
            ("--r 1 --w 1", "stale-reads", false),
            ("--target etcd", "stale-reads", false),
            ("--r 2 --w 2", "stale-reads", true),
            ("--r 1 --w 1", CRASHES, true),
        ] {
            let cell = grid(options, &[]).unwrap().cells.remove(0);
            let line = CellTally::new(&cell).describe(&outcome(&[(checker, Invalid)]));
            assert!(line.contains(checker) && line.contains("invalid") == is_invalid, "{line}");
        }
    }

    #[test]
    fn a_crash_is_never_expected() {
        let properties = result(&[[Valid; 3], [Valid, Valid, Invalid]]).properties;
        assert!(
            properties[1].name == CRASHES && properties[1].contradicts_theory(),
            "{properties:?}"
        );
    }
}
