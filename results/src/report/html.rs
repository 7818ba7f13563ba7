//! Renders `report.html`: a single file without scripts or external resources.
//!
//! The template in `templates/` is compiled into the program, and escapes all values. This file prepares these values
//! as text. Only the charts are inserted without escaping: they are SVG, and `chart::svg` has escaped their texts.

use std::collections::BTreeMap;

use askama::Template;
use checker::{FaultWindow, Finding, History, Outcome, Verdict};
use itertools::Itertools as _;

use crate::RunDirectory;
use crate::chart::{self, Run, Shape, kind_class};
use crate::counterexample::anomalies::{Found, ON_A_PAGE, Selection};
use crate::counterexample::cycle::{self, Cycle};
use crate::counterexample::lanes::Lanes;
use crate::counterexample::levels::LevelTable;
use crate::counterexample::witness::{Layout, Row};
use crate::events::RunEvents;
use crate::marks::Coverage;
use crate::report::diagnostics::Diagnostics;
use crate::report::evidence::Evidence;
use crate::report::operation_row::{OperationRow, fault_rows, operation_rows};
use crate::run::series::Series;
use crate::run::summary::Summary;
use crate::run::windows::Phase;
use crate::run::{load, windows};
use crate::text::display_name;
use crate::text::{quantity, wording};

