//! A node as a child process: start, kill, pause, continue and stop it, each with evidence.
//!
//! A fault counts only if its effect is shown: a kill by the wait status, a pause by the state of
//! every thread in `/proc`. The methods wait for that evidence and return it.
//!
//! **Spawner thread.** A node asks the kernel to kill it when its parent *thread* ends
//! (`PR_SET_PDEATHSIG` refers to threads, not processes). If a runtime's worker spawned it, the
//! node would die with that worker. So nodes are spawned by threads that outlive them.
//!
//! A node of the bundled store is one process. Any other server runs in a container (see
//! [`crate::isolation`]): the child is its outer process, and every process below init
//! belongs to the node. They are paused together, and the kernel kills them with init.
//!
//! The id of the child cannot be reused by another process: only `&mut self` reaps it, no signal is
//! sent after that, and a dead process keeps its id until it is reaped.
//!
//! Source: proc_pid_stat(5), prctl(2).

pub mod command;
mod connections;
pub mod descendants;
mod evidence;
mod files;
mod killer;
pub mod output;
pub(crate) mod proc_stat;
mod scope;
mod shutdown;
pub mod spawner;
mod stop_signal;
pub(crate) mod thread;
mod thread_waits;
pub(crate) mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use rustix::process::Rlimit;
use serde::{Deserialize, Serialize};
use tokio::process::Child;
use tokio::time::{Instant, sleep, timeout};

use crate::isolation::{container, fork_setup};
use crate::mutex::locked;
pub use connections::{Connections, ResetEvidence};
pub use evidence::{ExitEvidence, FilesEvidence, ProcessError, StateEvidence};
pub use killer::Killer;
use scope::Scope;
pub use shutdown::WrappedShutdown;
use spawner::Spawner;
pub use stop_signal::StopSignal;
use thread_waits::ThreadWaits;

/// How long the kernel may take to pause, continue or kill a node. It takes microseconds, unless
/// the node hangs in disk I/O or the machine is overloaded.
const EVIDENCE_DEADLINE: Duration = Duration::from_secs(10);
const LOOK_AGAIN: Duration = Duration::from_millis(1);

/// The process of a node, running or ended. Dropping it kills the process.
#[derive(Debug)]
pub struct NodeProcess {
    name: String,
    pid: Pid,
    /// Keeps each [`Killer`] valid until the process is reaped.
    unreaped: Option<Arc<Scope>>,
    child: Child,
    output: output::Output,
    is_contained: bool,
    exit: Option<ExitEvidence>,
    /// The original limits of open files, while a lower one is in force.
    files_max: Option<Rlimit>,
    waits: Mutex<ThreadWaits>,
}

/// How a process is started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartOptions {
    /// The program, searched for in `PATH` if it is a name.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// Environment variables, in addition to those of the harness.
    pub environment: BTreeMap<String, String>,
    /// The directory for the files of its container. `None`: it has none.
    pub container: Option<PathBuf>,
}

impl NodeProcess {
    /// Starts a process in a network namespace, or in that of this process. Its output is appended
    /// to `log`. It is started from the thread of `spawner`, if there is one.
    ///
    /// *Requires*: a tokio runtime with I/O. It can be called from any of its threads.
    pub async fn spawn_on(
        spawner: Option<&Spawner>,
        name: &str,
        start: &StartOptions,
        namespace: Option<BorrowedFd<'_>>,
        log: &Path,
    ) -> Result<NodeProcess, ProcessError> {
        let log_failed = |source| ProcessError::Log { name: name.into(), path: log.into(), source };
        let StartOptions { program, arguments, environment, container } = start;
        let failed =
            |source| ProcessError::Start { name: name.into(), program: program.clone(), source };
        let (output, said) = output::Output::open(log, start).map_err(log_failed)?;
        let complained = said.try_clone().map_err(log_failed)?;
        let mut command = if let Some(home) = container {
            container::command(home, program, arguments).map_err(failed)?
        } else {
            let mut command = Command::new(program);
            command.args(arguments);
            command
        };
        command.envs(environment);
        command.stdin(Stdio::null()).stdout(said).stderr(complained);
        let namespace = namespace.map(|it| it.try_clone_to_owned()).transpose();
        fork_setup::prepare(&mut command, namespace.map_err(failed)?);
        let spawner = spawner.unwrap_or(Spawner::shared().map_err(failed)?);
        let child = spawner.spawn(command).await.map_err(failed)?;
        let id = child.id().expect("a child that was not reaped has an id");
        let pid = Pid::from_raw(i32::try_from(id).expect("Linux keeps process ids below 2^22"));
        let (name, is_contained) = (name.into(), container.is_some());
        Ok(NodeProcess {
            name,
            pid,
            unreaped: Some(Arc::new(Scope::of(pid).map_err(failed)?)),
            child,
            output,
            is_contained,
            exit: None,
            files_max: None,
            waits: Mutex::default(),
        })
    }

