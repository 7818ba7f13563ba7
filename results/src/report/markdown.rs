//! Renders `report.md`, for the summary page of a CI job or an issue.
//!
//! The verdict comes first, long tables are collapsed. GitHub, GitLab and Forgejo render it alike. All text from a run
//! is escaped, so that a key named `|` or `<script>` is shown as such.

use std::fmt::Write as _;

use checker::{Anomaly, FaultWindow, Finding};

use crate::counterexample::anomalies::{Found, ON_A_PAGE, Selection};
use crate::counterexample::context::KeyContext;
use crate::counterexample::cycle::{self, Cycle};
use crate::counterexample::explanation;
use crate::counterexample::headline::headline;
use crate::counterexample::levels::{self, LevelTable};
use crate::counterexample::witness::Layout;
use crate::faults::evidence::Evidence;
use crate::faults::windows;
use crate::report::operation_row::{OperationRow, fault_rows, operation_rows};
use crate::report::scope::Scope;
use crate::run::load;
use crate::run::summary::Summary;
use crate::text::markdown::escape;
use crate::text::{printable, quantity, wording};

const IN_MEMORY: &str = "writing to a string cannot fail";

/// Renders the content of `report.md`.
pub fn markdown(summary: &Summary, findings: &[Finding]) -> String {
    let mut text = String::new();
    let run = &summary.run;
    let scope = Scope::of(summary, findings);
    let word = scope.verdict;
    let meaning = escape(&scope.meaning);
    writeln!(text, "## {}: {word}\n\n{meaning}\n", escape(&run.suite)).expect(IN_MEMORY);
    text.extend(summary.known_lines(findings).iter().map(|line| escape(line) + "\n\n"));
    text.push_str(&head(summary, &scope));
    if !scope.properties.is_empty() {
        write!(text, "\n{}", findings_table(&scope.properties)).expect(IN_MEMORY);
    }
    if !scope.gaps.is_empty() {
        text.push_str("\n### Not checked\n\n");
        text.extend(scope.gaps.iter().map(|entry| format!("- {}\n", escape(entry))));
    }
    let not_attempted = escape(&scope.not_attempted.join("; "));
    writeln!(text, "\nOutside this run: {not_attempted}.").expect(IN_MEMORY);
    text.extend(LevelTable::all(findings).iter().map(levels_section));
    let Selection { shown, more } = Selection::of(findings, &summary.faults, ON_A_PAGE);
    for found in &shown {
        text.push_str(&anomaly_section(found, summary));
    }
    if !more.is_empty() {
        let more = escape(&wording::more_anomalies(&more, "findings.json"));
        writeln!(text, "\n{more}").expect(IN_MEMORY);
    }
    if let Some(table) = summary.losses.table() {
        write!(text, "\n### {}\n\n{}", summary.losses.heading(), table.markdown())
            .expect(IN_MEMORY);
    }
    if !scope.supporting.is_empty() {
        text.push_str(&folded("Self-checks and measurements", &findings_table(&scope.supporting)));
    }
    text.push_str(&folded("Faults", &faults(&summary.faults)));
    text.push_str(&folded("Latencies", &latencies(summary)));
    writeln!(text, "\nRepeat with\n\n{}", fenced(&run.repeat)).expect(IN_MEMORY);
    text
}

fn findings_table(findings: &[&Finding]) -> String {
    let mut text = "| verdict | checker | what was checked |\n|---|---|---|\n".to_owned();
    for finding in findings {
        let checker = escape(&wording::checker(finding));
        let word = wording::verdict(finding.verdict());
        writeln!(text, "| **{word}** | {checker} | {} |", escape(&wording::summary(finding)))
            .expect(IN_MEMORY);
    }
    text
}

fn head(summary: &Summary, scope: &Scope<'_>) -> String {
    let run = &summary.run;
    let lines = [
        format!("seed {}", run.seed),
        format!("{} on {}", quantity::counted(run.nodes.len() as u64, "node"), run.network_mode),
        scope.operations.clone(),
        wording::faults(&summary.faults),
    ];
    let exercised = summary.exercised.as_ref().map(|it| format!("Exercised: {it}"));
    lines
        .iter()
        .chain(&exercised)
        .chain(&scope.warning)
        .fold(String::new(), |text, line| text + "- " + &escape(line) + "\n")
}

fn levels_section(table: &LevelTable) -> String {
    let (by, legend, table) = (escape(&table.by), levels::LEGEND, table.markdown(escape));
    format!("\n### Isolation levels\n\nChecked by {by}. {legend}\n\n{table}")
}

pub(crate) fn anomaly_section(found: &Found<'_>, summary: &Summary) -> String {
    let faults = &summary.faults;
    let anomaly = found.anomaly;
    let (name, by) = (escape(&wording::anomaly(anomaly)), escape(&wording::checkers(&found.by)));
    let head = format!("\n### {name}\n\n**{}** Found by {by}.\n", escape(&headline(anomaly)));
    let table = witness_table(anomaly);
    let proof = match Cycle::of(anomaly) {
        Some(cycle) => head + &table + &edge_list(&cycle, &cycle::conclusion(anomaly, faults)),
        None => format!("{head}{table}\n{}\n", escape(&explanation::because(anomaly, faults))),
    };
    proof + &KeyContext::find(&summary.contexts, anomaly).map_or_default(context_section)
}

