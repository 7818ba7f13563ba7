//! Injects clock skew into a node, and measures whether it took effect. A preloaded library shifts the times that the
//! server reads. Several faults can skew one clock at once: each skew occupies a *slot*, and their offsets add up. A
//! *reading* is the measured offset of the server's time from the *true* (unskewed) time.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use sandbox::clock::skew::Skew;
use sandbox::clock::{Reading, true_micros};
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::instance::{ClockRequest, ClockState, MachineRequest};
use super::node::Node;
use crate::tasks::{JoinHandle, spawn};

const READ_TIMEOUT: Duration = Duration::from_millis(250);

/// The wall clock of one node.
pub struct Clock<'a> {
    pub(crate) node: &'a mut Node,
}

/// Identifies one active skew of a clock.
#[derive(Clone, Copy)]
pub struct SkewSlot(usize);

impl Clock<'_> {
    /// Adds a skew to the clock. Returns `None` if all slots are taken.
    pub fn add_skew(mut self, skew: &Skew) -> Result<Option<SkewSlot>> {
        let slot: Option<usize> = self.request(ClockRequest::Add(skew.clone()))?;
        Ok(slot.map(SkewSlot))
    }

    /// Ends the skew in `slot`. Other skews remain active.
    pub fn remove_skew(mut self, slot: SkewSlot) -> Result<()> {
        self.request(ClockRequest::Remove(slot.0))
    }

    /// Go programs and static binaries bypass the preloaded library. This skews those started since the last call, by
    /// patching their vDSO (the kernel's in-process clock code). Returns `Some(error)` if that fails.
    pub fn patch_vdso(mut self) -> Result<Option<String>> {
        self.request(ClockRequest::Patch)
    }

    /// Returns how many of the server's clock calls the skew in `slot` has changed. Returns `None` if the server
    /// applies skews itself, in which case [`Clock::read`] measures the effect.
    pub fn skewed_call_count(mut self, slot: SkewSlot) -> Result<Option<u64>> {
        self.request(ClockRequest::SkewedReads(slot.0))
    }

    /// Returns an upper bound on how far all skews except `slot` have put the clock ahead within the last `period`.
    pub fn others_ahead_micros(mut self, slot: SkewSlot, period: Duration) -> Result<u64> {
        let ClockState { slots, true_micros } = self.request(ClockRequest::State)?;
        let interval = true_micros.saturating_sub(period.as_micros() as u64)..=true_micros;
        let others = slots.iter().enumerate().filter(|(index, _)| *index != slot.0);
        let ahead =
            others.map(|(_, skew)| u64::try_from(*skew.ahead_during(&interval).end()).unwrap_or(0));
        Ok(ahead.fold(0, u64::saturating_add))
    }

    /// Asks the server for its time, in a background task.
    pub fn read(mut self) -> Result<JoinHandle<Result<TimedReading>>> {
        let start = Instant::now();
        let before = self.request(ClockRequest::State)?;
        let machine = self.node.runner.machine();
        let address = self.node.probe.node.address;
        Ok(spawn(async move {
            let reading = machine.read_clock(address, READ_TIMEOUT).await?;
            Ok(TimedReading { reading, before, elapsed: start.elapsed() })
        }))
    }

    /// Subtracts the other skews from a reading, which leaves the offset that the skew in `slot` has caused.
    pub fn isolate_skew(mut self, query: &TimedReading, slot: SkewSlot) -> Result<Reading> {
        let after: ClockState = self.request(ClockRequest::State)?;
        let start = query.before.true_micros;
        let period = start..=start + query.elapsed.as_micros() as u64 + 1; // Rounded up.
        let mut reading = query.reading;
        for other in (0..after.slots.len()).filter(|index| *index != slot.0) {
            // The other skew may have begun or ended during the query, so subtract the range that covers both states.
            // `ahead_during` returns the range from the smallest to the largest offset of a skew during `period`.
            let [old, new] =
                [&query.before, &after].map(|state| state.slots[other].ahead_during(&period));
            reading = reading.without(&(*old.start().min(new.start())..=*old.end().max(new.end())));
        }
        Ok(reading)
    }

    fn request<T: DeserializeOwned>(&mut self, request: ClockRequest) -> Result<T> {
        self.node.runner.request(MachineRequest::Clock(request))
    }
}

/// A reading, with the skews that were active `before` the query and the time that the query took.
pub struct TimedReading {
    reading: Reading,
    before: ClockState,
    elapsed: Duration,
}

/// Returns how far a server's clock is from that of this machine. The server must support the Redis command `TIME`.
pub async fn measure_clock_offset(server: SocketAddr, timeout: Duration) -> Result<Reading> {
    let mut stream = tokio::time::timeout(timeout, TcpStream::connect(server)).await??;
    let (sent_micros, start) = (true_micros(), Instant::now());
    stream.write_all(b"*1\r\n$4\r\nTIME\r\n").await?;
    let micros = tokio::time::timeout(timeout, parse_time(BufReader::new(stream))).await??;
    Ok(Reading::new(sent_micros, micros, start.elapsed()))
}

/// Parses the RESP reply to `TIME`, `*2 $LEN SECONDS $LEN MICROS` on five lines, into microseconds since the epoch.
async fn parse_time(reply: impl AsyncBufReadExt + Unpin) -> Result<u64> {
    let (mut lines, mut numbers) = (reply.lines(), Vec::<u64>::new());
    for prefix in ["*", "$", "", "$", ""] {
        let line = lines.next_line().await?.unwrap_or_default();
        let number = line.strip_prefix(prefix).and_then(|text| text.parse().ok());
        numbers.push(number.with_context(|| format!("TIME returned {line:?}"))?);
    }
    let [2, _, seconds, _, micros] = numbers[..] else { bail!("TIME did not return two values") };
    let total = seconds.checked_mul(1_000_000).and_then(|whole| whole.checked_add(micros));
    total.context("TIME is out of range")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_time_is_exactly_two_numbers() {
        let parse =
            async |reply: &str| parse_time(reply.replace(' ', "\r\n").as_bytes()).await.ok();
        assert_eq!(parse("*2 $10 1700000000 $2 42 ").await, Some(1_700_000_000_000_042));
        for reply in
            ["*1 $10 1700000000 ", "*2 $3 now $1 0 ", "*2 $14 18446744073710 $1 0 ", "-ERR "]
        {
            assert_eq!(parse(reply).await, None, "{reply}");
        }
    }
}
