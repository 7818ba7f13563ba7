//! A process that runs a subject in its own sandbox, and the handle to it.
//!
//! Requests and replies are lines of JSON on a socket, which is the worker's standard input.

use std::fs;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use nix::mount::{MsFlags, mount};
use sandbox::disk::MountedDisk;
use sandbox::disk::recording::{RecorderOptions, Snapshot};
use sandbox::isolation;
use serde::{Deserialize, Serialize};

use crate::large_files::LargeFiles;
use crate::scratch::{Scratch, Storage};
use crate::{Check, Outcome, Recorded, STATE_DIR, Subject, SubjectSpec, UsageError};

/// The hidden command of `schism` that calls [`serve`].
pub const WORKER_COMMAND: &str = "crash-worker";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Serialize, Deserialize)]
enum Request {
    Start { subject: SubjectSpec, directory: PathBuf, mount_point: PathBuf },
    Record(RecorderOptions),
    Check(Check),
    SaveEvidence { directory: PathBuf, repeat: String },
}

#[derive(Serialize, Deserialize)]
enum Reply {
    Done(Outcome),
    Recorded(Recorded),
    InterruptedCall,
    WrongUsage(String),
    Error(String),
}

/// The work was stopped by a signal or the time limit.
#[derive(Debug, thiserror::Error)]
#[error("interrupted")]
pub(crate) struct Stopped;

/// A recording is void, because the program may have seen an `EINTR` that no real disk returns.
#[derive(Debug, thiserror::Error)]
#[error("a signal interrupted an intercepted system call")]
pub(crate) struct InterruptedCall;

/// Returns whether to go on waiting.
pub(crate) type Poll<'a> = &'a (dyn Fn() -> bool + Sync);

/// A worker process. Dropping it kills all that it has started.
pub(crate) struct Worker<'a> {
    pub(crate) large_files: Option<LargeFiles>,
    process: Child,
    socket: BufReader<UnixStream>,
    directory: PathBuf,
    poll: Poll<'a>,
}

impl<'a> Worker<'a> {
    pub(crate) fn start(
        subject: &SubjectSpec,
        scratch: &Scratch,
        storage: Storage,
        poll: Poll<'a>,
    ) -> Result<Worker<'a>> {
        let ((ours, theirs), directory) = (UnixStream::pair()?, scratch.new_worker(storage));
        fs::create_dir_all(&directory)?;
        ours.set_read_timeout(Some(POLL_INTERVAL))?;
        // A rebuild deletes the file, but the kernel's link still leads to it.
        let program = std::env::current_exe()
            .ok()
            .filter(|it| it.exists())
            .unwrap_or("/proc/self/exe".into());
        let process = Command::new(program)
            .arg(WORKER_COMMAND)
            .envs(secrets::for_child())
            .stdin(OwnedFd::from(theirs))
            .stdout(Stdio::null())
            .spawn();
        let process = process.context("failed to start a worker")?;
        let mut worker = Worker {
            large_files: None,
            process,
            socket: BufReader::new(ours),
            directory: directory.clone(),
            poll,
        };
        worker.ask(&Request::Start {
            subject: subject.clone(),
            directory,
            mount_point: scratch.work.clone(),
        })?;
        Ok(worker)
    }

    /// Returns where the next check expects its files.
    pub(crate) fn state(&self) -> PathBuf {
        self.directory.join(STATE_DIR)
    }

    pub(crate) fn record(&mut self, options: RecorderOptions) -> Result<Recorded> {
        let Reply::Recorded(recorded) = self.ask(&Request::Record(options))? else {
            bail!("a worker recorded nothing")
        };
        Ok(recorded)
    }

    pub(crate) fn check_files(&mut self, files: &Snapshot, check: Check) -> Result<Outcome> {
        let Some(mut large_files) = self.large_files.take() else {
            files.write_to(&self.state()).context("failed to write a crash state")?;
            return self.check(check);
        };
        let home = self.directory.clone();
        let outcome = large_files.check(&home, files, check, &mut |check| self.check(check));
        self.large_files = Some(large_files);
        outcome
    }

    pub(crate) fn check(&mut self, check: Check) -> Result<Outcome> {
        let Reply::Done(outcome) = self.ask(&Request::Check(check))? else {
            bail!("a worker checked nothing")
        };
        Ok(outcome)
    }

    pub(crate) fn save_evidence(&mut self, directory: &Path, repeat: &str) -> Result<()> {
        self.ask(&Request::SaveEvidence { directory: directory.into(), repeat: repeat.into() })
            .map(drop)
    }

    fn ask(&mut self, request: &Request) -> Result<Reply> {
        // A failure that was found is saved completely.
        let goes_on = || matches!(request, Request::SaveEvidence { .. }) || (self.poll)();
        ensure!(goes_on(), Stopped);
        self.socket.get_mut().write_all((serde_json::to_string(request)? + "\n").as_bytes())?;
        let mut line = Vec::new();
        while self
            .socket
            .read_until(b'\n', &mut line)
            .is_err_and(|it| it.kind() == ErrorKind::WouldBlock)
        {
            ensure!(goes_on(), Stopped);
        }
        match serde_json::from_str(&String::from_utf8(line)?)
            .context("a worker has ended unexpectedly")?
        {
            Reply::WrongUsage(message) => Err(UsageError(message).into()),
            Reply::InterruptedCall => Err(InterruptedCall.into()),
            Reply::Error(message) => bail!(message),
            reply => Ok(reply),
        }
    }
}

