//! A group of failing states, and its description.

use std::path::PathBuf;

use anyhow::Result;
use results::Style;
use results::known::{CauseSuggestion, KnownFailure};
use results::printable::one_line;
use sandbox::disk::recording::CallStack;
use serde::Serialize;

use crate::{SavedCause, Symptom};

const OTHER_SYMPTOMS_MAX: usize = 3;

/// A group of failing states, described by the first with the worst symptom.
#[derive(Clone, Debug, Default, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Cause {
    pub(crate) number: usize,
    pub(crate) title: String,
    /// The title that the same state gets from an earlier crash point.
    #[serde(skip)]
    pub(crate) equivalent_title: Option<String>,
    pub(crate) status: Status,
    /// The entries that list it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) known: Vec<KnownFailure>,
    #[serde(skip)]
    pub(crate) suggestion: CauseSuggestion,
    pub(crate) before_first_acknowledgement: bool,
    /// With some mount options.
    pub(crate) possible_on_ext4: bool,
    /// Those that can leave the described state with their default options.
    pub(crate) file_systems: &'static [&'static str],
    /// A sentence on these file systems, and on the mount options that matter.
    pub(crate) model: &'static str,
    pub(crate) states: usize,
    /// The crash that came before this one.
    pub(crate) first_crash: Option<String>,
    #[serde(skip)]
    pub(crate) is_during_recovery: bool,
    pub(crate) crash: String,
    pub(crate) losses: Vec<LostData>,
    /// Includes the operations that depend on the listed ones.
    pub(crate) lost_operations: usize,
    pub(crate) survived: Option<String>,
    pub(crate) symptom: String,
    /// Whether the program is known to have reported no error.
    pub(crate) wrong_data: bool,
    pub(crate) other_symptoms: Vec<String>,
    /// Of `symptom`, and then of `other_symptoms`.
    #[serde(skip)]
    pub(crate) symptom_classes: Vec<String>,
    pub(crate) repair: Option<String>,
    pub(crate) call_stacks: Vec<OperationStack>,
    pub(crate) output: String,
    pub(crate) trace: Vec<TraceLine>,
    pub(crate) directory: PathBuf,
    pub(crate) repeat: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    #[default]
    Violation,
    /// A violation that the test lists as a known failure.
    Known,
    /// The suite accepts it.
    Accepted,
    /// The recording may lack something that prevents it.
    Unconfirmed,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct LostData {
    pub(crate) description: String,
    pub(crate) file: String,
    pub(crate) offset: Option<u64>,
    pub(crate) length: Option<u64>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct TraceLine {
    pub(crate) index: usize,
    pub(crate) operation: String,
    /// Its system call and thread.
    pub(crate) called_by: Option<String>,
    pub(crate) fate: Fate,
    #[serde(skip)]
    pub(crate) follows_gap: bool,
    #[serde(skip)]
    pub(crate) follows_restart: bool,
    /// Whether the workload's output or history has grown since the previous operation.
    pub(crate) follows_progress: bool,
    /// The last lines by which it has grown.
    pub(crate) output: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct OperationStack {
    pub(crate) operation: usize,
    pub(crate) is_lost: bool,
    #[serde(flatten)]
    pub(crate) stack: CallStack,
}

impl OperationStack {
    pub(crate) fn heading(&self) -> String {
        let similar = if self.stack.is_exact { "" } else { "an operation like " };
        format!("{similar}#{}", self.operation)
    }

    fn fact(&self) -> Option<(&'static str, String)> {
        let frame = self.stack.call_site()?;
        let name = if self.is_lost { "Lost at" } else { "Kept at" };
        Some((name, one_line(&format!("{frame} ({})", self.heading()), 400)))
    }
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fate {
    Done,
    Lost,
    Torn,
    Crash,
}

impl std::fmt::Display for Fate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

impl Cause {
    /// Notes the symptom of a further state, if it is a new one.
    pub(crate) fn add_symptom(&mut self, symptom: &Symptom) {
        self.add_summary(symptom.class(), &symptom.summary);
    }

    /// Keeps the symptoms of the description that this one replaces.
    pub(crate) fn inherit_symptoms(&mut self, earlier: &Cause) {
        let summaries = [&earlier.symptom].into_iter().chain(&earlier.other_symptoms);
        for (class, summary) in earlier.symptom_classes.iter().zip(summaries) {
            self.add_summary(class.clone(), summary);
        }
    }

    fn add_summary(&mut self, class: String, summary: &str) {
        if self.other_symptoms.len() < OTHER_SYMPTOMS_MAX && !self.symptom_classes.contains(&class)
        {
            self.symptom_classes.push(class);
            self.other_symptoms.push(summary.to_owned());
        }
    }

    pub(crate) fn save(&self) -> Result<()> {
        SavedCause::write(&self.directory, &self.text(Style::PLAIN), self.heading(), &self.symptom)
    }

    pub(crate) fn heading(&self) -> String {
        let status = match self.status {
            Status::Violation => "",
            Status::Known => " (known)",
            Status::Accepted => " (accepted)",
            Status::Unconfirmed => " (unconfirmed)",
        };
        self.qualify(&self.title) + status
    }

    /// Adds to `title` when the crash happened.
    pub(crate) fn qualify(&self, title: &str) -> String {
        let remarks = [
            (self.is_during_recovery, ", during a recovery"),
            (self.before_first_acknowledgement, ", before the first acknowledgement"),
        ];
        remarks
            .iter()
            .filter(|(applies, _)| *applies)
            .fold(one_line(title, 300), |text, (_, remark)| text + remark)
    }

    pub(super) fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts =
            Vec::from_iter(self.first_crash.clone().map(|it| ("First", format!("a crash {it}"))));
        facts.push(("Crash", self.crash.clone()));
        facts.extend(self.losses.iter().map(|it| ("Damage", one_line(&it.description, 400))));
        let further = self.lost_operations.saturating_sub(self.losses.len());
        facts.extend(
            (further > 0)
                .then(|| ("", format!("later unsynced operations lost with it: {further}"))),
        );
        facts.extend(self.survived.clone().map(|it| ("Survived", it)));
        facts.extend(self.call_stacks.iter().filter_map(OperationStack::fact));
        facts.push(("Result", self.symptom.clone()));
        facts.extend(self.other_symptoms.iter().map(|it| ("Also", it.clone())));
        facts.extend(self.repair.clone().map(|it| ("Repair", it)));
        facts.push(("Model", self.model.to_owned()));
        facts.push(("States", self.states.to_string()));
        facts.extend(self.known.iter().map(|it| ("Known", one_line(it.reason.trim(), 400))));
        facts
    }

    pub(crate) fn text(&self, style: Style) -> String {
        let facts: String = self
            .facts()
            .iter()
            .map(|(name, text)| style.wrap(&format!("  {name:9}"), text))
            .collect();
        format!("Cause {}: {}\n{facts}  Repeat   {}\n", self.number, self.heading(), self.repeat)
    }
}
