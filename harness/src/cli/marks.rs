//! `schism marks`: adds up the coverage marks of all runs below a directory.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use clap::Args;
use results::marks::Coverage;
use results::{RunDirectory, Summary};

use super::{Failure, print_error, say};
use crate::trials::explore::State;
use crate::trials::read;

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

/// Prints each mark with the runs that reached it, the rarest first.
pub(crate) fn marks(arguments: &MarksArguments) -> Result<u8, Failure> {
    let mut coverage = Coverage::default();
    add(&arguments.directory, &mut coverage).map_err(Failure::usage)?;
    if coverage.marks.is_empty() {
        return Err(Failure::usage(anyhow!(
            "no run in {} has marks",
            arguments.directory.display()
        )));
    }
    say(&coverage.text()).map(|()| 0)
}

fn add(directory: &Path, coverage: &mut Coverage) -> Result<()> {
    let summary = RunDirectory::open(directory)?.summary();
    if directory.join(State::FILE).is_file() {
        coverage.merge(State::load(directory)?.results.coverage);
    } else if summary.is_file() {
        coverage.merge(Coverage::of(&read::<Summary>(&summary)?.marks));
    } else {
        let entries = directory
            .read_dir()
            .with_context(|| format!("failed to read {}", directory.display()))?;
        // Links such as `latest` would count a run twice.
        for entry in entries.flatten().filter(|it| it.file_type().is_ok_and(|kind| kind.is_dir())) {
            if let Err(error) = add(&entry.path(), coverage) {
                print_error(&format!("skipped: {error:#}"));
            }
        }
    }
    Ok(())
}
