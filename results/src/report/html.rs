//! Renders `report.html`: a single file without scripts or external resources.
//!
//! The template in `templates/` is compiled into the program, and escapes all values. This file prepares these values
//! as text. Only the charts are inserted without escaping: they are SVG, and `chart::svg` has escaped their texts.

use std::collections::BTreeMap;

use askama::Template;
use checker::{FaultWindow, Finding, History, Outcome, Verdict};
use itertools::Itertools as _;

use crate::RunDirectory;
use crate::chart::{self, Overview, Run, Shape};
use crate::counterexample::anomalies::{Found, ON_A_PAGE, Selection};
use crate::counterexample::context::{KeyContext, Losses};
use crate::counterexample::cycle::{self, Cycle};
use crate::counterexample::explanation;
use crate::counterexample::headline::headline;
use crate::counterexample::levels::LevelTable;
use crate::counterexample::witness::{Layout, Row};
use crate::events::RunEvents;
use crate::events::counterexample::excerpt::LogExcerpt;
use crate::events::counterexample::lanes::Lanes;
use crate::events::counterexample::quorums::Quorums;
use crate::faults::evidence::Evidence;
use crate::faults::windows::Phase;
use crate::faults::{kind_class, windows};
use crate::marks::Coverage;
use crate::report::diagnostics::Diagnostics;
use crate::report::operation_row::{OperationRow, fault_rows, operation_rows};
use crate::report::scope::Scope;
use crate::report::story::{Story, stories};
use crate::run::load;
use crate::run::phrases;
use crate::run::summary::Summary;
use crate::text::{quantity, wording};

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    suite: String,
    seed: u64,
    repeat: String,
    findings: &'a [Finding],
    scope: Scope<'a>,
    overview: Overview<'a>,
    stories: Vec<Story>,
    /// All operations that ended `ok`, `info` and `fail`, if there are any.
    totals: Option<[String; 3]>,
    facts: Vec<(&'static str, String)>,
    configuration: BTreeMap<String, String>,
    known: Vec<String>,
    exercised: Option<String>,
    levels: Vec<LevelTable>,
    anomalies: Vec<AnomalyView>,
    more_anomalies: String,
    losses: &'a Losses,
    diagnostics: String,
    faults: Vec<FaultView>,
    functions: Vec<OperationRow>,
    under_faults: Vec<OperationRow>,
    phases: Vec<PhaseView>,
    load_notes: Vec<String>,
    coverage: Coverage,
}

impl Page<'_> {
    /// Whether a checker's summary is the only account of a violation, and so must not be folded.
    fn has_unexplained_violation(&self) -> bool {
        self.findings.iter().any(|it| it.verdict() == Verdict::Invalid && it.anomalies.is_empty())
    }

    /// Whether the page needs the style sheet for transactions.
    fn has_transactions(&self) -> bool {
        !self.levels.is_empty() || self.anomalies.iter().any(|it| it.has_transactions)
    }
}

struct AnomalyView {
    title: String,
    headline: String,
    checker: String,
    because: String,
    context: Option<KeyContext>,
    cycle: Option<CycleView>,
    has_transactions: bool,
    lanes: Option<Lanes>,
    quorums: Option<Quorums>,
    excerpt: Option<LogExcerpt>,
    /// The operations by process; empty if there are lanes, or for a cycle that does not depend on real time.
    diagram: String,
    may: bool,
    never: bool,
    /// Unit of begin and end in the rows.
    unit: &'static str,
    rows: Vec<[String; 6]>,
    left_out: String,
    /// The line of the last operation in the rows, to which the link to the timeline leads.
    line: usize,
}

/// A cycle in both shapes. The style sheet shows the one that fits the window.
struct CycleView {
    ring: String,
    column: String,
    /// Arrow and reason of each edge.
    edges: Vec<(String, String)>,
    left_out: Option<String>,
}

struct FaultView {
    name: String,
    kind: String,
    class: &'static str,
    description: String,
    nodes: String,
    begin: String,
    end: String,
    evidence: Evidence,
    took_effect: bool,
}

struct PhaseView {
    name: String,
    span: String,
    counts: [String; 3],
    rate: String,
}

