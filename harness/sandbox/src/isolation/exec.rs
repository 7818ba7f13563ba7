//! Runs a command in a running container, as `docker exec` does.
//!
//! A file has the id of the container's outer process. It is locked from when all mounts are in place until the end.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use nix::sched::{CloneFlags, setns};

use super::new_root::NewRoot;

/// The file with the id, in the node's directory.
pub const PID_FILE: &str = "container.pid";
/// Names the file for a start error. An exit code would be ambiguous, because the command may return any code.
const ERROR_VARIABLE: &str = "SCHISM_START_ERROR";
/// The variables of test commands. No other variable of the caller enters the container.
const PASSED_VARIABLES: &[&str] = &[
    "SCHISM_NODE",
    "SCHISM_NODES",
    "ANTITHESIS_OUTPUT_DIR",
    "ANTITHESIS_SDK_LOCAL_OUTPUT",
    "ANTITHESIS_STOP_FAULTS",
];

/// Writes the id of this process. Commands can join its container while the result is locked.
pub(super) fn publish(home: &Path) -> Result<File> {
    let mut file = File::create(home.join(PID_FILE))?;
    file.write_all(fs::read_link("/proc/self")?.as_os_str().as_bytes())?;
    Ok(file)
}

/// Returns the directory in `/proc` of the container of the node at `home`. Fails unless it is running.
pub fn process_directory(home: &Path) -> Result<PathBuf> {
    let file = home.join(PID_FILE);
    let is_locked = File::open(&file).is_ok_and(|it| it.try_lock_shared().is_err());
    ensure!(is_locked, "its container is not running");
    Ok(Path::new("/proc").join(fs::read_to_string(file)?))
}

/// Whether the container of the node at `home` listens on any TCP port. Fails unless it is running.
pub fn is_listening(home: &Path) -> Result<bool> {
    const LISTEN: &str = "0A";
    let directory = process_directory(home)?;
    let tables = ["net/tcp", "net/tcp6"]
        .map(|it| fs::read_to_string(directory.join(it)).unwrap_or_default());
    Ok(tables.concat().lines().any(|line| line.split_whitespace().nth(3) == Some(LISTEN)))
}

/// Runs `command`, and exits with its code. Returns only after an error.
pub(super) fn run(home: &Path, image: &NewRoot, command: &mut Command) -> Result<()> {
    for name in PASSED_VARIABLES {
        if let Some(value) = std::env::var_os(name) {
            command.env(name, value);
        }
    }
    let failed = format!("failed to start {}", command.get_program().display());
    let result = join(home, image).and_then(|()| Ok(command.status()?)).context(failed);
    let result = result.and_then(|status| {
        ensure!(status.signal().is_none() || !has_ended(), "its container ended while it ran");
        Ok(status)
    });
    if let (Err(error), Some(file)) = (&result, std::env::var_os(ERROR_VARIABLE)) {
        fs::write(file, format!("{error:#}"))?;
    }
    let status = result?;
    std::process::exit(status.code().unwrap_or(128 + status.signal().unwrap_or_default()))
}

/// Whether the joined container has lost its init. The kernel then refuses to fork into it.
fn has_ended() -> bool {
    Command::new("/").status().is_err_and(|it| it.kind() == ErrorKind::OutOfMemory)
}

fn join(home: &Path, image: &NewRoot) -> Result<()> {
    let (namespaces, own) = (process_directory(home)?.join("ns"), File::open("/proc/self")?);
    for name in ["ipc", "uts", "net", "pid_for_children", "mnt"] {
        setns(File::open(namespaces.join(name))?, CloneFlags::empty())?;
    }
    // Only the children of this process appear in the container's `/proc`.
    nix::unistd::fchdir(own)?;
    image.identity.assume(".".as_ref())?;
    Ok(std::env::set_current_dir(&image.working_directory)?)
}
