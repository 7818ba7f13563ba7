//! What a verdict covers: what was checked, what was not, and which failures were known.

use std::collections::BTreeMap;

use checker::{Finding, Verdict, Waived};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::{NAME_CHARS, Report, Run};
use crate::known::KnownOutcome;
use crate::run::summary::Summary;
use crate::text::plain::{Style, shorten};
use crate::text::wording;

/// What the verdict on one or more runs covers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Scope {
    /// The checks that reached a verdict.
    pub checked: Vec<String>,
    /// What the verdict does not cover.
    pub not_checked: Vec<String>,
    /// The gaps that waivers have accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waived: Vec<Waived>,
    /// The listed known failures, and how often each occurred.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known: Option<KnownOutcome>,
}

impl Scope {
    /// Returns what a run has and has not checked, without its known failures.
    pub fn of(summary: &Summary, findings: &[Finding]) -> Scope {
        Scope { not_checked: summary.not_checked.clone(), ..Scope::of_findings(findings) }
    }

    /// Returns what `history` records as not checked.
    pub fn not_checked_in(history: &checker::History) -> Vec<String> {
        crate::run::not_checked::list(history)
    }

    pub(super) fn of_findings(findings: &[Finding]) -> Scope {
        let decided =
            findings.iter().filter(|it| it.verdict() != Verdict::Unknown && !it.is_waived());
        let waived = findings.iter().flat_map(|it| it.waived.clone()).collect();
        Scope {
            checked: decided.map(wording::checker).unique().collect(),
            waived,
            ..Scope::default()
        }
    }

    /// Adds the scope of another run. Of gaps that differ only in their counts, the first is kept.
    pub fn merge(&mut self, other: &Scope) {
        self.checked = self.checked.iter().chain(&other.checked).unique().cloned().collect();
        for gap in &other.not_checked {
            if !self.has_gap(gap) {
                self.not_checked.push(gap.clone());
            }
        }
        for waived in &other.waived {
            if !self.has_waived(waived) {
                self.waived.push(waived.clone());
            }
        }
        match (&mut self.known, &other.known) {
            (Some(known), Some(more)) => known.merge(more),
            (None, more) => self.known.clone_from(more),
            (Some(_), None) => {}
        }
    }

    fn has_waived(&self, waived: &Waived) -> bool {
        self.waived
            .iter()
            .any(|it| it.gap.reason == waived.gap.reason && it.waiver == waived.waiver)
    }

    fn has_gap(&self, gap: &str) -> bool {
        self.not_checked.iter().any(|it| words_without_counts(it).eq(words_without_counts(gap)))
    }

    /// Formats the scope for a terminal.
    pub fn text(&self, style: Style) -> String {
        self.lines().iter().map(|line| style.wrap("", line)).collect()
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let checked = self.checks().map(|checks| format!("Checked: {checks}"));
        let gaps = self.not_checked.iter().map(|gap| format!("Not checked: {gap}"));
        let known = self.known_failures().map(|failure| format!("Known failure: {failure}"));
        checked
            .into_iter()
            .chain(crate::gaps::waived(&self.waived))
            .chain(gaps)
            .chain(known)
            .collect()
    }

    fn checks(&self) -> Option<String> {
        (!self.checked.is_empty()).then(|| self.checked.join(", "))
    }

    /// Returns each known failure that occurred, with its reason.
    pub(super) fn known_failures(&self) -> impl Iterator<Item = String> {
        let entries = self.known.iter().flat_map(KnownOutcome::occurred);
        entries.map(|entry| format!("{entry}: {}", entry.reason))
    }
}

fn words_without_counts(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().filter(|word| word.contains(char::is_alphabetic))
}

/// The sentences in which a report states the scope of each suite.
#[derive(Default)]
pub(super) struct ScopeLines {
    pub(super) checked: Vec<String>,
    pub(super) waived: Vec<String>,
    pub(super) not_checked: Vec<String>,
    pub(super) known: Vec<String>,
}

impl Report {
    /// Returns what the runs of each [subject](Run::subject) cover together.
    pub fn scopes(&self) -> BTreeMap<String, Scope> {
        let mut scopes = BTreeMap::<String, Scope>::new();
        for run in &self.runs {
            scopes.entry(run.subject()).or_default().merge(&run.scope);
        }
        scopes
    }

    pub(super) fn scope_lines(&self) -> ScopeLines {
        let runs = self.runs.iter().into_group_map_by(|run| run.subject());
        let mut lines = ScopeLines::default();
        for (subject, scope) in self.scopes() {
            let runs = &runs[&subject];
            let name = shorten(&subject, NAME_CHARS);
            lines.checked.extend(scope.checks().map(|it| format!("Checked by {name}: {it}")));
            for waived in &scope.waived {
                let share = share(runs, |scope| scope.has_waived(waived));
                lines.waived.push(format!("Waived by {name}{share}: {waived}"));
            }
            for gap in &scope.not_checked {
                let share = share(runs, |scope| scope.has_gap(gap));
                lines.not_checked.push(format!("Not checked by {name}{share}: {gap}"));
            }
            for failure in scope.known_failures() {
                let share = share(runs, |scope| scope.known_failures().contains(&failure));
                lines.known.push(format!("Known failure of {name}{share}: {failure}"));
            }
        }
        lines
    }
}

/// Formats in how many runs of a batch something `applies`, as in ` (3 of 20 runs)`.
fn share(runs: &[&Run], applies: impl Fn(&Scope) -> bool) -> String {
    if runs.len() == 1 || runs.iter().any(|run| run.case.is_some()) {
        return String::new();
    }
    format!(" ({} of {} runs)", runs.iter().filter(|run| applies(&run.scope)).count(), runs.len())
}
