//! Renders `timeline.html`: the operations of a run, with a column for each process and time downwards.
//!
//! ```text
//! History ─► View ─► sample: windows ─► grid: rows and columns ─► tile: a box ─► page
//! ```
//!
//! The page has no scripts, and its size is bounded. Every operation is either drawn or counted in the gap in which it
//! began, so that the page can say exactly what it leaves out.

mod grid;
mod nemesis;
mod sample;
mod tile;
mod view;
mod witnesses;

use std::collections::BTreeSet;
use std::ops::Range;

use askama::Template;
use checker::{Finding, History, Operation, OperationRef};

pub use self::view::View;

use self::grid::{Grid, Source};
use self::sample::{BUDGET, Window};
use self::witnesses::{Listed, Witnesses};
use crate::report::files::RenderError;
use crate::run::phrases;
use crate::run::summary::Counts;
use crate::text::plain::shorten;
use crate::text::{quantity, wording};

/// The number of operations in a window that a reader asks for.
const ON_REQUEST: usize = 500;

#[derive(Template)]
#[template(path = "timeline.html")]
struct Page<'a> {
    name: &'a str,
    /// Whether `schism serve` shows the page, so that it can link to other views.
    is_served: bool,
    /// The link to the report, or to the files of a run that has none.
    report: &'static str,
    key: &'a str,
    /// The sentence that says how many operations the timeline draws, and how many it omits.
    extent: String,
    warnings: &'a [String],
    anomalies: Vec<AnomalyLinks>,
    more_anomalies: &'a str,
    parts: Vec<Part>,
}

struct AnomalyLinks {
    title: String,
    /// The link to the view of its key.
    only_key: Option<String>,
    /// Name, text and link of each operation of its witness.
    operations: Vec<(String, String, Option<String>)>,
}

enum Part {
    Window {
        title: String,
        more_in_flight: usize,
        grid: Grid,
    },
    /// Operations between two windows, with links to the first and to the last of them.
    Gap {
        text: String,
        links: [String; 2],
    },
}

/// The windows of a page, and what they are drawn from.
struct Excerpt<'a> {
    source: Source<'a>,
    view: &'a View,
    windows: Vec<Window>,
    /// The indices of all operations that have a box.
    drawn: BTreeSet<usize>,
    /// The time of the last event of the run.
    last: u64,
}

/// Renders the timeline of the run called `name`. `view` is what a reader has asked `schism serve` for; without it, the
/// page is the file `timeline.html`.
pub fn timeline(
    name: &str,
    history: &History,
    findings: &[Finding],
    view: Option<&View>,
) -> Result<String, RenderError> {
    let (is_served, whole) = (view.is_some(), View::default());
    let view = view.unwrap_or(&whole);
    let operations: Vec<_> = history.operation_refs().filter(|it| view.covers(*it)).collect();
    let faults = history.faults();
    let (rules, witnesses) = (nemesis::rules(history, &faults), Witnesses::of(findings, &faults));
    let source =
        Source { operations: &operations, faults: &faults, rules: &rules, roles: &witnesses.roles };
    let ranges = match view.start {
        Some(start) => requested(&operations, start),
        None => sample::around(&anchors(&source, history, &witnesses), operations.len(), BUDGET),
    };
    let excerpt = Excerpt::new(source, view, ranges, history.ended_at());
    let page = Page {
        name,
        is_served,
        report: if is_served && findings.is_empty() { "./" } else { "report.html" },
        key: &view.key,
        extent: excerpt.extent(),
        warnings: history.warnings(),
        anomalies: witnesses.listed.iter().map(|it| excerpt.links(it, is_served)).collect(),
        more_anomalies: &witnesses.more,
        parts: excerpt.parts(),
    };
    Ok(crate::text::printable::lines(&page.render()?))
}

