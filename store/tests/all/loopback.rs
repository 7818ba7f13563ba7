//! Loopback addresses for the nodes of concurrent tests.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU8, Ordering};

/// Returns a different address for each call and test process. The nodes use ports below the
/// range from which the operating system assigns, so that a port is still free when its node
/// returns.
pub(crate) fn unique_loopback() -> Ipv4Addr {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    Ipv4Addr::new(127, 1 + high % 254, low, NEXT.fetch_add(1, Ordering::Relaxed))
}
