//! A server whose delays have a known Pareto distribution: 10 ms / √(1 − q) at quantile q, up to a second.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use results::Percentile;

/// Each cycle of this many requests has every delay once, so that the percentiles have no sampling error.
const CYCLE: u64 = 10_000;
/// Coprime to the cycle, so that multiplying by it shuffles the delays.
const STRIDE: u64 = 6181;

/// The options of `schism bench` that send one cycle, without waiting for a connection.
pub(crate) const LOAD: &str =
    "--skip-load --connections 100 --rates 1000 --warm-up 0s --duration 10s --timeout 1m";
/// The percentiles of the delays, in microseconds.
pub(crate) const EXPECTED_US: [(Percentile, u64); 3] =
    [(Percentile::P50, 14_142), (Percentile::P99, 100_000), (Percentile::P999, 316_227)];

/// Serves on loopback until the process ends.
pub(crate) fn serve() -> io::Result<SocketAddr> {
    let requests = AtomicU64::new(0);
    super::echo::serve(move |_| {
        let slower_requests = requests.fetch_add(1, Relaxed) * STRIDE % CYCLE;
        let tail = slower_requests.max(1) as f64 / CYCLE as f64;
        std::thread::sleep(Duration::from_millis(10).div_f64(tail.sqrt()));
        Some("+OK\r\n")
    })
}
