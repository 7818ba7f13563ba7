//! Runs the programs of a test template, each in its own process group.

use std::collections::BTreeSet;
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
use tokio::process::{Child, Command};
use tokio::sync::RwLock;
use tokio::time::{sleep, timeout};

use super::containers::{Container, Manifest};
use super::program::{EXEC_ERROR, End, POLL_INTERVAL, Program};
use super::replies::await_reply;
use super::{
    ANYTIME, FINALLY, FIRST, PARALLEL, QuietRequests, SERIAL, SINGLETON, TestTemplateOptions,
};
use crate::antithesis::{AssertionLog, Assertions, OUTPUT_VARIABLE};
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::foreign::command::BrokenClient;
use crate::generator::Invocation;
use crate::process_group::ProcessGroup;

/// The output of so many failures of each program is kept.
const OUTPUTS_MAX: usize = 20;

pub(super) struct Shared {
    pub(super) options: TestTemplateOptions,
    pub(super) quiet: QuietRequests,
    /// Empty unless the commands are in containers.
    pub(super) manifest: Manifest,
    /// Whether a program that may change data was killed, by its timeout or with its container.
    has_stopped_program: AtomicBool,
    has_singleton: AtomicBool,
    /// The programs that have ended by themselves or used up their time.
    finished: Mutex<BTreeSet<String>>,
    /// The directory for the output of failed programs.
    pub(super) outputs: OnceLock<PathBuf>,
    /// Locked by a serial driver, and shared by parallel ones.
    drivers: RwLock<()>,
    assertions: Mutex<Assertions>,
    /// The logs of setups, to which processes that they have left running may still write.
    setups: Mutex<Vec<(AssertionLog, tempfile::TempDir)>>,
}

impl Shared {
    pub(super) fn new(options: TestTemplateOptions) -> Shared {
        let manifest = Manifest::load(&options.directory).unwrap_or_default();
        Shared {
            options,
            quiet: QuietRequests::below_each(
                manifest.containers.values().map(|it| it.shared.as_path()),
            ),
            manifest,
            has_singleton: AtomicBool::new(false),
            finished: Mutex::default(),
            has_stopped_program: AtomicBool::new(false),
            outputs: OnceLock::new(),
            drivers: RwLock::default(),
            assertions: Mutex::default(),
            setups: Mutex::default(),
        }
    }

    pub(super) fn has_run(&self, name: &str) -> bool {
        lock(&self.finished).contains(name)
    }

