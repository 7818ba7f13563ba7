//! Resets the TCP connections of a running server, without root.
//!
//! `pidfd_getfd` duplicates a socket of the server, and `connect` with `AF_UNSPEC` aborts its connection: the kernel
//! discards both queues, sends RST to the peer, and reports `ECONNRESET` to the server. Needs Linux 5.6.
//!
//! The server is stopped meanwhile. If it closed a socket while the duplicate is open, epoll would keep reporting
//! that socket, which no real reset causes and a correct server need not survive.

use std::net::{IpAddr, Shutdown, SocketAddr, TcpStream};
use std::time::{Duration, Instant};
use std::{fs, io};

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use rustix::io::Errno;
use rustix::net::{SocketType, connect_unspec, sockopt};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};
use serde::{Deserialize, Serialize};

use super::{NodeProcess, proc_stat};

/// How long the threads of a server may take to stop. One that waits for a disk stops only afterwards.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);

/// Selects connections to reset.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Connections {
    /// The other ends.
    pub peers: Vec<IpAddr>,
    /// The port of either end. `None`: any.
    pub port: Option<u16>,
}

/// The effect of a reset.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ResetEvidence {
    /// The number of connections.
    pub connections: u64,
    /// The bytes that peers had sent, and that the server will never read.
    pub discarded_bytes: u64,
}

impl NodeProcess {
    /// Resets the selected connections, and discards the data that arrives during `stall`.
    pub async fn reset_connections(
        &self,
        selected: &Connections,
        stall: Duration,
    ) -> io::Result<ResetEvidence> {
        let processes = self.processes()?;
        // A paused process must stay paused.
        let is_running = |pid: &Pid| proc_stat::states(*pid).is_ok_and(|it| !it.contains('T'));
        let running: Vec<_> = processes.iter().copied().filter(is_running).collect();
        self.killer().signal_each(&running, Signal::SIGSTOP)?;
        tokio::time::sleep(stall).await;
        // On a busy machine a thread may still run, and would see a socket that is half aborted.
        let deadline = Instant::now() + STOP_TIMEOUT;
        let is_awake = |pid: &Pid| proc_stat::states(*pid).is_ok_and(|it| it.contains(['R', 'S']));
        while running.iter().any(is_awake) && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        let mut evidence = ResetEvidence::default();
        let result = processes.into_iter().try_for_each(|pid| selected.reset(pid, &mut evidence));
        self.killer().signal_each(&running, Signal::SIGCONT).and(result).map(|()| evidence)
    }
}

impl Connections {
    fn reset(&self, pid: Pid, evidence: &mut ResetEvidence) -> io::Result<()> {
        let descriptors = proc_stat::directory_of(pid).and_then(|it| fs::read_dir(it.join("fd")));
        let process = rustix::process::Pid::from_raw(pid.as_raw())
            .and_then(|it| pidfd_open(it, PidfdFlags::empty()).ok());
        // The process may have exited.
        let (Ok(descriptors), Some(process)) = (descriptors, process) else { return Ok(()) };
        let is_socket = |it: &fs::DirEntry| {
            it.path().read_link().is_ok_and(|it| it.to_string_lossy().starts_with("socket:"))
        };
        for number in descriptors
            .flatten()
            .filter(is_socket)
            .filter_map(|it| it.file_name().to_str()?.parse().ok())
        {
            let socket = match pidfd_getfd(&process, number, PidfdGetfdFlags::empty()) {
                Err(Errno::BADF | Errno::SRCH) => continue,
                result => TcpStream::from(result?),
            };
            let (Ok(local), Ok(peer)) = (socket.local_addr(), socket.peer_addr()) else { continue };
            if self.includes(local, peer) && sockopt::socket_type(&socket)? == SocketType::STREAM {
                let unread = rustix::io::ioctl_fionread(&socket)?;
                if abort(&socket).is_ok() {
                    evidence.connections += 1;
                    evidence.discarded_bytes += unread;
                }
            }
        }
        Ok(())
    }

    fn includes(&self, local: SocketAddr, peer: SocketAddr) -> bool {
        self.peers.contains(&peer.ip().to_canonical())
            && self.port.is_none_or(|it| it == local.port() || it == peer.port())
    }
}

/// Sends RST to the peer, and leaves `socket` as if it had received one.
fn abort(socket: &TcpStream) -> io::Result<()> {
    connect_unspec(socket)?;
    // Otherwise the socket never becomes readable, and reads fail with ENOTCONN where the stream should
    // end. The call reports ENOTCONN too, but takes effect.
    let _ = socket.shutdown(Shutdown::Both);
    Ok(())
}

#[cfg(test)]
mod tests;
