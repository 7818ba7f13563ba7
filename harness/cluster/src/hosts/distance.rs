//! Refuses hosts that are too far from this machine.
//!
//! The harness asks nodes whether they lead or answer within deadlines of 100 ms and more, and a
//! request can take four round trips. Beyond the limit, healthy nodes would count as absent.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

const ROUND_TRIP_MAX: Duration = Duration::from_millis(20);
const ATTEMPTS: usize = 5;
const REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// Requires a short round trip to `client`, the port that `node` will have and that is still closed.
/// Blocks its thread.
pub(super) fn ensure_near(node: &str, client: SocketAddr) -> Result<()> {
    // A firewall may hide closed ports. If it blocks open ones too, the start of the node shows that.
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