    pub(super) fn has_singleton(&self) -> bool {
        self.has_singleton.load(Ordering::Relaxed)
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(self.options.seconds)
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

pub(super) struct Runners {
    pub(super) shared: Arc<Shared>,
    /// The value of `SCHISM_NODES`.
    pub(super) nodes: String,
}

impl Connector for Runners {
    fn connect(&self, node: SocketAddr, _: Duration) -> Connecting<'_> {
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

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

impl Runner {
    async fn run_in_turn(&self, name: &str) -> io::Result<Completion> {
        let drivers = &self.shared.drivers;
        let _exclusive = if name.starts_with(SERIAL) { Some(drivers.write().await) } else { None };
        let _shared = if name.starts_with(PARALLEL) { Some(drivers.read().await) } else { None };
        self.shared.quiet.await_release().await;
        self.shared.has_singleton.fetch_or(name.starts_with(SINGLETON), Ordering::Relaxed);
        let Manifest { containers, commands } = &self.shared.manifest;
        let Some(command) = commands.get(name) else {
            let path = self.shared.options.directory.join(name);
            return self.run(&Program { name, path, container: None }).await;
        };
        let container = &containers[&command.container];
        match command.program.clone() {
            Some(path) => self.run(&Program { name, path, container: Some(container) }).await,
            None => Ok(self.observe_workload(name, container).await),
        }
    }

    /// Succeeds when the container's own command gets a reply.
    async fn observe_workload(&self, name: &str, container: &Container) -> Completion {
        lock(&self.shared.finished).insert(name.to_owned());
        match timeout(self.shared.timeout(), await_reply(&container.pid_file)).await {
            Ok(true) => Completion::Ok(Value::Int(0), None),
            Ok(false) => {
                back_off("the command of the workload has ended; it must outlast `phases.faults`")
                    .await
            }
            Err(_) => Completion::Info(format!("no reply within {:?}", self.shared.timeout())),
        }
    }

    async fn run(&self, program: &Program<'_>) -> io::Result<Completion> {
        if program.is_paused() {
            return Ok(back_off("its container is paused").await);
        }
        let name = program.name;
        // A `finally_` command may assume that no work was left half done.
        let is_tentative =
            name.starts_with(FINALLY) && self.shared.has_stopped_program.load(Ordering::Relaxed);
        let (log, scratch) = program.create_scratch()?;
        let end = self.execute(program, scratch.path()).await?;
        let assertions = log.read()?;
        let violation = assertions.iter().find_map(|(_, it)| it.violation.clone());
        let completion = match (violation, end) {
            (Some(violation), _) => Completion::Fail(format!("a violation: {violation}")),
            (None, End::Timeout) => {
                Completion::Info(format!("stopped after {:?}", self.shared.timeout()))
            }
            (None, End::Unavailable(reason) | End::Interrupted(reason)) => back_off(&reason).await,
            (None, End::Exit(status)) if status.success() => Completion::Ok(Value::Int(0), None),
            (None, End::Exit(status)) => {
                let line =
                    ["stderr", "stdout"].iter().find_map(|it| last_line(&scratch.path().join(it)));
                Completion::Fail(format!("{status}: {}", line.unwrap_or_default()))
            }
        };
        if let Completion::Fail(reason) = &completion {
            // The failure counts even if its output cannot be kept.
            let _ = self.keep_output(name, scratch.path());
            if is_tentative {
                return Ok(Completion::Info(format!(
                    "it failed, but an earlier command was stopped halfway ({reason})"
                )));
            }
        }
        if name.starts_with(FIRST) {
            lock(&self.shared.setups).push((log, scratch));
        } else {
            lock(&self.shared.assertions).merge(assertions);
        }
        Ok(completion)
    }

    async fn execute(&self, program: &Program<'_>, scratch: &Path) -> io::Result<End> {
        let mut child = self.spawn(program, scratch)?;
        let group = ProcessGroup::led_by(&child);
        let end = program.wait(&mut child, scratch, self.shared.timeout()).await?;
        if matches!(end, End::Timeout | End::Interrupted(_)) && !program.name.starts_with(ANYTIME) {
            self.shared.has_stopped_program.store(true, Ordering::Relaxed);
        }
        if matches!(end, End::Exit(_) | End::Timeout) {
            lock(&self.shared.finished).insert(program.name.to_owned());
        }
        if program.name.starts_with(FIRST) && matches!(end, End::Exit(_)) {
            // A setup may leave a service running for the other programs.
            std::mem::forget(group);
        }
        Ok(end)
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
    fn spawn(&self, program: &Program<'_>, scratch: &Path) -> io::Result<Child> {
        let mut command = Command::new(program.container.map_or(&program.path, |it| &it.exec));
        command.envs(crate::exported::environment());
        let output = if let Some(container) = program.container {
            command.arg(&program.path).env("SCHISM_EXEC_ERROR", scratch.join(EXEC_ERROR));
            command.env_remove("ANTITHESIS_STOP_FAULTS");
            container.mount_point.join(scratch.file_name().unwrap_or_default())
        } else {
            command.env("ANTITHESIS_STOP_FAULTS", self.shared.quiet.create_executable()?);
            scratch.to_owned()
        };
        command.env("SCHISM_NODE", self.node.to_string()).env("SCHISM_NODES", &self.nodes);
        command.env(OUTPUT_VARIABLE, output.join("sdk.jsonl")).env("ANTITHESIS_OUTPUT_DIR", output);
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

/// Returns an indefinite result after a delay, so that a client without a rate does not spin.
async fn back_off(reason: &str) -> Completion {
    sleep(POLL_INTERVAL).await;
    Completion::Info(reason.to_owned())
}
