//! Describes a benchmark's load as text for reports. Two results are comparable only if their descriptions are equal.

use std::collections::BTreeMap;

use itertools::Itertools as _;
use plan::fault::FaultSpec;
use workloads::bench::BenchProtocol;

use super::{ArrivalPattern, Benchmark};

impl Benchmark {
    /// The keys that a [description](Benchmark::description) may have.
    pub(crate) const LOAD_KEYS: [&str; 6] =
        ["connections", "load", "steps", "timeout", "faults", "spike"];

    /// Returns a phrase for each aspect of the load, such as `connections` or `timeout`.
    pub fn description(&self) -> BTreeMap<String, String> {
        let Benchmark {
            mix, distribution, records, connections, pipeline, warm_up, duration, ..
        } = self;
        let values = match self.protocol {
            BenchProtocol::Registers(_) => "one integer".to_owned(),
            _ => format!("{} bytes", self.value_bytes),
        };
        let arrivals =
            if self.arrivals == ArrivalPattern::Poisson { ", Poisson arrivals" } else { "" };
        // This protocol keeps concurrent writes as separate versions. A write first reads which ones it replaces.
        let pre_read = match self.protocol {
            BenchProtocol::Siblings(_) => "; each write first reads its context",
            _ => "",
        };
        let steps = format!("{duration:?} after {}s of warm-up{arrivals}", warm_up.as_secs_f64());
        let parts = [
            ("connections", format!("{connections}, with at most {pipeline} in flight on each")),
            ("load", format!("{mix} on {records} records of {values}, {distribution}{pre_read}")),
            ("steps", steps),
            ("timeout", format!("{:?}", self.timeout)),
        ];
        let spike = self.spike.map(|spike| {
            let span = spike.span();
            ("spike", format!("{}/s from {:?} to {:?}", spike.rate, span.start, span.end))
        });
        let faults = describe_faults(self).map(|text| ("faults", text));
        parts.into_iter().chain(spike).chain(faults).map(|(key, text)| (key.into(), text)).collect()
    }
}

/// Names the kinds of faults, with a checksum of their settings, so that a baseline with other faults is detected.
fn describe_faults(benchmark: &Benchmark) -> Option<String> {
    let suite = &benchmark.suite;
    let kinds = suite.faults.iter().map(FaultSpec::kind).unique().join(", ");
    let settings = serde_json::to_vec(&(&suite.faults, &suite.phases)).ok()?;
    let add_byte = |sum: u32, byte: u8| sum.wrapping_mul(31).wrapping_add(u32::from(byte));
    let checksum = settings.into_iter().fold(0, add_byte);
    (!kinds.is_empty()).then(|| format!("{kinds} (settings {checksum:08x})"))
}
