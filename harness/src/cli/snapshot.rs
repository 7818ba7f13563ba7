//! `--snapshot`: compares a command's findings with a file, which then decides the result.
//!
//! A command that failed or was interrupted is neither compared nor accepted, and neither is an unknown live run.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use checker::{Finding, Verdict};
use clap::{Args, ValueEnum};
use results::Snapshot;
use results::batch::{Run, Status};
use results::known::KnownOutcome;

use super::result::Reporter;
use super::{Failure, WRONG_USAGE, exit_code, print_error, text_file};
use crate::trials::executor::signal_count;

const HEADING: &str = "Snapshot";

#[derive(Debug, Default, Args)]
pub(crate) struct SnapshotOptions {
    /// Compare the findings with this file; exit with 0 if they match, and else with 1
    #[arg(id = "snapshot", long = "snapshot", value_name = "FILE", help_heading = HEADING)]
    file: Option<PathBuf>,
    /// Accept the findings, and write them to that file
    #[arg(long, requires = "snapshot", help_heading = HEADING)]
    update_snapshot: bool,
    /// full: with counterexamples (default for histories); outline: stable for live runs
    #[arg(long, value_enum, value_name = "FORM", hide_possible_values = true, requires = "snapshot", help_heading = HEADING)]
    pub(crate) snapshot_form: Option<Form>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    Full,
    Outline,
}

/// Where a command's findings come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    Recorded,
    Live,
}

/// The findings of all runs or histories of a command.
#[derive(Default)]
pub(crate) struct Collected {
    findings: Vec<Finding>,
    known: Option<KnownOutcome>,
    pub(crate) is_incomplete: bool,
}

impl Collected {
    pub(crate) fn add(&mut self, findings: &[Finding], known: Option<&KnownOutcome>) {
        self.findings.extend_from_slice(findings);
        match (&mut self.known, known) {
            (Some(all), Some(known)) => all.merge(known),
            (None, _) => self.known = known.cloned(),
            (Some(_), None) => {}
        }
    }

    /// Known failures have reported their own gaps.
    fn not_checked(&self) -> Vec<String> {
        match &self.known {
            Some(known) => Snapshot::not_checked(&known.unlisted(&self.findings)),
            None => Snapshot::not_checked(&self.findings),
        }
    }

    fn snapshot(&self, form: Form) -> Snapshot {
        match form {
            Form::Full => Snapshot::full(&self.findings),
            Form::Outline => Snapshot::outline_with_known(&self.findings, self.known.as_ref()),
        }
    }
}

impl SnapshotOptions {
    pub(crate) fn is_given(&self) -> bool {
        self.file.is_some()
    }

    /// Returns the `work` of a command, followed by the comparison if one is asked for.
    pub(crate) fn after(
        &self,
        origin: Origin,
        work: impl FnOnce(&mut Reporter) -> Result<u8, Failure>,
    ) -> impl FnOnce(&mut Reporter) -> Result<u8, Failure> {
        move |reporter| {
            let Some(name) = &self.file else { return work(reporter) };
            let file = SnapshotFile::open(name).map_err(Failure::usage)?;
            reporter.collected = Some(Collected::default());
            let code = work(reporter)?;
            self.conclude(&file, origin, code, reporter)
        }
    }

    fn conclude(
        &self,
        file: &SnapshotFile,
        origin: Origin,
        code: u8,
        reporter: &mut Reporter,
    ) -> Result<u8, Failure> {
        let collected = reporter.collected.take().unwrap_or_default();
        let is_undecided = origin == Origin::Live
            && (collected.is_incomplete || code == exit_code(Verdict::Unknown));
        if is_undecided || code >= WRONG_USAGE || signal_count() > 0 {
            print_error("note: the snapshot was not compared, because the result is incomplete");
            return Ok(if code == 0 { exit_code(Verdict::Unknown) } else { code });
        }
        if collected.findings.is_empty() {
            return Err(Failure::usage(anyhow!(
                "with these options, there are no findings for --snapshot"
            )));
        }
        let default = if origin == Origin::Live { Form::Outline } else { Form::Full };
        let snapshot = collected.snapshot(self.snapshot_form.unwrap_or(default));
        let diff = snapshot.diff(file.text.as_deref().unwrap_or_default());
        let (verdict, outcome) = match (&diff, &file.text) {
            (None, _) => (Verdict::Valid, "matches"),
            _ if self.update_snapshot => {
                file.write(&snapshot).map_err(Failure::usage)?;
                (Verdict::Valid, "was updated")
            }
            (_, None) => (Verdict::Invalid, "does not exist; create it with --update-snapshot"),
            _ => (Verdict::Invalid, "differs; accept the change with --update-snapshot"),
        };
        let message = format!("The snapshot {} {outcome}.", file.name);
        let details = diff.unwrap_or_default();
        print_error(&format!("\n{details}{message}"));
        let suite = reporter.recorder.call.runs.first().map_or("", |it| &it.suite);
        let mut case = reporter.case(suite, &format!("snapshot {}", file.name), verdict);
        if verdict == Verdict::Valid {
            mark_failures_as_known(reporter, &message);
            case.scope.not_checked = collected.not_checked();
            for gap in &case.scope.not_checked {
                print_error(&format!("Not checked: {gap}"));
            }
        }
        reporter.add(Run { message, details, ..case });
        Ok(exit_code(verdict))
    }
}

fn mark_failures_as_known(reporter: &mut Reporter, message: &str) {
    for mut run in std::mem::take(&mut reporter.recorder.call.runs) {
        if !run.status.is_success() {
            run.status = Status::Known;
            run.fingerprint = None;
            message.clone_into(&mut run.message);
        }
        // This applies --fail-on-not-checked again.
        reporter.add(run);
    }
}

struct SnapshotFile {
    name: String,
    /// Absolute, because a replay may change the working directory.
    path: PathBuf,
    /// `None` if the file does not exist.
    text: Option<String>,
}

impl SnapshotFile {
    /// Refuses any other kind of file, so that an update cannot overwrite a history or a suite.
    fn open(path: &Path) -> Result<SnapshotFile> {
        let name = path.display().to_string();
        ensure!(!path.exists() || path.is_file(), "the snapshot {name} is not a regular file");
        let text = match text_file::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            text => Some(text.with_context(|| format!("failed to read the snapshot {name}"))?),
        };
        ensure!(
            text.as_deref().is_none_or(|it| it.trim().is_empty() || Snapshot::is_in(it)),
            "{name} is not a snapshot of version 2; name another file"
        );
        let path = path.canonicalize().or_else(|_| std::path::absolute(path))?;
        Ok(SnapshotFile { name, path, text })
    }

    fn write(&self, snapshot: &Snapshot) -> Result<()> {
        let write = || -> Result<()> {
            self.path.parent().map(std::fs::create_dir_all).transpose()?;
            Ok(results::write_atomically(&self.path, snapshot.to_string().as_bytes())?)
        };
        write().with_context(|| format!("failed to update the snapshot {}", self.name))
    }
}
