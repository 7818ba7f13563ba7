//! Checks states once each, and groups their failures by cause.
//!
//! A cause is the kind of loss and the shape of the lost operation, or the symptom if nothing was lost. States that
//! match different known failures, or none, never share a cause.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::{Gap, Reason};
use results::shell_word;
use sandbox::disk::recording::Snapshot;

use super::run::Run;
use super::trial::{Trial, check_alone, check_files};
use super::{Fault, lock};
use crate::known::covering;
use crate::report::{Cause, Status};
use crate::saved::DATA;
use crate::worker::Worker;
use crate::{SavedState, Steps, Symptom, SymptomKind};

/// Bounds the memory for duplicates. When it is full it starts again, and some states are checked twice.
const SEEN_MAX: usize = 400_000;
/// Bounds the saved states of each status, and so the causes in the report.
const CAUSES_MAX: usize = 20;
const SYMPTOMS_MAX: usize = 1_000;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The cached result of a crash state, by which duplicates are skipped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Seen {
    /// Its check runs.
    Running,
    Passed,
    /// It has passed, and its recovery was recorded.
    Recovered,
    Failed(Failure),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Failure {
    /// An index into the report's causes.
    pub(super) cause: usize,
    /// The cause that first showed its symptom.
    pub(super) symptom: usize,
    /// Whether its state was saved to describe the cause.
    pub(super) is_example: bool,
}

/// Indexes the report's causes.
#[derive(Default)]
pub(super) struct Causes {
    by_key: BTreeMap<String, usize>,
    by_symptom: BTreeMap<String, usize>,
}

/// A state, and the point of the workload that it is checked against.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) run: &'a Run,
    pub(super) point: usize,
    pub(super) files: &'a Snapshot,
}

impl Candidate<'_> {
    fn symptom_key(&self, symptom: &Symptom) -> String {
        format!("{} {}", self.run.is_first_start(self.point), symptom.class())
    }
}

