//! `schism explore` runs many random plans. This module adds the result of one run to its state: the coverage, and
//! whether the run was valid, showed a bug, or was *undecided* (an unknown verdict or a harness error). Runs with the
//! same *symptom* (kind of violation) count as one bug. A *gap* is a reason for an unknown verdict. To save space, we
//! keep only the directory of the first run of each bug, and of each reason for being undecided.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use batch::{RunOutcome, read_json};
use checker::Verdict;
use plan::Plan;
use plan::suite::store_options::BUNDLED_STORE_NAME;
use plan::targets::Capability;
use results::batch::Scope;
use results::explore::{Bug, BugSymptom, Undecided};
use results::{RunDirectory, RunInfo, Summary};
use xxhash_rust::xxh3::xxh3_64;

use super::space::Choices;
use super::{ExplorationState, Explorer, shapes};

/// The prefix of the directory of a run that did not complete.
pub(super) const ERROR_PREFIX: &str = "error-";

pub(super) struct ExploredRun {
    pub(super) plan: Plan,
    /// The random choices that generated the plan: all options that were `offered`, and those that were `taken`.
    pub(super) choices: Choices,
    /// The run's temporary directory, which is deleted unless `keep_run` moves it.
    pub(super) scratch: PathBuf,
}

impl ExploredRun {
    /// Adds a completed run to `state`. Only failures that the suite does not list as known count as bugs.
    pub(super) fn record_outcome(
        &self,
        outcome: &RunOutcome,
        explorer: &Explorer,
        state: &mut ExplorationState,
    ) -> Result<()> {
        let run = RunDirectory::open(&outcome.directory)?;
        let summary: Summary = read_json(&run.summary())?;
        self.add_coverage(&run, &summary, state);
        state.results.scope.merge(&Scope::of(&summary, &outcome.findings)); // What was and was not checked.
        let findings = outcome.unexpected_findings();
        let target_name = target_name_for_bugs(&self.plan); // It keeps the bugs of different targets apart.
        let symptoms = BugSymptom::all(&target_name, &outcome.symptoms, &outcome.findings);
        let not_valid = findings.iter().filter(|finding| finding.verdict() != Verdict::Valid);
        // Checkers that only ask whether the plan took effect are often undecided (`is_expected`), so prefer any other.
        let main_finding = not_valid.min_by_key(|finding| Undecided::is_expected(&finding.checker));
        if !symptoms.is_empty() {
            return self.record_bug(&symptoms, (outcome, summary.run), explorer, state);
        }
        let unexpected =
            findings.iter().filter(|finding| !Undecided::is_expected(&finding.checker));
        let mut gaps = unexpected.flat_map(|finding| &finding.undecided); // That field lists a finding's gaps.
        if let Some(cause) = gaps.find(|gap| gap.may_be_a_bug()) {
            let (name, why) = (cause.reason.name(), cause.to_string());
            return self.record_undecided(name, why, Some(cause), explorer, state);
        }
        if let Some(finding) = main_finding {
            let why = format!("{}: {}", finding.checker, finding.summary_with_reasons());
            return self.record_undecided(&finding.checker, why, None, explorer, state);
        }
        match (outcome.verdict_ignoring_known(), outcome.verdict) {
            (Verdict::Valid, Verdict::Valid) => state.results.valid += 1,
            (Verdict::Valid, _) => state.results.known_runs += 1, // It showed only known failures.
            // The exploration's time limit cancels the last runs, which is not an error.
            _ if explorer.executor.stopped().is_some() => {}
            _ => self.record_error(&anyhow!("it ended after a known failure"), explorer, state)?,
        }
        Ok(())
    }

    /// Adds a run to `state` that the harness could not complete.
    pub(super) fn record_error(
        &self,
        error: &anyhow::Error,
        explorer: &Explorer,
        state: &mut ExplorationState,
    ) -> Result<()> {
        let error = format!("{error:#}");
        // The message names the scratch directory before and after the cause. Strip both, because it will be deleted.
        let after_path =
            error.split_once("its files are in").and_then(|(_, rest)| rest.split_once(": "));
        let cause = after_path.map_or(&*error, |(_, cause)| cause);
        let cause = cause.rsplit_once(" (see ").map_or(cause, |(cause, _)| cause);
        state.results.errors += 1;
        // Words with digits, such as ports, vary between runs. Without them, equal errors share a directory.
        let words = cause.split(|c: char| !c.is_alphanumeric() && c != '_');
        let stable_words: String = words.filter(|word| !word.contains(char::is_numeric)).collect();
        let name = format!("{ERROR_PREFIX}{:08x}", xxh3_64(stable_words.as_bytes()) >> 32);
        let why = format!("the run did not complete: {cause}");
        self.record_undecided(&name, why, None, explorer, state)
    }

