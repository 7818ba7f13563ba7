//! The validated definition of a benchmark: a cluster as in a test suite, and the load under the key `bench`.
//!
//! ```yaml
//! suite: accounts
//! cluster: { nodes: 3, target: etcd }
//! bench: { mix: b, rates: [1000, 2000], thresholds: { p99: 20ms } }
//! ```
//!
//! `mix` sets the shares of reads and writes (here YCSB's workload B). Each rate is measured in one *step*. Faults or a
//! *spike* (a temporary overload) divide a step into three *periods*: before, during and after them. A test suite can
//! also be run as a benchmark, with the default load.

mod description;
mod document;
mod faults;
mod options;
mod pace;
mod replication;
mod spike;
mod thresholds;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow};
use checker::{Reason, Undecided};
use plan::suite::source;
use plan::suite::{
    DURATION_MAX, PathSegment, Suite, SuiteError, ValidationError, require_keyspace, yaml_path,
};

use results::Percentile;
use settings::{Keyspace, Policy};
use workloads::Protocol;
use workloads::bench::{BenchProtocol, KeyDistribution, Kind, Mix, ValueBytes};

use self::document::Document;
pub(crate) use self::options::ArrivalPattern;
pub use self::options::Options;
pub use self::pace::{Ramp, RateEntry};
pub(crate) use self::spike::Spike;
pub use self::thresholds::Threshold;
pub(crate) use self::thresholds::split_period;

/// Connections are limited, because the load generator polls all of them in each iteration.
const CONNECTIONS_MAX: u32 = 1000;
const PIPELINE_MAX: u32 = 1000; // The most requests in flight on one connection.
const DURATION_MIN: Duration = Duration::from_millis(1);

/// A valid benchmark. A field without a comment holds the setting of the same name, which [`Options`] documents.
#[derive(Clone)]
pub struct Benchmark {
    /// The cluster and the faults, without workloads.
    pub suite: Suite,
    /// The wire protocol that the target (the system under test) speaks to its clients.
    pub client_protocol: Protocol,
    /// The load generator's implementation of that protocol.
    pub protocol: BenchProtocol,
    /// The prefix of the keys.
    pub keyspace: String,
    pub(crate) mix: Mix,
    pub(crate) distribution: KeyDistribution,
    pub(crate) records: u32,
    pub(crate) value_bytes: ValueBytes,
    pub(crate) connections: u32,
    pub(crate) pipeline: u32,
    /// The pace of each step, in order: a fixed rate, as fast as replies arrive, or a search for the highest rate.
    pub rates: Vec<RateEntry>,
    pub(crate) arrivals: ArrivalPattern, // Whether requests are sent at even or at random intervals.
    pub(crate) warm_up: Duration,
    pub(crate) duration: Duration,
    pub(crate) timeout: Duration,
    /// The limits that decide the verdict.
    pub thresholds: Vec<Threshold>,
    pub(crate) spike: Option<Spike>,
    /// Whether the file is a test suite whose faults are not injected, so that the user can be told.
    pub omits_faults: bool,
    /// The settings that the user gave but that have no effect on this benchmark, for a warning.
    pub unused_settings: Vec<String>,
    /// The benchmark's file, with its variables and its target filled in.
    pub file: serde_yaml::Mapping,
}

impl Benchmark {
    /// Whether `text` is a benchmark file, rather than a test suite.
    pub fn is_benchmark_file(text: &str) -> bool {
        has_key(text, "bench") && !has_key(text, "workloads")
    }

    /// Parses and validates the file `name`, which contains `text`. The command-line `options` override its `bench`.
    pub fn parse(name: &str, text: &str, options: &Options) -> Result<Benchmark> {
        let expanded = source::expand(name, text, &options.variables)?;
        let mut document = if has_key(text, "workloads") && !has_key(text, "bench") {
            let suite = Suite::parse_with(name, text, &options.variables)?;
            Document::from_suite(suite, text, options.faults)
        } else {
            yaml::parse(&expanded).map_err(|error| SuiteError::syntax(name, &expanded, &error))?
        };
        if options.no_faults {
            document.remove_faults();
        }
        let mut benchmark = document.resolve(options).map_err(|error| {
            // Blame the file for the bad value if it fails at the same key without `options`. Otherwise blame the flag.
            let is_in_file = has_key(text, "bench")
                && document.resolve(&Options::default()).is_err_and(|it| it.path == error.path);
            match &error.path[..] {
                [PathSegment::Key(section), PathSegment::Key(option)]
                    if section == "bench" && !is_in_file =>
                {
                    anyhow!("--{option}: {}", error.message)
                }
                _ => source::semantic_error(name, text, &expanded, error).into(),
            }
        })?;
        let Benchmark { suite, keyspace, .. } = &mut benchmark;
        // Apply `-n`, `-r`, `-w` and `--policy`. `is_external` means that the servers are already running.
        options.replication.apply(suite, keyspace, options.is_external)?;
        // A keyspace that keeps *siblings* (concurrent versions) has its own commands.
        if suite.cluster.keyspace(keyspace).is_some_and(has_siblings) {
            benchmark.protocol = BenchProtocol::Siblings(Arc::default());
        }
        benchmark.file = yaml::parse(&expanded)?;
        benchmark.file.remove("variables");
        Ok(benchmark)
    }