impl Trial<'_> {
    /// Returns the cached result of a state. If there is none, the caller must check the state.
    pub(super) fn claim(&self, key: (u64, u64)) -> Option<Seen> {
        let mut seen = lock(&self.seen);
        if seen.len() >= SEEN_MAX {
            seen.clear();
        }
        seen.get(&key).copied().or_else(|| seen.insert(key, Seen::Running))
    }

    /// Waits for another worker's check of a state. *Requires* that it began before the caller's, so that no two
    /// wait for each other.
    pub(super) fn await_failure(&self, key: (u64, u64)) -> Option<Failure> {
        loop {
            let seen = lock(&self.seen).get(&key).copied();
            match seen {
                Some(Seen::Running) if (self.poll)() => std::thread::sleep(POLL_INTERVAL),
                Some(Seen::Failed(failure)) => return Some(failure),
                _ => return None,
            }
        }
    }

    /// Checks a state, and returns its violation. A new kind of timeout is confirmed with the full timeout.
    pub(super) fn check(
        &self,
        worker: &mut Worker<'_>,
        state: Candidate<'_>,
    ) -> Result<Option<Symptom>> {
        let steps = if self.search.options.fault == Fault::Corruption {
            Steps::ReadCorrupted
        } else {
            Steps::All
        };
        let mut attempt = |timeout| {
            check_files(worker, state.files, state.run.check_at(state.point, steps, timeout))
        };
        let mut outcome = attempt(self.quick_timeout)?;
        if outcome.as_ref().is_some_and(|it| {
            it.kind == SymptomKind::Timeout && self.first_cause_of(state, it).is_none()
        }) {
            "repeating a check with its full timeout".clone_into(&mut self.search.report().phase);
            outcome = attempt(None)?;
        }
        let may_share_files = self.subject.commands().is_some() && self.search.options.jobs > 1;
        if let Some(symptom) =
            outcome.as_mut().filter(|it| may_share_files && it.kind == SymptomKind::Violation)
            && self.first_cause_of(state, symptom).is_none()
            && check_alone(worker, state.files, state.run.check_at(state.point, steps, None))?
                .is_none()
        {
            symptom.summary += ", but it passed when it ran alone. If checks share a file or are not deterministic, use --jobs 1";
            symptom.kind = SymptomKind::Undecided(Reason::UnreliableCheck);
        }
        self.search.report().distinct_states += 1;
        Ok(outcome.filter(|it| self.is_violation(it)))
    }

    /// Enters any other symptom into the report.
    pub(super) fn is_violation(&self, symptom: &Symptom) -> bool {
        let mut report = self.search.report();
        match symptom.kind {
            SymptomKind::Detected => report.detected_corruptions += 1,
            SymptomKind::Undecided(reason)
                if report
                    .gaps
                    .iter()
                    .all(|it| !matches!(it, Gap::Undecided(it) if it.reason == reason)) =>
            {
                let why = reason.because(&symptom.summary);
                report.add_gap(why.preceded_by("a state could not be decided: "));
            }
            _ => {}
        }
        matches!(symptom.kind, SymptomKind::Violation | SymptomKind::Timeout)
    }

    pub(super) fn first_cause_of(&self, state: Candidate<'_>, symptom: &Symptom) -> Option<usize> {
        lock(&self.search.causes).by_symptom.get(&state.symptom_key(symptom)).copied()
    }

    pub(super) fn is_known(&self, cause: usize) -> bool {
        self.search.report().causes[cause].status == Status::Known
    }

    /// Counts a state under an earlier `cause`, and returns true, unless that is known only with other results,
    /// or has a milder symptom.
    pub(super) fn count_under(&self, cause: usize, symptom: &Symptom) -> bool {
        let cause = &mut self.search.report().causes[cause];
        let fits =
            cause.status != Status::Known || covering(cause.known.iter(), symptom) == cause.known;
        let fits = fits && (cause.wrong_data || !symptom.is_wrong_data);
        if fits {
            cause.states += 1;
            cause.add_symptom(symptom);
            cause.suggestion.add(Vec::new(), &symptom.results());
        }
        fits
    }

    /// Counts a failure under its cause, and saves the state if that is new. *Requires* that `worker` checked it last.
    pub(super) fn add_failure(
        &self,
        worker: &mut Worker<'_>,
        state: Candidate<'_>,
        mut cause: Cause,
        symptom: Symptom,
    ) -> Result<Failure> {
        cause.before_first_acknowledgement = state.run.is_first_start(state.point);
        self.set_status(&mut cause, state.run);
        cause.known = cause.matching(&self.search.options.known_failures, &symptom);
        if cause.status == Status::Violation && !cause.known.is_empty() {
            cause.status = Status::Known;
        }
        let symptom_key = state.symptom_key(&symptom);
        let key = if cause.losses.is_empty() { &symptom_key } else { &cause.title };
        let key = format!("{key}{} {:?}", cause.qualify(""), cause.known);
        let (mut index, mut report) = (lock(&self.search.causes), self.search.report());
        let is_like = |at: &usize| {
            let other = &report.causes[*at];
            (other.status, other.before_first_acknowledgement)
                == (cause.status, cause.before_first_acknowledgement)
                && other.known == cause.known
        };
        let overflow = (0..report.causes.len()).filter(is_like).nth(CAUSES_MAX - 1);
        let at = match (index.by_key.get(&key), overflow) {
            (Some(at), _) => *at,
            (None, Some(last)) => {
                report.add_gap(Gap::scope(format!(
                    "further causes, whose states are counted with cause {}",
                    last + 1
                )));
                last
            }
            (None, None) => *index.by_key.entry(key).or_insert(report.causes.len()),
        };
        let first = index.by_symptom.get(&symptom_key).copied().unwrap_or(at);
        if index.by_symptom.len() < SYMPTOMS_MAX {
            index.by_symptom.insert(symptom_key, first);
        }
        let earlier = report.causes.get(at);
        let mut suggestion = earlier.map_or_default(|it| it.suggestion.clone());
        suggestion.add(cause.names(), &symptom.results());
        cause.wrong_data = symptom.is_wrong_data;
        let severity = |it: &Cause| (it.possible_on_ext4, it.wrong_data);
        let is_example = earlier.is_none_or(|it| severity(&cause) > severity(it));
        if is_example {
            cause.symptom_classes = vec![symptom.class()];
            if let Some(earlier) = earlier {
                cause.inherit_symptoms(earlier);
            }
            cause.suggestion = suggestion;
            (cause.number, cause.states) = (at + 1, earlier.map_or(1, |it| it.states + 1));
            (cause.symptom, cause.output) = (symptom.summary, symptom.detail);
            cause.directory = self.search.options.directory.join(format!("cause-{}", cause.number));
            cause.repeat =
                format!("{} {}", self.search.options.replay_command, shell_word(&cause.directory));
            report.causes.resize_with((at + 1).max(index.by_key.len()), Cause::default);
            report.causes[at] = cause.clone();
            drop(report);
            self.save(worker, state, &cause)
                .with_context(|| format!("failed to save {}", cause.directory.display()))?;
        } else {
            report.causes[at].states += 1;
            report.causes[at].add_symptom(&symptom);
            report.causes[at].suggestion = suggestion;
        }
        Ok(Failure { cause: at, symptom: first, is_example })
    }

    fn set_status(&self, cause: &mut Cause, run: &Run) {
        let options = &self.search.options;
        let doubt = match options.fault {
            _ if cause.before_first_acknowledgement && options.accepts_first_start => {
                cause.status = Status::Accepted;
                return;
            }
            Fault::Kill if run.facts.has_mapped_writes => {
                "stores to a memory map survive a kill, but are recorded only at writeback; use --live or --by power-loss"
            }
            Fault::PowerLoss if !run.facts.sees_syncs && !cause.losses.is_empty() => {
                "this machine refuses a seccomp listener, so the failures are real only if the program does not rely on sync(2) or syncfs(2)"
            }
            _ => return,
        };
        cause.status = Status::Unconfirmed;
        self.search.report().add_gap(Reason::IncompleteRecording.because(doubt));
    }

    fn save(&self, worker: &mut Worker<'_>, state: Candidate<'_>, cause: &Cause) -> Result<()> {
        self.search.monitor.print_note(&format!(
            "found cause {}: {}",
            cause.number,
            cause.heading()
        ));
        let _ = std::fs::remove_dir_all(&cause.directory);
        state.files.write_to(&cause.directory.join(DATA))?;
        state.run.write_trace(&cause.directory.join("trace.txt"))?;
        cause.save()?;
        let is_corrupted = self.search.options.fault == Fault::Corruption;
        SavedState::write(&cause.directory, self.subject, is_corrupted)?;
        worker.save_evidence(&cause.directory, &cause.repeat)?;
        Ok(results::artifact::seal(&cause.directory)?)
    }
}
