//! Silences the network of a node that has no power.
//!
//! The kernel of a node outlives its processes. It would close their connections, deliver their unsent data and refuse
//! new connections. So it may send nothing from just before the kill until the next start, and forgets its
//! connections meanwhile:
//!
//! ```text
//! begin ── SIGKILL ── discard_connections ── … ── end ── start
//! ```
//!
//! Afterwards it answers a segment of an old connection with a reset, as a machine does after a reboot.

mod sockets;

use std::io;
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::sync::Mutex;

use super::fabric::within_network;
use super::nftables::SilenceFilter;
use crate::mutex::locked;

/// The switch for the network namespace of one node. It can be used from any thread.
#[derive(Debug)]
pub struct PacketBlocker {
    network: OwnedFd,
    filter: Mutex<SilenceFilter>,
}

impl PacketBlocker {
    /// Prepares the switch, and changes nothing yet.
    pub fn prepare(network: BorrowedFd<'_>) -> io::Result<PacketBlocker> {
        let filter = within_network(network, SilenceFilter::open)??;
        Ok(PacketBlocker { network: network.try_clone_to_owned()?, filter: Mutex::new(filter) })
    }

    /// Silences the node, unless it is silent already.
    pub fn begin(&self) -> io::Result<()> {
        locked(&self.filter).install()
    }

    /// Makes the kernel forget the node's TCP connections. *Requires* a silent node whose processes have ended.
    ///
    /// *Errors*: the kernel cannot do that, so some of them may send again after [`PacketBlocker::end`].
    pub fn discard_connections(&self) -> io::Result<()> {
        within_network(self.network.as_fd(), sockets::destroy_connections)?
    }

    /// Lets a silent node send again.
    pub fn end(&self) -> io::Result<()> {
        let mut filter = locked(&self.filter);
        if filter.is_installed() {
            // Sockets of an io_uring outlive their process for a moment. A failure was reported by the first call.
            let _ = self.discard_connections();
        }
        filter.remove()
    }
}
