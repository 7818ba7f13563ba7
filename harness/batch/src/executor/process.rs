//! Spawns the child process of one run, `schism ARGUMENTS --runs DIR`, and derives the run's status when it exits.
//!
//! The process's output goes to a file in `DIR`. Its verdict is read from both its exit code and its report files.

use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use checker::{Finding, Verdict};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plan::Plan;
use results::batch::{Run, Status};
use results::bench::Bench;
use results::{RunDirectory, Summary};
use sandbox::isolation::fork_setup;

use super::POLL_INTERVAL;
use super::server_load::ServerLoad;
use super::stop::Cancelled;
use crate::outcome::RunOutcome;
use crate::{read_json, write_yaml};

/// The environment variable that tells a process that another `schism` has spawned it for one run.
const CHILD_VARIABLE: &str = "SCHISM_CHILD";
/// How long to wait for the descendants of a killed run to exit. The kernel kills each when its parent has died.
const DESCENDANTS_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether this process is the child of another `schism`, which reports its result and enforces its time limit.
pub fn is_child() -> bool {
    std::env::var_os(CHILD_VARIABLE).is_some()
}

/// The command line of one run.
pub struct Job {
    /// The path of another build of schism to run, or `None` for the current executable.
    pub(crate) program: Option<PathBuf>,
    pub(crate) arguments: Vec<OsString>,
    /// A directory that no other run uses. The child writes its results into it, or into a subdirectory.
    pub(crate) directory: PathBuf,
}

/// The result of the process of a run, with or without a verdict.
pub struct ProcessOutput {
    /// The verdict, or why there is none.
    pub status: Status,
    pub(crate) took: Duration,
    pub(crate) results: Option<(Summary, Vec<Finding>)>,
    /// The last error that the process printed, or else its exit status.
    pub(crate) error: String,
    /// Whether the exit code was 0, 1 or 2, which mean valid, invalid and unknown.
    pub(crate) has_exited_with_verdict: bool,
    /// Whether the run's servers used too little CPU and disk to overload the machine. False if that was not measured.
    pub(crate) had_light_load: bool,
    has_report: bool,
    stop_cause: Option<Cancelled>,
    directory: PathBuf,
}

impl Job {
    /// Writes `plan` into the new run directory `directory`, and returns the job that runs it. Its reports show
    /// `repro_command` as the way to reproduce it, or `schism replay` if that is empty.
    pub(crate) fn from_plan(plan: &Plan, directory: &Path, repro_command: &str) -> Result<Job> {
        // The prefix `./` keeps a relative path that starts with `-` from being parsed as an option.
        let file = Path::new(".").join(directory).join("plan.yaml");
        write_yaml(plan, &file)?;
        // `--repeat` names the command with which a user can repeat the run. The child only prints it in its reports.
        let arguments =
            vec!["replay".into(), file.into(), format!("--repeat={repro_command}").into()];
        Ok(Job { program: None, arguments, directory: directory.to_owned() })
    }

    /// Runs the process until it exits. If it must stop, `poll_stop` returns why, and whether to use SIGKILL.
    pub(super) fn run(
        &self,
        extra_arguments: &[String],
        measures_load: bool,
        poll_stop: impl Fn() -> Option<(Cancelled, bool)>,
    ) -> Result<ProcessOutput> {
        let (started, mut child, mut cause) = (Instant::now(), self.spawn(extra_arguments)?, None);
        let mut load = measures_load.then(|| ServerLoad::new(child.id()));
        let exit = loop {
            if let Some(load) = &mut load {
                load.sample();
            }
            if let Some(exit) = child.try_wait().context("failed to wait for a run")? {
                break exit;
            }
            // SIGTERM is sent only for the first request to stop. SIGKILL is sent whenever it is requested.
            if let Some((stop_cause, must_kill)) = poll_stop()
                && (cause.replace(stop_cause).is_none() || must_kill)
            {
                // The child has not been reaped, so no other process can have reused its pid.
                let signal = if must_kill { Signal::SIGKILL } else { Signal::SIGTERM };
                let _ = kill(Pid::from_raw(child.id().cast_signed()), signal);
            }
            std::thread::sleep(POLL_INTERVAL);
        };
        if exit.code().is_none() {
            self.wait_for_descendants(); // There is no exit code, so a signal has killed the child.
        }
        let had_light_load = load.is_some_and(|load| load.is_light());
        Ok(ProcessOutput { had_light_load, ..self.read_output(exit, cause, started.elapsed()) })
    }

    fn spawn(&self, extra_arguments: &[String]) -> Result<Child> {
        let program = self.program.clone().map_or_else(std::env::current_exe, Ok);
        let program = program.context("failed to find the schism binary")?;
        let output =
            fs::create_dir_all(&self.directory).and_then(|()| File::create(self.output_path()));
        let output =
            output.with_context(|| format!("failed to create {}", self.output_path().display()))?;
        // Descendants inherit this lock with the file, so `wait_for_descendants` can tell when all have exited.
        let _ = output.try_lock();
        let mut command = Command::new(&program);
        command.args(&self.arguments).args(extra_arguments);
        command.arg("--runs").arg(Path::new(".").join(&self.directory));
        command.env(CHILD_VARIABLE, "1").envs(secrets::for_child()); // Tells the child which secrets to mask.
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        if self.program.is_some() {
            // With `CARGO` set, the other build would print `cargo run` in the commands that reproduce its runs.
            command.env_remove("CARGO");
        }
        fork_setup::prepare(&mut command, /* network */ None); // The child dies with this thread.
        command.spawn().with_context(|| format!("failed to start {}", program.display()))
    }

