//! Finds out what this machine allows by trying it, and names a remedy for what is refused.
//!
//! Settings are not reliable: a machine may allow user namespaces but deny every right inside them,
//! and a kernel may have a module but not load it. So each probe tries the real operation, in a
//! child process with its own namespaces, which end with the child. Nothing is left behind.
//!
//! ```text
//! child:       namespaces
//! grandchild:  └─ PID namespace ─ own /proc ─ bridge ─ virtual cable ─ packet filter
//! ```
//!
//! Both processes send their results through a pipe, one line for each probe, in this order. A
//! probe that was not reached is reported as not tried, because a missing line would look like
//! success.
//!
//! If a part is missing, runs use relays on loopback instead, which are tried as well. So is
//! `/dev/fuse`, which only some faults need.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::time::Duration;

use anyhow::Context;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::mount::{MsFlags, mount};
use nix::sys::signal::raise;
use nix::sys::wait::WaitStatus;
use nix::unistd::{getpid, pipe2};
use serde::{Deserialize, Serialize};

use crate::isolation::namespaces::{Privilege, mount_proc, unshare_run};
use crate::isolation::{Host, Step, assert_single_threaded, in_child, remedy};
use crate::network::ON_RELAYS;
use crate::network::fabric::{FabricError, try_filter, try_link_kinds};

/// The result of trying one part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// Name of the part.
    pub name: String,
    /// Whether it works.
    pub outcome: Outcome,
}

/// The outcome of a probe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The part works, with a note on how.
    Ok(String),
    /// The part does not work.
    Failed {
        /// The error.
        why: String,
        /// What the user can do.
        remedy: String,
    },
}

/// The parts needed for namespaces, in the order in which they are tried and reported.
const NAMES: [&str; 6] =
    ["namespaces", "PID namespace", "own /proc", "bridge", "veth pair", "packet filter"];
const LOOPBACK: &str = "loopback";
/// Needed only for faults of disks of other servers, so no tier depends on it.
const FUSE: &str = "/dev/fuse";
/// Loopback answers within microseconds, unless the interface is down.
const LOOPBACK_DEADLINE: Duration = Duration::from_secs(1);

/// Tries everything a run needs. The last probe is called `tier` and says which tier this machine
/// supports.
///
/// *Requires*: a single-threaded process outside the sandbox, as for
/// [`crate::isolation::enter`].
pub fn probe() -> Vec<Probe> {
    let privilege = Privilege::of_this_process();
    let found = match assert_single_threaded() {
        Ok(()) => try_all(privilege).unwrap_or_else(|error| {
            vec![failed(0, &error, "this should work anywhere: please report it".into())]
        }),
        Err(bug) => vec![failed(0, &bug, "please report it".into())],
    };
    conclude(found, [try_loopback(), try_fuse(privilege)], privilege)
}

/// Returns why runs cannot use namespaces on this machine, worded to begin with "failed to", or
/// `None` if they can.
///
/// *Requires*: the same as [`probe`]. *Errors*: the probes could not be run.
pub fn namespace_obstacle() -> anyhow::Result<Option<String>> {
    assert_single_threaded()?;
    let found = try_all(Privilege::of_this_process())
        .context("failed to determine whether this machine allows namespaces")?;
    let reached = found.len();
    let refused = found.into_iter().find_map(|probe| match probe.outcome {
        Outcome::Failed { why, .. } => Some(why),
        Outcome::Ok(_) => None,
    });
    let unreached = NAMES.get(reached).map(|name| format!("failed to probe {name}"));
    Ok(refused.or(unreached))
}

/// Returns whether runs work on this machine, on either tier: the last probe is the tier.
pub fn is_healthy(probes: &[Probe]) -> bool {
    probes.last().is_some_and(|tier| matches!(tier.outcome, Outcome::Ok(_)))
}

