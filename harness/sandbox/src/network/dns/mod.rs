//! The DNS server of a container, at Docker's address.
//!
//! Its sockets are on the container's loopback interface, so network faults do not affect them. It forwards nothing.

mod zone;

use std::collections::BTreeMap;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{fs, thread};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use rand::rngs::ChaCha8Rng;

use super::fabric::within_network;
use super::nftables::redirect_port;
use crate::mutex::locked;
use crate::process::Killer;
pub(crate) use zone::Zone;

pub(crate) const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 11);
const PORT: u16 = 53;
/// Leaves port 53 to the container, as Docker does. It is above the ephemeral ports.
const REDIRECTED_PORT: u16 = 61053;
const UDP_BYTES_MAX: usize = 512;
const TCP_IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Docker registers containers that start together before their programs run. Here they start one by one, so for this
/// long after its own start, a container's query waits for the others.
const START_WINDOW: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The latest start of the container at each address. A process has only one network at a time.
static STARTS: Mutex<BTreeMap<Ipv4Addr, ContainerStart>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct ContainerStart {
    process: Killer,
    time: Instant,
}

/// Answers the queries of one container until it is dropped.
pub(crate) struct NameServer {
    container: Ipv4Addr,
    _running: PipeWriter,
}

impl NameServer {
    pub(crate) fn start(
        container: Ipv4Addr,
        network: BorrowedFd<'_>,
        zone: Zone,
        random: ChaCha8Rng,
    ) -> io::Result<NameServer> {
        let (udp, tcp) = within_network(network, bind)??;
        let (stopped, running) = io::pipe()?;
        let responder = Arc::new(Responder { container, zone, random: Mutex::new(random) });
        thread::Builder::new()
            .name("dns".into())
            .spawn(move || responder.serve(&udp, &tcp, &stopped))?;
        Ok(NameServer { container, _running: running })
    }

    /// Lets all containers resolve this one until `process` ends.
    pub(crate) fn register(&self, process: Killer) {
        let start = ContainerStart { process, time: Instant::now() };
        locked(&STARTS).insert(self.container, start);
    }
}

fn bind() -> io::Result<(UdpSocket, TcpListener)> {
    // As in Docker. On an interface with an IPv6 address, glibc sorts IPv4 addresses by their distance from its own,
    // which undoes the shuffle. This fails without IPv6, or where `/proc/sys` is read-only.
    let _ = fs::write("/proc/sys/net/ipv6/conf/eth0/disable_ipv6", "1");
    // Not every kernel lets an ordinary user rewrite packets.
    let port = redirect_port(ADDRESS, PORT, REDIRECTED_PORT).map_or(PORT, |()| REDIRECTED_PORT);
    let udp = UdpSocket::bind((ADDRESS, port))?;
    let tcp = TcpListener::bind((ADDRESS, port))?;
    udp.set_nonblocking(true)?;
    tcp.set_nonblocking(true)?;
    Ok((udp, tcp))
}

fn latest_start(address: Ipv4Addr) -> Option<ContainerStart> {
    let start = locked(&STARTS).get(&address).cloned();
    start.filter(|it| it.process.is_running())
}

struct Responder {
    container: Ipv4Addr,
    zone: Zone,
    random: Mutex<ChaCha8Rng>,
}

impl Responder {
    /// Ignores errors, because each concerns only one client, which repeats its query.
    fn serve(self: Arc<Self>, udp: &UdpSocket, tcp: &TcpListener, stopped: &PipeReader) {
        let mut query = [0; 4096];
        let mut polled = [stopped.as_fd(), udp.as_fd(), tcp.as_fd()]
            .map(|it| PollFd::new(it, PollFlags::POLLIN));
        while poll(&mut polled, PollTimeout::NONE).is_err() || polled[0].any() == Some(false) {
            if let Ok((length, client)) = udp.recv_from(&mut query)
                && let Some(reply) = self.reply(&query[..length], UDP_BYTES_MAX)
            {
                let _ = udp.send_to(&reply, client);
            }
            if let Ok((stream, _)) = tcp.accept() {
                let responder = Arc::clone(&self);
                let _ = thread::Builder::new().spawn(move || drop(responder.serve_stream(stream)));
            }
        }
    }

    fn serve_stream(&self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(TCP_IDLE_TIMEOUT))?;
        loop {
            let mut length = [0; 2];
            stream.read_exact(&mut length)?;
            let mut query = vec![0; usize::from(u16::from_be_bytes(length))];
            stream.read_exact(&mut query)?;
            let Some(reply) = self.reply(&query, u16::MAX.into()) else { return Ok(()) };
            stream.write_all(&[&(reply.len() as u16).to_be_bytes()[..], &reply[..]].concat())?;
        }
    }

    fn reply(&self, query: &[u8], bytes_max: usize) -> Option<Vec<u8>> {
        let started = latest_start(self.container).map_or_else(Instant::now, |it| it.time);
        let is_running = |address: Ipv4Addr| {
            while latest_start(address).is_none() {
                if started.elapsed() > START_WINDOW {
                    return false;
                }
                thread::sleep(POLL_INTERVAL);
            }
            true
        };
        let mut random = locked(&self.random);
        self.zone.reply(query, bytes_max, &is_running, &mut random)
    }
}
