//! Shrinks a failing run to the smallest plan that still shows the same anomaly.
//!
//! A failing run has a thousand operations and a dozen faults, of which only a few matter. The search runs smaller
//! candidate plans, and accepts one if the same checker finds the same anomaly in most of its runs. The steps are:
//!
//! 1. Replay the whole plan. If it fails again and nothing smaller does, it is the result.
//! 2. Halve a long fault schedule for as long as it still fails (`halving`).
//! 3. Convert the history to a *script*, a fixed list of timed operations and faults. `first_script` tries only the
//!    operations of the checker's counterexample, then all operations on its key, then the whole history.
//! 4. Remove operations, then faults, then idle time, then nodes. The order matters: with a fault removed first, the
//!    anomaly might recur only by luck in a hundred operations, and then few of those could be removed.
//!
//! A short script that depends on a race fails only sometimes, so many copies of it run at once, each on its own keys
//! ([`Plan::copies`]). If no script shows the anomaly, clients keep generating random operations, and only faults are
//! removed. If the plan has a *scenario* (a hand-written sequence of steps), its steps are removed instead. At its
//! deadline, the search returns the best plan so far. Only a plan that has failed is ever saved.
//!
//! Source: Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002 (`ddmin`).

mod first_script;
mod halving;
mod rates;
mod run_script;
mod scenario;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail};
use batch::executor::{Cancelled, Executor};
use checker::shrink::minimal;
use checker::{Anomaly, Finding, History, Signature};
use itertools::Itertools as _;
use plan::Plan;
use plan::schedule::PlannedFault;
use rates::ReproRate;
use results::known::KnownOutcome;
use results::{RunDirectory, Symptom};
use run_script::{RunScript, ScriptedOperation, with_faults};

pub use self::rates::is_shrunk_plan;

/// Candidate lengths to which a script's idle periods are cut. The shortest that still shows the anomaly is kept.
const IDLE_LIMITS: [Duration; 4] = [
    Duration::from_millis(5),
    Duration::from_millis(50),
    Duration::from_millis(300),
    Duration::from_millis(1500),
];

/// Number of copies of a script that run at once if a single one does not show the anomaly.
const SCRIPT_COPIES: u32 = 20;

/// The parameters of shrinking.
#[derive(Clone, Debug)]
pub struct ShrinkOptions {
    /// How many times each candidate is run, in parallel. Most of these runs must show the anomaly.
    pub runs_per_candidate: usize,
    /// Whether the caller has already seen replays of the whole plan fail.
    pub was_replayed: bool,
    /// When the search stops and returns the best plan so far.
    pub deadline: Instant,
    /// The file to which each smaller plan is saved at once, so that an interrupted search still leaves a result.
    pub output_file: PathBuf,
    /// Directory for the runs of candidates, which is removed afterwards.
    pub scratch: PathBuf,
    /// Runs each candidate in a child process.
    pub executor: Executor,
}

/// A filter that selects which anomaly of a run to shrink. A field that is `None` matches every anomaly.
#[derive(Clone, Copy, Debug)]
pub struct AnomalyFilter<'w> {
    /// The checker that reported the anomaly.
    pub checker: Option<&'w str>,
    /// The kind of anomaly, and the checker that reports it.
    pub signature: Option<&'w Signature>,
}

impl AnomalyFilter<'_> {
    /// Returns the first of `all` that matches this filter. Those of the checker named `preferred` take precedence.
    fn select<'s>(self, all: &'s [Signature], preferred: Option<&str>) -> Option<&'s Signature> {
        let matching = all.iter().filter(|found| {
            self.checker.is_none_or(|checker| checker == found.checker)
                && self.signature.is_none_or(|wanted| wanted == *found)
        });
        matching.min_by_key(|found| Some(found.checker.as_str()) != preferred)
    }
}

/// The smallest plan that was found.
#[derive(Clone, Debug)]
pub struct SmallestPlan {
    /// The plan, which is also saved in [`ShrinkOptions::output_file`].
    pub plan: Plan,
    /// The anomaly that the plan shows.
    pub signature: Signature,
    /// How often its replays have shown the anomaly.
    pub rate: ReproRate,
}

