//! `schism crash-points` from a recording: the program under test (the *subject*) runs once while its file operations
//! are recorded. Worker processes then check that it recovers from each set of files that a crash could have left.

use anyhow::Result;
use batch::executor::{Cancelled, Executor};
use checker::Verdict;
use crash::{Monitor, Options, Search, SubjectSpec};
use search::crash_points::server;
use store_cli::Failure;

use super::CrashPointsArguments;
use crate::options::crash_sandbox::classify_error;
use crate::output::{
    Reporter, command_line, exit_code, print_error, print_with_report_path, style,
};

/// Searches with each seed, and returns the exit code. Returns `None` if the subject restarts on its own files but not
/// on a copy of them, which this search needs. The caller must then test it by really killing it (*live runs*).
pub(super) fn search(
    arguments: &CrashPointsArguments,
    executor: &Executor,
    options: Options,
    reporter: &mut Reporter,
    subject_for_seed: &dyn Fn(u64) -> Result<SubjectSpec>,
) -> Result<Option<u8>, Failure> {
    let (seeds, output_dir) = (arguments.execution.seeds(), options.directory.clone());
    let seed_count: u32 = seeds.count().try_into().unwrap_or(u32::MAX);
    let time_per_seed = arguments.execution.time_limit.map(|total| total / seed_count);
    let search_seeds = || {
        let search = Search::new(options, executor)?;
        for seed in seeds.iter() {
            let was_stopped = executor.is_stopped(); // After a stop, one more seed records what was left unchecked.
            search.run(&subject_for_seed(seed)?, seed, time_per_seed)?;
            // Stop at the first violation, unless `--snapshot` must compare the findings of all seeds with saved ones.
            if was_stopped || search.has_violation() && !arguments.snapshot.is_given() {
                break;
            }
        }
        search.finish()
    };
    let report = match search_seeds() {
        Err(error) if error.is::<crash::NeedsLiveRuns>() => {
            print_error(&format!("note: {error}"));
            return Ok(None);
        }
        result => result.map_err(classify_error)?, // An error is either wrong usage or a harness failure.
    };
    let unexpected = [report.unlisted()]; // The violations that are not in the suite's `known-failures`.
    // `known` counts the matches of each entry of `known-failures`. `cases` are the test cases for the JUnit report.
    reporter.keep_for_snapshot(&unexpected, report.known().as_ref(), report.is_incomplete());
    report.cases(&command_line()).into_iter().for_each(|case| reporter.add(case));
    let report_path = output_dir.join("report.html");
    print_with_report_path(&format!("\n{}", report.text(style())), &report_path)?;
    match (report.conclusion(), executor.stopped()) {
        (Verdict::Valid | Verdict::Unknown, Some((Cancelled::Signal, _))) => {
            Err(Failure::harness(Cancelled::Signal))
        }
        (verdict, _) => Ok(Some(exit_code(verdict))),
    }
}

/// The entry point of a worker process, which checks crash states for its parent.
pub(crate) fn worker() -> Result<u8, Failure> {
    crash::serve(server::open).map(|()| 0).map_err(classify_error) // `open` prepares the plan's server as the subject.
}
