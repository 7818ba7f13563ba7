//! The options of `schism sweep dynamo`, which measures the trade-offs of quorum settings (N, R, W) on one database.
//!
//! There are three experiments: *freshness* (latency and stale reads without faults), *availability* under a fault, and
//! *carts* (items lost from shopping carts under last-write-wins and under vector clocks). Each setting of R and W in
//! each experiment gets its own keys, a [`Keyspace`]. If possible, these share a cluster, and so meet the same fault.

mod cluster;
mod subject;
mod suites;
#[cfg(test)]
mod tests;

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use clap::{Args, value_parser};
use itertools::{Itertools as _, iproduct};
use plan::suite::variables::VariableValues;
use plan::targets::Quorums;
use plan::words::{duration_or_seconds, parse_variant};
use results::sweep::dynamo::{Experiment, Keyspace, Setup, TargetFacts};
use run::quiesce::SETTLE_TIME;
use settings::Quorum;
use workloads::Level;

use self::cluster::SweepCluster;
use self::subject::QuorumControl;
pub use self::subject::SweepSubject;
use super::{Fault, Grid};

/// Default operations per second for each R/W setting on a *lightweight* (fast, cheap) target like the bundled store.
const LIGHTWEIGHT_RATE: u32 = 100;
/// Default operations per second of each setting on other (external) targets, which need several times the CPU.
const EXTERNAL_RATE: u32 = 16;
/// The default for external targets is lowered so that all settings together stay within this rate.
const EXTERNAL_TOTAL_RATE_MAX: u32 = 144;
/// The bundled store hedges a read (sends it to one more replica) after `request timeout / HEDGE_DIVISOR`.
const HEDGE_DIVISOR: u32 = 100;
const FAULT_DURATION: Duration = Duration::from_millis(3500);
/// How long a fault continues by default after an external target has detected it.
const AFTER_DETECTION: Duration = Duration::from_secs(15);
/// `--lasting` must exceed the target's failure detection time by at least this.
const AFTER_DETECTION_MIN: Duration = Duration::from_secs(1);
const FAULT_DURATION_MAX: Duration = Duration::from_mins(5);

/// The options that choose the quorum settings to compare, the network and the faults.
#[derive(Debug, Args)]
#[command(next_help_heading = "Experiment (lists are separated by commas)")]
pub struct DynamoOptions {
    /// Replicas of each key, 2 to 5 [default: the suite's, else 3]
    #[arg(short, long, value_parser = value_parser!(u8).range(2..=5))]
    n: Option<u8>,
    /// Replies that a read waits for: numbers, or levels such as QUORUM [default: 1 to N, or the target's usual levels]
    #[arg(short, long, value_delimiter = ',')]
    r: Vec<Level>,
    /// Acknowledgements that a write waits for [default: as for --r]
    #[arg(short, long, value_delimiter = ',')]
    w: Vec<Level>,
    /// Quorum type of the bundled store: strict, sloppy [default: both, if there are more nodes than N]
    #[arg(long, value_delimiter = ',', value_parser = parse_variant::<Quorum>)]
    quorum: Vec<Quorum>,
    /// Cluster size in the experiments with faults, an odd number [default: the suite's; 5 for the bundled store, or 7 for N=5; else N]
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u8).range(3..=15))]
    nodes: Option<u8>,
    /// Replicas in each data centre, such as 3,2, with one node per replica
    #[arg(
        long,
        value_name = "COUNTS",
        value_delimiter = ',',
        conflicts_with_all = ["n", "nodes"],
        value_parser = value_parser!(u8).range(1..=5)
    )]
    datacentres: Vec<u8>,
    /// Extra one-way delay between data centres [default: the suite's, else 30ms]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    wan: Option<Duration>,
    /// Minimum one-way delay between nodes [default: the suite's, else 5ms]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    delay: Option<Duration>,
    /// Mean of a random (exponential) delay that is added to --delay [default: the suite's, else 5ms]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    tail: Option<Duration>,
    /// Draw the --tail delay from a Pareto distribution with this shape, such as 1.5
    #[arg(long, value_name = "SHAPE")]
    tail_shape: Option<f64>,
    /// Faults: partition, kill. The shopping cart experiment uses only the first. With --datacentres, they hit whole data centres
    #[arg(
        long,
        value_name = "KIND",
        value_delimiter = ',',
        default_value = "partition,kill",
        value_enum,
        hide_possible_values = true
    )]
    fault: Vec<Fault>,
    /// How long each fault lasts; the runs without faults last a multiple of it [default: 3.5s; for other targets, at least 15s beyond their failure detection]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    lasting: Option<Duration>,
    /// Operations per second for each R/W setting under faults; the other experiments use proportional rates [default: 100, for other targets 16; lowered if there are many settings]
    #[arg(long, value_parser = value_parser!(u32).range(2..=1000))]
    rate: Option<u32>,
}