fn context_section(context: &KeyContext) -> String {
    let table = context
        .table()
        .map(|it| format!("\n#### {}\n\n{}", escape(&context.heading()), it.markdown()));
    format!("{}\n{}\n", table.unwrap_or_default(), escape(&context.explanation()))
}

/// Renders the edges of a cycle as a list after an empty line, and then `conclusion`.
fn edge_list(cycle: &Cycle<'_>, conclusion: &str) -> String {
    let mut text = format!("\n{}\n\n", cycle::INTRODUCTION);
    for edge in cycle.listed() {
        writeln!(text, "- `{}`: {}", edge.arrow, escape(&edge.dependency.because))
            .expect(IN_MEMORY);
    }
    if let Some(more) = cycle.left_out("`findings.json`") {
        writeln!(text, "- {more}").expect(IN_MEMORY);
    }
    if !conclusion.is_empty() {
        writeln!(text, "\n{}", escape(conclusion)).expect(IN_MEMORY);
    }
    text
}

/// Renders the witness as a table after an empty line. Returns an empty text if there is no witness.
fn witness_table(anomaly: &Anomaly) -> String {
    if anomaly.witness.is_empty() {
        return String::new();
    }
    let layout = Layout::of(anomaly);
    let unit = layout.unit();
    let mut text =
        format!("\n| | process | node | operation | began, {unit} | ended, {unit} | real time |\n");
    text.push_str("|---|--:|---|---|--:|--:|---|\n");
    for row in &layout.rows {
        let cells = row.cells().map(|cell| escape(&cell)).join(" | ");
        // Markdown trims ordinary spaces, which would move the bar to the left. Figure spaces (U+2007) stay.
        let bar = row.bar(layout.ranks).replace(' ', "\u{2007}");
        writeln!(text, "| {cells} | `{bar}` |").expect(IN_MEMORY);
    }
    if layout.left_out > 0 {
        let more = quantity::counted(layout.left_out as u64, "operation");
        writeln!(text, "\n{more} more, in `findings.json`.").expect(IN_MEMORY);
    }
    text
}

fn faults(faults: &[FaultWindow]) -> String {
    let mut text = "| # | fault | nodes | begin | end | evidence | took effect |\n".to_owned();
    text.push_str("|--:|---|---|--:|--:|---|---|\n");
    for fault in faults {
        let moment = |at: Option<u64>| at.map_or_else(|| "–".to_owned(), quantity::seconds);
        let cells = [
            escape(&fault.name()),
            escape(&format!("{}: {}", fault.kind, wording::description(fault))),
            escape(&fault.nodes.join(" ")),
            moment(fault.begin),
            moment(windows::true_end(fault)),
            evidence(fault),
            if fault.took_effect { "yes" } else { "**no**" }.to_owned(),
        ];
        writeln!(text, "| {} |", cells.join(" | ")).expect(IN_MEMORY);
    }
    text
}

/// Renders the evidence of a fault: the totals, and the details below them in a smaller font.
fn evidence(fault: &FaultWindow) -> String {
    let Evidence { head, parts } = Evidence::of(&fault.evidence);
    match parts.as_str() {
        "" => escape(&head),
        parts => format!("{}<br><sub>{}</sub>", escape(&head), escape(parts)),
    }
}

fn latencies(summary: &Summary) -> String {
    let mut text = "| operation | ok | info | fail | p50 | p90 | p99 | p99.9 | max |\n".to_owned();
    text.push_str("|---|--:|--:|--:|--:|--:|--:|--:|--:|\n");
    let rows = operation_rows(summary).into_iter().chain(fault_rows(summary));
    for OperationRow { name, counts, quantiles } in rows {
        let cells = [&counts[..], &quantiles].concat().join(" | ");
        writeln!(text, "| {} | {cells} |", escape(&name)).expect(IN_MEMORY);
    }
    for note in load::notes(summary) {
        writeln!(text, "\n{}", escape(&note)).expect(IN_MEMORY);
    }
    text
}

fn folded(title: &str, body: &str) -> String {
    format!("\n<details><summary>{title}</summary>\n\n{body}\n</details>\n")
}

/// Formats a command as a code block.
pub(crate) fn fenced(code: &str) -> String {
    fenced_as("sh", code)
}

/// Formats `code` as a code block that is highlighted as `language`. Its fence is longer than any sequence of backticks
/// in `code`.
pub(crate) fn fenced_as(language: &str, code: &str) -> String {
    let code = printable::lines(code);
    let longest = code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}{language}\n{code}\n{fence}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_stays_a_key() {
        assert_eq!(escape("<script>|*a_b*\n`x`"), r"&lt;script&gt;\|\*a\_b\* \`x\`");
        assert_eq!(fenced("echo ```` x"), "`````sh\necho ```` x\n`````");
    }
}