    /// Adds the run's choices to the *corpus*, from which later runs are derived, with its coverage *marks*. A mark is
    /// an instrumented code path that the run reached, or a pattern (`shapes`) in its log lines and file operations.
    fn add_coverage(&self, run: &RunDirectory, summary: &Summary, state: &mut ExplorationState) {
        let Choices { taken, offered, .. } = &self.choices;
        let reached = summary.marks.iter().filter(|(_, mark)| mark.hits > 0);
        let suite = &self.plan.suite;
        let sees_files = suite.cluster.supports(Capability::FileOperations);
        let derived_marks = sees_files.then(|| shapes::collect(run, &suite.node_names()));
        let marks = reached.map(|(name, _)| name).chain(derived_marks.iter().flatten());
        state.corpus.add(taken, marks.map(String::as_str));
        state.results.add(summary);
        for (choice, option) in offered {
            // Count how often each option was taken. Repeated choices, such as `fault#1` and `fault#2`, count as one.
            let name = choice.split('#').next().unwrap_or(choice).to_owned();
            let times = state.results.choices.entry(name).or_default().entry(option.clone());
            *times.or_default() += u64::from(taken.get(choice) == Some(option));
        }
    }

    fn record_bug(
        &self,
        symptoms: &[BugSymptom],
        (outcome, info): (&RunOutcome, RunInfo),
        explorer: &Explorer,
        state: &mut ExplorationState,
    ) -> Result<()> {
        let bug = match BugSymptom::recognise(symptoms, &state.results.bugs) {
            Err(new_symptom) => Bug::named_after(new_symptom, symptoms),
            Ok(index) => {
                let existing = &mut state.results.bugs[index];
                existing.runs += 1;
                let signatures = symptoms.iter().map(|found| found.symptom.signature.to_string());
                existing.anomalies.extend(signatures);
                return Ok(());
            }
        };
        let run = keep_run(&outcome.directory, &explorer.directory.join(&bug.directory))?;
        let replay_command = explorer.command_for("replay", &run.plan());
        let info = RunInfo { repeat: replay_command.clone(), ..info };
        let history = results::load_history(&run.history())?;
        let known_failures = &self.plan.suite.known_failures;
        results::render_with_known(&run, &info, &history, &outcome.findings, known_failures)?;
        state.results.bugs.push(Bug {
            setting: self.plan.summary(),
            found_after_ms: state.results.duration_ms,
            options: Some(explorer.executor.run_options.clone()),
            repeat: replay_command,
            suggestion: results::known::suggest(&outcome.unexpected_findings()),
            ..bug
        });
        Ok(())
    }

    fn record_undecided(
        &self,
        name: &str,
        why: String,
        symptom: Option<&checker::Undecided>,
        explorer: &Explorer,
        state: &mut ExplorationState,
    ) -> Result<()> {
        let directory = format!("undecided/{name}");
        let undecided = &mut state.results.undecided;
        if let Some(existing) = undecided.iter_mut().find(|entry| entry.directory == directory) {
            existing.runs += 1;
            return Ok(());
        }
        keep_run(&self.scratch, &explorer.directory.join(&directory))?;
        undecided.push(Undecided { why, runs: 1, directory, symptom: symptom.cloned() });
        Ok(())
    }
}

/// Returns the target's name for use in bug fingerprints. It is empty for the default target, the bundled store.
pub(crate) fn target_name_for_bugs(plan: &Plan) -> String {
    let name = plan.suite.cluster.target_name();
    if name == BUNDLED_STORE_NAME { String::new() } else { name }
}

fn keep_run(run: &Path, to: &Path) -> Result<RunDirectory> {
    // An invocation that was killed before it saved its state may have left a run there.
    let _ = fs::remove_dir_all(to);
    let moved = fs::create_dir_all(to).and_then(|()| fs::rename(run, to));
    moved.with_context(|| format!("failed to move a run to {}", to.display()))?;
    Ok(RunDirectory::open(to)?)
}
