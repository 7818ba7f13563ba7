//! Runs the programs of a test template, each in its own process group.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use checker::Value;
use logs::last_line;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::process::{Child, Command};
use tokio::sync::RwLock;

use super::{ANYTIME, FIRST, PARALLEL, QuietRequests, SERIAL, TestTemplateOptions};
use crate::antithesis::{AssertionLog, Assertions, OUTPUT_VARIABLE};
use crate::client::{BoxFuture, Client, Completion, Connector};
use crate::foreign::command::BrokenClient;
use crate::generator::Invocation;

/// The output of so many failures of each program is kept.
const OUTPUTS_MAX: usize = 20;

/// A template whose programs run in containers has this subdirectory, which they see at the same path.
const SHARED_DIRECTORY: &str = ".shared";
/// The launcher of such a program writes here why it could not start. That is no failure of the test.
const START_ERROR: &str = "start-error";
/// A program of the harness itself writes here why it has neither succeeded nor failed.
const NO_RESULT: &str = "schism-no-result";

/// What all clients of a template share.
pub(super) struct Shared {
    pub(super) options: TestTemplateOptions,
    pub(super) quiet: QuietRequests,
    /// Whether a program that may change data was killed for taking too long.
    pub(super) has_stopped_program: AtomicBool,
    /// The directory for the output of failed programs.
    pub(super) outputs: OnceLock<PathBuf>,
    /// Where programs get their output directories.
    scratch: PathBuf,
    /// Locked by a serial driver, and shared by parallel ones.
    drivers: RwLock<()>,
    assertions: Mutex<Assertions>,
    /// The logs of setups, to which processes that they have left running may still write.
    setups: Mutex<Vec<(AssertionLog, tempfile::TempDir)>>,
}

impl Shared {
    pub(super) fn new(options: TestTemplateOptions) -> Shared {
        let scratch = Some(options.directory.join(SHARED_DIRECTORY))
            .filter(|it| it.is_absolute() && it.is_dir());
        Shared {
            options,
            quiet: scratch.as_deref().map(QuietRequests::below).unwrap_or_default(),
            scratch: scratch.unwrap_or_else(std::env::temp_dir),
            has_stopped_program: AtomicBool::new(false),
            outputs: OnceLock::new(),
            drivers: RwLock::default(),
            assertions: Mutex::default(),
            setups: Mutex::default(),
        }
    }