    /// Returns the process id within the run's PID namespace.
    pub fn pid(&self) -> i32 {
        self.pid.as_raw()
    }

    /// Returns whether the process is running or paused. If it has ended, its exit status is
    /// recorded.
    pub fn is_running(&mut self) -> Result<bool, ProcessError> {
        if self.exit.is_none() {
            let status = self.child.try_wait().map_err(|source| self.system("inspect", source))?;
            self.unreaped.take_if(|_| status.is_some());
            self.exit = status.map(Into::into).inspect(|_| self.output.drain());
        }
        Ok(self.exit.is_none())
    }

    /// Returns how the process ended, if that is known.
    pub fn exit(&self) -> Option<ExitEvidence> {
        self.exit
    }

    /// Kills the process (SIGKILL) and returns the wait status. If it had ended before, returns the
    /// status of that end.
    pub async fn kill(&mut self) -> Result<ExitEvidence, ProcessError> {
        if self.is_running()? {
            self.signal("kill", Signal::SIGKILL)?;
        }
        match timeout(EVIDENCE_DEADLINE, self.wait()).await {
            Ok(exit) => exit,
            Err(_) => Err(self.no_effect("kill")),
        }
    }

    /// Returns a handle that kills the process from another thread.
    pub fn killer(&self) -> Killer {
        Killer(self.unreaped.as_ref().map_or_default(Arc::downgrade))
    }

    /// Waits until the process ends.
    pub async fn wait(&mut self) -> Result<ExitEvidence, ProcessError> {
        if let Some(exit) = self.exit {
            return Ok(exit);
        }
        let status = self.child.wait().await.map_err(|source| self.system("wait for", source))?;
        self.unreaped = None;
        let exit = ExitEvidence::from(status);
        self.output.drain();
        self.exit = Some(exit);
        Ok(exit)
    }

    /// Pauses the process (SIGSTOP). Returns once every thread has state `T`.
    pub async fn pause(&mut self) -> Result<StateEvidence, ProcessError> {
        let is_paused = |states: &str| states.chars().all(|state| state == 'T');
        self.signal_until("pause", Signal::SIGSTOP, is_paused).await
    }

    /// Continues the process (SIGCONT). Returns once no thread has state `T`.
    pub async fn resume(&mut self) -> Result<StateEvidence, ProcessError> {
        self.signal_until("resume", Signal::SIGCONT, |states| !states.contains('T')).await
    }

    /// Prevents the process from opening further files and connections. Those that are open stay
    /// usable.
    pub fn exhaust_descriptors(&mut self) -> Result<FilesEvidence, ProcessError> {
        let doing = "lower the open-file limit of";
        self.require_running(doing)?;
        let deny = || {
            let server = self.server()?;
            let before = files::limits(server)?;
            let open = files::open(server)?;
            files::set_soft_limit(server, Some(files::lowest_free(&open)))?;
            let limit = files::limits(server)?.current;
            Ok((before, FilesEvidence { open: open.len(), limit }))
        };
        let (before, evidence) = deny().map_err(|source| self.system(doing, source))?;
        self.files_max.get_or_insert(before);
        Ok(evidence)
    }

    /// Returns whether the process is prevented from opening files.
    pub fn lacks_files(&self) -> bool {
        self.files_max.is_some()
    }

    /// Restores the original limit of open files.
    pub fn restore_descriptors(&mut self) -> Result<(), ProcessError> {
        let doing = "restore the open-file limit of";
        self.require_running(doing)?;
        let Some(before) = self.files_max.take() else { return Ok(()) };
        let allowed =
            self.server().and_then(|server| files::set_soft_limit(server, before.current));
        allowed.map_err(|source| self.system(doing, source))
    }

    /// Returns the processes of the node, the server first. Empty while a container is being made.
    pub fn processes(&self) -> io::Result<Vec<Pid>> {
        if !self.is_contained {
            return Ok(vec![self.pid]);
        }
        Ok(tree::below(self.pid)?.into_iter().skip(1).collect())
    }

    /// Returns the executables of those processes that can be inspected.
    pub fn executables(&self) -> BTreeSet<String> {
        let executable = |pid| proc_stat::directory_of(pid).ok()?.join("exe").read_link().ok();
        self.processes()
            .into_iter()
            .flatten()
            .filter_map(executable)
            .map(|it| it.display().to_string())
            .collect()
    }

