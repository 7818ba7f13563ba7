//! What the list of runs knows of one run.

use checker::Verdict;
use jiff::Timestamp;

use crate::run::command::CommandResult;
use crate::run::summary::{Counts, Summary};

/// The verdict of a run, or why it has none. Ordered by how much attention it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// It has no summary: it is still running, or it failed or was killed.
    Unfinished,
    /// Its summary cannot be read.
    Corrupted,
    /// It was judged.
    Checked(Verdict),
}

impl State {
    /// Returns the name in URLs and style sheets.
    pub(super) fn name(self) -> &'static str {
        match self {
            State::Unfinished => "unfinished",
            State::Corrupted => "damaged",
            State::Checked(Verdict::Valid) => "valid",
            State::Checked(Verdict::Unknown) => "unknown",
            State::Checked(Verdict::Invalid) => "invalid",
        }
    }
}

/// A run in the list. It is much smaller than its summary, so that thousands can stay in memory.
#[derive(Clone, Debug)]
pub struct ListedRun {
    /// Its directory, relative to the served one; `.` if it is that directory.
    pub path: String,
    /// Its verdict, or why it has none.
    pub state: State,
    /// Name of its suite; empty if no file tells.
    pub suite: String,
    /// Its random seed.
    pub seed: Option<u64>,
    /// When it began.
    pub started: Option<Timestamp>,
    /// The names of its anomalies, each once.
    pub anomalies: Vec<String>,
    /// What else a reader should know, such as `interrupted` or the reason why a file cannot be read.
    pub notes: Vec<String>,
    /// Whether it has `report.html`.
    pub has_report: bool,
    /// Whether it has `history.jsonl`, from which a timeline can be drawn.
    pub has_history: bool,
    pub(super) figures: Option<Figures>,
}

/// The figures of a run that was judged.
#[derive(Clone, Debug)]
pub(super) struct Figures {
    pub(super) duration_ms: u64,
    pub(super) operations: Counts,
    pub(super) p99_us: Option<u64>,
    pub(super) faults: usize,
    /// The kinds of its faults, each once.
    pub(super) kinds: Vec<String>,
}

impl ListedRun {
    /// Creates the entry of a run of which only the path is known.
    pub fn unfinished(path: &str) -> ListedRun {
        ListedRun {
            path: path.to_owned(),
            state: State::Unfinished,
            suite: String::new(),
            seed: None,
            started: None,
            anomalies: Vec::new(),
            notes: Vec::new(),
            has_report: false,
            has_history: false,
            figures: None,
        }
    }

    /// Creates the entry of a run from its summary.
    pub fn from_summary(path: &str, summary: &Summary) -> ListedRun {
        let mut kinds: Vec<String> = summary.faults.iter().map(|it| it.kind.clone()).collect();
        kinds.sort();
        kinds.dedup();
        let figures = Figures {
            duration_ms: summary.duration_ms,
            operations: summary.operations,
            p99_us: summary.latency_us.map(|latency| latency.p99),
            faults: summary.faults.len(),
            kinds,
        };
        let interruption = summary.run.interrupted.then(|| "interrupted".to_owned());
        let command = summary.command.as_ref().map(CommandResult::sentence);
        ListedRun {
            state: State::Checked(summary.verdict),
            suite: summary.run.suite.clone(),
            seed: Some(summary.run.seed),
            started: Some(summary.run.started),
            notes: interruption.into_iter().chain(command).collect(),
            figures: Some(figures),
            ..ListedRun::unfinished(path)
        }
    }

    /// Returns the URL of its directory.
    pub(super) fn url(&self) -> String {
        super::directory_url(&self.path)
    }

    /// Returns the URL of its report, or of its directory if it has none.
    pub(super) fn report_url(&self) -> String {
        self.url() + if self.has_report { "report.html" } else { "" }
    }

    /// Returns the display names of its anomalies.
    pub(super) fn anomaly_names(&self) -> String {
        self.anomalies.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
    }

    /// Returns the kinds of its faults.
    pub(super) fn kinds(&self) -> String {
        self.figures.as_ref().map_or_default(|it| it.kinds.join(", "))
    }

    /// Returns all that a search for text looks at, in lower case.
    pub(super) fn text(&self) -> String {
        let seed = self.seed.map_or_default(|seed| seed.to_string());
        let (anomalies, notes) = (self.anomalies.join("\n"), self.notes.join("\n"));
        let names = self.anomaly_names();
        let ListedRun { path, suite, .. } = self;
        format!("{path}\n{suite}\n{seed}\n{anomalies}\n{names}\n{notes}\n{}", self.kinds())
            .to_lowercase()
    }
}
