//! Reports results to GitHub Actions, if this process runs there: annotations, and the job summary.
//!
//! Annotations go to standard error, which GitHub also reads, so that standard output is the same as outside CI. If
//! runs execute in child processes, only the parent reports. A failure to report never changes the exit code.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use batch::executor::is_child;
use plan::suite::{EmbeddedSuite, SuiteError};
use results::batch::{Report, Run};
use results::{Annotation, Severity};
use run::progress::status_line;
use store_cli::Failure;

use super::console::print_error;
use super::failure::failure_text;

/// GitHub drops a step's whole summary if it is larger than this.
const SUMMARY_BYTES_MAX: u64 = 1024 * 1024;

fn is_active() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true") && !is_child()
}

pub(crate) fn publish_result(report: &Report) {
    if is_active() {
        annotate(report.annotations());
        add_to_summary(&report.markdown(), &report.headline());
    }
}

/// Reports a command with a single run. The job summary gets that run's detailed `markdown` instead of a table.
pub(crate) fn publish_run(report: &Report, markdown: &str) {
    if is_active() {
        let failed = report.runs.iter().filter(|run| !run.status.is_success());
        let caveats = report.scope_annotations(); // What was not checked, and which known failures occurred.
        annotate(failed.map(Run::annotation).chain(caveats));
        add_to_summary(markdown, &report.headline());
    }
}

fn annotate(annotations: impl IntoIterator<Item = Annotation>) {
    for annotation in annotations {
        status_line::print_above(&secrets::mask(&annotation.to_string()));
    }
}

/// Reports an error that ends a command. An error in a suite is annotated at its line.
pub(crate) fn publish_failure(failure: &Failure) {
    if !is_active() {
        return;
    }
    let mut annotation =
        Annotation::new(Severity::Error, "schism", &secrets::mask(&failure_text(failure)));
    if let Some(error) = failure.error.downcast_ref::<SuiteError>() {
        (annotation.file, annotation.line) = (suite_path_in_repo(error.file()), error.line());
    }
    status_line::print_above(&annotation.to_string());
    add_to_summary(&annotation.markdown(), "schism failed.");
}

/// Returns the path of the suite file `source` relative to the repository's root, as annotations need it. Returns
/// `None` for a suite that is built into the binary, and for a file outside the repository.
pub(crate) fn suite_path_in_repo(source: &str) -> Option<String> {
    if EmbeddedSuite::named(source).is_some() || !Path::new(source).is_file() {
        return None;
    }
    let Some(root) = std::env::var_os("GITHUB_WORKSPACE") else { return Some(source.to_owned()) };
    let (root, file) = (fs::canonicalize(root).ok()?, fs::canonicalize(source).ok()?);
    Some(file.strip_prefix(root).ok()?.to_string_lossy().into_owned())
}

/// Appends `report` to the job summary, or only `headline` if earlier commands of the step have left too little room.
fn add_to_summary(report: &str, headline: &str) {
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty()) else {
        return;
    };
    let full_and_short = [
        format!("\n{}", secrets::mask(report)),
        format!("\n{headline} The report is left out for lack of room.\n"),
    ];
    if let Err(error) = append_first_that_fits(Path::new(&path), &full_and_short) {
        let path = path.display();
        print_error(&format!("warning: failed to write the job summary {path}: {error}"));
    }
}

fn append_first_that_fits(path: &Path, texts: &[String]) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    // Other commands may append concurrently. If locking fails, the size check is only approximate.
    let _ = file.lock();
    let room = SUMMARY_BYTES_MAX.saturating_sub(file.metadata()?.len());
    let text = texts.iter().find(|text| text.len() as u64 <= room);
    file.write_all(text.ok_or_else(|| io::Error::other("it is full"))?.as_bytes())
}
