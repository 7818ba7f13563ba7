//! `schism selftest`: tests the harness itself. Each deliberate ("planted") bug of the bundled store must be detected,
//! and the same suite without the bug (the control run) must be valid.

use std::time::Instant;

use bundled::Bug;
use bundled::selftest::{format_table, run_trials};
use checker::Verdict;
use clap::Args;
use results::batch::Run;
use store_cli::Failure;

use crate::options::final_exit_code;
use crate::options::search::SearchOptions;
use crate::output::{Reporter, print_error, print_text, style};

const EXAMPLES: &str = "\
For each bug and seed, the suite of the bug is run until the expected checker reports a violation.
The same suite without the bug (the control run) is run once, and must be valid. Runs that end as
expected are removed.

Examples:
  schism selftest --seeds 1                  every bug with one seed, in some minutes
  schism selftest ack-one-short --seeds 20

Exit codes: 0 every bug was found and every control run was valid, 1 a bug was missed or a control
run was invalid, 2 a control run was unknown or the time limit was reached, 255 the harness failed.";

/// Arguments of `schism selftest`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("runs", |arg| arg.default_value("runs/selftest")))]
#[command(mut_arg("seeds", |arg| arg.default_value("20")))]
pub(crate) struct SelftestArguments {
    /// Test only these bugs (see `schism bugs`); if omitted, all
    bugs: Vec<Bug>,
    #[command(flatten)]
    search: SearchOptions,
}

pub(crate) fn selftest(arguments: &SelftestArguments) -> Result<u8, Failure> {
    arguments.search.result.with_reporter("selftest", |reporter| test_bugs(arguments, reporter))
}

fn test_bugs(arguments: &SelftestArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    store_cli::require_planted_bugs(/* is_needed */ true)?;
    let start = Instant::now();
    let is_requested = |bug: &Bug| arguments.bugs.is_empty() || arguments.bugs.contains(bug);
    let bugs: Vec<Bug> = Bug::ALL.iter().copied().filter(is_requested).collect();
    let search = arguments.search.start(reporter)?;
    // Each row holds the results of one bug, and becomes one test case in the reports.
    let (rows, result) = run_trials(&search, &bugs, print_error);
    let checked_scope = search.executor.scope(); // What the runs have and have not checked.
    for row in &rows {
        let case = reporter.new_case(/* suite */ "", &row.bug.to_string(), row.verdict());
        let directory = Some(search.runs_dir.clone());
        reporter.add(Run { message: row.summary(), directory, ..case });
    }
    let table = format_table(&rows);
    reporter.add_summary_case(/* suite */ "", &table, &checked_scope);
    print_text(format!("{table}\n{}", checked_scope.text(style())).trim_end())?;
    let verdict = Verdict::worst(rows.iter().map(bundled::selftest::SelftestRow::verdict));
    let location = if verdict == Verdict::Valid || rows.is_empty() {
        String::new()
    } else {
        format!("; unexpected runs are in {}", search.runs_dir.display())
    };
    print_error(&format!("\n{} bugs in {:.0?}{location}", rows.len(), start.elapsed()));
    final_exit_code(verdict, result)
}