    fn output_path(&self) -> PathBuf {
        self.directory.join(Run::OUTPUT)
    }

    /// Waits until all descendants of a killed child have exited, so that the run's directory can be removed.
    fn wait_for_descendants(&self) {
        let is_locked = |file: File| matches!(file.try_lock(), Err(TryLockError::WouldBlock));
        let started = Instant::now();
        while File::open(self.output_path()).is_ok_and(is_locked)
            && started.elapsed() < DESCENDANTS_TIMEOUT
        {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn read_output(
        &self,
        exit: ExitStatus,
        stop: Option<Cancelled>,
        took: Duration,
    ) -> ProcessOutput {
        // The results are either in `DIR/SUITE/latest`, a link to the newest run, or in `DIR` itself.
        let mut suite_dirs = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let latest = suite_dirs.find_map(|dir| dir.path().join("latest").canonicalize().ok());
        let directory = latest.unwrap_or_else(|| self.directory.clone());
        let results = read_results(&directory);
        let read_benchmark = || read_json::<Bench>(&directory.join(Bench::FILE)).ok();
        let report = match &results {
            Some((summary, _)) => Some((summary.verdict, summary.run.interrupted)),
            None => read_benchmark().map(|bench| (bench.ruling.verdict(), bench.run.interrupted)),
        };
        let status = derive_status(exit.code(), report, stop.is_some());
        // A run may flood its output, so only the end is read.
        let error = last_error(&logs::tail(&self.output_path(), 1 << 20).unwrap_or_default(), exit);
        ProcessOutput {
            status,
            took,
            results,
            error,
            has_exited_with_verdict: matches!(exit.code(), Some(0..=2)),
            had_light_load: false,
            has_report: report.is_some(),
            stop_cause: stop,
            directory,
        }
    }
}

impl ProcessOutput {
    /// Fails if the run has no verdict. For a stopped run, the error is [`Cancelled`], and its directory is removed.
    pub fn require_verdict(&self) -> Result<()> {
        match (self.status, self.stop_cause) {
            (Status::Valid | Status::Invalid | Status::Unknown, _) if self.has_report => Ok(()),
            (_, Some(cause)) => {
                let _ = fs::remove_dir_all(&self.directory);
                Err(cause.into())
            }
            (_, None) => bail!("a run gave no verdict: {}", self.error),
        }
    }

    /// Returns the outcome of a run, or the error of [`ProcessOutput::require_verdict`].
    pub fn outcome(self) -> Result<RunOutcome> {
        self.require_verdict()?;
        let (summary, findings) = self.results.context("a benchmark has no findings")?;
        let verdict =
            if self.status == Status::Invalid { Verdict::Invalid } else { summary.verdict };
        Ok(RunOutcome {
            verdict,
            findings,
            symptoms: summary.anomalies,
            known_failures: summary.known,
            operations: summary.operations.total(),
            took: self.took,
            directory: self.directory,
        })
    }
}

fn last_error(output: &str, exit: ExitStatus) -> String {
    if let Some(start) = output.find("panicked at ").filter(|_| !output.contains("\nerror: ")) {
        return output[start..].lines().take(2).collect::<Vec<_>>().join(" ");
    }
    match output.rsplit_once("\nerror: ").or_else(|| output.split_once("error: ")) {
        Some((_, error)) => error.trim().to_owned(),
        None => format!("{} ({exit})", output.lines().last().unwrap_or("it printed nothing")),
    }
}

/// Reads the summary and the findings of the run in `directory`, if it was checked.
pub fn read_results(directory: &Path) -> Option<(Summary, Vec<Finding>)> {
    let run = RunDirectory::open(directory).ok()?;
    Some((read_json(&run.summary()).ok()?, read_json(&run.findings()).ok()?))
}

/// Derives a run's status from its exit `code` and from `reported`: the verdict in its files, and whether it was
/// interrupted. Either source is enough to show a violation. Any other verdict needs both to agree.
fn derive_status(code: Option<i32>, reported: Option<(Verdict, bool)>, is_stopped: bool) -> Status {
    match (code, reported) {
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
    fn the_message_of_a_panic_is_the_error() {
        let output = "seed 1\nthread 'main' panicked at a.rs:1:2:\nno port\nnote: run with …\n";
        assert_eq!(last_error(output, ExitStatus::default()), "panicked at a.rs:1:2: no port");
    }

    #[test]
    fn only_a_run_that_ended_by_itself_is_valid_but_any_can_be_invalid() {
        let (valid, invalid) = (Verdict::Valid, Verdict::Invalid);
        for (code, reported, is_stopped, expected) in [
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
            assert_eq!(
                derive_status(code, reported, is_stopped),
                expected,
                "{code:?} {reported:?}"
            );
        }
    }
}