/// Error for a run that has no violation to shrink.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NoViolation(String);

struct Shrinker<'s> {
    options: &'s ShrinkOptions,
    plan: Plan,
    signature: Signature,
    copies: u32,
    /// Whether a candidate must fail in all of its runs, not just in most. It is set if one copy of the first script
    /// failed every time. Only one copy runs from then on, so a smaller script that depends on a race would be flaky.
    requires_all_runs: bool,
    halved_plan: Option<Plan>,
    print_progress: &'s dyn Fn(&str),
    /// Each candidate, with the number of its runs that showed the anomaly.
    tried: Vec<(Plan, usize)>,
    /// The content that an earlier search left in the output file. `save` backs it up before overwriting the file.
    earlier_result: Cell<Option<Vec<u8>>>,
    /// A harness error or a cancellation, which stops the search.
    harness_error: Option<anyhow::Error>,
}

impl ShrinkOptions {
    /// Shrinks the first `wanted` anomaly that the run of `plan` in `directory` has found.
    pub fn run(
        &self,
        mut plan: Plan,
        directory: &RunDirectory,
        wanted: AnomalyFilter<'_>,
        report: &dyn Fn(&str),
    ) -> Result<SmallestPlan> {
        plan.suite.pcap = false;
        let findings: Vec<Finding> = batch::read_json(&directory.findings())?;
        let history = run::checking::read_history(&directory.history())?;
        // A symptom is one kind of anomaly. Those that the suite lists as known failures come last, so a new one wins.
        let is_interrupted = false;
        let known = KnownOutcome::of_run(&plan.suite.known_failures, &findings, is_interrupted);
        let symptoms = Symptom::all(&findings, Some(&history), known.as_ref());
        let kinds: Vec<_> = symptoms.into_iter().map(|symptom| symptom.signature).collect();
        let expected_checker = plan.suite.found_by.as_deref();
        let Some(kind) = wanted.select(&kinds, expected_checker).cloned() else {
            let run = directory.path().display();
            let checker = wanted.checker.map_or_default(|name| format!(" found by {name}"));
            bail!(NoViolation(format!("{run} shows no violation{checker}")));
        };
        let unexpected = known.map_or_default(|known| known.unexpected_findings(&findings));
        let anomalies = matching_anomalies(&findings, &unexpected, &kind);
        let operations = history.ledger().entries().len();
        report(&format!("{kind}: {operations} operations, {}", describe_faults(&plan)));
        let has_scenario =
            plan.script.is_empty() && plan.faults.iter().any(|it| it.act.scenario().is_some());
        let earlier_result =
            self.output_file.is_file().then(|| fs::read(&self.output_file).ok()).flatten();
        let mut shrinker = Shrinker {
            options: self,
            plan,
            signature: kind,
            copies: SCRIPT_COPIES,
            requires_all_runs: false,
            halved_plan: None,
            print_progress: report,
            tried: Vec::new(),
            earlier_result: Cell::new(earlier_result),
            harness_error: None,
        };
        if !self.was_replayed {
            shrinker.run_candidate(&shrinker.plan.clone(), 1);
        }
        let smallest = if has_scenario {
            shrinker.shrink_scenario(&history.faults(), &anomalies)
        } else {
            shrinker.minimize(&history, &anomalies)
        };
        // Keep the scratch directory after a harness error, because the message refers to files in it.
        if shrinker.harness_error.as_ref().is_none_or(anyhow::Error::is::<Cancelled>) {
            let _ = fs::remove_dir_all(&self.scratch);
        }
        // This fails, as intended, if another search still uses the directory.
        let _ = self.scratch.parent().map(fs::remove_dir);
        shrinker.conclude(smallest)
    }
}

