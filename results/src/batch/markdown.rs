//! Renders `report.md` of a batch, for the summary page of a CI job.
//!
//! The conclusion comes first, then the suites, then the failed runs: the first with their witnesses, the others in a
//! line each. Each ends with the command that repeats it.

use super::{FAILURES_BYTES, Report, Run, fitting, left_out};
use crate::report::markdown::{escape, fenced, fenced_as};

/// Largest number of failed runs that are shown with their witnesses, and of those that get a line.
const IN_FULL_MAX: usize = 10;
const IN_BRIEF_MAX: usize = 200;

impl Report {
    /// Renders the content of `report.md`.
    pub fn markdown(&self) -> String {
        let mut blocks =
            vec![format!("## schism: {}", self.conclusion.word()), escape(&self.numbers())];
        blocks.extend(self.remarks().iter().map(|remark| format!("> {}", escape(remark))));
        if !self.suites.is_empty() {
            let (table, more) = self.table();
            blocks.push(table.markdown().trim_end().to_owned());
            blocks.extend(more);
        }
        blocks.extend(self.exercised().iter().map(|line| escape(line)));
        blocks.extend(failure_blocks(&self.failures()));
        blocks.join("\n\n") + "\n"
    }
}

fn failure_blocks(failures: &[&Run]) -> Vec<String> {
    let render = |runs: &[&Run], most: usize, form: fn(&Run) -> String| {
        fitting(&runs[..runs.len().min(most)], FAILURES_BYTES / 2, |run| {
            let text = form(run);
            let bytes = text.len() + 2;
            (text, bytes)
        })
    };
    let mut blocks = render(failures, IN_FULL_MAX, in_full);
    let lines = render(&failures[blocks.len()..], IN_BRIEF_MAX, in_brief);
    let shown = blocks.len() + lines.len();
    if !lines.is_empty() {
        let head = "| run | status | why | repeat with |\n|---|---|---|---|";
        blocks.push(format!(
            "### More runs, without their counterexamples\n\n{head}\n{}",
            lines.join("\n")
        ));
    }
    blocks.extend(left_out(failures.len(), shown, "failed run"));
    blocks
}

fn in_full(run: &Run) -> String {
    let mut blocks = vec![format!("### {}: {}", escape(&run.title()), run.status.word())];
    blocks.push(escape(&run.short_message()));
    if !run.details.is_empty() {
        let details = fenced_as("text", &run.short_details());
        blocks.push(format!("<details><summary>Findings</summary>\n\n{details}\n\n</details>"));
    }
    if let Some(directory) = &run.directory {
        blocks.push(format!("Its files are in {}.", escape(&directory.display().to_string())));
    }
    if let Some(output) = run.output() {
        blocks.push(format!("Its messages are in {}.", escape(&output.display().to_string())));
    }
    blocks.push(format!("Repeat with\n\n{}", fenced(&run.repeat)));
    blocks.join("\n\n")
}

fn in_brief(run: &Run) -> String {
    let [title, why, repeat] =
        [&run.title(), &run.short_message(), &run.repeat].map(|it| escape(it));
    format!("| {title} | {} | {why} | <code>{repeat}</code> |", run.status.word())
}
