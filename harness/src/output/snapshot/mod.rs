//! `--snapshot`: golden-file testing. A command passes if its findings (checker results) match the file, even if they
//! include violations. Incomplete findings, as after an error or a signal, are neither compared nor saved.

mod directory;
mod file;

use std::path::{Path, PathBuf};

use batch::executor::signal_count;
use checker::{Ruling, Verdict};
use clap::Args;
use results::batch::{Run, Status};
use store_cli::{Failure, WRONG_USAGE, bail_usage};

pub(crate) use self::directory::SnapshotDirectory;
use self::file::SnapshotFile;
use super::console::{self, print_error};
use super::failure::exit_code;
use super::result::{CollectedFindings, Reporter, SnapshotForm};

const HEADING: &str = "Snapshot";

#[derive(Debug, Default, Args)]
pub(crate) struct SnapshotOptions {
    /// Compare the findings with those in FILE, or in DIR/ (a file per history or run); exit with 1 if they differ
    #[arg(id = "snapshot", long = "snapshot", value_name = "FILE|DIR/", help_heading = HEADING)]
    pub(crate) file: Option<PathBuf>,
    /// Save the current findings as the new snapshot
    #[arg(long, requires = "snapshot", help_heading = HEADING)]
    update_snapshot: bool,
    /// full: with counterexamples (default for histories); outline: only verdict and anomaly kinds (default for runs)
    #[arg(long, value_enum, value_name = "FORM", hide_possible_values = true, requires = "snapshot", help_heading = HEADING)]
    pub(crate) snapshot_form: Option<SnapshotForm>,
}

/// Whether findings come from a saved history, which is deterministic, or from a new run of a cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FindingsOrigin {
    SavedHistory,
    NewRun,
}

struct SnapshotComparison {
    verdict: Verdict, // `Valid` if the snapshot matched or was updated, and otherwise `Invalid`.
    message: String,
    /// The diff between the snapshot and the findings.
    details: String,
    not_checked: Vec<String>,
    /// The inconclusive checks that the user chose to tolerate. Set only after a match, which hides the normal output.
    waived: Vec<String>,
    is_match: bool,
}

impl SnapshotComparison {
    fn text(&self) -> String {
        let list = self.not_checked.join("; ");
        let not_checked = if list.is_empty() { list } else { format!(" Not checked: {list}.") };
        let result = format!("{}{}{not_checked}", self.details, self.message);
        itertools::join([&result].into_iter().chain(&self.waived), "\n")
    }

    /// Makes `run` pass if the snapshot matched or was updated. A failed run becomes an expected failure, `Known`.
    fn apply_to(&self, run: &mut Run) {
        if self.verdict == Verdict::Valid && !run.status.is_success() {
            run.status = if run.status == Status::Unknown { Status::Passed } else { Status::Known };
            run.fingerprint = None; // The fingerprint groups runs that failed in the same way.
            run.message.clone_from(&self.message);
        }
    }
}

impl SnapshotOptions {
    pub(crate) fn is_given(&self) -> bool {
        self.file.is_some()
    }

    /// Wraps a command's `work`, so that its findings are compared with the `--snapshot` file if one is given.
    pub(crate) fn with_comparison(
        &self,
        origin: FindingsOrigin,
        work: impl FnOnce(&mut Reporter) -> Result<u8, Failure>,
    ) -> impl FnOnce(&mut Reporter) -> Result<u8, Failure> {
        move |reporter| match &self.file {
            Some(path) => self.run_and_compare(path, origin, reporter, work),
            None => work(reporter),
        }
    }

    /// Runs `work`, and compares its findings with the file at `path`. The output of `work` is dropped if they match.
    fn run_and_compare(
        &self,
        path: &Path,
        origin: FindingsOrigin,
        reporter: &mut Reporter,
        work: impl FnOnce(&mut Reporter) -> Result<u8, Failure>,
    ) -> Result<u8, Failure> {
        let file = SnapshotFile::open(path).map_err(Failure::usage)?;
        let earlier_run_count = reporter.recorder.invocation.runs.len(); // The runs that were reported before `work`.
        reporter.collected = Some(CollectedFindings::default()); // Makes the reporter keep the findings of `work`.
        let result = work(reporter);
        let collected = reporter.collected.take().unwrap_or_default();
        let is_complete = result.as_ref().is_ok_and(|&code| {
            // An unknown verdict is reproducible for a saved history, but not for a new run.
            let is_undecided = collected.is_incomplete || code == exit_code(Verdict::Unknown);
            let is_verdict = code < WRONG_USAGE; // The higher exit codes are errors.
            !(origin == FindingsOrigin::NewRun && is_undecided) && is_verdict && signal_count() == 0
        });
        let comparison = is_complete.then(|| self.compare(&file, &collected, origin));
        let is_match = matches!(comparison, Some(Ok(SnapshotComparison { is_match: true, .. })));
        console::end_buffering(/* should_print */ !is_match)?;
        let code = result?;
        let Some(comparison) = comparison.transpose()? else {
            print_error("note: the snapshot was not compared, because the result is incomplete");
            return Ok(if code == 0 { exit_code(Verdict::Unknown) } else { code });
        };
        print_error(&comparison.text());
        // Report the runs of `work` again with their new status, and the comparison as one more test case.
        let runs = reporter.recorder.invocation.runs.split_off(earlier_run_count);
        let suite = runs.first().map_or("", |run| &run.suite);
        let mut case =
            reporter.new_case(suite, &format!("snapshot {}", file.name), comparison.verdict);
        for mut run in runs {
            comparison.apply_to(&mut run);
            reporter.add(run);
        }
        case.scope.not_checked = comparison.not_checked;
        reporter.add(Run { message: comparison.message, details: comparison.details, ..case });
        Ok(exit_code(comparison.verdict))
    }

    /// Compares `collected` with `file`. With `--update-snapshot`, rewrites a file that differs.
    fn compare(
        &self,
        file: &SnapshotFile,
        collected: &CollectedFindings,
        origin: FindingsOrigin,
    ) -> Result<SnapshotComparison, Failure> {
        if collected.findings.is_empty() {
            bail_usage!("with these options, there are no findings for --snapshot");
        }
        let default_form = match origin {
            FindingsOrigin::NewRun => SnapshotForm::Outline,
            FindingsOrigin::SavedHistory => SnapshotForm::Full,
        };
        let snapshot = collected.snapshot(self.snapshot_form.unwrap_or(default_form));
        let diff = snapshot.diff(file.text.as_deref().unwrap_or_default());
        let outcome = match (&diff, &file.text) {
            (None, _) => "matches",
            _ if self.update_snapshot => {
                file.write(&snapshot).map_err(Failure::usage)?;
                "was updated"
            }
            (_, None) => "does not exist; create it with --update-snapshot",
            _ => "differs; accept the change with --update-snapshot",
        };
        // Only a mismatch fails. Undecided checks do not make this unknown, because the snapshot expects them.
        let verdict = Verdict::of(diff.is_some() && !self.update_snapshot, &[]);
        let (is_match, is_accepted) = (diff.is_none(), verdict == Verdict::Valid);
        let lists_waivers = is_match && origin == FindingsOrigin::SavedHistory;
        let waivers = || results::gaps::waived(&Ruling::of_findings(&collected.findings).waived);
        Ok(SnapshotComparison {
            verdict,
            message: format!("The snapshot {} {outcome}.", file.name),
            waived: if lists_waivers { waivers() } else { Vec::new() },
            is_match,
            details: diff.unwrap_or_default(),
            not_checked: if is_accepted { collected.not_checked() } else { Vec::new() },
        })
    }
}
