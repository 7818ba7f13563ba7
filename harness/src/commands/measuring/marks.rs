//! `schism marks`: sums the coverage marks (counters of notable code paths in a server) of all runs below a directory.

use std::path::{Path, PathBuf};

use anyhow::Result;
use batch::read_json;
use clap::Args;
use results::marks::Coverage;
use results::{RunDirectory, Summary};
use search::explore::ExplorationState;
use store_cli::{Failure, bail_usage};
use walkdir::{DirEntry, WalkDir};

use crate::output::{print_error, print_text};

/// Arguments of `schism marks`
#[derive(Debug, Args)]
#[command(
    after_help = "A coverage mark is a code path in a server that tests should reach, such as the replay of a hint."
)]
pub(crate) struct MarksArguments {
    /// A run, an exploration, or a directory with any number of them
    #[arg(default_value = "runs")]
    directory: PathBuf,
}

/// Prints each mark with the number of runs that reached it, the rarest first.
pub(crate) fn marks(arguments: &MarksArguments) -> Result<u8, Failure> {
    let mut coverage = Coverage::default();
    add_runs_below(&arguments.directory, &mut coverage).map_err(Failure::usage)?;
    if coverage.marks.is_empty() {
        bail_usage!("no run in {} has marks", arguments.directory.display());
    }
    print_text(&coverage.text()).map(|()| /* exit code */ 0)
}

fn add_runs_below(root: &Path, coverage: &mut Coverage) -> Result<()> {
    if add_if_run(root, coverage)? {
        return Ok(());
    }
    let warn_skipped = |error: &anyhow::Error| print_error(&format!("skipped: {error:#}"));
    // Descend only into directories that are not runs themselves. Skip symlinks: `latest` would count a run twice.
    let add_or_descend = |entry: &DirEntry| {
        entry.file_type().is_dir()
            && matches!(add_if_run(entry.path(), coverage).inspect_err(warn_skipped), Ok(false))
    };
    let walk = WalkDir::new(root).min_depth(1).into_iter().filter_entry(add_or_descend);
    walk.filter_map(Result::err).for_each(|error| warn_skipped(&error.into()));
    Ok(())
}

/// Adds the marks in `directory`, if it holds a run or the result of `schism explore`. Returns whether it does.
fn add_if_run(directory: &Path, coverage: &mut Coverage) -> Result<bool> {
    let summary_path = RunDirectory::open(directory)?.summary();
    if directory.join(ExplorationState::FILE).is_file() {
        let state = ExplorationState::load(directory, bundled::explore::draw_suite)?;
        coverage.merge(state.results.coverage);
    } else if summary_path.is_file() {
        coverage.merge(Coverage::of(&read_json::<Summary>(&summary_path)?.marks));
    } else {
        return Ok(false);
    }
    Ok(true)
}
