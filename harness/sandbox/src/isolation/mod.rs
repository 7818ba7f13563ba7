//! The sandbox of a run: namespaces that end with it, however it ends.
//!
//! [`enter`] turns one process into three:
//!
//! ```text
//! outer ─────── the process the user started; waits, passes signals on, exits with the same code
//!   └─ init ─── PID 1 of the run's own PID namespace; reaps orphans
//!        └─ harness ── returns from `enter`, and starts every node below itself
//! ```
//!
//! Three processes are needed because of how the kernel ends a PID namespace: when its PID 1 ends,
//! the kernel kills every process in it, and mounts, links and filter rules are removed with the
//! last process. Nothing is registered outside, so there is nothing to clean up, even after
//! SIGKILL. The harness cannot be PID 1 itself, because reaping orphans would consume the exit
//! statuses it needs as evidence.
//!
//! *Invariants*: each of the three processes dies with its parent (`PR_SET_PDEATHSIG`), even if the
//! parent ends between `fork` and that call. In a run with images, init first resets the owners of their files.
//! A signal from the terminal reaches the harness exactly
//! once: init has a session of its own, so Ctrl-C reaches only the outer process, which passes it
//! on. (As a consequence, Ctrl-Z stops only the outer process, and the run continues.)
//!
//! Servers other than the bundled store get a sandbox of their own below that, see `container.rs`.
//!
//! All `unsafe` code of this crate is in this module (forks in `warden`, the environment in
//! `mark_run`, the steps between fork and exec in [`fork_setup`], `seccomp`, `sync_calls`, `users` and `identity`), in the disk's `system_calls`, and in the packet sockets of
//! [`fabric`](crate::network::fabric).
//!
//! Source: namespaces(7), `pid_namespaces(7)`, `user_namespaces(7)`, prctl(2).

pub mod attach;
pub mod container;
pub mod exec;
pub mod fork_setup;
pub(crate) mod identity;
pub mod namespaces;
pub(crate) mod new_root;
pub mod private_tmp;
mod refusal;
mod seccomp;
pub(crate) mod sync_calls;
pub(crate) mod users;
mod warden;

use std::sync::OnceLock;
use std::time::{SystemTime, UNIX_EPOCH};

use nix::sched::CloneFlags;

pub use refusal::remedy;
pub use refusal::{Host, SandboxError, Step};
pub(crate) use warden::in_child;

/// Environment variable of every process of a run, by which leftover processes could be found.
///
/// If it is already set, its value is kept. A value set here appears in `/proc/<pid>/environ` only
/// for programs started later (the nodes): the three processes of [`enter`] show their original
/// environment.
pub const RUN_VARIABLE: &str = "SCHISM_RUN";

/// The sandbox that this process has entered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inside {
    /// Name of the network mode: `namespaces (root)` or `namespaces (user)`.
    pub network_mode: String,
    /// Identifier of the run: the value of [`RUN_VARIABLE`].
    pub run: String,
    /// Whether `/proc` shows the run's own processes. Some containers refuse that, and runs work
    /// without it.
    pub own_proc: bool,
}

/// Enters a sandbox. Returns in the harness, two forks below the caller.
///
/// *Requires*: to be called first in `main`, before any thread exists.
///
/// The caller's process never returns from this function: it waits, passes SIGINT, SIGTERM and
/// SIGHUP on, and exits with the harness's code, or with 255 and a message if a signal killed the
/// harness. After an error the process may be in some of the namespaces already, so it must print
/// the error and exit.
pub fn enter() -> Result<Inside, SandboxError> {
    assert_single_threaded()?;
    let run = mark_run();
    let privilege = namespaces::Privilege::of_this_process();
    namespaces::unshare_run(privilege)?;
    let own_proc = warden::descend(
        |status| warden::exit_code(status, "the sandbox"),
        |status| {
            users::release::finish();
            warden::exit_code(status, "the harness")
        },
        &users::release::prepare,
    )?;
    let inside = Inside { network_mode: format!("namespaces ({privilege})"), run, own_proc };
    Ok(INSIDE.get_or_init(|| inside).clone())
}

/// Enters the sandbox of an agent: processes and mounts end with it, but the network stays that of the
/// host, so [`inside`] stays `None`. Returns two forks below the caller, as [`enter`] does.
///
/// *Requires*: a single-threaded process.
pub fn enter_on_host() -> Result<(), SandboxError> {
    stay_outside()?;
    namespaces::unshare_with(namespaces::Privilege::of_this_process(), CloneFlags::empty())?;
    let exit_code = |status| warden::exit_code(status, "the agent");
    warden::descend(exit_code, exit_code, &|| {}).map(drop)
}

/// Prepares this process for a run without namespaces. Its processes are marked with
/// [`RUN_VARIABLE`] as well, and every node still dies with the harness. Only children of a node
/// could outlive it, and nodes have none.
///
/// *Requires*: a single-threaded process.
pub fn stay_outside() -> Result<(), SandboxError> {
    assert_single_threaded()?;
    mark_run();
    Ok(())
}

static INSIDE: OnceLock<Inside> = OnceLock::new();

/// Returns the sandbox of this process, if it has entered one. Code that changes links or filter
/// rules must check this first: outside the sandbox, and run by root, it would change the machine's
/// own.
pub fn inside() -> Option<&'static Inside> {
    INSIDE.get()
}

/// Returns an error if there is more than one thread. `unshare` would fail with an unhelpful
/// "invalid argument" then, and forks would be unsound.
pub(crate) fn assert_single_threaded() -> Result<(), SandboxError> {
    let threads = std::fs::read_dir("/proc/self/task").map_or(1, Iterator::count);
    if threads == 1 { Ok(()) } else { Err(SandboxError::Threads(threads)) }
}

/// Sets [`RUN_VARIABLE`] unless it is set already, and returns its value.
#[expect(unsafe_code, reason = "std::env::set_var")]
fn mark_run() -> String {
    if let Ok(given) = std::env::var(RUN_VARIABLE) {
        return given;
    }
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let run = format!("{}-{}", std::process::id(), since_epoch.as_nanos());
    // SAFETY: no other thread exists (checked by `enter`), so nothing reads the environment
    // concurrently.
    unsafe { std::env::set_var(RUN_VARIABLE, &run) };
    run
}