/// Returns the anomalies of `kind`: first those in `unlisted` (not known failures), then by counterexample size.
fn matching_anomalies(
    findings: &[Finding],
    unlisted: &[Finding],
    kind: &Signature,
) -> Vec<Anomaly> {
    let of_checker = findings.iter().filter(|finding| finding.checker == kind.checker);
    let anomalies = of_checker.flat_map(|finding| &finding.anomalies);
    let new: BTreeSet<_> =
        unlisted.iter().flat_map(|it| &it.anomalies).map(|it| &it.because).collect();
    let matching = anomalies.filter(|anomaly| kind.has_name_of(anomaly)).cloned();
    matching.sorted_by_key(|it| (!new.contains(&it.because), it.witness.len())).collect()
}

impl Shrinker<'_> {
    /// Saves the best plan. It is an error if no run has shown the anomaly.
    fn conclude(self, smallest: Option<Plan>) -> Result<SmallestPlan> {
        let smaller = smallest.filter(|it| *it != self.plan);
        let Some(plan) = smaller.or_else(|| self.most_reproducible_plan()) else {
            let (kind, runs) =
                (&self.signature, self.tried.len() * self.options.runs_per_candidate);
            let option =
                if Instant::now() < self.options.deadline { "--times" } else { "--time-limit" };
            return Err(self.harness_error.unwrap_or_else(|| {
                anyhow!("{kind} was not reproduced in {runs} runs; raise {option}")
            }));
        };
        if let Some(why) = &self.harness_error {
            (self.print_progress)(&format!("stopped early: {why:#}"));
        }
        if plan == self.plan {
            (self.print_progress)("no smaller plan has failed, so the result is the whole plan");
        }
        self.save(&plan)?;
        Ok(SmallestPlan { rate: self.repro_rate(&plan), plan, signature: self.signature })
    }

    fn minimize(&mut self, history: &History, anomalies: &[Anomaly]) -> Option<Plan> {
        self.halved_plan = self.halve_faults();
        let Some(script) = self.first_reproducing_script(history, anomalies) else {
            return self.halved_plan.take().or_else(|| self.minimize_with_generators());
        };
        let script = self.minimize_operations(&script);
        let script = self.minimize_faults(&script);
        if let Some(plan) = self.much_smaller_plan(&script.faults) {
            return Some(plan.clone());
        }
        // A reliable script is short already, and with shorter idle periods its operations would race with its faults.
        let limits = if self.requires_all_runs { &[] } else { &IDLE_LIMITS[..] };
        let mut shorter = limits.iter().map(|&limit| script.with_idle_limit(limit));
        let script = shorter.find(|it| self.script_reproduces(it) == Some(true)).unwrap_or(script);
        let plan = self.minimize_nodes(script.to_plan(&self.plan, self.copies));
        let alone = Plan { copies: 1, ..plan.clone() };
        Some(if plan.copies == 1 || self.reproduces(&alone) == Some(true) { alone } else { plan })
    }

    fn minimize_operations(&mut self, script: &RunScript) -> RunScript {
        let with =
            |kept: &[ScriptedOperation]| RunScript { operations: kept.to_vec(), ..script.clone() };
        with(&minimal(&script.operations, |kept| self.script_reproduces(&with(kept))))
    }

    fn minimize_faults(&mut self, script: &RunScript) -> RunScript {
        let with =
            |faults: &[PlannedFault]| RunScript { faults: faults.to_vec(), ..script.clone() };
        let faults = self.needed_faults(&script.faults, |shrinker, faults| {
            shrinker.script_reproduces(&with(faults))
        });
        with(&faults)
    }

    /// The fallback if no script showed the anomaly: clients generate operations as usual, and only faults are removed.
    fn minimize_with_generators(&mut self) -> Option<Plan> {
        let plan = self.plan.clone();
        let ReproRate { reproduced: shown, runs } = self.repro_rate(&plan);
        if shown * 2 <= runs {
            self.reproduces(&plan).filter(|it| *it)?;
        }
        let faults = self.needed_faults(&plan.faults, |shrinker, faults| {
            shrinker.reproduces(&with_faults(plan.clone(), faults))
        });
        Some(if faults == plan.faults { plan } else { with_faults(plan, &faults) })
    }

    /// Returns a minimal set of faults that are needed, which may be empty.
    fn needed_faults(
        &mut self,
        faults: &[PlannedFault],
        mut reproduces: impl FnMut(&mut Self, &[PlannedFault]) -> Option<bool>,
    ) -> Vec<PlannedFault> {
        if faults.is_empty() || reproduces(self, &[]) == Some(true) {
            return Vec::new();
        }
        minimal(faults, |faults| reproduces(self, faults))
    }

    /// Removes nodes, the last first, because nodes are numbered. Each keyspace needs as many nodes as it has replicas.
    fn minimize_nodes(&mut self, mut plan: Plan) -> Plan {
        let keyspaces = plan.suite.cluster.keyspaces.values();
        let replicas = keyspaces.map(|keyspace| keyspace.n).max().unwrap_or(1);
        while plan.suite.cluster.nodes > replicas {
            let mut fewer = plan.clone();
            fewer.suite.cluster.remove_last_node();
            if !is_valid(&fewer) || self.reproduces(&fewer) != Some(true) {
                break;
            }
            plan = fewer;
        }
        plan
    }

    fn script_reproduces(&mut self, script: &RunScript) -> Option<bool> {
        self.reproduces(&script.to_plan(&self.plan, self.copies))
    }
}