    pub(super) fn assertions(&self) -> Assertions {
        let mut all = lock(&self.assertions).clone();
        for (log, _directory) in lock(&self.setups).iter() {
            all.merge(log.read().unwrap_or_default());
        }
        all
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Opens the clients of a template.
pub(super) struct Runners {
    shared: Arc<Shared>,
    nodes: String,
}

impl Runners {
    pub(super) fn new(shared: &Arc<Shared>, nodes: &[SocketAddr]) -> Runners {
        let nodes: Vec<String> = nodes.iter().map(SocketAddr::to_string).collect();
        Runners { shared: Arc::clone(shared), nodes: nodes.join(",") }
    }
}

impl Connector for Runners {
    fn connect(&self, node: SocketAddr, _: Duration) -> BoxFuture<'_, io::Result<Box<dyn Client>>> {
        let runner = Runner {
            shared: Arc::clone(&self.shared),
            node,
            nodes: self.nodes.clone(),
            broken: None,
        };
        Box::pin(async move { Ok(Box::new(runner) as Box<dyn Client>) })
    }
}

struct Runner {
    shared: Arc<Shared>,
    node: SocketAddr,
    nodes: String,
    broken: Option<BrokenClient>,
}

impl Client for Runner {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let name = invocation.key.split_once(':').map_or("", |(_, name)| name);
            self.run_in_turn(name).await.unwrap_or_else(|error| {
                let broken = BrokenClient::new(name, format!("cannot be run: {error}"));
                Completion::Info(self.broken.insert(broken).to_string())
            })
        })
    }

    fn is_usable(&self) -> bool {
        self.broken.is_none()
    }

    fn broken(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

impl Runner {
    async fn run_in_turn(&self, name: &str) -> io::Result<Completion> {
        let drivers = &self.shared.drivers;
        let _exclusive = if name.starts_with(SERIAL) { Some(drivers.write().await) } else { None };
        let _shared = if name.starts_with(PARALLEL) { Some(drivers.read().await) } else { None };
        self.shared.quiet.await_release().await;
        self.run(name).await
    }

    async fn run(&self, name: &str) -> io::Result<Completion> {
        let scratch = tempfile::tempdir_in(&self.shared.scratch)?;
        let log = AssertionLog::watch(scratch.path())?;
        let mut child = self.spawn(name, scratch.path(), &log)?;
        let group = ProcessGroup(child.id().map(|id| Pid::from_raw(id.cast_signed())));
        let timeout = Duration::from_secs(self.shared.options.seconds);
        let status = tokio::time::timeout(timeout, child.wait()).await.ok().transpose()?;
        if status.is_none() && !name.starts_with(ANYTIME) {
            self.shared.has_stopped_program.store(true, Ordering::Relaxed);
        }
        if name.starts_with(FIRST) && status.is_some() {
            // A setup may leave a service running for the other programs.
            std::mem::forget(group);
        } else {
            drop(group);
        }
        if let Ok(reason) = std::fs::read_to_string(scratch.path().join(START_ERROR)) {
            return Err(io::Error::other(format!(
                "{reason}; the container must keep running, and have the interpreter of the `#!` line"
            )));
        }
        if let Some(reason) = last_line(&scratch.path().join(NO_RESULT)) {
            return Ok(Completion::Info(reason));
        }
        let assertions = log.read()?;
        let violation = assertions.iter().find_map(|(_, it)| it.violation.clone());
        let line = ["stderr", "stdout"].iter().find_map(|it| last_line(&scratch.path().join(it)));
        if violation.is_some() || status.is_some_and(|it| !it.success()) {
            // The failure counts even if its output cannot be kept.
            let _ = self.keep_output(name, scratch.path());
        }
        if name.starts_with(FIRST) {
            lock(&self.shared.setups).push((log, scratch));
        } else {
            lock(&self.shared.assertions).merge(assertions);
        }
        Ok(match (violation, status) {
            (Some(violation), _) => Completion::Fail(format!("a violation: {violation}")),
            (None, None) => Completion::Info(format!("stopped after {timeout:?}")),
            (None, Some(status)) if status.success() => Completion::Ok(Value::Int(0), None),
            (None, Some(status)) => {
                Completion::Fail(format!("{status}: {}", line.unwrap_or_default()))
            }
        })
    }

    fn keep_output(&self, name: &str, scratch: &Path) -> io::Result<()> {
        let Some(directory) = self.shared.outputs.get() else { return Ok(()) };
        std::fs::create_dir_all(directory)?;
        let create = |number| {
            File::create_new(directory.join(format!("{number:02}-{}.log", name.replace('/', "-"))))
                .ok()
        };
        let Some(mut file) = (1..=OUTPUTS_MAX).find_map(create) else { return Ok(()) };
        for stream in ["stdout", "stderr"] {
            writeln!(file, "--- {stream} of {name}, run against {}", self.node)?;
            io::copy(&mut File::open(scratch.join(stream))?, &mut file)?;
        }
        Ok(())
    }

    /// Starts a program. Its output goes to files, because its children could keep a pipe open.
    fn spawn(&self, name: &str, scratch: &Path, log: &AssertionLog) -> io::Result<Child> {
        let mut command = Command::new(self.shared.options.directory.join(name));
        command.envs(crate::exported::environment());
        command.env("SCHISM_NODE", self.node.to_string()).env("SCHISM_NODES", &self.nodes);
        command.env(OUTPUT_VARIABLE, log.next_path()?).env("ANTITHESIS_OUTPUT_DIR", scratch);
        command.env("ANTITHESIS_STOP_FAULTS", self.shared.quiet.program()?);
        command.env("SCHISM_START_ERROR", scratch.join(START_ERROR));
        command.stdout(File::create(scratch.join("stdout"))?);
        command.stderr(File::create(scratch.join("stderr"))?);
        command.stdin(Stdio::null()).process_group(0).spawn().map_err(|error| {
            let remedy = match error.kind() {
                ErrorKind::PermissionDenied => "make it executable with `chmod +x`",
                _ => "check that its `#!` line names an interpreter and has a Unix line ending",
            };
            io::Error::other(format!("{error}; {remedy}"))
        })
    }
}

/// Kills a process group when it is dropped.
struct ProcessGroup(Option<Pid>);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // This fails if all its processes have ended.
        let _ = self.0.map(|group| killpg(group, Signal::SIGKILL));
    }
}
