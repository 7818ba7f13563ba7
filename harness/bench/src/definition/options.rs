//! The settings of a benchmark's load, shared by its YAML file and the command line. A benchmark runs in *steps*, each
//! at one request rate. A *spike* briefly raises that rate. A *gate* fails a CI job on results worse than a baseline.

use std::fmt;
use std::time::Duration;

use clap::{Args, ValueEnum};
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use plan::suite::variables::VariableValues;
use plan::words::{deserialize_from_str, duration_or_seconds, parse_variant};
use results::bench::Period;
use serde::de::{DeserializeSeed, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use workloads::bench::{KeyDistribution, Mix, ValueBytes};

use super::replication::Replication;
use super::{RateEntry, Spike, Threshold};

/// The settings that the user gave.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[command(next_help_heading = "Load (overrides the keys of `bench` in the file)")]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct Options {
    /// Whether `--address` names servers that are already running. The file need not declare their key prefixes.
    #[arg(skip)]
    #[serde(skip)]
    pub is_external: bool,
    /// Whether the results will be compared with a baseline, or saved as one.
    #[arg(skip)]
    #[serde(skip)]
    pub is_gate: bool,
    /// The values that replace the defaults of the file's variables.
    #[arg(skip)]
    #[serde(skip)]
    pub variables: VariableValues,
    /// Steps, separated by commas: operations per second, `closed-loop` (as fast as replies come),
    /// or `ramp` (rising until the server saturates or a threshold is missed) [default: ramp]
    #[arg(long, alias = "rate", value_delimiter = ',')]
    pub(super) rates: Option<Vec<RateEntry>>,
    /// Limits that decide the exit code, such as p99=20ms,errors=0.1%,throughput=5000; with faults or a
    /// spike also during.p99=1s,after.errors=0,recovery=5s [default without faults and a spike: errors=1%]
    #[arg(long, alias = "threshold", value_delimiter = ',')]
    #[serde(deserialize_with = "thresholds")]
    pub(super) thresholds: Vec<Threshold>,
    /// If the file is a test suite, inject its faults; a benchmark file's faults are injected by default
    #[arg(long)]
    #[serde(skip)]
    pub(super) faults: bool,
    /// Leave out the file's faults. To apply thresholds or a gate to a suite with faults, pass this or --faults
    #[arg(long, conflicts_with = "faults")]
    #[serde(skip)]
    pub(super) no_faults: bool,
    /// Test recovery from overload: raise the rate to this for a while, such as 5000 or
    /// 5000,at=5s,lasting=10s
    #[arg(long, value_name = "RATE")]
    pub(super) spike: Option<Spike>,
    /// A workload of YCSB, a to f, or weights such as read=90,update=10 [default: a]
    #[arg(long)]
    #[serde(deserialize_with = "deserialize_from_str::<_, Mix, _>")]
    pub(super) mix: Option<Mix>,
    /// How keys are chosen: uniform, zipfian, latest [default: zipfian; latest with --mix d]
    #[arg(long, value_parser = parse_variant::<KeyDistribution>)]
    pub(super) distribution: Option<KeyDistribution>,
    /// Records that are written before the first step [default: 10000]
    #[arg(long, value_name = "COUNT")]
    pub(super) records: Option<u32>,
    /// Size of values, or a range such as 100..1000 [default: 100]
    #[arg(long, value_name = "BYTES")]
    #[serde(deserialize_with = "deserialize_from_str::<_, ValueBytes, _>")]
    pub(super) value_bytes: Option<ValueBytes>,
    /// Prefix of the keys [default: the cluster's first keyspace, else bench]
    #[arg(long, value_name = "NAME")]
    pub(super) keyspace: Option<String>,
    /// Connections, spread over the nodes [default: 32; 256 for a spike on a RESP or etcd server]
    #[arg(long, value_name = "COUNT")]
    pub(super) connections: Option<u32>,
    /// Maximum requests in flight on each connection [default: 1]
    #[arg(long, value_name = "COUNT")]
    pub(super) pipeline: Option<u32>,
    /// Intervals between operations at a given rate [default: constant]
    #[arg(long, value_enum)]
    pub(super) arrivals: Option<ArrivalPattern>,
    /// Time at the beginning of each step that is not measured [default: 1s]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    #[serde(with = "maybe_duration")]
    pub(super) warm_up: Option<Duration>,
    /// Time that each step is measured [default: 3s; with faults, the file's `phases` or else 20s;
    /// with a spike, until 20s after it ends]
    #[arg(long, value_parser = duration_or_seconds)]
    #[serde(with = "maybe_duration")]
    pub(super) duration: Option<Duration>,
    /// How long an operation waits for a connection, and then for its reply [default: 2s]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    #[serde(with = "maybe_duration")]
    pub(super) timeout: Option<Duration>,
    #[command(flatten)]
    #[serde(skip)]
    pub(super) replication: Replication, // Overrides the bundled store's replica count, quorums and conflict policy.
}

/// How operations are spaced in an open loop, which sends at a given rate without waiting for replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ArrivalPattern {
    Constant,
    Poisson,
}

fn thresholds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Threshold>, D::Error> {
    ThresholdsVisitor { prefix: String::new() }.deserialize(deserializer)
}

/// Deserializes a map such as `{ p99: 20ms, during: { p99: 1s } }`. A nested map limits one `Period`, here the time
/// during faults, and is read with `prefix` set to `during.`. Parsing inside the visitor gives errors a line number.
struct ThresholdsVisitor {
    prefix: String,
}

impl<'de> DeserializeSeed<'de> for ThresholdsVisitor {
    type Value = Vec<Threshold>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for ThresholdsVisitor {
    type Value = Vec<Threshold>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map such as { p99: 20ms }")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut thresholds = Vec::new();
        while let Some(key) = map.next_key::<String>()? {
            let name = format!("{}{key}", self.prefix);
            if Period::ALL.iter().any(|period| period.to_string() == name) {
                thresholds.extend(map.next_value_seed(ThresholdsVisitor { prefix: name + "." })?);
            } else {
                let limit: String = map.next_value()?;
                thresholds.push(Threshold::new(&name, &limit).map_err(A::Error::custom)?);
            }
        }
        Ok(thresholds)
    }
}