/// The options, together with the database under test (`subject`). `quorum_control` says where its R and W are set: in
/// keyspaces, in requests or in suite variables. `quorums` says which values they can have.
struct Experiments<'a> {
    options: &'a DynamoOptions,
    subject: &'a SweepSubject,
    cluster: SweepCluster,
    quorum_control: QuorumControl,
    quorums: Quorums,
}

impl DynamoOptions {
    /// Returns the description of the experiments for the report, and the suites to run.
    pub fn plan_experiments(&self, subject: &SweepSubject) -> Result<(Setup, Grid)> {
        let (quorum_control, quorums) =
            subject.quorum_control(&subject.parse(&VariableValues::new())?)?;
        let cluster = self.cluster(subject, VariableValues::new())?;
        let experiments = Experiments { options: self, subject, cluster, quorum_control, quorums };
        experiments.validate()?;
        let setup = experiments.setup();
        let grid = experiments.grid(&setup)?;
        Ok((setup, grid))
    }
}

impl Experiments<'_> {
    /// Whether R, W and the conflict policy are settings of each keyspace, as in the bundled store.
    fn uses_store_keyspaces(&self) -> bool {
        self.quorum_control == QuorumControl::Keyspace
    }

    fn is_lightweight(&self) -> bool {
        self.cluster.suite.cluster.target().info.is_lightweight
    }

    fn validate(&self) -> Result<()> {
        let DynamoOptions { r, w, fault, quorum, .. } = self.options;
        let n = self.cluster.n();
        for (name, levels) in [("--r", r), ("--w", w)] {
            for level in self.selected_levels(levels) {
                ensure!(level.of(n.into()).is_some(), "{name} is at most N, which is {n}");
                let refusal = self.quorums.unsupported_reason(level, n.into());
                if let Some(why) = refusal.filter(|_| !self.uses_store_keyspaces()) {
                    bail!("{name} {why}");
                }
            }
        }
        ensure!(
            fault.iter().all(|kind| matches!(kind, Fault::Partition | Fault::Kill)),
            "--fault takes partition and kill here; `schism sweep --policy lww` has the others"
        );
        ensure!(
            self.uses_store_keyspaces() || quorum.is_empty(),
            "--quorum is an option of the bundled store"
        );
        let detection_timeout = self.quorums.failure_detection.filter(|_| !self.is_lightweight());
        let least = detection_timeout.unwrap_or_default() + AFTER_DETECTION_MIN;
        ensure!(
            (least..=FAULT_DURATION_MAX).contains(&self.fault_duration()),
            "--lasting must outlast the target's failure detection: from {least:?} to {FAULT_DURATION_MAX:?}"
        );
        Ok(())
    }

    fn setup(&self) -> Setup {
        let spec = &self.cluster.suite.cluster;
        let lan = spec.lan.unwrap_or_default();
        let mut setup = Setup::default();
        let name =
            if self.subject.is_user_suite { &self.cluster.suite.suite } else { &self.subject.name };
        setup.target = (!self.uses_store_keyspaces()).then(|| name.clone());
        setup.facts = TargetFacts {
            has_known_placement: self.uses_store_keyspaces(),
            batches_writes: self.is_lightweight(),
            detects_faults_quickly: self.is_lightweight(),
            has_policies: self.uses_store_keyspaces(),
            reports_convergence: self.uses_store_keyspaces(),
        };
        setup.n = self.cluster.n();
        setup.nodes = self.cluster.suite.client_nodes().len() as u8;
        setup.datacentres = self.cluster.datacentres();
        let keeps_size = self.subject.is_user_suite || !setup.datacentres.is_empty();
        setup.probed_nodes = (keeps_size && setup.nodes > setup.n).then_some(setup.nodes);
        setup.wan_ms = self.cluster.wan_delay().map(milliseconds);
        setup.delay_ms = milliseconds(lan.delay);
        setup.tail_ms = milliseconds(lan.tail);
        setup.tail_shape = lan.tail_shape;
        setup.detection_ms = self.quorums.failure_detection.map(|it| it.as_millis() as u64);
        let divisor = if self.uses_store_keyspaces() { HEDGE_DIVISOR } else { 1 };
        setup.hedge_ms = milliseconds(self.timeout(Fault::None) / divisor);
        setup.settle = SETTLE_TIME;
        setup.keyspaces = self.keyspaces(&setup);
        setup
    }

    fn rate(&self) -> u32 {
        let count = self.level_pairs().len();
        let default_rate = if self.is_lightweight() { LIGHTWEIGHT_RATE } else { EXTERNAL_RATE };
        let total = self.quorums.rate.unwrap_or(EXTERNAL_TOTAL_RATE_MAX);
        self.options.rate.unwrap_or(default_rate.min(total / count.max(1) as u32).max(2))
    }

    fn fault_duration(&self) -> Duration {
        // At a lower rate, the fault must last longer to give the same number of samples.
        let seconds =
            (AFTER_DETECTION.as_secs() * u64::from(EXTERNAL_RATE)) / u64::from(self.rate());
        let after_detection = AFTER_DETECTION.max(Duration::from_secs(seconds));
        let external_duration =
            self.quorums.failure_detection.unwrap_or_default().saturating_add(after_detection);
        let default = if self.is_lightweight() { FAULT_DURATION } else { external_duration };
        self.options.lasting.unwrap_or(default)
    }

    /// Returns the request timeout of the store's coordinator. Without a fault it is so long that few reads are hedged.
    fn timeout(&self, fault: Fault) -> Duration {
        let lan = self.cluster.lan_delay().max(Duration::from_millis(10));
        let delays = if fault == Fault::None { 3 * HEDGE_DIVISOR } else { 30 };
        lan * delays + self.cluster.wan_delay().unwrap_or_default() * 4
    }

    /// Returns the `requested` consistency levels, or else the common ones that the target supports.
    fn selected_levels(&self, requested: &[Level]) -> Vec<Level> {
        if !requested.is_empty() {
            return requested.iter().copied().sorted().dedup().collect();
        }
        let n = usize::from(self.cluster.n());
        let is_supported = |level: &Level| self.quorums.unsupported_reason(*level, n).is_none();
        let local = [Level::LocalOne, Level::LocalQuorum, Level::Quorum];
        let global = [Level::One, Level::Quorum, Level::All];
        let has_datacentres = self.cluster.replicas.len() > 1;
        if has_datacentres && (self.uses_store_keyspaces() || local.iter().all(is_supported)) {
            local.into()
        } else if global.iter().all(is_supported) {
            global.into()
        } else if !self.quorums.levels.is_empty() {
            self.quorums.levels.iter().copied().filter(is_supported).sorted().dedup().collect()
        } else if has_datacentres || n > 5 {
            [1, n / 2 + 1, n].into_iter().dedup().map(Level::Count).collect()
        } else {
            (1..=n).map(Level::Count).collect()
        }
    }

    fn level_pairs(&self) -> Vec<[Level; 2]> {
        let [r, w] = [&self.options.r, &self.options.w].map(|it| self.selected_levels(it));
        iproduct!(r, w).map(<[Level; 2]>::from).collect()
    }

    fn keyspaces(&self, setup: &Setup) -> Vec<Keyspace> {
        let levels = self.level_pairs();
        let rate = self.rate();
        let freshness = |levels| self.keyspace(Experiment::Freshness, levels, false, rate);
        let mut keyspaces = levels.iter().copied().map(freshness).collect_vec();
        // The model that predicts stale reads is calibrated with the latencies of R=W=1, so add that setting.
        let has_model =
            setup.datacentres.is_empty() && keyspaces.iter().any(|it| !setup.overlaps(*it));
        let level_one =
            self.selected_levels(&[]).into_iter().find(|it| it.of(setup.n.into()) == Some(1));
        if has_model && keyspaces.iter().all(|it| [it.r, it.w] != [1, 1]) {
            keyspaces.splice(..0, level_one.map(|it| freshness([it; 2])));
        }
        let non_overlapping = keyspaces.iter().filter(|it| !setup.overlaps(**it)).count() as u32;
        for keyspace in &mut keyspaces {
            // Quorums that need not overlap get a staleness curve, which needs more samples than a median latency.
            let factor = if setup.datacentres.is_empty() || non_overlapping <= 3 { 2 } else { 1 };
            keyspace.rate = if setup.overlaps(*keyspace) { rate / 2 } else { rate * factor };
        }
        for is_sloppy in [false, true].into_iter().filter(|&it| self.selects_quorum(it, setup)) {
            let keyspace =
                |experiment, levels, rate| self.keyspace(experiment, levels, is_sloppy, rate);
            keyspaces.extend(levels.iter().map(|&it| keyspace(Experiment::Availability, it, rate)));
            if self.uses_store_keyspaces() {
                let count = Level::Count(usize::from(setup.n) / 2 + 1);
                let majority =
                    [if setup.datacentres.is_empty() { count } else { Level::Quorum }; 2];
                let carts = [Experiment::LwwCart, Experiment::SiblingCart];
                keyspaces.extend(carts.map(|it| keyspace(it, majority, rate * 3 / 2)));
            }
        }
        keyspaces
    }

    fn keyspace(
        &self,
        experiment: Experiment,
        levels: [Level; 2],
        is_sloppy: bool,
        rate: u32,
    ) -> Keyspace {
        let is_named = levels.iter().any(|it| !matches!(it, Level::Count(_)));

        let sizes = levels.map(|it| it.size(&self.cluster.replicas) as u8);
        let mut keyspace = Keyspace::new(experiment, sizes, is_sloppy, rate);
        keyspace.levels = is_named.then_some(levels);
        keyspace.is_best_effort = !self.quorums.strict;
        keyspace
    }

    fn selects_quorum(&self, is_sloppy: bool, setup: &Setup) -> bool {
        if self.options.quorum.is_empty() {
            return !is_sloppy || self.uses_store_keyspaces() && setup.nodes > setup.n;
        }
        self.options.quorum.iter().any(|it| (*it == Quorum::Sloppy) == is_sloppy)
    }
}

fn milliseconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / 1e6
}
