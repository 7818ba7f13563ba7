//! The YAML file of a benchmark, and how it is merged with the command-line options and the defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::Waiver;
use plan::fault::FaultSpec;
use plan::suite::{
    ClusterSpec, DURATION_MAX, Phases, PlantedBug, Suite, Timeouts, ValidationError,
    validate_cluster, validate_with_optional_workloads, yaml_path,
};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_yaml::with::singleton_map_recursive;
use workloads::bench::BenchProtocol;

use super::{
    ArrivalPattern, Benchmark, Options, RateEntry, Spike, Threshold, faults, has_siblings,
};

/// When an ordinary test suite runs as a benchmark, only these keys are used. `--faults` adds `FAULT_KEYS` to them.
const USED_KEYS: [&str; 9] =
    ["suite", "about", "variables", "found-by", "bug", "cluster", "timeouts", "faults", "waive"];
const FAULT_KEYS: [&str; 3] = ["phases", "swarm", "must-elect-within"];

/// The keys of a benchmark file, before validation. `suite` is its name, and `bench` holds the settings of the load.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Document {
    suite: String,
    #[serde(default)]
    about: String,
    #[serde(default, rename = "variables")]
    _variables: IgnoredAny, // They are already substituted.
    bug: Option<PlantedBug>,
    cluster: ClusterSpec,
    #[serde(default)]
    timeouts: Timeouts,
    #[serde(default)]
    bench: Options,
    #[serde(default)]
    waive: Vec<Waiver>, // The reasons for an Unknown verdict that the user accepts.
    phases: Option<Phases>,
    #[serde(default, with = "singleton_map_recursive")]
    faults: Vec<FaultSpec>,
    /// Whether only a random subset of the faults is injected (swarm testing). Only a test suite can set it.
    #[serde(skip)]
    swarm: bool,
    #[serde(skip)]
    must_elect_within: Option<Duration>,
    #[serde(skip)]
    omits_faults: bool, // Whether the file lists faults that this benchmark does not inject.
    #[serde(skip)]
    unused_keys: Vec<String>,
}

impl Document {
    /// Converts an ordinary test suite, parsed from `text`. Keeps its cluster, and its faults if `with_faults` is set.
    pub(super) fn from_suite(suite: Suite, text: &str, with_faults: bool) -> Document {
        let is_used =
            |key: &&str| USED_KEYS.contains(key) || with_faults && FAULT_KEYS.contains(key);
        let file = yaml::parse::<serde_yaml::Mapping>(text).unwrap_or_default();
        let unused = file.keys().filter_map(|key| key.as_str()).filter(|key| !is_used(key));
        Document {
            suite: suite.suite,
            about: suite.about,
            _variables: IgnoredAny,
            bug: suite.bug,
            cluster: suite.cluster,
            timeouts: suite.timeouts,
            bench: Options::default(),
            waive: suite.waive,
            phases: with_faults.then_some(suite.phases),
            omits_faults: !with_faults && !suite.faults.is_empty(),
            faults: if with_faults { suite.faults } else { Vec::new() },
            swarm: with_faults && suite.swarm,
            must_elect_within: suite.must_elect_within.filter(|_| with_faults),
            unused_keys: unused.map(str::to_owned).collect(),
        }
    }

    pub(super) fn remove_faults(&mut self) {
        self.omits_faults |= !self.faults.is_empty();
        self.faults.clear();
    }

