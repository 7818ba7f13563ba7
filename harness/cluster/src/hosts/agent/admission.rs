//! Checks that a remote host is usable: no other run uses it, the node's address is known, and its ports are free. The
//! checks run in the *agent*, the process that the harness starts over SSH, before it changes anything there.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools as _;
use sandbox::isolation;

use crate::hosts::protocol::{Hello, Welcome};
use crate::hosts::turn::try_lock;
use crate::instance::schism_binary;

/// How long to wait for the agent of an earlier run to end and release the host.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The result of passing the checks: the reply for the harness, and the reservation of the host.
pub(super) struct Admitted {
    pub(super) welcome: Welcome,
    /// A bound socket that serves as a lock: while it is open, no other agent can reserve the host.
    pub(super) _lock: UnixDatagram,
}

/// Reserves the host, and checks the address and ports that the harness asks for in its first message, `hello`.
/// *Requires* a single-threaded process, because it may enter namespaces.
pub(super) fn check_and_reserve(
    hello: &Hello,
    home: &Path,
    ssh_connection: &str,
) -> Result<Admitted> {
    let lock = reserve()?;
    let (ssh_address, ssh_port) = parse_server_endpoint(ssh_connection);
    let address = choose_address(hello.address, ssh_address, &own_addresses()?)?;
    hello.ports.iter().try_for_each(|&port| ensure_port_free(address, port))?;
    if hello.needs_sandbox {
        isolation::enter_on_host()
            .context("external targets need namespaces, so that their children end with them")?;
    } else {
        isolation::stay_outside()?;
    }
    let (home, program) = (std::path::absolute(home)?, schism_binary()?);
    Ok(Admitted { welcome: Welcome { address, home, program, ssh_port }, _lock: lock })
}

fn reserve() -> Result<UnixDatagram> {
    let deadline = Instant::now() + HANDOVER_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(lock) = try_lock("schism-agent").context("failed to reserve the host")? {
            return Ok(lock);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    bail!("the host is in use by another run, or by another node of this one")
}

pub(in crate::hosts) fn own_addresses() -> Result<Vec<Ipv4Addr>> {
    let all = nix::ifaddrs::getifaddrs().context("failed to list the addresses of the machine")?;
    Ok(all.filter_map(|entry| Some(entry.address?.as_sockaddr_in()?.ip())).collect())
}

/// Parses the server's address and port from `SSH_CONNECTION`, whose format is `CLIENT PORT SERVER PORT`.
fn parse_server_endpoint(ssh_connection: &str) -> (Option<Ipv4Addr>, Option<u16>) {
    let field = |index| ssh_connection.split(' ').nth(index).unwrap_or_default();
    (field(2).parse().ok(), field(3).parse().ok())
}

/// Picks one of the host's addresses: the `configured` one, else the one that SSH connected to, else the only one.
fn choose_address(
    configured: Option<Ipv4Addr>,
    ssh: Option<Ipv4Addr>,
    own: &[Ipv4Addr],
) -> Result<Ipv4Addr> {
    let own: Vec<Ipv4Addr> = own.iter().copied().filter(|ip| !ip.is_loopback()).unique().collect();
    let listed = own.iter().join(", ");
    match (configured, ssh.filter(|ip| own.contains(ip)), &own[..]) {
        (_, _, []) => bail!("the host has no IPv4 address but loopback"),
        (Some(configured), ..) if !own.contains(&configured) => {
            bail!("`address` is {configured}, but the host has only {listed}")
        }
        (Some(address), ..) | (None, Some(address), _) | (None, None, &[address]) => Ok(address),
        (None, None, _) => bail!("the host has the addresses {listed}; name one as its `address`"),
    }
}

fn ensure_port_free(address: Ipv4Addr, port: u16) -> Result<()> {
    match TcpListener::bind((address, port)) {
        Err(error) if error.kind() == ErrorKind::AddrInUse => bail!(
            "port {port} of {address} is in use; stop the program that uses it, or use another host"
        ),
        bound => bound.map(drop).with_context(|| format!("failed to listen on {address}:{port}")),
    }
}

/// Fails unless packets to `peer` have `address` as their source. Partitions filter by source address, so other packets
/// would bypass them, and the server would be blamed for answering during a partition.
pub(super) fn ensure_source(address: Ipv4Addr, peer: Ipv4Addr) -> Result<()> {
    // Connecting a UDP socket only looks up the route and sends nothing, so any port will do.
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.connect((peer, 1)).with_context(|| format!("the host has no route to {peer}"))?;
    let source = socket.local_addr()?.ip();
    ensure!(
        source == address,
        "the host reaches {peer} from {source}, so a partition of {address} would leak; set `address: {source}`"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_guessed_only_where_there_is_no_choice() {
        let [a, b, other] = [1, 2, 3].map(|last| Ipv4Addr::new(10, 0, 0, last));
        let local = Ipv4Addr::LOCALHOST;
        let chosen = |configured, ssh, own: &[Ipv4Addr]| {
            choose_address(configured, ssh, own)
                .map_or_else(|error| error.to_string(), |it| it.to_string())
        };
        assert_eq!(chosen(Some(b), Some(a), &[a, b]), "10.0.0.2");
        assert_eq!(chosen(None, Some(b), &[a, b]), "10.0.0.2");
        assert_eq!(chosen(None, Some(local), &[local, a]), "10.0.0.1", "a tunnel ends on loopback");
        assert!(chosen(None, None, &[local, a, b]).contains("addresses 10.0.0.1, 10.0.0.2; name"));
        assert!(chosen(Some(other), None, &[a]).contains("has only 10.0.0.1"));
        assert!(chosen(None, None, &[local]).contains("no IPv4 address"));
    }

    #[test]
    fn the_port_of_ssh_is_known_also_if_it_came_by_ipv6() {
        assert_eq!(
            parse_server_endpoint("10.0.0.9 5000 10.0.0.1 22"),
            (Some([10, 0, 0, 1].into()), Some(22))
        );
        assert_eq!(parse_server_endpoint("fd00::9 5000 fd00::1 2222"), (None, Some(2222)));
        assert_eq!(parse_server_endpoint(""), (None, None));
    }
}
