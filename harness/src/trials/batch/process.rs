//! The process of one run of a batch, and what its end means.
//!
//! The batch writes the plan into the run directory, and `schism batch-run DIR` carries it out. So a suite is read only
//! once, and the directory is known before the process starts. All that the process prints goes to a file there.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus};
use std::time::Instant;

use anyhow::{Context, Result};
use checker::{Finding, Verdict};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use results::batch::{Run, Status};
use results::{RunDirectory, Summary};

use crate::plan::Plan;
use crate::trials::{child_command, last_error, read};

/// The command of `schism` that carries out a run of a batch.
pub(crate) const COMMAND: &str = "batch-run";
/// The message of a run that has no judgement because it was stopped.
pub(super) const NOT_JUDGED: &str = "The run did not end, and was not judged.";

/// A run under way. Dropping it kills the process.
pub(super) struct Process {
    child: Child,
    directory: PathBuf,
    begun: Instant,
    is_stopped: bool,
}

impl Process {
    /// Starts `program` on `plan`, with the further arguments `words`. Creates `directory`.
    pub(super) fn start(
        program: &Path,
        plan: &Plan,
        directory: &Path,
        words: &[String],
    ) -> Result<Process> {
        let failed = || format!("failed to start a run in {}", directory.display());
        fs::create_dir_all(directory).with_context(failed)?;
        let text = serde_yaml::to_string(plan).with_context(failed)?;
        fs::write(RunDirectory::open(directory)?.plan(), text).with_context(failed)?;
        let output = File::create(directory.join(Run::OUTPUT)).with_context(failed)?;
        let mut command = child_command(program);
        command.arg(COMMAND).args(words).arg("--").arg(directory);
        command.stdout(output.try_clone().with_context(failed)?).stderr(output);
        let child = command.spawn().with_context(failed)?;
        Ok(Process {
            child,
            directory: directory.to_owned(),
            begun: Instant::now(),
            is_stopped: false,
        })
    }

    /// Asks the run to end, and to judge what it has recorded. *Requires* that [`Process::ended`] has not returned a
    /// status, because until then no other process can have this number.
    pub(super) fn stop(&mut self) {
        self.is_stopped = true;
        // It may have ended by itself.
        let _ = kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGTERM);
    }

    /// Ends the run without a judgement.
    pub(super) fn kill(&mut self) {
        let _ = self.child.kill();
    }

    /// Returns how the process has ended, if it has.
    pub(super) fn ended(&mut self) -> Result<Option<ExitStatus>> {
        self.child.try_wait().context("failed to wait for a run")
    }

    /// Fills in `run` from what the process has left, which ended with `exit`.
    pub(super) fn conclude(&self, exit: ExitStatus, run: &mut Run) {
        let judgement = judgement(&self.directory);
        let judged = judgement.as_ref().map(|(it, _)| (it.verdict, it.run.interrupted));
        run.status = status(exit.code(), judged, self.is_stopped);
        run.duration_ms = self.begun.elapsed().as_millis() as u64;
        match (run.status, &judgement) {
            (Status::Valid, _) => run.message.clear(),
            (Status::CutShort, None) => NOT_JUDGED.clone_into(&mut run.message),
            (Status::Error, _) | (_, None) => run.message = self.error(exit),
            (_, Some((summary, findings))) => run.explain(summary, findings),
        }
    }

    fn error(&self, exit: ExitStatus) -> String {
        let output = fs::read(self.directory.join(Run::OUTPUT)).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        match last_error(&output).strip_prefix("error: ") {
            Some(error) => format!("The harness failed: {error}."),
            None => format!(
                "The harness failed ({exit}): {}",
                output.lines().last().unwrap_or_default()
            ),
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        let _ = self.child.wait();
    }
}

/// Reads the summary and the findings of the run in `directory`, if it was judged.
pub(crate) fn judgement(directory: &Path) -> Option<(Summary, Vec<Finding>)> {
    let run = RunDirectory::open(directory).ok()?;
    Some((read(&run.summary()).ok()?, read(&run.findings()).ok()?))
}

/// Decides the status of a run. `judged` is the verdict in its files, and whether it is only on a beginning.
///
/// Either the exit code or the files are enough to show a violation. Any other verdict needs both.
fn status(code: Option<i32>, judged: Option<(Verdict, bool)>, is_stopped: bool) -> Status {
    match (code, judged) {
        (Some(1), _) | (_, Some((Verdict::Invalid, _))) => Status::Invalid,
        (Some(0), Some((Verdict::Valid, false))) => Status::Valid,
        (Some(2), Some((Verdict::Unknown, false))) => Status::Unknown,
        (_, Some((_, true))) => Status::CutShort,
        _ if is_stopped => Status::CutShort,
        _ => Status::Error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_run_that_ended_by_itself_is_valid_but_any_can_be_invalid() {
        let (valid, invalid) = (Verdict::Valid, Verdict::Invalid);
        for (code, judged, is_stopped, expected) in [
            (Some(0), Some((valid, false)), true, Status::Valid),
            (Some(0), None, false, Status::Error),
            (Some(2), Some((Verdict::Unknown, false)), false, Status::Unknown),
            (Some(255), Some((valid, true)), false, Status::CutShort),
            (Some(255), Some((valid, false)), false, Status::Error),
            (None, None, true, Status::CutShort),
            (None, None, false, Status::Error),
            (None, Some((invalid, true)), true, Status::Invalid),
            (Some(1), None, false, Status::Invalid),
        ] {
            assert_eq!(status(code, judged, is_stopped), expected, "{code:?} {judged:?}");
        }
    }
}
