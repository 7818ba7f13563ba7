//! The sandbox of one server that is not the bundled store: it sees only its own processes, and is an
//! ordinary user.
//!
//! ```text
//! harness ── outer ── init (PID 1 of the node's own PID namespace) ── server ── its children
//! ```
//!
//! Outer process and init are `schism contain`, and end as the server has ended. When init ends, the
//! kernel kills everything that the server has started, also what has left its process group or
//! session, and frees its shared memory.
//!
//! Some servers, such as PostgreSQL, refuse to run as root, which the harness is, at least in its
//! user namespace. So the server gets a user namespace in which the same user has another number,
//! and `/etc/passwd` a line for it. Its files belong to whoever runs the harness. Ports below 1024
//! are free for all if the network is the node's own, which it is not on a user's host.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use nix::fcntl::OFlag;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{SigSet, SigmaskHow, Signal, raise};
use nix::sys::wait::WaitStatus;
use nix::unistd::pipe2;

use super::identity::Identity;
use super::namespaces::OWN_PROCESS;
use super::new_root::{Entry, NewRoot, bind, protect_sysctls};
use super::users::private_owners::PrivateOwners;
use super::{assert_single_threaded, exec, private_tmp, users, warden};

/// Name of the hidden command.
pub const COMMAND: &str = "contain";

/// Number and name of the user that a server sees.
pub(crate) const USER: u32 = Identity::ORDINARY.uid;
pub(crate) const NAME: &str = "schism";

/// Returns the command that starts `program` in a container. `home` is a directory for files of the
/// container.
pub fn command(home: &Path, program: &Path, arguments: &[String]) -> io::Result<Command> {
    // A rebuild during the run deletes the file, but the kernel's link still leads to it.
    let schism = Some(std::env::current_exe()?).filter(|it| it.exists());
    let mut command = Command::new(schism.unwrap_or("/proc/self/exe".into()));
    command.arg(COMMAND).args(super::inside().map(|_| "--own-network"));
    command.arg(home).arg("--").arg(program).args(arguments);
    Ok(command)
}

/// Starts the program `words` in a container, and ends as it ends. Returns only after an error.
///
/// *Requires* a single-threaded process with the rights of a run's sandbox.
pub fn run(home: &Path, has_own_network: bool, words: &[OsString]) -> Result<()> {
    let mut image = NewRoot::requested()?;
    let words = exec::select_user(words, image.as_mut())?;
    let [program, arguments @ ..] = words else { bail!("no program to start") };
    assert_single_threaded()?;
    let mut command = Command::new(program);
    command.args(arguments);
    if let Some(image) = &image {
        command.env_clear().envs(&image.environment);
        // The harness lists the variables that a `setup` has exported.
        for name in std::env::var("SCHISM_EXPORTED").unwrap_or_default().split_whitespace() {
            command.envs(std::env::var_os(name).map(|value| (name, value)));
        }
        command.envs(crate::antithesis::VARIABLES);
        if image.entry == Entry::Join || exec::is_test_command() {
            return exec::run(home, image, &mut command);
        }
    }
    let main = image.as_ref().filter(|it| it.entry == Entry::Main);
    let published = main.map(|_| exec::publish(home)).transpose()?;
    let (stdin, _never_written) = io::pipe()?;
    if main.is_some_and(|it| it.keeps_stdin_open) {
        command.stdin(stdin);
    } else if main.is_some() {
        // That is the container's own `/dev/null`.
        command.stdin(Stdio::null());
    }
    let user_namespace = image.as_ref().map_or(Ok(None), NewRoot::prepare_users)?;
    let paths = words.iter().map(Path::new).filter(|it| it.is_absolute());
    let owners = image.is_none().then(|| PrivateOwners::of(paths.chain([home, Path::new(".")])));
    if has_own_network {
        // Fails where `/proc/sys` cannot be written. Then low ports are root's, as everywhere.
        let _ = fs::write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
    }
    unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWIPC)
        .context("failed to make namespaces for the server")?;
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)
        .context("failed to make the server's mounts private")?;
    mount_shared_memory(home).context("failed to give the server its own /dev/shm")?;
    if let Some(image) = &image {
        image.enter().context("failed to enter the image")?;
    } else if std::env::var_os(private_tmp::VARIABLE).is_some() {
        private_tmp::enter(home)
            .context("failed to give the server its own /tmp (`private-tmp`)")?;
    }
    let (heard, told) = pipe2(OFlag::O_CLOEXEC)?;
    let (mut heard, mut told) = (File::from(heard), File::from(told));
    warden::descend(
        |init| end_as_server(init, &mut heard),
        // If the pipe fails, the outer process ends as init.
        |server| told.write_all(&status_number(server).to_le_bytes()).map_or(255, |()| 0),
        &|| {
            if let Some(image) = &image {
                // This fails where `/proc` is not ours, and then it is read-only already.
                let _ = protect_sysctls();
                warn_if_root(match &user_namespace {
                    Some(namespace) => users::real::assume(&image.user, namespace),
                    None => image.user.identity.assume(OWN_PROCESS.as_ref()),
                });
            }
            // Without the lock, the container counts as not running.
            let _ = published.as_ref().map(File::lock);
        },
    )?;
    if let Some(owners) = owners {
        let named = name_user(home).context("failed to add an entry for its user");
        warn_if_root(named.and_then(|()| owners.assume(Identity::ORDINARY)));
    }
    let failed = command.exec();
    ensure!(
        failed.kind() != io::ErrorKind::NotFound || !Path::new(program).is_file(),
        "failed to start {}: its interpreter is missing, or its `#!` line has a Windows line ending",
        program.display()
    );
    Err(failed).with_context(|| format!("failed to start {}", PathBuf::from(program).display()))
}

