//! The user of a container with a single id, who owns all its files.
//!
//! In such a container that Docker would start as root, changes of owner and of supplementary groups succeed without
//! any effect.

#![expect(unsafe_code, reason = "nix wraps neither capset nor these options of prctl")]

use std::path::Path;

use anyhow::{Context, Result};
use nix::errno::Errno;
use nix::libc;
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};
use serde::{Deserialize, Serialize};

use super::namespaces;
use super::seccomp::{self, Rule};

const CAPABILITY_VERSION_3: u32 = 0x2008_0522;
const CAP_DAC_OVERRIDE: libc::c_ulong = 1;
const SECBIT_NO_SETUID_FIXUP: libc::c_ulong = 1 << 2;
const IGNORED_CALLS: &[Rule] = &[
    #[cfg(target_arch = "x86_64")]
    Rule::all(libc::SYS_chown),
    #[cfg(target_arch = "x86_64")]
    Rule::all(libc::SYS_lchown),
    Rule::all(libc::SYS_fchown),
    Rule::all(libc::SYS_fchownat),
    Rule::all(libc::SYS_setgroups),
];

/// The user and group that the processes of a container see.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) uid: u32,
    pub(crate) gid: u32,
    pub(crate) ignores_changes: bool,
}

impl Identity {
    /// For servers that name no user. Some, such as PostgreSQL, refuse to run as root.
    pub(crate) const ORDINARY: Identity = Identity { uid: 1000, gid: 1000, ignores_changes: false };

    /// Moves this process into a user namespace of its own. `process` is its directory in `/proc`.
    pub(super) fn assume(self, process: &Path) -> Result<()> {
        let outside = (geteuid().as_raw(), getegid().as_raw());
        unshare(CloneFlags::CLONE_NEWUSER).context("failed to make a user namespace")?;
        namespaces::map_identity(process, (self.uid, self.gid), outside)
            .context("failed to change its user")?;
        if self.ignores_changes {
            // The error number 0 is a success.
            seccomp::install(IGNORED_CALLS, libc::SECCOMP_RET_ERRNO, 0)
                .context("failed to install a seccomp filter")?;
        }
        // The server cannot open `/proc/1/fd/1` while init has more capabilities. Root regains them in `exec`.
        Ok(set_capabilities(0)?)
    }
}

/// Drops all capabilities but `CAP_DAC_OVERRIDE`, which the programs that this process starts inherit.
pub(super) fn keep_file_access() -> nix::Result<()> {
    let prctl = |option: libc::c_int, [first, second]: [libc::c_ulong; 2]| {
        // SAFETY: the options below take no pointers.
        Errno::result(unsafe { libc::prctl(option, first, second, 0_usize, 0_usize) }).map(drop)
    };
    // Otherwise access(2) ignores the capabilities of any user but root.
    prctl(libc::PR_SET_SECUREBITS, [SECBIT_NO_SETUID_FIXUP, 0])?;
    set_capabilities(1 << CAP_DAC_OVERRIDE)?;
    prctl(libc::PR_CAP_AMBIENT, [libc::PR_CAP_AMBIENT_RAISE as libc::c_ulong, CAP_DAC_OVERRIDE])
}

/// Sets the effective, permitted and inheritable capabilities.
fn set_capabilities(mask: u32) -> nix::Result<()> {
    let mut header = [CAPABILITY_VERSION_3, 0];
    let sets = [mask, mask, mask, 0, 0, 0];
    // SAFETY: both arrays have the layout that capset(2) gives for this version.
    Errno::result(unsafe { libc::syscall(libc::SYS_capset, &raw mut header, &raw const sets) })
        .map(drop)
}
