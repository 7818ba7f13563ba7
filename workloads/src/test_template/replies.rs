//! Detects that a container has sent a request and received data from another one.
//!
//! This is the evidence that a workload without drivers was served. The kernel does not count TCP payload, so the
//! headers are subtracted from the bytes that `eth0` has received. Resets and ARP only lower the result.
//!
//! Source: `proc_net(5)`.

use std::fs;
use std::path::Path;
use std::time::Duration;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// Ethernet, IPv4, and TCP with timestamps.
const HEADER_BYTES: i64 = 66;
const SYN_OPTION_BYTES: i64 = 8;

/// Waits for a reply to the container whose process id is in `pid_file`. Returns false if the container ends first.
pub(super) async fn await_reply(pid_file: &Path) -> bool {
    let Ok(pid) = fs::read_to_string(pid_file) else { return false };
    let net = Path::new("/proc").join(pid).join("net");
    let sample = || Counters::read(&|file| fs::read_to_string(net.join(file)).ok());
    let Some(first) = sample() else { return false };
    loop {
        let Some((before, start)) = sample().zip(sample()) else { return false };
        tokio::time::sleep(SAMPLE_INTERVAL).await;
        let Some((end, after)) = sample().zip(sample()) else { return false };
        if (Window { before, start, end, after }).has_reply(end.sent_segments > first.sent_segments)
        {
            return true;
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Counters {
    bytes: i64,
    frames: i64,
    /// Containers have no IPv6 addresses, so these are router solicitations and the like.
    ipv6_bytes: i64,
    loopback_frames: i64,
    datagrams: i64,
    connections: i64,
    sent_segments: i64,
}

impl Counters {
    fn read(read_file: &dyn Fn(&str) -> Option<String>) -> Option<Counters> {
        let devices = read_file("dev")?;
        let tables = read_file("snmp")? + &read_file("netstat")?;
        let named = |table: &str, name: &str| {
            let header = tables.lines().find_map(|it| it.strip_prefix(table))?;
            cell(&tables, table, header.split_whitespace().position(|it| it == name)?)
        };
        Some(Counters {
            bytes: cell(&devices, "eth0:", 0)?,
            frames: cell(&devices, "eth0:", 1)?,
            ipv6_bytes: read_file("dev_snmp6/eth0")
                .and_then(|it| cell(&it, "Ip6InOctets", 0))
                .unwrap_or(0),
            loopback_frames: cell(&devices, "lo:", 1)?,
            datagrams: named("Udp:", "InDatagrams")?,
            connections: named("Tcp:", "ActiveOpens")? + named("Tcp:", "PassiveOpens")?,
            sent_segments: named("TcpExt:", "TCPOrigDataSent")?,
        })
    }
}

/// Returns a number of the last line that starts with `label`.
fn cell(text: &str, label: &str, column: usize) -> Option<i64> {
    let row = text.lines().rev().find_map(|it| it.trim_start().strip_prefix(label))?;
    row.split_whitespace().nth(column)?.parse().ok()
}

/// Four samples in order. A sample is not atomic, so overhead is measured over the wider interval.
struct Window {
    before: Counters,
    start: Counters,
    end: Counters,
    after: Counters,
}

impl Window {
    fn has_reply(&self, has_sent_request: bool) -> bool {
        let Window { before, start, end, after } = self;
        let frames = end.frames - start.frames;
        let overhead = HEADER_BYTES * frames
            + SYN_OPTION_BYTES * (after.connections - before.connections)
            + (after.ipv6_bytes - before.ipv6_bytes);
        // DNS lookups use the loopback interface. A datagram is counted when it is read, which may be a window later.
        let has_datagram = end.datagrams - start.datagrams
            > after.loopback_frames - before.loopback_frames
            && (end.datagrams > after.loopback_frames || end.bytes - start.bytes > overhead);
        frames > 0 && has_datagram || has_sent_request && end.bytes - start.bytes > overhead
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(frames: &[i64]) -> Counters {
        Counters {
            bytes: frames.iter().sum(),
            frames: frames.len().try_into().unwrap(),
            ..Counters::default()
        }
    }

    #[test]
    fn only_payload_from_another_container_is_a_reply() {
        let zero = Counters::default();
        for (case, end, has_sent_request, expected) in [
            ("one byte", Counters { connections: 1, ..received(&[74, 66, 67, 66]) }, true, true),
            ("a datagram", Counters { datagrams: 1, ..received(&[43]) }, false, true),
            (
                "a lookup and a datagram",
                Counters { datagrams: 3, loopback_frames: 2, ..received(&[43]) },
                false,
                true,
            ),
            ("a mute server", Counters { connections: 1, ..received(&[74, 66, 66]) }, true, false),
            ("a greeting", received(&[100]), false, false),
            ("a router solicitation", Counters { ipv6_bytes: 56, ..received(&[70]) }, true, false),
            (
                "a lookup and a reset",
                Counters { datagrams: 2, loopback_frames: 2, ..received(&[54]) },
                true,
                false,
            ),
        ] {
            let window = Window { before: zero, start: zero, end, after: end };
            assert_eq!(window.has_reply(has_sent_request), expected, "{case}");
        }
    }

    #[test]
    fn counters_are_found_by_their_names() {
        let counters = Counters::read(&|file| {
            Some(String::from(match file {
                "dev" => " face |bytes packets\n    lo: 9 4 0\n  eth0:1 2 0\n",
                "snmp" => {
                    "Tcp: MaxConn ActiveOpens PassiveOpens\nTcp: -1 2 4\nUdp: InDatagrams\nUdp: 5\nUdpLite: InDatagrams\nUdpLite: 0\n"
                }
                "netstat" => "TcpExt: TW TCPOrigDataSent\nTcpExt: 0 7\n",
                _ => "Ip6InReceives \t1\nIp6InOctets \t3\n",
            }))
        });
        let expected = Counters {
            bytes: 1,
            frames: 2,
            ipv6_bytes: 3,
            loopback_frames: 4,
            datagrams: 5,
            connections: 6,
            sent_segments: 7,
        };
        assert_eq!(counters, Some(expected));
    }
}