/// Adds the probes that were not reached, those of loopback and `/dev/fuse`, and the tier.
fn conclude(
    mut probes: Vec<Probe>,
    [loopback, fuse]: [Probe; 2],
    privilege: Privilege,
) -> Vec<Probe> {
    let broken = |probe: &&Probe| matches!(probe.outcome, Outcome::Failed { .. });
    let missing: Vec<&str> =
        probes.iter().filter(broken).map(|probe| probe.name.as_str()).collect();
    let missing = missing.join(", ");
    let tier = if missing.is_empty() && probes.len() == NAMES.len() {
        Outcome::Ok(format!("namespaces ({privilege})"))
    } else if matches!(loopback.outcome, Outcome::Ok(_)) {
        Outcome::Ok(format!("{ON_RELAYS}; namespaces need: {missing}"))
    } else {
        Outcome::Failed {
            why: format!("runs need either {missing}, or {LOOPBACK}"),
            remedy: "fix the first probe that failed, then run this again".into(),
        }
    };
    for &name in &NAMES[probes.len()..] {
        let why = "not tried: an earlier probe failed".to_owned();
        let outcome = Outcome::Failed { why, remedy: "see the first probe that failed".into() };
        probes.push(Probe { name: name.into(), outcome });
    }
    probes.extend([loopback, fuse]);
    probes.push(Probe { name: "network mode".into(), outcome: tier });
    probes
}

fn try_loopback() -> Probe {
    let talk = || -> io::Result<()> {
        let listener = TcpListener::bind("127.66.0.1:0")?;
        TcpStream::connect_timeout(&listener.local_addr()?, LOOPBACK_DEADLINE).map(drop)
    };
    let outcome = match talk() {
        Ok(()) => Outcome::Ok("works".into()),
        Err(error) => Outcome::Failed {
            why: format!("failed to reach 127.66.0.1: {error}"),
            remedy: "bring the interface up with `ip link set lo up`".into(),
        },
    };
    Probe { name: LOOPBACK.into(), outcome }
}

/// Tries whether the disk of a server can be a file system of the harness.
fn try_fuse(privilege: Privilege) -> Probe {
    let outcome = match File::options().read(true).write(true).open(FUSE) {
        Ok(_) if can_mount_fuse(privilege) => Outcome::Ok("works".into()),
        Ok(_) => Outcome::Failed {
            why: "failed to mount it, so power-loss and disk faults work only with the bundled store".into(),
            remedy: remedy(&Host::of_this_machine(), Step::Mount, Errno::EPERM),
        },
        Err(error) => Outcome::Failed {
            why: format!("{error}; without it, power-loss and disk faults work only with the bundled store"),
            remedy: "load it with `sudo modprobe fuse`, let users open it with `sudo chmod 666 /dev/fuse`, or \
                     start the container with `--device /dev/fuse`"
                .into(),
        },
    };
    Probe { name: FUSE.into(), outcome }
}

fn can_mount_fuse(privilege: Privilege) -> bool {
    let attempt = || -> anyhow::Result<()> {
        unshare_run(privilege)?;
        // The device must be opened in the user namespace of the mount.
        let device = File::options().read(true).write(true).open(FUSE)?;
        let options = format!("fd={},rootmode=40000,user_id=0,group_id=0", device.as_raw_fd());
        Ok(mount(Some("schism"), "/dev", Some("fuse"), MsFlags::empty(), Some(options.as_str()))?)
    };
    let child = || std::process::exit(i32::from(attempt().is_err()));
    assert_single_threaded().is_ok() && matches!(in_child(child), Ok(WaitStatus::Exited(_, 0)))
}

fn try_all(privilege: Privilege) -> io::Result<Vec<Probe>> {
    let (listen, speak) = pipe2(OFlag::O_CLOEXEC)?;
    // The results are a few hundred bytes, far less than a pipe holds, so the child never blocks on
    // writing them.
    let mut speak = File::from(speak);
    let ended = in_child(|| walk(privilege, &mut speak))?;
    if let WaitStatus::Signaled(_, signal, _) = ended {
        // The child was killed together with the run, which says nothing about the machine.
        return Err(io::Error::other(format!("the probe was killed by {signal}")));
    }
    drop(speak);
    let lines = BufReader::new(File::from(listen)).lines();
    lines.map(|line| Ok(serde_json::from_str(&line?)?)).collect()
}

/// Runs the probes, in the child and in its grandchild.
fn walk(privilege: Privilege, speak: &mut File) {
    let mut tell = |probe: Probe| {
        // If the pipe fails, the parent reports the remaining probes as not tried.
        let line = serde_json::to_string(&probe).unwrap_or_default();
        drop(writeln!(speak, "{line}"));
    };
    if let Err(refused) = unshare_run(privilege) {
        let said = refused.to_string();
        let (why, what_to_do) = said.split_once("\n  remedy: ").unwrap_or((&said, ""));
        return tell(failed(0, &why, what_to_do.to_owned()));
    }
    tell(worked(0, &format!("as {privilege}")));
    let forked = in_child(|| {
        tell(try_pid_namespace());
        tell(worked(2, if mount_proc() { "mounted" } else { "refused, but not needed" }));
        let [bridge, cable] = try_link_kinds();
        tell(judge(3, bridge, Step::Bridge));
        tell(judge(4, cable, Step::Veth));
        tell(judge(5, try_filter(), Step::Filter));
    });
    match forked {
        Err(errno) => {
            tell(failed(1, &errno, remedy(&Host::of_this_machine(), Step::Fork, errno)));
        }
        Ok(WaitStatus::Signaled(_, signal, _)) => drop(raise(signal)),
        Ok(_) => {}
    }
}