    fn server(&self) -> io::Result<Pid> {
        self.processes()?.first().copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Returns the state of every thread. `Z` for a server that is dead and was not reaped yet.
    pub fn states(&self) -> Result<StateEvidence, ProcessError> {
        let failed = |source| self.system("inspect", source);
        let all = if self.is_contained { tree::pausable(self.pid) } else { self.processes() };
        let states = match &all.map_err(failed)?[..] {
            [one] if !self.is_contained => proc_stat::states(*one).map_err(failed)?,
            several => {
                // The container's init may have reaped a process since it was listed.
                let all = several.iter().filter_map(|it| proc_stat::states(*it).ok());
                let all: String = all.collect();
                // The dead wait for a parent that may be stopped, and do nothing.
                let alive = all.replace('Z', "");
                if alive.is_empty() { all } else { alive }
            }
        };
        Ok(StateEvidence { pid: self.pid.as_raw(), states })
    }

    /// Returns how long the server was runnable but waited for a CPU.
    pub fn waited(&self) -> Result<Duration, ProcessError> {
        let waited = if self.is_contained {
            let mut waits = locked(&self.waits);
            self.processes().map(|processes| waits.sample(&processes))
        } else {
            // The bundled store's main thread serves requests; its background threads are meant to wait.
            proc_stat::waited(self.pid)
        };
        waited.map_err(|source| self.system("inspect", source))
    }

    /// Sends `signal` to all processes until the states of their threads are as wished.
    async fn signal_until(
        &mut self,
        doing: &'static str,
        signal: Signal,
        reached: impl Fn(&str) -> bool,
    ) -> Result<StateEvidence, ProcessError> {
        let deadline = Instant::now() + EVIDENCE_DEADLINE;
        // A process that was started while the others were listed to be stopped shows itself the
        // next time.
        let must_look_twice = self.is_contained && signal == Signal::SIGSTOP;
        let (mut before, mut stuck_since) = (None, Instant::now());
        loop {
            self.require_running(doing)?;
            self.signal(doing, signal)?;
            let seen = self.states()?;
            let is_reached = !seen.states.is_empty() && reached(&seen.states);
            if is_reached && (!must_look_twice || before.as_ref() == Some(&seen)) {
                return Ok(seen);
            }
            if Instant::now() > deadline {
                return Err(self.no_effect(doing));
            }
            // A parent in vfork(2) cannot stop until its child, which has stopped, calls exec.
            if must_look_twice && !is_reached && stuck_since.elapsed() > EVIDENCE_DEADLINE / 10 {
                self.signal(doing, Signal::SIGCONT)?;
                stuck_since = Instant::now();
                sleep(LOOK_AGAIN * 20).await;
            } else if !is_reached {
                sleep(LOOK_AGAIN).await;
            }
            before = is_reached.then_some(seen);
        }
    }

    fn require_running(&mut self, doing: &'static str) -> Result<(), ProcessError> {
        self.is_running()?;
        match self.exit {
            Some(exit) => Err(ProcessError::NotRunning { doing, name: self.name.clone(), exit }),
            None => Ok(()),
        }
    }

    /// Sends a signal to the node. *Requires*: the child has not been reaped.
    fn signal(&self, doing: &'static str, signal: Signal) -> Result<(), ProcessError> {
        assert!(self.exit.is_none(), "a reaped process id may belong to another process");
        let sent = if self.is_contained {
            self.signal_container(signal)
        } else {
            killpg(self.pid, signal).map_err(io::Error::from)
        };
        match sent {
            // All processes are dead and wait to be reaped, so there is nothing left to signal.
            Err(error) if error.raw_os_error() == Some(Errno::ESRCH as i32) => Ok(()),
            sent => sent.map_err(|source| self.system(doing, source)),
        }
    }

    fn signal_container(&self, signal: Signal) -> io::Result<()> {
        let receivers = match signal {
            // Everything else ends with init, and only then does the outer process.
            Signal::SIGKILL => vec![tree::below(self.pid)?.first().copied().unwrap_or(self.pid)],
            Signal::SIGSTOP | Signal::SIGCONT => tree::pausable(self.pid)?,
            _ => match tree::below(self.pid)?.get(1) {
                Some(server) => vec![*server],
                // The outer process passes this signal on when the server has started.
                None => return self.killer().signal_each(&[self.pid], Signal::SIGTERM),
            },
        };
        self.killer().signal_each(&receivers, signal)
    }

    fn system(&self, doing: &'static str, source: io::Error) -> ProcessError {
        ProcessError::System { doing, name: self.name.clone(), source }
    }

    fn no_effect(&self, doing: &'static str) -> ProcessError {
        let seen = self.states().map_or_else(|_| "unknown".into(), |seen| seen.states);
        ProcessError::NoEffect { doing, name: self.name.clone(), seen }
    }
}
