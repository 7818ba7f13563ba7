//! Shows a single run on the terminal: its header, its messages and its verdict.

use checker::Finding;
use plan::Plan;
use results::{RunDirectory, Summary};
use run::pipeline::RunObserver;
use run::progress::status_line;
use store_cli::Failure;

use super::console::{print_error, print_text, style};

pub(crate) struct Terminal;

impl RunObserver for Terminal {
    fn message(&self, line: &str) {
        print_error(line);
    }
}

pub(crate) fn print_run_header(plan: &Plan, directory: &RunDirectory, repro_command: &str) {
    print_error(&format!("suite   {}: {}", plan.suite.suite, plan.summary()));
    print_error(&format!("seed    {}", plan.seed));
    print_error(&format!("repeat  {repro_command}"));
    print_error(&format!("plan    {}", directory.plan().display()));
}

pub(crate) fn print_verdict(
    summary: &Summary,
    findings: &[Finding],
    directory: &RunDirectory,
    is_verbose: bool,
) -> Result<(), Failure> {
    status_line::clear();
    let render = if is_verbose { results::verdict_text } else { results::brief_verdict_text };
    print_text(&render(summary, findings, &directory.report_html(), style()))
}