impl Drop for Worker<'_> {
    fn drop(&mut self) {
        // An idle worker exits by itself, so that its CPU time counts as ours. The socket closes with its last process.
        let _ = self.socket.get_ref().shutdown(Shutdown::Write);
        if !self.socket.fill_buf().is_ok_and(<[u8]>::is_empty) {
            let _ = self.process.kill();
            let _ = self.socket.read_to_end(&mut Vec::new());
        }
        let _ = self.process.wait();
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// Answers requests until the socket closes. `open_server` gets a plan and the subject's directory.
///
/// *Requires* a single-threaded process.
pub fn serve(open_server: fn(&str, &Path) -> Result<Box<dyn Subject>>) -> Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    ensure!(
        socket.peer_addr().is_ok(),
        UsageError("this command is internal to `schism crash-points`".into())
    );
    isolation::enter()?;
    let mut opened: Option<Box<dyn Subject>> = None;
    let mut answer = |request| match (request, &mut opened) {
        (Request::Start { subject, directory, mount_point }, opened) => {
            crate::mount_point::create(&mount_point, &directory.with_extension("root"))?;
            mount(Some(&directory), &mount_point, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
            *opened = Some(match subject {
                SubjectSpec::Commands(commands, seed) => commands.open(&mount_point, seed)?,
                SubjectSpec::Server(plan) => open_server(&plan, &mount_point)?,
            });
            Ok(Reply::Done(None))
        }
        (_, None) => bail!("the worker has no subject"),
        (Request::Record(options), Some(subject)) => subject.record(options).map(Reply::Recorded),
        (Request::Check(check), Some(subject)) => subject.check(&check).map(Reply::Done),
        (Request::SaveEvidence { directory, repeat }, Some(subject)) => {
            subject.save_evidence(&directory, &repeat).map(|()| Reply::Done(None))
        }
    };
    for line in BufReader::new(&socket).lines() {
        let request: Request = serde_json::from_str(&line?)?;
        let before = request.forbids_interruptions().then(MountedDisk::interruptions);
        let mut reply = answer(request).unwrap_or_else(|error| Reply::of_error(&error));
        if before.is_some_and(|it| it != MountedDisk::interruptions()) {
            reply = Reply::InterruptedCall;
        }
        (&socket).write_all((serde_json::to_string(&reply)? + "\n").as_bytes())?;
    }
    Ok(())
}

impl Request {
    fn forbids_interruptions(&self) -> bool {
        match self {
            Request::Record(options) | Request::Check(Check { recorder: Some(options), .. }) => {
                // The debugger interrupts calls itself, and its recording decides no verdict.
                options.intercepts_file_calls && options.stacks.is_empty()
            }
            _ => false,
        }
    }
}

impl Reply {
    fn of_error(error: &anyhow::Error) -> Reply {
        if error.downcast_ref::<io::Error>().is_some_and(|it| it.kind() == ErrorKind::FileTooLarge)
        {
            Reply::WrongUsage(format!("{error}; shorten the workload, or raise --trace-limit"))
        } else if error.is::<UsageError>() {
            Reply::WrongUsage(format!("{error:#}"))
        } else {
            Reply::Error(format!("{error:#}"))
        }
    }
}