/// Whether `plan` would be accepted from a file.
fn is_valid(plan: &Plan) -> bool {
    Plan::parse("candidate", &serde_yaml::to_string(plan).unwrap_or_default()).is_ok()
}

/// Describes how many operations the clients of `plan` send, such as "3 operations on each of 20 keys".
pub fn describe_operations(plan: &Plan) -> String {
    let operations = match plan.script.len() {
        0 => return "all operations".to_owned(),
        1 => "1 operation".to_owned(),
        count => format!("{count} operations"),
    };
    let copies = plan.copies;
    if copies == 1 { operations } else { format!("{operations} on each of {copies} keys") }
}

/// Returns the number of faults of `plan`, in words.
pub fn describe_faults(plan: &Plan) -> String {
    match plan.faults.len() {
        1 if let Some(act) = plan.faults[0].act.scenario() => {
            format!("{}-step scenario within {:?}", act.steps.len(), plan.workload_duration())
        }
        1 => "1 fault".to_owned(),
        count => format!("{count} faults"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_crash_is_shrunk_before_a_known_one() {
        let crash = |because: &&str| Anomaly::named("crash", None, Vec::new(), (*because).into());
        let finding = |causes: &[&str]| Finding {
            checker: "crashes".into(),
            keyspace: None,
            undecided: Vec::new(),
            waived: Vec::new(),
            summary: String::new(),
            anomalies: causes.iter().map(crash).collect(),
            levels: Vec::new(),
        };
        let kind = Signature::new("crashes", "crash");
        let sorted = matching_anomalies(&[finding(&["known", "new"])], &[finding(&["new"])], &kind);
        assert_eq!(sorted[0].because, "new");
    }

    #[test]
    fn the_wanted_anomaly_is_shrunk_and_otherwise_that_of_the_preferred_checker() {
        let kinds = [("a", "x"), ("b", "y"), ("b", "z")]
            .map(|(checker, anomaly)| Signature::new(checker, anomaly));
        let chosen = |checker, anomaly: Option<&str>, preferred| {
            let signature = kinds.iter().find(|it| Some(&*it.anomaly) == anomaly);
            AnomalyFilter { checker, signature }
                .select(&kinds, preferred)
                .map(|kind| kind.anomaly.as_str())
        };
        assert_eq!(chosen(None, None, None), Some("x"));
        assert_eq!(chosen(None, None, Some("b")), Some("y"));
        assert_eq!(chosen(None, None, Some("c")), Some("x"));
        assert_eq!(chosen(Some("b"), None, Some("a")), Some("y"));
        assert_eq!(chosen(Some("b"), Some("z"), None), Some("z"));
        assert_eq!(chosen(Some("c"), None, None), None);
    }
}
