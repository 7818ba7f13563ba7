//! The reports of a result: the runs or cases of one command, or of several that `schism merge` has joined.
//!
//! ```text
//! Report ─► junit.xml     a CI server
//!        ├► report.md     a job's summary page
//!        ├► text          a terminal
//!        └► annotations   GitHub
//! ```
//!
//! The harness decides the status of each run and the conclusion. Each form has a largest size, however many runs
//! there are and whatever they hold, and says what it leaves out.

mod annotations;
mod groups;
mod junit;
mod markdown;
mod run;
mod scope;
mod status;
mod text;
mod totals;

use std::collections::BTreeMap;

use itertools::Itertools as _;
use serde::Serialize;

pub use run::Run;
pub use scope::Scope;
pub use status::Status;
pub use totals::Totals;

use crate::run::exercised::Exercised;
use crate::text::plain::shorten;
use crate::text::quantity::{count, counted};
use crate::text::table::Table;

/// Size of the failed runs in a file. With the most suites and remarks, a file stays below 1 MiB, the limit of a job
/// summary on GitHub.
const FAILURES_BYTES: usize = 600_000;
/// Size of each list of what was checked, not checked or known, before it is escaped.
const SCOPE_BYTES: usize = 8_000;
/// Largest number of suites in a table.
const SUITES_MAX: usize = 100;
/// Largest number of problems, and of notes, in a report.
const REMARKS_MAX: usize = 20;
/// Largest number of characters of a name, and of a message.
const NAME_CHARS: usize = 100;
const MESSAGE_CHARS: usize = 600;

/// What the runs of a batch show together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Conclusion {
    /// Every run is valid, or shows only known failures. Commands under `schism up` have passed.
    Valid,
    /// No run is invalid, but one is unknown, or the time limit left no time for it.
    Unknown,
    /// No run is invalid, but results are lacking: the harness failed, a signal arrived, or a shard is missing.
    Incomplete,
    /// A run is invalid, or a required known failure did not occur.
    Invalid,
    /// There are only commands under `schism up`, and all have passed; or a snapshot accepts an unknown history.
    Passed,
}

/// All that the reports of a batch show.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    /// What the runs show together.
    pub conclusion: Conclusion,
    /// The shard, such as `2/4`, if the batch is one of several.
    pub shard: Option<String>,
    /// The numbers of runs of each suite.
    pub suites: BTreeMap<String, Totals>,
    /// The runs that were started, the worst first.
    pub runs: Vec<Run>,
    /// Sentences on results that are lacking, such as those of a missing shard.
    pub problems: Vec<String>,
    /// Other sentences for the reader, such as why the batch stopped early.
    pub notes: Vec<String>,
}

impl Conclusion {
    fn word(self) -> &'static str {
        match self {
            Conclusion::Valid => "Valid",
            Conclusion::Passed => "Passed",
            Conclusion::Unknown => "Unknown",
            Conclusion::Incomplete => "Incomplete",
            Conclusion::Invalid => "Invalid",
        }
    }
}

impl Report {
    /// Name of the JUnit file.
    pub const JUNIT: &str = "junit.xml";
    /// Name of the Markdown summary.
    pub const MARKDOWN: &str = "report.md";

    /// Returns the numbers of runs of all suites.
    pub fn totals(&self) -> Totals {
        self.suites.values().sum()
    }

    /// Returns the result in a line: `Invalid. 20 runs: 3 invalid, 17 valid.`
    pub fn headline(&self) -> String {
        format!("{}. {}", self.conclusion.word(), self.numbers())
    }

    fn numbers(&self) -> String {
        let shard = self.shard.as_ref().map_or_default(|shard| format!("Shard {shard}, "));
        format!("{shard}{}.", self.totals().describe(self.noun()))
    }

    /// Returns the word for what the totals count.
    fn noun(&self) -> &'static str {
        if self.runs.iter().any(|run| run.case.is_some()) { "case" } else { "run" }
    }

    /// Returns the problems, the notes, and the runs that are flaky.
    fn remarks(&self) -> Vec<String> {
        let flaky = self.runs.iter().filter(|run| run.is_flaky());
        let flaky = flaky.filter_map(|it| {
            Some(format!("Flaky: {} passed after {}.", it.title(), it.retries()?))
        });
        [abridged(&self.problems), abridged(&self.notes), abridged(&flaky.collect_vec())].concat()
    }

    /// Returns a line for each suite on what its runs have exercised together.
    fn exercised(&self) -> Vec<String> {
        let runs =
            self.runs.iter().filter_map(|run| Some((run.subject(), run.exercised.as_ref()?)));
        let by_suite = runs.into_group_map();
        let line = |suite: &String| {
            let sum = by_suite.get(suite)?.iter().copied().cloned().reduce(Exercised::merge)?;
            Some(format!("Exercised by {}: {sum}", shorten(suite, NAME_CHARS)))
        };
        abridged(&self.suites.keys().filter_map(line).collect::<Vec<_>>())
    }

    /// Returns a table of the suites, those with failures first, and a sentence if it leaves some out.
    fn table(&self) -> (Table, Option<String>) {
        let totals = self.totals();
        let statuses: Vec<Status> = totals.occurring().map(|(status, _)| status).collect();
        let mut suites: Vec<_> = self.suites.iter().collect();
        suites.sort_by_key(|(_, totals)| totals.occurring().all(|(it, _)| it.is_success()));
        let row = |(name, totals): &(&String, &Totals)| {
            let numbers = statuses.iter().map(|&status| count(totals.of(status)));
            [shorten(name, NAME_CHARS), count(totals.runs())].into_iter().chain(numbers).collect()
        };
        let rows = suites.iter().take(SUITES_MAX).map(row).collect();
        let all = format!("{}s", self.noun());
        let head: Vec<&str> =
            [all.as_str()].into_iter().chain(statuses.iter().map(|it| it.word())).collect();
        (Table::new(&["suite"], &head, rows), left_out(suites.len(), SUITES_MAX, "suite"))
    }
}

/// Returns the first remarks, each of a limited length, and a sentence on the others.
fn abridged(remarks: &[String]) -> Vec<String> {
    let shown = remarks.iter().take(REMARKS_MAX).map(|remark| shorten(remark, MESSAGE_CHARS));
    shown.chain(left_out(remarks.len(), REMARKS_MAX, "remark")).collect()
}

/// Returns the first of the `lines` that state a scope, and a sentence on the others.
fn abridged_scope(lines: &[String]) -> Vec<String> {
    let mut shown = fitting(lines, SCOPE_BYTES, |line| sized(shorten(line, 2 * MESSAGE_CHARS)));
    shown.extend(left_out(lines.len(), shown.len(), "line"));
    shown
}

/// Returns a block of text with its size, including the empty line after it.
fn sized(text: String) -> (String, usize) {
    let bytes = text.len() + 2;
    (text, bytes)
}

/// Returns a sentence on those of `all` things that are not among the `shown`, if there are any.
fn left_out(all: usize, shown: usize, noun: &str) -> Option<String> {
    let more = all.checked_sub(shown).filter(|&more| more > 0)?;
    Some(format!("Left out for lack of room: {}. See batch.json.", counted(more as u64, noun)))
}

/// Renders the first of `items`, as many as fit into `room` bytes. `render` returns a form of an item and its size.
fn fitting<I, T>(items: &[I], mut room: usize, render: impl Fn(&I) -> (T, usize)) -> Vec<T> {
    let fit = |item: &I| {
        let (rendered, bytes) = render(item);
        room = room.checked_sub(bytes)?;
        Some(rendered)
    };
    items.iter().map_while(fit).collect()
}