/// Encodes how the server ended: its exit code, or 256 more than the signal that killed it.
fn status_number(server: WaitStatus) -> i32 {
    match server {
        WaitStatus::Signaled(_, signal, _) => 256 + signal as i32,
        WaitStatus::Exited(_, code) => code,
        _ => 255,
    }
}

/// Ends the outer process as the server has ended, or as init, if that was killed. Returns the exit
/// code, unless it was a signal.
fn end_as_server(init: WaitStatus, heard: &mut File) -> i32 {
    let mut number = [0; 4];
    let told = match init {
        WaitStatus::Exited(_, 0) => {
            heard.read_exact(&mut number).map(|()| i32::from_le_bytes(number))
        }
        killed => Ok(status_number(killed)),
    };
    let told = told.unwrap_or(255);
    if let Ok(signal) = Signal::try_from(told - 256) {
        // SIGTERM and others are blocked here, to be passed on.
        let _ = SigSet::all().thread_swap_mask(SigmaskHow::SIG_UNBLOCK);
        // A core dump of this process would replace the server's.
        let _ = nix::sys::prctl::set_dumpable(false);
        // Rust's handler for stack overflows consumes the first SIGSEGV or SIGBUS.
        let _ = raise(signal).and_then(|()| raise(signal));
    }
    told
}

fn warn_if_root(change_of_user: Result<()>) {
    if let Err(error) = change_of_user {
        let _ = writeln!(io::stderr(), "schism: the server runs as root: {error:#}");
    }
}

/// Mounts a `/dev/shm` that ends with the server, and keeps `home` visible if it is below that.
/// Where the mount is refused, shared memory stays on the machine.
fn mount_shared_memory(home: &Path) -> io::Result<()> {
    const SHARED_MEMORY: &str = "/dev/shm";
    let hidden = home.canonicalize().ok().filter(|it| it.starts_with(SHARED_MEMORY));
    let directory = hidden.as_ref().map(File::open).transpose()?;
    if mount(Some("tmpfs"), SHARED_MEMORY, Some("tmpfs"), MsFlags::empty(), None::<&str>).is_ok()
        && let Some((home, directory)) = hidden.zip(directory)
    {
        fs::create_dir_all(&home)?;
        bind(Path::new(&format!("/proc/self/fd/{}", directory.as_raw_fd())), &home)?;
    }
    Ok(())
}

/// Gives the user a line in `/etc/passwd`, as the server sees that file.
fn name_user(home: &Path) -> Result<()> {
    let passwd = Path::new("/etc/passwd");
    let known = fs::read_to_string(passwd).unwrap_or_default();
    let own = home.join("passwd");
    fs::write(&own, with_user(&known, home))?;
    if passwd.exists() {
        mount(Some(&own), passwd, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
    }
    // The mount keeps the file.
    Ok(fs::remove_file(own)?)
}

/// Returns the lines of `/etc/passwd` with that of the server's user instead of any other with its
/// number.
pub(crate) fn with_user(known: &str, home: &Path) -> String {
    let is_other = |line: &&str| line.split(':').nth(2) != Some(&USER.to_string());
    let others = known.lines().filter(is_other).map(|line| format!("{line}\n"));
    let own = format!("{NAME}:x:{USER}:{USER}::{}:/bin/sh\n", home.display());
    others.chain([own]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_user_replaces_whoever_has_its_number() {
        let known = "root:x:0:0:root:/root:/bin/sh\nann:x:1000:1000::/home/ann:/bin/sh\n";
        let seen = with_user(known, Path::new("/run/n1"));
        let expected = "root:x:0:0:root:/root:/bin/sh\nschism:x:1000:1000::/run/n1:/bin/sh\n";
        assert_eq!(seen, expected);
    }
}
