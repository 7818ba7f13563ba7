//! Runs a command in a running container, as `docker exec` does.
//!
//! A file has the id of the container's outer process. It is locked from when all mounts are in place until the end.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, anyhow, ensure};
use nix::sched::{CloneFlags, setns};

use super::new_root::NewRoot;
use super::users::accounts::Accounts;
use super::users::{emulation, real};

/// The file with the id, in the node's directory.
pub const PID_FILE: &str = "container.pid";
/// Set for a test command. It names the file for an error: the [`Stage`], a space and the reason. An exit code would be
/// ambiguous, because the command may return any code.
const ERROR_VARIABLE: &str = "SCHISM_EXEC_ERROR";
/// The variables of the caller that enter the container. A test command also brings its own paths for the SDK.
const PASSED_VARIABLES: &[&str] = &["SCHISM_NODE", "SCHISM_NODES"];

/// Where a command has failed without a result of its own.
#[derive(Debug)]
enum Stage {
    /// The container was not running.
    Join,
    /// The program cannot be executed.
    Start,
    /// The container ended under it.
    Run,
}

pub(super) fn is_test_command() -> bool {
    std::env::var_os(ERROR_VARIABLE).is_some()
}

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
    Ok(listeners(home)?.iter().any(|it| it.ip() != crate::network::dns::ADDRESS))
}

/// Whether other containers can connect to it: on `port`, or else on any. Fails unless it is running.
pub fn is_reachable(home: &Path, port: Option<u16>) -> Result<bool> {
    let mut public = listeners(home)?.into_iter().filter(|it| !it.ip().is_loopback());
    Ok(public.any(|it| port.is_none_or(|port| port == it.port())))
}

fn listeners(home: &Path) -> Result<Vec<SocketAddr>> {
    let directory = process_directory(home)?;
    let tables = ["net/tcp", "net/tcp6"]
        .map(|it| fs::read_to_string(directory.join(it)).unwrap_or_default());
    Ok(tables.concat().lines().filter_map(parse_listener).collect())
}

/// Parses a line of `/proc/net/tcp` or `tcp6`, where an address consists of 32-bit words in the machine's byte order.
fn parse_listener(line: &str) -> Option<SocketAddr> {
    const LISTEN: &str = "0A";
    let [_, local, _, LISTEN, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let (words, port) = local.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(words.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(octets) => IpAddr::from(octets),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

/// Applies a leading `--user=USER[:GROUP]` to `image`, and returns the other words.
pub(super) fn select_user<'w>(
    words: &'w [OsString],
    image: Option<&mut NewRoot>,
) -> Result<&'w [OsString]> {
    let name = words.first().and_then(|it| it.to_str()?.strip_prefix("--user="));
    let Some((name, image)) = name.zip(image) else { return Ok(words) };
    image.user = Accounts::read(&image.root)?.user(name)?;
    Ok(&words[1..])
}

/// Runs `command`, and exits with its code. Returns only after an error.
pub(super) fn run(home: &Path, image: &NewRoot, command: &mut Command) -> Result<()> {
    let of_sdk =
        crate::antithesis::VARIABLES.iter().map(|(name, _)| name).filter(|_| is_test_command());
    for name in PASSED_VARIABLES.iter().chain(of_sdk) {
        if let Some(value) = std::env::var_os(name) {
            command.env(name, value);
        }
    }
    let error_file = std::env::var_os(ERROR_VARIABLE).map(File::create).transpose()?;
    let failed = format!("failed to start {}", command.get_program().display());
    let (stage, error) = match join(home, image).map(|()| command.status()) {
        Err(error) => (Stage::Join, error.context(failed)),
        Ok(Err(_)) if is_ending() => {
            (Stage::Join, anyhow!("its container is not running").context(failed))
        }
        Ok(Err(error)) => (Stage::Start, anyhow!(error).context(failed)),
        // A script may see its child killed, and exit with a code before its own signal arrives.
        Ok(Ok(status)) if !status.success() && is_ending() => {
            (Stage::Run, anyhow!("its container ended while it ran"))
        }
        Ok(Ok(status)) => {
            std::process::exit(status.code().unwrap_or(128 + status.signal().unwrap_or_default()))
        }
    };
    if let Some(mut file) = error_file {
        write!(file, "{stage:?} {error:#}")?;
    }
    Err(error)
}

/// Whether the init of the joined container has a pending SIGKILL, or has exited. The kernel then refuses to fork.
fn is_ending() -> bool {
    const SIGKILL_BIT: u64 = 1 << 8;
    let status = procfs::process::Process::new(1).and_then(|it| it.status());
    status.is_ok_and(|it| it.shdpnd & SIGKILL_BIT != 0)
        || Command::new("/").status().is_err_and(|it| it.kind() == ErrorKind::OutOfMemory)
}

fn join(home: &Path, image: &NewRoot) -> Result<()> {
    let (namespaces, own) = (process_directory(home)?.join("ns"), File::open("/proc/self")?);
    let user_namespace = image.prepare_users()?;
    if user_namespace.is_none() && image.user.identity.ignores_changes {
        // If this fails, so does a change of user.
        let _ = emulation::enable_for_command();
    }
    for name in ["ipc", "uts", "net", "pid_for_children", "mnt"] {
        setns(File::open(namespaces.join(name))?, CloneFlags::empty())?;
    }
    if let Some(namespace) = &user_namespace {
        // As in Docker, the user need not have access to its working directory.
        std::env::set_current_dir(&image.working_directory)?;
        return real::assume(&image.user, namespace);
    }
    // Only the children of this process appear in the container's `/proc`.
    nix::unistd::fchdir(own)?;
    image.user.identity.assume(".".as_ref())?;
    Ok(std::env::set_current_dir(&image.working_directory)?)
}
