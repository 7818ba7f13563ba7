//! Runs one command of a test to its end, and kills what it leaves behind.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use results::shell_word;
use rustix::process::{PidfdFlags, pidfd_open};
use sandbox::disk::DataDirectory;

use super::CommandLine;
use super::terminal::Terminal;
use crate::UsageError;

/// How much of a command's output a report shows.
const TAIL_BYTES: u64 = 8000;

/// What the commands of one worker share.
pub(super) struct Shell {
    pub(super) data: DataDirectory,
    pub(super) terminal: Arc<Terminal>,
    /// The file in which a command finds the acknowledgements so far.
    pub(super) output: PathBuf,
    /// The file with the messages of the last command.
    pub(super) log: PathBuf,
    pub(super) seed: u64,
    pub(super) timeout: Duration,
}

/// What a command's standard output means.
#[derive(Clone, Copy)]
pub(super) enum Prints {
    Acknowledgements,
    Messages,
}

impl Shell {
    /// Returns the exit status, or `None` after the timeout.
    pub(super) fn run(&self, line: &CommandLine, prints: Prints) -> Result<Option<ExitStatus>> {
        fs::write(&self.output, &*self.terminal.output())?;
        let (mut command, log) = (self.command(line), File::create(&self.log)?);
        let stdout = match prints {
            Prints::Acknowledgements => &self.terminal.writer,
            Prints::Messages => &log,
        };
        command.stdin(File::open(&self.output)?).stdout(stdout.try_clone()?).stderr(log);
        let program = command.get_program().display().to_string();
        let child = match self.data.mounted() {
            Some(disk) => disk.spawner.run(move || command.spawn()),
            None => command.spawn(),
        };
        let mut child =
            child.map_err(|error| UsageError(format!("failed to start {program}: {error}")))?;
        let status = self.wait(&mut child)?;
        child.kill().and_then(|()| child.wait())?;
        kill_leftovers();
        self.terminal.end_line();
        Ok(status)
    }

    fn command(&self, line: &CommandLine) -> Command {
        let (data, output) = (self.data.path().to_string_lossy(), self.output.to_string_lossy());
        let expand = |text: &str, data: &str, output: &str| {
            text.replace("{{data}}", data).replace("{{output}}", output)
        };
        let words = match line {
            CommandLine::Words(words) => {
                words.iter().map(|it| expand(it, &data, &output)).collect()
            }
            CommandLine::Script(script) => vec![
                "sh".into(),
                "-ec".into(),
                expand(script, &shell_word(&*data), &shell_word(&*output)),
            ],
        };
        let mut command = Command::new(&words[0]);
        command
            .args(&words[1..])
            .env("DATA", &*data)
            .env("OUTPUT", &*output)
            .env("SEED", self.seed.to_string());
        command.envs([("TERM", "dumb"), ("NO_COLOR", "1"), ("PAGER", "cat"), ("GIT_PAGER", "cat")]);
        command
    }

    fn wait(&self, child: &mut Child) -> io::Result<Option<ExitStatus>> {
        let (start, exit) = (
            Instant::now(),
            pidfd_open(rustix::process::Pid::from_child(child), PidfdFlags::empty())?,
        );
        // `try_wait` would also report a ptrace stop, which the disk uses to hold an fsync.
        loop {
            let is_late = start.elapsed() >= self.timeout;
            let mut sources = [exit.as_fd(), self.terminal.reader.as_fd()]
                .map(|it| PollFd::new(it, PollFlags::POLLIN));
            let _ = poll(&mut sources, 50_u8);
            drop(self.terminal.output());
            if sources[0].any() == Some(true) {
                return child.wait().map(Some);
            }
            if is_late {
                return Ok(None);
            }
        }
    }

    /// Returns the last messages of the last command.
    pub(super) fn tail(&self) -> io::Result<String> {
        Ok(logs::tail(&self.log, TAIL_BYTES)?
            .trim()
            .replace(&*self.data.path().to_string_lossy(), "$DATA"))
    }
}

/// Kills all other processes of this worker, and waits until its init has reaped them.
fn kill_leftovers() {
    assert!(sandbox::isolation::inside().is_some(), "a worker must have its own PID namespace");
    while kill(Pid::from_raw(-1), Signal::SIGKILL).is_ok() {
        std::thread::sleep(Duration::from_millis(1));
    }
}