#[derive(Template)]
#[template(path = "report.html")]
struct Page {
    suite: String,
    seed: u64,
    repeat: String,
    verdict: Word,
    meaning: String,
    facts: Vec<(&'static str, String)>,
    configuration: BTreeMap<String, String>,
    findings: Vec<FindingView>,
    not_checked: Vec<String>,
    known: Vec<String>,
    exercised: Option<String>,
    levels: Vec<LevelTable>,
    anomalies: Vec<AnomalyView>,
    more_anomalies: String,
    diagnostics: String,
    kinds: Vec<(&'static str, String)>,
    faults: Vec<FaultView>,
    toothless: bool,
    fault_timeline: String,
    charts: Vec<WorkloadCharts>,
    functions: Vec<OperationRow>,
    under_faults: Vec<OperationRow>,
    phases: Vec<PhaseView>,
    load_notes: Vec<String>,
    coverage: Coverage,
}

impl Page {
    /// Whether the page needs the style sheet for transactions.
    fn has_transactions(&self) -> bool {
        !self.levels.is_empty() || self.anomalies.iter().any(|it| it.has_transactions)
    }
}

/// The charts of one workload. Pooled charts would hide how keyspaces differ.
struct WorkloadCharts {
    name: String,
    bucket: String,
    throughput: String,
    latency: String,
}

/// A verdict, with the CSS class for its colour.
struct Word {
    word: &'static str,
    class: &'static str,
}

struct FindingView {
    verdict: Word,
    checker: String,
    summary: String,
}

struct AnomalyView {
    title: String,
    checker: String,
    because: String,
    cycle: Option<CycleView>,
    has_transactions: bool,
    lanes: Option<Lanes>,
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
    number: u64,
    kind: String,
    class: &'static str,
    description: String,
    nodes: String,
    begin: String,
    end: String,
    evidence: Evidence,
    bit: bool,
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
    let view = |(found, number): (&Found<'_>, usize)| {
        anomaly_view(found, run, Lanes::of(found.anomaly, number, &events))
    };
    let page = Page {
        suite: summary.run.suite.clone(),
        seed: summary.run.seed,
        repeat: summary.run.repeat.clone(),
        verdict: word(summary.verdict),
        meaning: wording::meaning_of_run(summary, findings),
        facts: facts(summary),
        configuration: summary.run.configuration.clone(),
        toothless: summary.faults.iter().any(|fault| !fault.bit),
        findings: findings.iter().map(finding_view).collect(),
        not_checked: summary.not_checked.clone(),
        known: summary.known_lines(findings),
        exercised: summary.exercised.as_ref().map(ToString::to_string),
        levels: LevelTable::all(findings),
        anomalies: shown.iter().zip(1..).map(view).collect(),
        diagnostics: Diagnostics::new(directory, history, &events.servers).render()?,
        more_anomalies: wording::more_anomalies(&more, "findings.json"),
        kinds: kinds(&summary.faults),
        faults: summary.faults.iter().map(fault_view).collect(),
        fault_timeline: chart::fault_timeline(&summary.run.nodes, run),
        charts: summary.workloads.keys().map(|name| charts(history, name, run)).collect(),
        functions: operation_rows(summary),
        under_faults: fault_rows(summary),
        phases: phase_views(summary, &phases),
        load_notes: load::notes(summary),
        coverage: Coverage::of(&summary.marks),
    };
    page.render().map(|html| crate::text::printable::lines(&html))
}

fn charts(history: &History, workload: &str, run: Run<'_>) -> WorkloadCharts {
    let series = Series::of(history, workload);
    WorkloadCharts {
        name: workload.to_owned(),
        bucket: series.width_in_words(),
        throughput: chart::throughput_over_time(&series, run),
        latency: chart::latency_over_time(&series, run),
    }
}

fn word(verdict: Verdict) -> Word {
    let class = match verdict {
        Verdict::Valid => "valid",
        Verdict::Unknown => "unknown",
        Verdict::Invalid => "invalid",
    };
    Word { word: wording::verdict(verdict), class }
}

/// Returns the names and values in the head of the page.
fn facts(summary: &Summary) -> Vec<(&'static str, String)> {
    let run = &summary.run;
    vec![
        ("Seed", run.seed.to_string()),
        ("Network", run.tier.clone()),
        ("Nodes", run.nodes.join(" ")),
        ("Faults", wording::faults(&summary.faults)),
        ("Operations", quantity::count(summary.operations.total())),
        ("Throughput", format!("{} ok/s", quantity::rate(summary.ok_per_second))),
        ("Duration", wording::lasted(summary)),
        ("Started", run.started.strftime("%Y-%m-%d %H:%M:%S%.3f UTC").to_string()),
    ]
}

fn finding_view(finding: &Finding) -> FindingView {
    FindingView {
        verdict: word(finding.verdict),
        checker: wording::checker(finding),
        summary: wording::summary(finding),
    }
}

fn anomaly_view(found: &Found<'_>, run: Run<'_>, lanes: Option<Lanes>) -> AnomalyView {
    let anomaly = found.anomaly;
    let layout = Layout::of(anomaly);
    let left_out = match layout.left_out {
        0 => String::new(),
        more => format!("{} more, in findings.json.", quantity::counted(more as u64, "operation")),
    };
    let cycle = Cycle::of(anomaly);
    let because = if cycle.is_some() { cycle::conclusion } else { wording::because };
    let shows_time = lanes.is_none() && cycle.as_ref().is_none_or(Cycle::has_real_time_edge);
    AnomalyView {
        title: wording::anomaly(anomaly),
        checker: wording::checkers(&found.by),
        because: because(anomaly, run.faults),
        cycle: cycle.as_ref().map(cycle_view),
        has_transactions: cycle.is_some() || layout.rows.iter().any(|row| row.words().is_some()),
        may: layout.rows.iter().any(|row| row.operation.outcome == Outcome::Info),
        never: layout.rows.iter().any(|row| row.operation.outcome == Outcome::Fail),
        diagram: if shows_time { chart::interval_diagram(&layout, run) } else { String::new() },
        lanes,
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

/// Returns the kinds of faults in the run, each with the CSS class for its colour.
fn kinds(faults: &[FaultWindow]) -> Vec<(&'static str, String)> {
    let mut kinds: Vec<_> = faults
        .iter()
        .map(|fault| (kind_class(&fault.kind), display_name::fault(&fault.kind).to_owned()))
        .collect();
    kinds.sort();
    kinds.dedup();
    kinds
}

fn fault_view(fault: &FaultWindow) -> FaultView {
    let moment = |at: Option<u64>| at.map_or_else(|| "–".to_owned(), quantity::seconds);
    FaultView {
        number: fault.fault,
        kind: display_name::fault(&fault.kind).to_owned(),
        class: kind_class(&fault.kind),
        description: wording::description(fault),
        nodes: fault.nodes.join(" "),
        begin: moment(fault.begin),
        end: moment(windows::true_end(fault)),
        evidence: Evidence::of(&fault.evidence),
        bit: fault.bit,
    }
}

fn phase_views(summary: &Summary, phases: &[Phase]) -> Vec<PhaseView> {
    let view = |(of, phase): (&crate::run::summary::PhaseSummary, &Phase)| PhaseView {
        name: of.name.clone(),
        span: format!("{} – {}", quantity::seconds(phase.begin), quantity::seconds(phase.end)),
        counts: [of.operations.ok, of.operations.info, of.operations.fail].map(quantity::count),
        rate: quantity::rate(of.ok_per_second),
    };
    summary.phases.iter().zip(phases).map(view).collect()
}
