//! Renders `report.md` of a batch, for the summary page of a CI job.
//!
//! The conclusion comes first, then the suites and their scope, then each distinct failure: the first with their
//! counterexamples, the others in a line each. Each ends with the command that repeats it.

use itertools::Itertools as _;

use super::groups::Group;
use super::{FAILURES_BYTES, Report, Run, abridged_scope, fitting, left_out, sized};
use crate::report::markdown::{fenced, fenced_as};
use crate::text::markdown::escape;

/// Largest number of failures that are shown with their counterexamples, and of those that get a line.
const IN_FULL_MAX: usize = 10;
const IN_BRIEF_MAX: usize = 200;
/// Size of the details of successful cases, such as the table of a benchmark.
const SUCCESSES_BYTES: usize = 50_000;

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
        let scope = self.scope_lines();
        for lines in [scope.checked, scope.waived, scope.not_checked, scope.known] {
            let list =
                abridged_scope(&lines).iter().map(|it| format!("- {}", escape(it))).join("\n");
            blocks.extend(Some(list).filter(|it| !it.is_empty()));
        }
        blocks.extend(failure_blocks(&self.groups()));
        let has_figures = |run: &&Run| run.status.is_success() && !run.details.is_empty();
        let successes = self.runs.iter().filter(has_figures).collect_vec();
        let figures = fitting(&successes, SUCCESSES_BYTES, |run| {
            sized(format!("### {}\n\n{}", escape(&run.title()), folded_details("Output", run)))
        });
        let more = left_out(successes.len(), figures.len(), "table");
        blocks.extend(figures.into_iter().chain(more));
        blocks.join("\n\n") + "\n"
    }
}

fn folded_details(label: &str, run: &Run) -> String {
    let details = fenced_as("text", run.short_details().trim_end());
    format!("<details><summary>{label}</summary>\n\n{details}\n\n</details>")
}

fn failure_blocks(failures: &[Group<'_>]) -> Vec<String> {
    let render = |groups: &[Group<'_>], most: usize, form: fn(&Group<'_>) -> String| {
        fitting(&groups[..groups.len().min(most)], FAILURES_BYTES / 2, |it| sized(form(it)))
    };
    let mut blocks = render(failures, IN_FULL_MAX, in_full);
    let lines = render(&failures[blocks.len()..], IN_BRIEF_MAX, in_brief);
    let shown = blocks.len() + lines.len();
    if !lines.is_empty() {
        let head = "| run | status | why | repeat with |\n|---|---|---|---|";
        blocks.push(format!(
            "### More failures, without their counterexamples\n\n{head}\n{}",
            lines.join("\n")
        ));
    }
    blocks.extend(left_out(failures.len(), shown, "failure"));
    blocks
}

fn in_full(group: &Group<'_>) -> String {
    let run = group.first;
    let mut blocks = vec![format!("### {}: {}", escape(&run.title()), run.status.word())];
    blocks.push(escape(&run.short_message()));
    blocks.extend(group.recurrence().map(|it| escape(&it)));
    if !run.details.is_empty() {
        blocks.push(folded_details("Findings", run));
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

fn in_brief(group: &Group<'_>) -> String {
    let run = group.first;
    let why = [run.short_message()].into_iter().chain(group.recurrence()).join(" ");
    let [title, why, repeat] = [&run.title(), &why, &run.repeat].map(|it| escape(it));
    format!("| {title} | {} | {why} | <code>{repeat}</code> |", run.status.word())
}