/// Returns the window that begins at `start`, or the last one if no operation begins so late.
fn requested(operations: &[OperationRef<'_>], start: view::Start) -> Vec<Range<usize>> {
    let count = operations.len();
    let first = operations.partition_point(|it| start.is_after(*it));
    let first = if first == count { count.saturating_sub(ON_REQUEST) } else { first };
    Vec::from_iter((count > 0).then_some(first..count.min(first + ON_REQUEST)))
}

/// Returns the indices of the operations around which windows are placed, the most important first.
fn anchors(source: &Source<'_>, history: &History, witnesses: &Witnesses<'_>) -> Vec<usize> {
    let all = source.operations;
    let listed = witnesses.listed.iter().flat_map(|anomaly| &anomaly.operations);
    let listed = listed.map(|(_, own)| all.partition_point(|it| it.invoked() < own.invoked));
    let faults = source.faults.iter().filter_map(|it| Some([Some(it.begin?), it.end]));
    let times = nemesis::crashes(history).map(|crash| crash.time).chain(faults.flatten().flatten());
    let times = times.map(|time| all.partition_point(|it| it.began() < time));
    [0, all.len()].into_iter().chain(listed).chain(times).collect()
}

impl<'a> Excerpt<'a> {
    fn new(source: Source<'a>, view: &'a View, ranges: Vec<Range<usize>>, last: u64) -> Self {
        let windows = sample::windows(source.operations, ranges);
        let drawn = windows.iter().flat_map(|it| it.begun.clone().chain(it.in_flight.clone()));
        Excerpt { drawn: drawn.collect(), source, view, windows, last }
    }

    /// Says how many operations are drawn, and by which rule.
    fn extent(&self) -> String {
        let (all, drawn) = (self.source.operations.len() as u64, self.drawn.len() as u64);
        let on = if self.view.key.is_empty() { "" } else { &format!(" on {}", self.view.key) };
        let counted = quantity::counted(all, "operation") + on;
        let place = match (all, self.view.start) {
            (0, _) => return format!("The history has no operation{on}."),
            _ if drawn == all => return format!("{counted}; none is left out."),
            (_, Some(_)) => "one window".to_owned(),
            (_, None) => format!(
                "{} covering the start, the end, and as many anomalies and faults as fit",
                quantity::counted(self.windows.len() as u64, "window")
            ),
        };
        let (drawn, rest) = (quantity::count(drawn), quantity::count(all - drawn));
        format!(
            "{drawn} of {counted}, in {place}. The other {rest} appear only as counts in the gaps."
        )
    }

    /// Returns the windows, and the gaps between them.
    fn parts(&self) -> Vec<Part> {
        let (mut parts, mut next) = (Vec::new(), 0);
        for window in &self.windows {
            parts.extend(self.gap(next..window.begun.start));
            let counted = quantity::counted(window.begun.len() as u64, "operation");
            parts.push(Part::Window {
                title: format!("{}: {counted} began", self.span(&window.begun)),
                more_in_flight: window.more_in_flight,
                grid: self.source.grid(window),
            });
            next = window.begun.end;
        }
        parts.extend(self.gap(next..self.source.operations.len()));
        parts
    }

    fn gap(&self, range: Range<usize>) -> Option<Part> {
        let latest = range.clone().rev().take(ON_REQUEST).next_back()?;
        let operations = self.source.operations;
        let mut counts = Counts::default();
        let hidden = range.clone().filter(|at| !self.drawn.contains(at));
        hidden.for_each(|at| counts.add(operations[at].outcome()));
        let (span, counted) = (self.span(&range), quantity::counted(counts.total(), "operation"));
        let mut text = format!("Left out, {span}: {counted} ({})", phrases::counts(counts));
        let times = self.source.times(&range);
        let is_within = |time: Option<u64>| time.is_some_and(|time| times.contains(&time));
        let faults =
            self.source.faults.iter().filter(|it| is_within(it.begin) || is_within(it.end));
        if let faults @ 1.. = faults.count() {
            text = format!(
                "{text}, and the start or end of {}",
                quantity::counted(faults as u64, "fault")
            );
        }
        let link = |at: usize| view::link(&self.view.key, Some(operations[at].invoked() + 1));
        Some(Part::Gap { text, links: [range.start, latest].map(link) })
    }

    /// Formats the time of the operations in `range`: `5690.100 to 5703.000 ms`.
    fn span(&self, range: &Range<usize>) -> String {
        let Range { start, end } = self.source.times(range);
        let [begin, end] = [start, end.min(self.last)].map(quantity::milliseconds);
        format!("{begin} to {end} ms")
    }

    fn links(&self, anomaly: &Listed<'_>, is_served: bool) -> AnomalyLinks {
        let operation = |(name, operation): &(&str, &Operation)| {
            let all = self.source.operations;
            let at = all.binary_search_by_key(&operation.invoked, |it| it.invoked());
            let is_here = at.is_ok_and(|at| self.windows.iter().any(|it| it.begun.contains(&at)));
            // The default view has a window around each operation of a listed anomaly.
            let page = if is_here { Some("") } else { is_served.then_some("?") };
            let link = page.map(|page| format!("{page}#line-{}", operation.line()));
            ((*name).to_owned(), shorten(&wording::operation(operation), 48), link)
        };
        AnomalyLinks {
            title: anomaly.title.clone(),
            only_key: anomaly.key.filter(|_| is_served).map(|key| view::link(key, None)),
            operations: anomaly.operations.iter().map(operation).collect(),
        }
    }
}