    /// Whether the benchmark has faults or a spike, which divide its steps into periods.
    pub fn has_faults_or_spike(&self) -> bool {
        self.spike.is_some() || !self.suite.faults.is_empty()
    }

    /// Returns why the verdict will be unknown, if the slowest step has too few operations to measure `percentiles`.
    pub fn too_few_samples_gap(
        &self,
        percentiles: impl Iterator<Item = Percentile>,
    ) -> Option<Undecided> {
        let rate = self.rates.iter().filter_map(|pace| pace.rate()).min()?;
        let spike_operations = self.spike.map_or(0.0, |spike| spike.extra_operations(rate));
        let operations =
            (f64::from(rate) * self.duration.as_secs_f64() + spike_operations).ceil() as u64;
        let percentile = percentiles.max_by_key(|each| each.samples_needed())?;
        let needed = percentile.samples_needed();
        (operations < needed).then(|| {
            Reason::TooFewOperations.because(format!(
                "{percentile} needs {needed} operations, and the step at {rate}/s has about {operations}"
            ))
        })
    }

    /// Whether the mix of operations includes writes.
    pub fn has_writes(&self) -> bool {
        let is_write = |kind| !matches!(kind, Kind::Read | Kind::Scan);
        Kind::SUPPORTED.iter().any(|&kind| is_write(kind) && self.mix.has(kind))
    }

    fn validate_periods(&self, options: &Options) -> Result<(), ValidationError> {
        let reject = |key: &str, why: &str| Err(ValidationError::at(yaml_path!["bench", key], why));
        let has_faults = !self.suite.faults.is_empty();
        let has_verdict = options.is_gate || self.spike.is_some() || !self.thresholds.is_empty();
        match (&self.rates[..], self.spike) {
            _ if options.faults && !has_faults => reject("faults", "the file has no faults"),
            _ if self.omits_faults && has_verdict && !options.no_faults && !options.is_external => {
                reject(
                    "faults",
                    "the suite has faults, on which a threshold or a gate depends: add --faults to inject them, or \
                 --no-faults to leave them out",
                )
            }
            _ if options.is_external && has_faults => {
                reject("address", "faults need a cluster that the benchmark starts")
            }
            _ if !self.has_faults_or_spike()
                && self.thresholds.iter().any(Threshold::needs_periods) =>
            {
                reject("thresholds", "periods and `recovery` need faults or a spike")
            }
            (&[RateEntry::Rate(rate)], Some(spike))
                if let Some(why) = spike.validation_error(rate, self.duration) =>
            {
                reject("spike", &why)
            }
            ([RateEntry::Rate(_)], _) => Ok(()),
            _ if self.has_faults_or_spike() => {
                reject("rates", "faults and a spike need exactly one rate, such as 1000")
            }
            _ => Ok(()),
        }
    }

    fn validate(&self, is_external: bool) -> Result<(), ValidationError> {
        require_within("records", self.records, 1, u32::MAX)?;
        require_within("connections", self.connections, 1, CONNECTIONS_MAX)?;
        require_within("pipeline", self.pipeline, 1, PIPELINE_MAX)?;
        require_within("warm-up", self.warm_up, Duration::ZERO, DURATION_MAX)?;
        require_within("duration", self.duration, DURATION_MIN, DURATION_MAX)?;
        require_within("timeout", self.timeout, DURATION_MIN, DURATION_MAX)?;
        if !is_external && self.suite.cluster.uses_keyspaces() {
            require_keyspace(&self.suite, &self.keyspace, yaml_path!["bench", "keyspace"])?;
        }
        let uses_registers = matches!(self.protocol, BenchProtocol::Registers(_));
        let lacks_cas = uses_registers || matches!(self.protocol, BenchProtocol::Postgres);
        let (key, why) = if self.rates.is_empty() {
            ("rates", "names no rate")
        } else if uses_registers && self.pipeline > 1 {
            ("pipeline", "the clients of this target send one request at a time")
        } else if uses_registers && self.mix.has(Kind::Scan) {
            ("mix", "the clients of this target cannot scan")
        } else if lacks_cas && self.mix.has(Kind::CompareAndSet) {
            ("mix", "`cas` needs the bundled store, Redis or etcd")
        } else if uses_registers && self.value_bytes != ValueBytes::default() {
            ("value-bytes", "the clients of this target write numbers")
        } else {
            return Ok(());
        };
        Err(ValidationError::at(yaml_path!["bench", key], why))
    }
}

fn has_key(text: &str, key: &str) -> bool {
    yaml::parse::<serde_yaml::Mapping>(text).is_ok_and(|keys| keys.contains_key(key))
}

fn has_siblings(keyspace: &Keyspace) -> bool {
    keyspace.policy == Policy::Siblings
}

fn require_within<T: Copy + Ord + std::fmt::Debug>(
    key: &str,
    value: T,
    min: T,
    max: T,
) -> Result<(), ValidationError> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    let message = format!("must be {min:?} to {max:?}, not {value:?}");
    Err(ValidationError::at(yaml_path!["bench", key], message))
}
