//! Rejects remote hosts whose network latency from this machine is too high.
//!
//! The harness's leader and health queries have timeouts as short as 100 ms, and one query can take four round trips.
//! With a higher latency, healthy nodes would seem to be down.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

const ROUND_TRIP_MAX: Duration = Duration::from_millis(20);
const ATTEMPTS: usize = 5;
const REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// Fails if a round trip to `client`, the port on which `node` will listen, takes too long. Blocks its thread.
pub(super) fn ensure_low_latency(node: &str, client: SocketAddr) -> Result<()> {
    // The port is still closed, so this times a refused connection. If a firewall drops it instead, the check passes.
    let shortest = (0..ATTEMPTS).map_while(|_| round_trip(client)).min().unwrap_or_default();
    ensure!(
        shortest <= ROUND_TRIP_MAX,
        "a round trip to {node} at {} takes {shortest:.0?}, and at most {ROUND_TRIP_MAX:?} are \
         possible; run schism on a machine nearer to the hosts",
        client.ip()
    );
    Ok(())
}

/// Returns how long a connection takes to be refused or accepted, or `None` without an answer.
fn round_trip(address: SocketAddr) -> Option<Duration> {
    let start = Instant::now();
    match TcpStream::connect_timeout(&address, REPLY_TIMEOUT) {
        Err(error) if error.kind() != ErrorKind::ConnectionRefused => None,
        _ => Some(start.elapsed()),
    }
}
