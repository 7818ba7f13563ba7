//! The result of a search, as text, JSON, JUnit and HTML. `docs/guides/crash-points.md` lists the fields.

mod cause;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use askama::Template;
use checker::{
    Anomaly, Finding, Gap, GapKind, Reason, Ruling, Verdict, Waived, Waiver, WaiverSyntax,
};
use results::known::{KnownFailure, KnownOutcome};
use results::printable::{for_log, one_line};
use results::{Style, write_report};
use sandbox::disk::recording::Model;
use serde::Serialize;

pub(crate) use self::cause::{Cause, Fate, LostData, OperationStack, Status, TraceLine};
use crate::Fault;

/// A terminal shows the coverage of at most this many shapes.
const ROWS_MAX: usize = 24;

/// What a search has checked and found.
#[derive(Debug, Default, Serialize, Template)]
#[template(path = "crash.html")]
pub struct Report {
    pub(crate) version: u32,
    pub(crate) suite: String,
    pub(crate) fault: Fault,
    pub(crate) model: Model,
    /// What the search is doing, for its status line.
    #[serde(skip)]
    pub(crate) phase: String,
    /// Whether required states were skipped, because there is a violation anyway.
    #[serde(skip)]
    pub(crate) has_given_up: bool,
    pub(crate) duration_ms: u64,
    pub(crate) points: Count,
    /// The systematic states, including duplicates.
    pub(crate) states: Count,
    /// All states on which the program was started.
    pub(crate) distinct_states: usize,
    pub(crate) random_states: usize,
    pub(crate) recovery_states: usize,
    pub(crate) detected_corruptions: usize,
    pub(crate) causes: Vec<Cause>,
    #[serde(skip)]
    pub(crate) known_failures: Vec<KnownFailure>,
    #[serde(skip)]
    pub(crate) gaps: BTreeSet<Gap>,
    #[serde(skip)]
    pub(crate) waivers: Vec<Waiver>,
    /// By the shape of an operation or file.
    pub(crate) coverage: BTreeMap<String, Coverage>,
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Count {
    pub(crate) checked: usize,
    total: usize,
}

impl std::fmt::Display for Count {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} of {}", self.checked, self.total)
    }
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Coverage {
    points: Count,
    states: Count,
}

impl Report {
    pub(crate) fn add_gap(&mut self, gap: impl Into<Gap>) {
        self.gaps.insert(gap.into());
    }

    /// Adds points and states that there are to check.
    pub(crate) fn plan(&mut self, shape: String, points: usize, states: usize) {
        let row = self.coverage.entry(shape).or_default();
        row.points.total += points;
        row.states.total += states;
        self.points.total += points;
        self.states.total += states;
    }

    /// Counts a planned state as checked.
    pub(crate) fn count(&mut self, shape: &str, is_new_point: bool) {
        let row = self.coverage.get_mut(shape).expect("the state was planned");
        row.points.checked += usize::from(is_new_point);
        row.states.checked += 1;
        self.points.checked += usize::from(is_new_point);
        self.states.checked += 1;
    }

    /// Returns the verdict so far.
    pub fn verdict(&self) -> Verdict {
        if self.causes.iter().any(|it| it.status == Status::Known) {
            Verdict::Invalid
        } else {
            self.conclusion()
        }
    }

    pub(crate) fn status(&self) -> String {
        format!(
            "{} states, {} distinct, causes: {}  {}",
            self.states,
            self.distinct_states,
            self.causes.len(),
            self.phase
        )
    }

    /// Returns the name of the points, and the heading of their table.
    pub(crate) fn point_names(&self) -> [&'static str; 2] {
        match self.fault {
            Fault::PowerLoss => ["crash points", "power loss before"],
            Fault::Kill => ["crash points", "kill before"],
            Fault::FsyncError => ["fsyncs", "failure of"],
            Fault::Corruption => ["blocks", "corruption of"],
        }
    }

    pub(crate) fn effort(&self) -> String {
        let Report { points, states, distinct_states, .. } = self;
        let ([name, _], seconds) = (self.point_names(), self.duration_ms as f64 / 1e3);
        let mut text = format!("checked {distinct_states} distinct states in {seconds:.1} s");
        let parts = [
            ("random", self.random_states),
            ("after a second crash", self.recovery_states),
            ("with the corruption detected", self.detected_corruptions),
        ];
        for (name, count) in parts.into_iter().filter(|(_, count)| *count > 0) {
            let _ = write!(text, ", {count} of them {name}");
        }
        format!(
            "{text}. With duplicates, that covers {states} systematic states at {points} {name}"
        )
    }

