//! The wall clock of a node: skews it, and measures the effect.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use sandbox::clock::skew::Skew;
use sandbox::clock::{Reading, true_micros};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::instance::Request;
use super::node::Node;
use crate::cluster::tasks::{JoinHandle, spawn};

const READ_TIMEOUT: Duration = Duration::from_millis(250);

pub(crate) struct Clock<'a>(pub(super) &'a mut Node);

impl Clock<'_> {
    /// Skews the clock, or corrects it with `None`.
    pub(crate) fn skew(self, skew: Option<&Skew>) -> Result<()> {
        self.0.runner.ask(Request::Skew(skew.cloned()))
    }

    /// Applies the skew to new Go and static processes. Returns why that failed.
    pub(crate) fn patch(self) -> Result<Option<String>> {
        self.0.runner.ask(Request::PatchClock)
    }

    /// Returns how often the server has read a skewed time, or `None` if it must be asked for its time.
    pub(crate) fn skewed_reads(self) -> Result<Option<u64>> {
        self.0.runner.ask(Request::TimesWrong)
    }

    /// Asks the server for its time, in a background task.
    pub(crate) fn read(self) -> JoinHandle<Result<Reading>> {
        let (machine, client) = (self.0.runner.machine(), self.0.client);
        spawn(async move { machine.read_clock(client, READ_TIMEOUT).await })
    }
}

/// Returns how far a server's clock is from that of this machine. The server must support the Redis command `TIME`.
pub async fn read_time(server: SocketAddr, timeout: Duration) -> Result<Reading> {
    let mut stream = tokio::time::timeout(timeout, TcpStream::connect(server)).await??;
    let (asked_micros, start) = (true_micros(), Instant::now());
    stream.write_all(b"*1\r\n$4\r\nTIME\r\n").await?;
    let micros = tokio::time::timeout(timeout, parse_time(BufReader::new(stream))).await??;
    Ok(Reading::new(asked_micros, micros, start.elapsed()))
}

/// Reads an array of two strings, seconds and microseconds, and returns their sum in microseconds.
async fn parse_time(reply: impl AsyncBufReadExt + Unpin) -> Result<u64> {
    let (mut lines, mut numbers) = (reply.lines(), Vec::<u64>::new());
    for prefix in ["*", "$", "", "$", ""] {
        let line = lines.next_line().await?.unwrap_or_default();
        let number = line.strip_prefix(prefix).and_then(|it| it.parse().ok());
        numbers.push(number.with_context(|| format!("TIME returned {line:?}"))?);
    }
    let [2, _, seconds, _, micros] = numbers[..] else { bail!("TIME did not return two values") };
    seconds
        .checked_mul(1_000_000)
        .and_then(|it| it.checked_add(micros))
        .context("TIME is out of range")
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
