//! Keeps secrets such as passwords out of a `--results` directory, which CI usually uploads as an artifact.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use results::artifact;
use store_cli::Failure;

use super::console::print_error;

/// Masks secrets in the logs in `results`. Unless `include_secrets` is set, other files with secrets are moved to a
/// private directory. That is normally below `runs`, the local directory for runs, which CI does not upload.
pub(crate) fn withhold_secrets(
    results: &Path,
    runs: &Path,
    include_secrets: bool,
) -> Result<(), Failure> {
    let protect = || -> Result<()> {
        let private = private_directory(results, runs)?;
        let withheld = artifact::withhold(results, (!include_secrets).then_some(&private))?;
        for item in &withheld {
            print_error(&format!("note: {item}"));
        }
        if !withheld.is_empty() {
            print_error(&format!(
                "note: the complete runs are in {}; --include-secrets leaves them in the results",
                private.display()
            ));
        }
        Ok(())
    };
    protect()
        .with_context(|| format!("failed to withhold secrets from {}", results.display()))
        .map_err(Failure::harness)
}

/// Returns a new path for the files with secrets, outside `results` so that they are not uploaded.
fn private_directory(results: &Path, runs: &Path) -> Result<PathBuf> {
    let results = fs::canonicalize(results)?;
    let is_uploaded =
        fs::canonicalize(runs).or_else(|_| std::path::absolute(runs))?.starts_with(&results);
    let parent =
        if is_uploaded { results.with_added_extension("withheld") } else { runs.join("withheld") };
    // The name has nanoseconds to be unique. A process id would not do, because ids repeat across PID namespaces.
    Ok(parent.join(jiff::Timestamp::now().strftime("%Y%m%dT%H%M%S%.9fZ").to_string()))
}