    /// Formats the report for a terminal.
    pub fn text(&self, style: Style) -> String {
        let mut text = String::new();
        if (1..=ROWS_MAX).contains(&self.coverage.len()) {
            let mut rows =
                vec![[self.point_names()[1], "points", "states"].map(str::to_owned).to_vec()];
            rows.extend(self.coverage.iter().map(|(shape, it)| {
                vec![one_line(shape, 70), it.points.to_string(), it.states.to_string()]
            }));
            text = results::align_columns("", &rows, 1..3) + "\n";
        }
        text.extend(self.causes.iter().map(|it| it.text(style) + "\n"));
        let mut violations =
            self.causes.iter().filter(|it| it.status == Status::Violation).peekable();
        if violations.peek().is_some() && violations.all(|it| it.before_first_acknowledgement) {
            text += "To allow failures before the first acknowledgement, use --accept-first-start-failures.\n";
        }
        text.extend(self.known_lines().iter().map(|it| style.wrap("", it)));
        text.extend(self.suggestion().map(|it| it + "\n"));
        text += &results::gaps::text(&self.ruling(), WaiverSyntax::Option, style);
        let remark = if self.conclusion() == self.verdict() {
            String::new()
        } else {
            format!(", and {} apart from known failures", self.conclusion())
        };
        text + &style.wrap("Verdict ", &format!("{}{remark}; {}", self.verdict(), self.effort()))
    }

    /// Returns the result on everything but the known failures.
    pub(crate) fn ruling(&self) -> Ruling {
        let is_violated = self.violations().next().is_some();
        let is_explained = is_violated || self.gaps.iter().any(|it| it.kind() != GapKind::Scope);
        let idle = (self.states.checked == 0 && !is_explained)
            .then(|| Reason::NotExercised.because("no state was checked").into());
        Ruling::of(is_violated, self.gaps.iter().cloned().chain(idle), &self.waivers)
    }

    /// Returns the result of the search itself, whose violations are reported apart.
    pub(crate) fn coverage_ruling(&self) -> Ruling {
        let mut ruling = self.ruling();
        if std::mem::take(&mut ruling.is_violated) {
            // The search ends early then.
            ruling.not_checked.extend(ruling.undecided.drain(..).map(|it| it.to_string()));
        }
        ruling
    }

    fn gap_lines(&self) -> Vec<String> {
        results::gaps::lines(&self.ruling(), WaiverSyntax::Option)
    }

    fn findings(&self) -> Vec<Finding> {
        let Ruling { undecided, waived, not_checked, .. } = self.coverage_ruling();
        let details = undecided.iter().map(|it| it.detail.clone());
        let limits = not_checked.iter().map(|it| format!("Not checked: {it}"));
        let summary =
            itertools::join([self.effort()].into_iter().chain(details).chain(limits), ". ");
        let coverage = Finding { undecided, waived, ..Finding::new("coverage", summary) };
        [coverage].into_iter().chain(self.causes.iter().map(|it| self.finding(it))).collect()
    }

    pub(crate) fn finding(&self, cause: &Cause) -> Finding {
        let (heading, text) = (cause.heading(), cause.text(Style::PLAIN));
        let mut finding = match cause.status {
            Status::Violation => Finding::new(&heading, &text)
                .with_anomalies(vec![Anomaly::named(heading, None, Vec::new(), text)]),
            Status::Known | Status::Accepted => Finding::new(&heading, text),
            Status::Unconfirmed => {
                Finding::of(&heading, Reason::IncompleteRecording.unknown(text.trim_end()))
            }
        };
        finding.waive(&self.waivers);
        finding
    }

    fn to_json(&self) -> serde_json::Result<String> {
        #[derive(Serialize)]
        struct File<'r> {
            verdict: Verdict,
            #[serde(flatten)]
            report: &'r Report,
            #[serde(skip_serializing_if = "Option::is_none")]
            known: Option<KnownOutcome>,
            unknown: Vec<String>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            waived: Vec<Waived>,
            not_checked: Vec<String>,
        }
        let Ruling { undecided, waived, not_checked, .. } = self.ruling();
        let unknown = undecided.iter().map(ToString::to_string).collect();
        let (verdict, known) = (self.verdict(), self.known());
        serde_json::to_string_pretty(&File {
            verdict,
            report: self,
            known,
            unknown,
            waived,
            not_checked,
        })
    }

    pub(crate) fn write(&mut self, directory: &Path) -> Result<()> {
        if self.fault == Fault::Kill {
            self.add_gap(Gap::scope(
                "missing fsyncs, because a kill loses no write; use --by power-loss",
            ));
        }
        for cause in self.causes.iter().filter(|it| it.directory.exists()) {
            cause.save()?;
        }
        let junit = results::junit_of_findings(&self.suite, self.duration_ms, &self.findings())?;
        write_report(&directory.join("junit.xml"), junit.as_bytes())?;
        write_report(&directory.join("crash-points.json"), self.to_json()?.as_bytes())?;
        Ok(write_report(
            &directory.join("report.html"),
            for_log(&self.render()?, false).as_bytes(),
        )?)
    }
}
