//! Starts `schism`, and explains why it gave no result.

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::{env, fmt, io};

/// Makes `schism` leave the result to its caller.
pub(crate) const CHILD_VARIABLE: &str = "SCHISM_CHILD";
/// Options that only releases have which this crate can drive.
const REQUIRED_OPTIONS: [&str; 3] = ["--set", "--snapshot", "--waive"];
const REMEDY: &str = "Install the release that this crate is from, as with `cargo install --locked --git URL schism` \
                      or from its wheel. Put it on the PATH, or its path into the variable SCHISM.";

/// Why there is no verdict.
#[derive(Clone)]
pub struct Error(pub(crate) String);

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// `unwrap` and a test that returns an error print this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

impl Error {
    pub(crate) fn of_file(path: &Path, error: &dyn fmt::Display) -> Error {
        Error(format!("failed to use {}: {error}", path.display()))
    }
}

/// Returns the value, or panics with the error at the line of the test.
#[track_caller]
pub(crate) fn or_panic<T>(result: Result<T, Error>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

/// The program, and the directory below which it works.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) path: PathBuf,
    pub(crate) runs: PathBuf,
}

impl Default for Program {
    fn default() -> Program {
        // Cargo builds a test as `target/PROFILE/build/PACKAGE/HASH/out/NAME`.
        let profile =
            env::current_exe().ok().and_then(|it| Some(it.ancestors().nth(5)?.to_owned()));
        Program {
            path: env::var_os("SCHISM")
                .filter(|it| !it.is_empty())
                .unwrap_or_else(|| "schism".into())
                .into(),
            runs: profile.unwrap_or_default().join("schism-runs"),
        }
    }
}

/// A call that has ended.
pub(crate) struct Exit {
    pub(crate) status: ExitStatus,
    /// Its standard output and standard error.
    pub(crate) output: String,
}

impl Program {
    /// Returns a command that is killed with the calling thread, and with it all its nodes.
    pub(crate) fn command(&self, arguments: &[OsString]) -> Command {
        let mut command = Command::new(&self.path);
        // With these, it would print `cargo run` as its command, and write to the summary of a job.
        command
            .args(arguments)
            .stdin(Stdio::null())
            .env_remove("CARGO")
            .env_remove("GITHUB_ACTIONS");
        #[expect(unsafe_code, reason = "the standard library does not wrap prctl")]
        // SAFETY: prctl is async-signal-safe, and this option takes no pointer.
        unsafe {
            command.pre_exec(|| {
                libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as libc::c_ulong);
                Ok(())
            });
        }
        command
    }

    /// Runs `command` to its end. Its output goes to a file in `scratch`, because a daemon may keep a pipe open.
    pub(crate) fn wait_for(&self, command: &mut Command, scratch: &Scratch) -> Result<Exit, Error> {
        let path = scratch.path.join("output.log");
        let file = File::create(&path).and_then(|it| Ok((it.try_clone()?, it)));
        let (stdout, stderr) = file.map_err(|it| Error::of_file(&path, &it))?;
        let status =
            command.stdout(stdout).stderr(stderr).status().map_err(|it| self.not_started(&it))?;
        let output = fs::read(&path).map_err(|it| Error::of_file(&path, &it))?;
        Ok(Exit { status, output: String::from_utf8_lossy(&output).into_owned() })
    }

    pub(crate) fn not_started(&self, error: &io::Error) -> Error {
        Error(format!("failed to start {}: {error}. {REMEDY}", self.path.display()))
    }

    /// Returns an error with `message`, unless the program is to blame.
    pub(crate) fn failure(&self, message: String) -> Error {
        let help = self.command(&["run".into(), "--help".into()]).output();
        let help = help.map_or_default(|it| String::from_utf8_lossy(&it.stdout).into_owned());
        if REQUIRED_OPTIONS.iter().all(|it| help.split_whitespace().any(|word| word == *it)) {
            return Error(message);
        }
        Error(format!("{} is not schism, or too old for this crate. {REMEDY}", self.path.display()))
    }

    /// Creates a directory that no other test uses.
    pub(crate) fn scratch(&self) -> Result<Scratch, Error> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        fs::create_dir_all(&self.runs).map_err(|it| Error::of_file(&self.runs, &it))?;
        loop {
            let name = format!("run-{}-{}", std::process::id(), COUNT.fetch_add(1, Relaxed));
            let path = std::path::absolute(self.runs.join(name))
                .map_err(|it| Error::of_file(&self.runs, &it))?;
            match fs::create_dir(&path) {
                Ok(()) => return Ok(Scratch { path, is_kept: false }),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(Error::of_file(&path, &error)),
            }
        }
    }
}

/// A directory that is removed when it is dropped, unless a panic may need it as evidence.
#[derive(Debug)]
pub(crate) struct Scratch {
    pub(crate) path: PathBuf,
    pub(crate) is_kept: bool,
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if !self.is_kept && !std::thread::panicking() {
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}

pub(crate) fn read_json(path: &Path) -> Option<serde_json::Value> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}
