//! A temporary directory and unique addresses for the servers of a cluster.
//!
//! Every address 127.x.y.z belongs to this machine. The address contains a part for the process and
//! for the cluster, so servers can use their well-known ports without collisions.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::atomic::{AtomicU8, Ordering};

use anyhow::{Context, Result};
use tempfile::TempDir;

/// Directory and addresses of one cluster. It must outlive the servers.
pub(crate) struct Ground {
    directory: TempDir,
    /// The first three bytes of the addresses.
    network: [u8; 3],
    /// Offset of the last byte, different for up to 25 concurrent clusters of one process.
    offset: u8,
}

/// One more than the largest number of servers of a cluster.
const SEATS: u8 = 10;
static GROUNDS: AtomicU8 = AtomicU8::new(0);

impl Ground {
    /// Creates the directory inside `parent`, and selects addresses.
    pub(crate) fn new(parent: &Path) -> Result<Ground> {
        let directory = tempfile::Builder::new().prefix("cluster-").tempdir_in(parent);
        let directory = directory
            .with_context(|| format!("failed to create a directory in {}", parent.display()))?;
        let [_, _, high, low] = std::process::id().to_be_bytes();
        let offset = GROUNDS.fetch_add(1, Ordering::Relaxed) % 25 * SEATS;
        Ok(Ground { directory, network: [127, high, low], offset })
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Returns the address of server `number`, counted from 1.
    pub(crate) fn address(&self, number: u8, port: u16) -> SocketAddr {
        assert!(
            (1..SEATS).contains(&number),
            "server numbers are 1 to {SEATS} exclusive, not {number}"
        );
        let [a, b, c] = self.network;
        (Ipv4Addr::new(a, b, c, self.offset + number), port).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_grounds_share_no_address_and_no_directory() {
        let parent = tempfile::tempdir().unwrap();
        let (one, other) =
            (Ground::new(parent.path()).unwrap(), Ground::new(parent.path()).unwrap());
        assert_ne!(one.address(1, 7000), other.address(1, 7000));
        assert_ne!(one.address(1, 7000), one.address(2, 7000));
        assert!(one.address(9, 7000).ip().is_loopback());
        let path = one.path().to_owned();
        assert_ne!(path, other.path());
        drop(one);
        assert!(!path.exists());
    }
}
