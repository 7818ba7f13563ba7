//! The result of the benchmark, and how it is printed.

use std::fmt;
use std::time::Duration;

use super::clients::Latencies;
use super::joining::Joined;

/// The result of the benchmark.
pub(crate) struct Report {
    /// The number of records that the new node holds.
    pub(crate) records: usize,
    /// The bytes of these records, with their keys.
    pub(crate) bytes: usize,
    pub(crate) joined: Joined,
    /// How long the engine alone takes to load these records.
    pub(crate) alone: Duration,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { records, bytes, joined, alone } = self;
        let megabytes = *bytes as f64 / 1e6;
        let line = |name: &str, took: Duration| {
            let seconds = took.as_secs_f64();
            format!("| {name} | {seconds:.1} s | {:.0} MB/s |", megabytes / seconds)
        };
        writeln!(
            f,
            "The new node holds {records} records, {megabytes:.0} MB, as the other replicas do."
        )?;
        let sent = joined.sent_bytes as f64 / 1e6;
        writeln!(f, "It was killed {} times, and the others sent {sent:.0} MB.\n", joined.kills)?;
        writeln!(f, "| | time | rate |\n|---|---:|---:|")?;
        writeln!(f, "{}", line("until reads ask the new node", joined.has_keys))?;
        writeln!(f, "{}", line("until the change of members is complete", joined.is_member))?;
        writeln!(f, "{}", line("until the others have removed its keys", joined.complete))?;
        writeln!(f, "{}", line("engine alone", *alone))?;
        let ratio = alone.as_secs_f64() / joined.is_member.as_secs_f64();
        writeln!(f, "| join : engine alone | | {ratio:.2} |\n")?;
        let Joined { before, during, after, .. } = joined;
        writeln!(f, "| requests | before | during the change | while others remove keys |")?;
        writeln!(f, "|---|---:|---:|---:|")?;
        for (name, quantile) in [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("longest", 1.0)] {
            let [before, during, after] = [before, during, after].map(|it| it.millis(quantile));
            let [slower, later] = [during, after].map(|it| it / before);
            write!(f, "| {name} | {before:.2} ms | {during:.2} ms ({slower:.1} times) ")?;
            writeln!(f, "| {after:.2} ms ({later:.1} times) |")?;
        }
        let all = [before, during, after];
        let [one, two, three] = all.map(Latencies::answered);
        writeln!(f, "| answered | {one} | {two} | {three} |")?;
        let [one, two, three] = all.map(|it| it.failed);
        writeln!(f, "| failed | {one} | {two} | {three} |")?;
        match during.first_error.as_ref().or(after.first_error.as_ref()) {
            Some(error) => writeln!(f, "\nThe first error: {error}"),
            None => Ok(()),
        }
    }
}
