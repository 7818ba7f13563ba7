//! Starts [`super::program`] as the current user, and if that is root, also as an ordinary
//! user.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Lines};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::{Pid, getuid};

use super::program::NAME;
use crate::require;
use crate::users::{NOBODY, install};

/// How long to wait for something that must happen.
pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

/// The program, a directory to run it in, and the user who runs it.
pub(crate) struct Probe {
    /// Removed with its contents at the end.
    home: tempfile::TempDir,
    user: Option<u32>,
    run: String,
}

/// Returns a probe for the current user, and if that is root, then one for an ordinary user. The
/// second is lazy, so that root is tested even if the test must then be skipped.
pub(crate) fn everyone() -> impl Iterator<Item = Probe> {
    let ordinary_user = getuid().is_root().then_some(NOBODY).into_iter().map(|user| {
        require::namespaces_for(user);
        Probe::new(Some(user))
    });
    std::iter::once(Probe::of_this_user()).chain(ordinary_user)
}

impl Probe {
    /// Returns a probe that runs as the current user.
    pub(crate) fn of_this_user() -> Self {
        require::namespaces();
        Probe::new(None)
    }

    fn new(user: Option<u32>) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let home = tempfile::tempdir().unwrap();
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let directory = home.path().join("work");
        fs::create_dir(&directory).unwrap();
        std::os::unix::fs::chown(&directory, user, user).unwrap();
        install(&std::env::current_exe().unwrap(), &home.path().join(NAME));
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        Probe { home, user, run: format!("test-{}-{number}", std::process::id()) }
    }

    /// Returns the working directory of the program, in which it may write.
    pub(crate) fn directory(&self) -> PathBuf {
        self.home.path().join("work")
    }

    /// Returns the mark of its run.
    pub(crate) fn run(&self) -> &str {
        &self.run
    }

    /// Returns the id of the user who runs it.
    pub(crate) fn uid(&self) -> u32 {
        self.user.unwrap_or_else(|| getuid().as_raw())
    }

    /// Whether this user may read and write a device.
    pub(crate) fn may_open(&self, device: &str) -> bool {
        match self.user {
            None => File::options().read(true).write(true).open(device).is_ok(),
            Some(_) => fs::metadata(device).is_ok_and(|it| it.mode() & 0o006 == 0o006),
        }
    }

    /// Returns `root` or `user`.
    pub(crate) fn expected_privilege(&self) -> &'static str {
        if self.uid() == 0 { "root" } else { "user" }
    }

    /// Returns the command that runs the program, with inherited standard streams.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.home.path().join(NAME));
        command.args(arguments).current_dir(self.directory()).env("SCHISM_RUN", &self.run);
        command.env_remove("RUST_BACKTRACE").stdin(Stdio::null());
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command
    }

    /// Runs a scenario to its end, and returns its observations.
    pub(crate) fn observe(&self, scenario: &str) -> BTreeMap<String, String> {
        let ended = self.command(&[scenario]).output().unwrap();
        let (said, complained) =
            (String::from_utf8_lossy(&ended.stdout), String::from_utf8_lossy(&ended.stderr));
        let user = self.uid();
        assert!(
            ended.status.success(),
            "{scenario} as {user}: {}\n{said}{complained}",
            ended.status
        );
        let observation = |line: &str| line.split_once('=').map(|(k, v)| (k.into(), v.into()));
        said.lines().filter_map(observation).collect()
    }

    /// Starts a scenario in a process group of its own.
    pub(crate) fn start_in_group(&self, scenario: &str) -> Running {
        let mut command = self.command(&[scenario]);
        let mut child = command.process_group(0).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Running { child, lines }
    }
}

/// A running scenario. Its first process leads a process group.
pub(crate) struct Running {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Running {
    /// Returns the id of the outermost process.
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Reads lines until the program has printed `expected`. If that never happens, the program
    /// ends at its own deadline.
    pub(crate) fn await_line(&mut self, expected: &str) {
        let mut heard = Vec::new();
        while heard.last().is_none_or(|line| line != expected) {
            let line = self.lines.next().unwrap_or_else(|| {
                panic!("the program must print {expected:?}, but printed only {heard:?}")
            });
            heard.push(line.unwrap());
        }
    }

    /// Sends a signal to every process of the group, as a terminal does.
    pub(crate) fn signal_group(&self, signal: Signal) {
        killpg(Pid::from_raw(i32::try_from(self.pid()).unwrap()), signal).unwrap();
    }

    /// Sends a signal only to the outermost process.
    pub(crate) fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(i32::try_from(self.pid()).unwrap()), signal).unwrap();
    }

    /// Waits for the end of the program, with a deadline.
    pub(crate) fn wait(&mut self) -> ExitStatus {
        let deadline = Instant::now() + DEADLINE;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(Instant::now() < deadline, "process {} does not end", self.pid());
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}
