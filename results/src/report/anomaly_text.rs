//! Renders one anomaly for a terminal: its counterexample as a table, its explanation, and the state of its key.

use std::fmt::Write as _;

use checker::{Anomaly, FaultWindow};

use crate::counterexample::anomalies::Found;
use crate::counterexample::context::KeyContext;
use crate::counterexample::cycle::{self, Cycle, Edge};
use crate::counterexample::explanation;
use crate::counterexample::witness::{Layout, Row};
use crate::text::columns::{align_columns, pad, width};
use crate::text::plain::{Style, fill, replace_control_characters, shorten};
use crate::text::{quantity, wording};

pub(super) const IN_MEMORY: &str = "writing to a string cannot fail";

/// Largest number of columns of a summary or an explanation.
const PARAGRAPH_CHARS: usize = 8_000;

/// Smallest number of columns to which a transaction is wrapped to make room for the bars.
const NARROWEST_TRANSACTION: usize = 24;

pub(super) fn paragraph(text: &str) -> String {
    replace_control_characters(&shorten(text, PARAGRAPH_CHARS))
}

pub(super) fn anomaly_text(
    found: &Found<'_>,
    faults: &[FaultWindow],
    place: &str,
    style: Style,
) -> String {
    let anomaly = found.anomaly;
    let name = style.bold(&replace_control_characters(&wording::anomaly(anomaly)));
    let by =
        style.dim(&format!("by {}", replace_control_characters(&wording::checkers(&found.by))));
    let because = match Cycle::of(anomaly) {
        Some(cycle) => edges_text(&cycle, &cycle::conclusion(anomaly, faults), place, style),
        None => style.wrap("  ", &paragraph(&explanation::because(anomaly, faults))),
    };
    format!("{name}, {by}\n\n{}{because}", witness_text(anomaly, place, style))
}

pub(super) fn context_text(context: &KeyContext, style: Style) -> String {
    let mut text = "\n".to_owned();
    if let Some(table) = context.table() {
        writeln!(text, "  {}\n", style.bold(&context.heading())).expect(IN_MEMORY);
        for line in table.text().lines() {
            writeln!(text, "  {line}").expect(IN_MEMORY);
        }
        text.push('\n');
    }
    text + &style.wrap("  ", &paragraph(&context.explanation()))
}

/// Renders a line for each edge of a cycle, and then `conclusion`.
fn edges_text(cycle: &Cycle<'_>, conclusion: &str, place: &str, style: Style) -> String {
    let mut text = style.wrap("  ", cycle::INTRODUCTION);
    let widest = cycle.listed().iter().map(|edge| width(&edge.arrow)).max().unwrap_or(0);
    for Edge { arrow, dependency, .. } in cycle.listed() {
        let because = paragraph(&dependency.because);
        let line = style.wrap(&format!("    {}  ", pad(arrow, widest)), &because);
        text.push_str(&line.replacen(arrow, &style.bold(arrow), 1));
    }
    text.extend(cycle.left_out(place).map(|more| style.wrap("    ", &more)));
    if !conclusion.is_empty() {
        text.push('\n');
        text.push_str(&style.wrap("  ", &paragraph(conclusion)));
    }
    text
}

/// Renders the witness as a table followed by an empty line. Returns an empty text if there is no witness.
fn witness_text(anomaly: &Anomaly, place: &str, style: Style) -> String {
    if anomaly.witness.is_empty() {
        return String::new();
    }
    let layout = Layout::of(anomaly);
    let [began, ended] = ["began", "ended"].map(|event| format!("{event}, {}", layout.unit()));
    let heads = ["", "process", "node", "operation", &began, &ended, "real time"];
    let mut rows = vec![heads.map(str::to_owned)];
    for row in &layout.rows {
        let [name, process, node, operation, began, ended] =
            row.cells().map(|cell| replace_control_characters(&cell));
        rows.push([name, process, node, operation, began, ended, row.bar(layout.ranks)]);
    }
    if layout.rows.iter().any(|row| row.words().is_some()) {
        rows = with_wrapped_transactions(rows, &layout, style.columns());
    }
    let mut text = align_columns("  ", &rows, 0..0);
    if layout.left_out > 0 {
        let more = quantity::counted(layout.left_out as u64, "operation");
        writeln!(text, "  … and {more} more, in {place}").expect(IN_MEMORY);
    }
    text.push('\n');
    text
}

/// Continues long transactions in further rows, so that the table fits `columns`. If the bars leave too little room
/// for that, they are dropped: the times say the same. `rows` are the head and a row for each row of `layout`.
fn with_wrapped_transactions(
    mut rows: Vec<[String; 7]>,
    layout: &Layout<'_>,
    columns: usize,
) -> Vec<[String; 7]> {
    const OPERATION: usize = 3;
    const BAR: usize = 6;
    let widest = |column: usize| rows.iter().map(|row| width(&row[column])).max().unwrap_or(0);
    let others: usize = (0..BAR).filter(|it| *it != OPERATION).map(|it| widest(it) + 2).sum();
    let mut room = columns.saturating_sub(2 + others);
    let words = layout.rows.iter().filter_map(Row::words).flatten();
    let longest_word = words.map(|word| width(&word)).max().unwrap_or(0);
    let needed = widest(OPERATION).min(NARROWEST_TRANSACTION).max(longest_word);
    match room.checked_sub(widest(BAR) + 2) {
        Some(rest) if rest >= needed => room = rest,
        _ => rows.iter_mut().for_each(|row| row[BAR].clear()),
    }
    let mut wrapped = vec![rows.remove(0)];
    for (mut cells, row) in rows.into_iter().zip(&layout.rows) {
        let lines = row.words().map_or_else(|| vec![cells[OPERATION].clone()], |it| fill(it, room));
        for line in lines {
            cells[OPERATION] = replace_control_characters(&line);
            wrapped.push(std::mem::take(&mut cells));
        }
    }
    wrapped
}
