//! The overview's panel of faults: a lane for each node, with a bar for each fault that affected it.

use checker::FaultWindow;

use super::frame::{Bar, Panel, Run, Strip, tooltip};
use crate::events::{Span, Track};
use crate::faults::evidence::Evidence;
use crate::faults::kind_class;
use crate::text::wording;

/// Draws a lane for each of `nodes`, and for each other node that a fault names. Of `spans`, it shows who led.
pub(super) fn panel(nodes: &[String], spans: &[Span], run: Run<'_>) -> Panel {
    let mut strips: Vec<Strip> = Vec::new();
    for node in nodes.iter().chain(run.faults.iter().flat_map(|fault| &fault.nodes)) {
        if strips.iter().all(|strip| strip.name != *node) {
            let mut rows = fault_rows(node, run);
            rows.extend(leader_row(node, spans, run));
            strips.push(Strip { name: node.clone(), rows, ..Strip::default() });
        }
    }
    if strips.iter().all(|strip| strip.rows.is_empty()) {
        strips.clear();
    }
    let mut legend = Vec::new();
    for fault in run.faults.iter().filter(|it| run.period_of(it).is_some()) {
        let suffix = if fault.took_effect { "" } else { " without evidence" };
        let entry = (class_of(fault), format!("{}{suffix}", fault.kind));
        if !legend.contains(&entry) {
            legend.push(entry);
        }
    }
    if spans.iter().any(|span| span.track == Track::Leader) {
        legend.push(("stroke leader".to_owned(), "leader".to_owned()));
    }
    let note = wording::faults(run.faults);
    Panel { class: "nodes", title: "Faults".to_owned(), note, legend, strips }
}

/// Puts each fault of `node` into the first row with room. A fault that names no nodes affects all.
fn fault_rows(node: &String, run: Run<'_>) -> Vec<Vec<Bar>> {
    let mut rows: Vec<Vec<Bar>> = Vec::new();
    for fault in run.faults.iter().filter(|it| it.nodes.is_empty() || it.nodes.contains(node)) {
        let Some((begin, end)) = run.period_of(fault) else { continue };
        let Evidence { head, parts } = Evidence::of(&fault.evidence);
        let label =
            format!("{} {}", wording::fault_title(fault), fault.description.replace(' ', "\u{a0}"));
        let tooltip = tooltip((begin, end), &format!("fault {label}\n{head}\n{parts}"));
        let bar = Bar { begin, end, class: class_of(fault), label, tooltip };
        match rows.iter_mut().find(|row| row.last().is_some_and(|last| last.end <= begin)) {
            Some(row) => row.push(bar),
            None => rows.push(vec![bar]),
        }
    }
    rows
}

fn leader_row(node: &str, spans: &[Span], run: Run<'_>) -> Option<Vec<Bar>> {
    let mut row = Vec::new();
    for span in spans.iter().filter(|it| it.track == Track::Leader && it.node == node) {
        let [begin, end] =
            [span.window.from, span.window.to].map(|it| it.max(0).cast_unsigned().min(run.last));
        let tooltip = tooltip((begin, end), "reports that it is the leader");
        row.push(Bar { begin, end, class: "leader".to_owned(), label: String::new(), tooltip });
    }
    (!row.is_empty()).then_some(row)
}

fn class_of(fault: &FaultWindow) -> String {
    format!(
        "fault {}{}",
        kind_class(&fault.kind),
        if fault.took_effect { "" } else { " ineffective" }
    )
}