fn try_pid_namespace() -> Probe {
    match getpid().as_raw() {
        1 => worked(1, "running as PID 1"),
        other => {
            let why = format!("running as PID {other}, expected 1");
            failed(1, &why, remedy(&Host::of_this_machine(), Step::Fork, Errno::EPERM))
        }
    }
}

fn judge(position: usize, attempt: Result<(), FabricError>, step: Step) -> Probe {
    match attempt {
        Ok(()) => worked(position, "works"),
        Err(error) => {
            let said = error.to_string();
            let why = said.lines().next().unwrap_or_default();
            failed(position, &why, remedy(&Host::of_this_machine(), step, error.errno()))
        }
    }
}

fn worked(position: usize, how: &str) -> Probe {
    Probe { name: NAMES[position].into(), outcome: Outcome::Ok(how.into()) }
}

fn failed(position: usize, why: &dyn std::fmt::Display, remedy: String) -> Probe {
    let outcome = Outcome::Failed { why: why.to_string(), remedy };
    Probe { name: NAMES[position].into(), outcome }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn loopback(outcome: Outcome) -> Probe {
        Probe { name: LOOPBACK.into(), outcome }
    }

    fn up() -> [Probe; 2] {
        [loopback(Outcome::Ok("works".into())), without_fuse()]
    }

    fn down() -> [Probe; 2] {
        let why = Outcome::Failed { why: "unreachable".into(), remedy: "ip link".into() };
        [loopback(why), without_fuse()]
    }

    /// No tier needs it.
    fn without_fuse() -> Probe {
        let outcome = Outcome::Failed { why: "refused".into(), remedy: "modprobe fuse".into() };
        Probe { name: FUSE.into(), outcome }
    }

    #[test]
    fn what_was_not_tried_is_not_healthy() {
        let refused = vec![failed(0, &"refused", "run as root".into())];
        let probes = conclude(refused, down(), Privilege::User);
        assert_eq!(probes.len(), NAMES.len() + 3);
        assert!(!is_healthy(&probes));
        let Outcome::Failed { why, .. } = &probes[5].outcome else { panic!("{probes:?}") };
        assert!(why.starts_with("not tried"), "{why}");
        let Outcome::Failed { why, .. } = &probes[8].outcome else { panic!("{probes:?}") };
        assert!(why.contains("either namespaces, or loopback"), "{why}");
    }

    #[test]
    fn one_missing_part_decides_the_tier_and_is_named_there() {
        let mut found: Vec<Probe> = (0..5).map(|position| worked(position, "works")).collect();
        found.push(failed(5, &"refused", "modprobe".into()));
        let probes = conclude(found, up(), Privilege::Root);
        assert!(is_healthy(&probes), "relays are left");
        let Outcome::Ok(tier) = &probes.last().unwrap().outcome else { panic!("{probes:?}") };
        assert_eq!(tier, "relays (loopback); namespaces need: packet filter");
    }

    #[test]
    fn all_parts_together_make_the_tier() {
        let found = (0..6).map(|position| worked(position, "works")).collect();
        let probes = conclude(found, up(), Privilege::User);
        assert!(is_healthy(&probes));
        assert_eq!(probes.last().unwrap().outcome, Outcome::Ok("namespaces (user)".into()));
    }

    #[test]
    fn a_missing_kernel_part_comes_with_the_command_that_loads_it() {
        let refused = FabricError::Filter {
            doing: "load a packet filter for the bridge",
            source: io::Error::from_raw_os_error(Errno::EOPNOTSUPP as i32),
        };
        let Outcome::Failed { why, remedy } = judge(5, Err(refused), Step::Filter).outcome else {
            panic!("the refused filter must not count as working")
        };
        assert!(why.starts_with("failed to load a packet filter for the bridge"), "{why}");
        assert!(remedy.contains("modprobe nf_tables"), "{remedy}");
    }
}