/// Renders the page of a run.
pub(crate) fn html(
    directory: &RunDirectory,
    summary: &Summary,
    history: &History,
    findings: &[Finding],
) -> askama::Result<String> {
    let phases = windows::phases(history);
    let run = Run { last: windows::last_moment(history), faults: &summary.faults, phases: &phases };
    let Selection { shown, more } = Selection::of(findings, &summary.faults, ON_A_PAGE);
    // An unreadable journal must not cost the report. `schism logs` shows the error.
    let events =
        RunEvents::load(directory, history).unwrap_or_else(|_| RunEvents::without_journal(history));
    let view = |(found, number): (&Found<'_>, usize)| anomaly_view(found, number, run, &events);
    let all = summary.operations;
    let page = Page {
        suite: summary.run.suite.clone(),
        seed: summary.run.seed,
        repeat: summary.run.repeat.clone(),
        findings: if summary.sole_command().is_some() { &[] } else { findings },
        scope: Scope::of(summary, findings),
        overview: Overview::new(run, summary, history, &events, &shown),
        stories: stories(history, &events),
        totals: (all.total() > 0).then(|| [all.ok, all.info, all.fail].map(quantity::count)),
        facts: facts(summary),
        configuration: summary.run.configuration.clone(),
        known: summary.known_lines(findings),
        exercised: summary.exercised.as_ref().map(ToString::to_string),
        levels: LevelTable::all(findings),
        anomalies: shown.iter().zip(1..).map(view).collect(),
        diagnostics: Diagnostics::new(directory, history, &events.servers).render()?,
        more_anomalies: wording::more_anomalies(&more, "findings.json"),
        losses: &summary.losses,
        faults: summary.faults.iter().map(fault_view).collect(),
        functions: operation_rows(summary),
        under_faults: fault_rows(summary),
        phases: phase_views(summary, &phases),
        load_notes: load::notes(summary),
        coverage: Coverage::of(&summary.marks),
    };
    page.render().map(|html| crate::text::printable::lines(&html))
}

/// Returns the names and values in the section “Run”.
fn facts(summary: &Summary) -> Vec<(&'static str, String)> {
    let run = &summary.run;
    vec![
        ("Seed", run.seed.to_string()),
        ("Network", run.network_mode.clone()),
        ("Nodes", run.nodes.join(" ")),
        ("Throughput", format!("{} ok/s", quantity::rate(summary.ok_per_second))),
        ("Duration", phrases::lasted(summary)),
        ("Started", run.started.strftime("%Y-%m-%d %H:%M:%S%.3f UTC").to_string()),
    ]
}

fn anomaly_view(
    found: &Found<'_>,
    number: usize,
    run: Run<'_>,
    events: &RunEvents<'_>,
) -> AnomalyView {
    let anomaly = found.anomaly;
    let lanes = Lanes::of(anomaly, events);
    let layout = Layout::of(anomaly);
    let left_out = match layout.left_out {
        0 => String::new(),
        more => format!("{} more, in findings.json.", quantity::counted(more as u64, "operation")),
    };
    let cycle = Cycle::of(anomaly);
    let because = if cycle.is_some() { cycle::conclusion } else { explanation::because };
    let shows_time = lanes.is_none() && cycle.as_ref().is_none_or(Cycle::has_real_time_edge);
    AnomalyView {
        title: wording::anomaly(anomaly),
        headline: headline(anomaly),
        checker: wording::checkers(&found.by),
        because: because(anomaly, run.faults),
        context: events.context_of(anomaly),
        cycle: cycle.as_ref().map(cycle_view),
        has_transactions: cycle.is_some() || layout.rows.iter().any(|row| row.words().is_some()),
        may: layout.rows.iter().any(|row| row.operation.outcome == Outcome::Info),
        never: layout.rows.iter().any(|row| row.operation.outcome == Outcome::Fail),
        diagram: if shows_time { chart::interval_diagram(&layout, run) } else { String::new() },
        lanes,
        quorums: Quorums::of(anomaly, events),
        excerpt: LogExcerpt::of(anomaly, number, events),
        unit: layout.unit(),
        rows: layout.rows.iter().map(cells).collect(),
        left_out,
        line: layout.rows.last().map_or(0, |row| row.operation.line()),
    }
}

/// Returns the cells of a row. A transaction has no-break spaces within its steps, so that it wraps between them.
fn cells(row: &Row<'_>) -> [String; 6] {
    let [name, process, node, operation, began, ended] = row.cells();
    let joined =
        |words: Vec<String>| words.iter().map(|word| word.replace(' ', "\u{a0}")).join(" ");
    [name, process, node, row.words().map_or(operation, joined), began, ended]
}

fn cycle_view(cycle: &Cycle<'_>) -> CycleView {
    let edges = cycle.listed().iter().map(|it| (it.arrow.clone(), it.dependency.because.clone()));
    CycleView {
        ring: chart::cycle_diagram(cycle, Shape::Ring),
        column: chart::cycle_diagram(cycle, Shape::Column),
        edges: edges.collect(),
        left_out: cycle.left_out("findings.json"),
    }
}

fn fault_view(fault: &FaultWindow) -> FaultView {
    let moment = |at: Option<u64>| at.map_or_else(|| "–".to_owned(), quantity::seconds);
    FaultView {
        name: fault.name(),
        kind: fault.kind.clone(),
        class: kind_class(&fault.kind),
        description: wording::description(fault),
        nodes: fault.nodes.join(" "),
        begin: moment(fault.begin),
        end: moment(windows::true_end(fault)),
        evidence: Evidence::of(&fault.evidence),
        took_effect: fault.took_effect,
    }
}

fn phase_views(summary: &Summary, phases: &[Phase]) -> Vec<PhaseView> {
    let view = |(of, phase): (&crate::run::summary::PhaseSummary, &Phase)| PhaseView {
        name: of.name.clone(),
        span: format!("{} – {}", quantity::seconds(phase.begin), quantity::seconds(phase.end)),
        counts: [of.operations.ok, of.operations.info, of.operations.fail].map(quantity::count),
        rate: quantity::rate(of.ok_per_second),
    };
    let mut views: Vec<PhaseView> = summary.phases.iter().zip(phases).map(view).collect();
    // An operation can be due before the first phase is recorded.
    let mut rest = summary.operations;
    for phase in &summary.phases {
        rest.ok = rest.ok.saturating_sub(phase.operations.ok);
        rest.info = rest.info.saturating_sub(phase.operations.info);
        rest.fail = rest.fail.saturating_sub(phase.operations.fail);
    }
    if !views.is_empty() && rest.total() > 0 {
        views.push(PhaseView {
            name: "outside any phase".to_owned(),
            span: String::new(),
            counts: [rest.ok, rest.info, rest.fail].map(quantity::count),
            rate: String::new(),
        });
    }
    views
}