    /// Builds the validated benchmark. Takes each setting from `options`, else from the file, else from its default.
    pub(super) fn resolve(&self, options: &Options) -> Result<Benchmark, ValidationError> {
        let suite = self.suite();
        validate_cluster(&suite)?;
        suite.timeouts.validate()?;
        if suite.cluster.target_overrides().login.is_some() {
            let path = yaml_path!["cluster", "target", "login"];
            return Err(ValidationError::at(path, "is not supported in a benchmark"));
        }
        let unsupported = |why: &str| ValidationError::at(yaml_path!["cluster", "target"], why);
        let declared_protocol = suite.cluster.target().info.protocol.clone();
        let client_protocol = declared_protocol
            .ok_or_else(|| unsupported("a benchmark needs a built-in or subprocess client"))?;
        // Prefer a keyspace without siblings (concurrent versions), because with them each write needs a read first.
        let default_keyspace =
            self.cluster.keyspaces.iter().min_by_key(|(_, keyspace)| has_siblings(keyspace));
        let default_name = default_keyspace.map_or("bench", |(name, _)| name);
        let file = self.bench.clone();
        let mix = options.mix.or(file.mix).unwrap_or_default();
        let spike = options.spike.or(file.spike);
        let protocol = BenchProtocol::of(&client_protocol)
            .ok_or_else(|| unsupported("has no keys with values to measure"))?;
        // A load spike gets more connections, except with PostgreSQL or the ordinary test clients (`Registers`).
        let allows_many_connections =
            !matches!(protocol, BenchProtocol::Registers(_) | BenchProtocol::Postgres);
        let default_connections = if spike.is_some() && allows_many_connections {
            Spike::DEFAULT_CONNECTIONS
        } else {
            32 // The default for a steady load.
        };
        let keyspace = options.keyspace.clone().or(file.keyspace);
        let distribution = options.distribution.or(file.distribution);
        let is_overridden =
            |old: &Threshold| options.thresholds.iter().any(|new| new.replaces(old));
        let file_thresholds = file.thresholds.iter().filter(|old| !is_overridden(old));
        let mut benchmark = Benchmark {
            keyspace: keyspace.unwrap_or(default_name.to_owned()),
            distribution: distribution.unwrap_or(mix.usual_distribution()),
            records: options.records.or(file.records).unwrap_or(10_000), // The number of keys.
            value_bytes: options.value_bytes.or(file.value_bytes).unwrap_or_default(),
            connections: options.connections.or(file.connections).unwrap_or(default_connections),
            pipeline: options.pipeline.or(file.pipeline).unwrap_or(1),
            rates: options.rates.clone().or(file.rates).unwrap_or(vec![RateEntry::Ramp]),
            arrivals: options.arrivals.or(file.arrivals).unwrap_or(ArrivalPattern::Constant),
            warm_up: options.warm_up.or(file.warm_up).unwrap_or(Duration::from_secs(1)),
            duration: options.duration.or(file.duration).unwrap_or(self.default_duration(spike)),
            timeout: options.timeout.or(file.timeout).unwrap_or(Duration::from_secs(2)),
            thresholds: file_thresholds.chain(&options.thresholds).copied().collect(),
            omits_faults: self.omits_faults,
            unused_settings: self.unused_keys.clone(),
            file: serde_yaml::Mapping::new(),
            suite,
            client_protocol,
            protocol,
            mix,
            spike,
        };
        benchmark.validate(options.is_external)?;
        self.add_faults(&mut benchmark)?;
        benchmark.validate_periods(options)?;
        // After a load spike, latency must return to normal. By default, it gets half of the remaining time for that.
        if let Some(spike) = spike {
            let recovery =
                Threshold::recovery(benchmark.duration.saturating_sub(spike.span().end) / 2);
            if !benchmark.thresholds.iter().any(|threshold| threshold.replaces(&recovery)) {
                benchmark.thresholds.push(recovery);
            }
        }
        benchmark
            .unused_settings
            .extend(self.unused_settings(&benchmark, options).map(str::to_owned));
        benchmark.suite.cluster.scale = None; // A benchmark does not autoscale the cluster.
        Ok(benchmark)
    }

    fn default_duration(&self, spike: Option<Spike>) -> Duration {
        let for_faults =
            self.phases.as_ref().map_or(faults::DEFAULT_DURATION, faults::working_time);
        let for_faults = (!self.faults.is_empty()).then_some(for_faults);
        let for_spike = spike.map(|spike| {
            spike.span().end.saturating_add(Spike::DEFAULT_RECOVERY_DURATION).min(DURATION_MAX)
        });
        for_faults.max(for_spike).unwrap_or(Duration::from_secs(3))
    }

    fn add_faults(&self, benchmark: &mut Benchmark) -> Result<(), ValidationError> {
        if self.faults.is_empty() {
            return Ok(());
        }
        let suite = &mut benchmark.suite;
        suite.phases =
            faults::phases_of_step(self.phases.as_ref(), benchmark.warm_up, benchmark.duration)?;
        suite.faults.clone_from(&self.faults);
        suite.swarm = self.swarm;
        suite.must_elect_within = self.must_elect_within;
        validate_with_optional_workloads(suite)?;
        suite.faults = self.faults.iter().filter(|it| !it.is_skipped(suite)).cloned().collect();
        Ok(())
    }

    fn unused_settings(
        &self,
        benchmark: &Benchmark,
        options: &Options,
    ) -> impl Iterator<Item = &'static str> + use<> {
        let is_closed_loop = benchmark.rates.iter().all(|it| *it == RateEntry::ClosedLoop);
        let settings = [
            (options.is_external, "cluster (except for the kind of server)"),
            (self.cluster.scale.is_some(), "cluster.scale"),
            (self.phases.is_some() && self.faults.is_empty(), "phases"),
            (is_closed_loop && benchmark.arrivals == ArrivalPattern::Poisson, "arrivals"),
        ];
        settings.into_iter().filter_map(|(is_unused, name)| is_unused.then_some(name))
    }

    fn suite(&self) -> Suite {
        let [warm_up, faults, recovery, quiesce] = [Duration::ZERO; 4];
        Suite {
            explore_workloads: Vec::new(),
            suite: self.suite.clone(),
            about: self.about.clone(),
            variables: BTreeMap::new(),
            found_by: None,
            known_failures: Vec::new(),
            waive: self.waive.clone(),
            bug: self.bug,
            cluster: self.cluster.clone(),
            workloads: Vec::new(),
            phases: Phases { warm_up, faults, recovery, quiesce },
            timeouts: self.timeouts,
            must_recover: false,
            must_elect_within: None,
            background_work: None,
            accept_first_start_failures: false,
            expect_recovery: None,
            swarm: false,
            pcap: false,
            record: None,
            faults: Vec::new(),
        }
    }
}
