//! Renders `BUG.md`, a short report to paste into an issue.

use checker::Finding;

use super::RECORDED;
use crate::Summary;
use crate::counterexample::anomalies::Selection;
use crate::events::RunEvents;
use crate::report::markdown::{anomaly_section, fenced, fenced_as};
use crate::run::phrases;
use crate::text::markdown::escape;
use crate::text::{printable, quantity, wording};

const EVENTS_MAX: usize = 30;

/// `plan` is the file name and the text of the plan to replay.
pub(super) fn render(
    summary: &Summary,
    findings: &[Finding],
    events: &RunEvents<'_>,
    plan: &(&str, String),
    requirements: &[String],
) -> String {
    let run = &summary.run;
    let (nodes, faults) =
        (quantity::counted(run.nodes.len() as u64, "node"), wording::faults(&summary.faults));
    let mut parts = vec![
        format!("## {}: {}", escape(&run.suite), wording::verdict(summary.verdict)),
        escape(&format!(
            "{} The run had {nodes} and {faults}.",
            phrases::meaning_of_run(summary, findings)
        )),
    ];
    parts.extend(events.servers.iter().map(|it| fenced_as("text", it)));
    for found in Selection::of(findings, &summary.faults, 1).shown {
        parts.push(anomaly_section(&found, summary).trim().to_owned());
        let Some(window) = events.window_of(found.anomaly) else { continue };
        let excerpt = events.excerpt(found.anomaly, window, EVENTS_MAX).events;
        let lines: Vec<_> =
            excerpt.iter().map(|it| printable::one_line(&it.to_string(), 240)).collect();
        parts.push(format!("### Events\n\nTimes are seconds since {}.", run.started));
        parts.push(fenced_as("text", &lines.join("\n")));
    }
    let (name, text) = plan;
    let version = env!("CARGO_PKG_VERSION");
    parts.push(format!("### To reproduce\n\nInstall schism {version}, the server and the client's driver on Linux. Then, in this directory:"));
    parts.push(fenced(&format!("schism replay {name} --times 6")));
    parts.extend(text.lines().map_while(|line| line.strip_prefix("# ")).map(escape));
    parts.extend(requirements.iter().map(|it| format!("It needs {}.", escape(it))));
    parts.push(format!("The full report is `{RECORDED}/report.html`, and `schism logs {RECORDED}` prints all logs.\n"));
    parts.join("\n\n")
}

pub(super) fn render_crash(suite: &str, cause: &str, requirements: &[String]) -> String {
    let version = env!("CARGO_PKG_VERSION");
    let mut parts = vec![
        format!("## {}: Invalid", escape(suite)),
        "The program fails on the files that a crash or a disk fault has left.".to_owned(),
        fenced_as("text", &printable::for_log(cause, false)),
        format!(
            "### To reproduce\n\nInstall schism {version} and the programs that the test calls on Linux. Then, in this directory:"
        ),
        fenced(&format!("schism replay {RECORDED}")),
    ];
    parts.extend(requirements.iter().map(|it| format!("It needs {}.", escape(it))));
    parts.push(format!(
        "This checks a copy of the files in `{RECORDED}/data` against `{RECORDED}/acknowledged`.\n"
    ));
    parts.join("\n\n")
}
