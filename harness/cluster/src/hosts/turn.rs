//! Makes concurrent test runs on this machine take turns on a remote host, because a host runs one node at a time.
//!
//! Each host has a lock: a Unix socket name in the abstract namespace, which the kernel frees when its process exits.
//! Runs on other machines do not see this lock. They fail instead, because the host itself rejects a second run.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use anyhow::{Context, Result};
use plan::suite::Host;
use xxhash_rust::xxh3::xxh3_128;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Locks all `hosts` until this process exits. Calls `on_wait` for each host that another run still has locked.
pub(crate) fn lock_hosts(hosts: &BTreeMap<String, Host>, on_wait: impl Fn(&Host)) -> Result<()> {
    let lock_name = |host: &Host| {
        let endpoint = format!("{} {:?}", host.via, host.options);
        format!("schism-host-{:032x}", xxh3_128(endpoint.as_bytes()))
    };
    // The map sorts the locks by name. All runs thus take them in the same order, and cannot deadlock.
    let locks: BTreeMap<String, &Host> =
        hosts.values().map(|host| (lock_name(host), host)).collect();
    for (name, host) in locks {
        let try_acquire = || try_lock(&name).context("failed to reserve the hosts");
        let mut lock = try_acquire()?;
        if lock.is_none() {
            on_wait(host);
        }
        while lock.is_none() {
            std::thread::sleep(POLL_INTERVAL);
            lock = try_acquire()?;
        }
        std::mem::forget(lock); // The socket stays open, and the lock held, until the process exits.
    }
    Ok(())
}

/// Takes the lock `name`, or returns `None` if another process in this network namespace holds it.
pub(super) fn try_lock(name: &str) -> io::Result<Option<UnixDatagram>> {
    match UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(name)?) {
        Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
        bound => bound.map(Some),
    }
}
