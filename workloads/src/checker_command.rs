//! A checker in any language: a command that reads `history.jsonl` from its standard input, and
//! prints one JSON object.
//!
//! ```text
//! {"verdict":"invalid","summary":"1 of 80 ids was returned twice",
//!  "anomalies":[{"name":"duplicate id","because":"both returned 7","lines":[12,31]}]}
//! ```
//!
//! A crash, a timeout or any other output is `Unknown`.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use checker::{Anomaly, Checker, Finding, History, Reason, Verdict};
use serde::Deserialize;

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The limit for standard output, and for standard error.
const OUTPUT_BYTES_MAX: u64 = 16 << 20;

/// A command that checks a history. Only [`CheckerCommand::run`] executes it. As a [`Checker`] it
/// reports that it was not run, so that checking a downloaded run directory executes nothing.
#[derive(Clone, Debug)]
pub struct CheckerCommand {
    pub(crate) keyspace: String,
    pub(crate) words: Vec<String>,
    pub(crate) timeout: Duration,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Report {
    verdict: Verdict,
    summary: Option<String>,
    #[serde(default)]
    anomalies: Vec<ReportedAnomaly>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReportedAnomaly {
    name: String,
    #[serde(default)]
    because: String,
    /// Lines of the history, from one.
    #[serde(default)]
    lines: Vec<usize>,
}

impl Checker for CheckerCommand {
    fn name(&self) -> &'static str {
        "command"
    }

    fn check(&self, _: &History) -> Finding {
        self.unknown(
            Reason::CheckerCommandNotRun,
            "was not run; add --run-checkers if you trust this run directory",
        )
    }
}

impl std::fmt::Display for CheckerCommand {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}`", self.words.join(" "))
    }
}

impl CheckerCommand {
    /// Executes the command on `file`, from which `history` was read.
    pub fn run(&self, history: &History, file: &Path) -> Finding {
        let Report { verdict, summary, mut anomalies } = match self.report(file) {
            Ok(report) => report,
            Err(error) => {
                return self.unknown(Reason::CheckerCommandUndecided, &format!("failed: {error}"));
            }
        };
        let summary = summary.unwrap_or_else(|| format!("{self} reports {verdict}"));
        // Shrinking and exploration tell violations apart by the names of their anomalies.
        if verdict == Verdict::Invalid && anomalies.is_empty() {
            let (name, because) = ("violation".to_owned(), summary.clone());
            anomalies.push(ReportedAnomaly { name, because, lines: Vec::new() });
        }
        let anomalies = anomalies.into_iter().map(|it| it.resolve(history)).collect();
        let why = (verdict == Verdict::Unknown)
            .then(|| Reason::CheckerCommandUndecided.because(&summary));
        Finding { summary, anomalies, undecided: Vec::from_iter(why), ..self.check(history) }
    }

    fn report(&self, file: &Path) -> io::Result<Report> {
        let scratch = tempfile::tempdir()?;
        let [stdout, stderr] = ["stdout", "stderr"].map(|it| scratch.path().join(it));
        // Kills the command's whole process group when its input closes, also if this process is killed.
        let mut guard = Command::new("/bin/sh")
            .args(["-c", "read _; kill -9 0"])
            .stdin(Stdio::piped())
            .process_group(0)
            .spawn()?;
        let status = self.execute(guard.id().cast_signed(), file, &stdout, &stderr);
        guard.wait()?;
        let status = status?;
        let mut output = Vec::new();
        File::open(stdout)?.take(OUTPUT_BYTES_MAX).read_to_end(&mut output)?;
        Err(io::Error::other(match serde_json::from_slice::<Report>(&output) {
            Ok(it) if it.verdict == Verdict::Invalid && matches!(status.code(), Some(0 | 1)) => {
                return Ok(it);
            }
            _ if !status.success() => {
                format!("{status}: {}", logs::last_line(&stderr).unwrap_or_default())
            }
            Ok(it) if it.anomalies.is_empty() => return Ok(it),
            Ok(it) => format!("it reports anomalies with the verdict {}", it.verdict),
            Err(error) => format!("its output is not one JSON object with a `verdict`: {error}"),
        }))
    }

    /// Output goes to files, because children of the command could keep a pipe open.
    fn execute(
        &self,
        group: i32,
        file: &Path,
        stdout: &Path,
        stderr: &Path,
    ) -> io::Result<ExitStatus> {
        let (program, arguments) = self.words.split_first().ok_or(io::ErrorKind::NotFound)?;
        let mut command = Command::new(program);
        command.args(arguments).env("SCHISM_KEYSPACE", &self.keyspace).stdin(File::open(file)?);
        command.process_group(group);
        let mut child =
            command.stdout(File::create(stdout)?).stderr(File::create(stderr)?).spawn()?;
        let start = Instant::now();
        let is_large = |path: &Path| path.metadata().is_ok_and(|it| it.len() > OUTPUT_BYTES_MAX);
        let error = loop {
            match child.try_wait()? {
                _ if is_large(stdout) || is_large(stderr) => {
                    break format!("it printed more than {} MiB", OUTPUT_BYTES_MAX >> 20);
                }
                Some(status) => return Ok(status),
                None if start.elapsed() > self.timeout => {
                    break format!("no verdict within {:?} (`check-seconds`)", self.timeout);
                }
                None => std::thread::sleep(POLL_INTERVAL),
            }
        };
        child.kill()?;
        child.wait()?;
        Err(io::Error::other(error))
    }

    fn unknown(&self, reason: Reason, detail: &str) -> Finding {
        let why = reason.because(format!("{self} {detail}"));
        Finding { keyspace: Some(self.keyspace.clone()), ..Finding::unknown(self.name(), &why) }
    }
}

impl ReportedAnomaly {
    /// Looks up the operations on its lines. A line without one is skipped: the violation stands.
    fn resolve(self, history: &History) -> Anomaly {
        let is_listed = |index: usize| self.lines.contains(&(index + 1));
        let operations = history.operations().iter();
        let witness: Vec<_> = operations
            .filter(|it| is_listed(it.invoked) || it.completed.is_some_and(is_listed))
            .cloned()
            .collect();
        let first = witness.first().filter(|first| witness.iter().all(|it| it.key == first.key));
        let key = first.and_then(|it| it.key.clone());
        Anomaly::named(self.name, key, witness, self.because)
    }
}
