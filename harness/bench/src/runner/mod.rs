//! Executes a benchmark: starts the cluster, stores the initial records, measures each step, and checks the thresholds.
//!
//! A *step* is a warm-up and a measurement at one request rate. A *ramp* searches for the highest sustainable rate with
//! several steps. A *gap* is a reason for an unknown verdict. The load generator has its own thread and runtime, so it
//! needs no locks, and that thread's CPU time shows whether it was the bottleneck.

mod checks;
mod connection;
mod delays;
mod evidence;
mod faults;
mod generator;
mod loading;
mod periods;
mod queue_growth;
mod servers;
#[cfg(test)]
mod simulation;
mod stalls;
mod step;

use std::collections::BTreeMap;
use std::sync::mpsc::Sender;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use checker::{Gap, Reason, Undecided};
use cluster::Cluster;
use cluster::tasks::{block_on, spawn_blocking};
use itertools::Itertools as _;
use plan::Plan;
use plan::seed::Seed;
use results::RunDirectory;
use results::bench::{Check, NodeShare, Recording, Step};
use run::history::log_patterns::search_logs;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::Instant;
use workloads::bench::{Kind, Operations};

pub use self::checks::BenchChecks;
use self::faults::{FaultEvent, FaultRun, NemesisChannels};
use self::generator::Generator;
use self::loading::Loading;
pub use self::servers::Servers;
use self::stalls::StallProbes;
use self::step::Measurement;
use crate::definition::{Benchmark, Ramp, RateEntry};

/// How long a server may take to accept a connection before the measurement.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// After a step, a node that has stopped answering gets test requests. They last at most this many request timeouts.
const STALL_PROBE_TIMEOUTS: u32 = 5;
const STALL_PROBE_DURATION_MAX: Duration = Duration::from_secs(30);

/// A benchmark that is about to run.
pub struct BenchSession {
    /// The load and its thresholds.
    pub benchmark: Benchmark,
    /// Whether the servers already hold the initial records.
    pub skip_load: bool,
    /// The random seed from which the operations, their values and their start times are drawn.
    pub seed: Seed,
    /// The zero point of the timestamps in the latency log.
    pub latency_log_start: Instant,
    /// Prints one line of progress for the user.
    pub show_progress: fn(&str),
    /// Receives the measurements of each step as soon as it ends, so that a signal or a failure loses none.
    pub finished_steps: Sender<Recording>,
}

/// The load generator's state, which is kept from one step to the next.
struct LoadState {
    generator: Generator,
    operations: Operations,
    nodes: Vec<NodeShare>, // Each node's counts of connections and successful operations.
    faults: Option<UnboundedReceiver<FaultEvent>>, // Tells the generator when faults begin and end.
}

impl BenchSession {
    /// Starts the cluster of `plan`, and measures it under the plan's faults.
    pub async fn run_on_cluster(
        self,
        plan: &Plan,
        directory: &RunDirectory,
    ) -> Result<BenchChecks> {
        let (mut cluster, journal) = if plan.faults.is_empty() {
            (Cluster::start_without_events(plan, directory).await?, None)
        } else {
            let mut cluster = Cluster::create_stopped(plan, directory).await?;
            // Faults need the nodes' event log (the journal), which is otherwise off because it slows the nodes.
            let journal = run::start_journal(plan, directory, &mut cluster)?;
            cluster.start_nodes().await?;
            (cluster, Some(journal))
        };
        let clients = run::await_available(plan, &mut cluster).await?;
        let members = plan.suite.member_names().into_iter();
        let addresses = members.filter_map(|name| Some((name.clone(), *clients.nodes.get(&name)?)));
        let avoids_replicas = self.benchmark.client_protocol.needs_primary();
        let servers = Servers { nodes: addresses.collect(), avoids_replicas };
        if let Some(journal) = &journal {
            let run = FaultRun { plan, directory, journal, clients: &clients };
            return Box::pin(run.measure(cluster, self, servers)).await;
        }
        let mut outcome = cluster.supervise_during(self.run_on_servers(servers)).await??;
        for (name, node) in cluster.nodes() {
            // The suite tolerates this exit, but the outage distorts the measurements, so the verdict is unknown.
            let exits = &node.supervision.tolerated_exits;
            if let Some(exit) = exits.iter().find(|exit| exit.is_during_test) {
                let detail = format!("node {name} {} and was restarted (`may-exit`)", exit.status);
                outcome.gaps.push(Reason::NodeRestarted.because(detail).on(name).into());
            }
        }
        let mut crashes = cluster.take_crashes()?;
        cluster.stop_with_assertions().await?; // It returns the servers' own assertions, which are not needed here.
        crashes.extend(cluster.take_crashes()?);
        outcome.extend(cluster.take_unclean_shutdowns().into_iter().map(Err)); // Each `Err` is added as a gap.
        let mut fail = |summary| outcome.checks.push(Check::failed(summary));
        for crash in crashes {
            fail(format!("Node {} exited unexpectedly: {}.", crash.node, crash.status));
        }
        if let Some(line) = search_logs(&cluster, directory, &mut |_event| Ok(()))?.first() {
            fail(format!("A line of a log matches `fail-on-log`: {line}"));
        }
        Ok(outcome)
    }

    /// Measures servers that are already running.
    pub async fn run_on_servers(self, servers: Servers) -> Result<BenchChecks> {
        self.start_generator(servers, None).await
    }

    /// Starts the whole measurement on the load generator's thread immediately, and returns a future for its result.
    fn start_generator(
        self,
        servers: Servers,
        faults: Option<NemesisChannels>,
    ) -> impl Future<Output = Result<BenchChecks>> {
        let measured = spawn_blocking(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            block_on(&runtime, self.measure(&servers, faults))
        });
        async { measured.await.context("the generator panicked")? }
    }

    async fn measure(
        &self,
        servers: &Servers,
        faults: Option<NemesisChannels>,
    ) -> Result<BenchChecks> {
        let mut state = self.connect_and_load(servers).await?;
        if let Some(NemesisChannels { loaded, mut events }) = faults {
            // Tell the fault injector that the records are stored, and wait for its first event, `FaultEvent::Start`.
            let has_started = loaded.send(()).is_ok() && events.recv().await.is_some();
            ensure!(has_started, "the benchmark was interrupted");
            state.faults = Some(events);
        }
        let (mut steps, mut generator_limit) = (Vec::new(), None);
        for pace in &self.benchmark.rates {
            steps.push(match pace {
                RateEntry::Rate(rate) => self.run_step(&mut state, Some(*rate)).await?,
                RateEntry::ClosedLoop => self.run_step(&mut state, None).await?,
                RateEntry::Ramp => {
                    let (highest, next_higher) = self.run_ramp(&mut state).await?;
                    let next_higher = next_higher.filter(|it| self.is_limited_by_generator(it));
                    generator_limit = next_higher.and_then(|it| it.asked_per_second);
                    highest
                }
            });
        }
        Ok(self.conclude(&steps, generator_limit))
    }

    async fn connect_and_load(&self, servers: &Servers) -> Result<LoadState> {
        let Benchmark { mix, distribution, records, .. } = self.benchmark;
        let mut operations =
            Operations::new(mix, distribution, records, self.seed.stream("bench/operations"));
        let servers = servers.select(&self.benchmark.protocol).await;
        let mut generator = Generator::connect(&self.benchmark, &servers, self.seed).await?;
        if self.skip_load {
            operations.assume_loaded();
        } else {
            let mut loading =
                Loading::new(&mut operations, self.benchmark.timeout, self.show_progress);
            generator.run(&mut loading).await?;
            loading.finish()?;
        }
        Ok(LoadState {
            nodes: generator.node_counters(&servers),
            generator,
            operations,
            faults: None,
        })
    }

    async fn run_step(&self, state: &mut LoadState, rate: Option<u32>) -> Result<Recording> {
        let LoadState { generator, operations, nodes, faults } = state;
        let mut measurement =
            Measurement::begin(self, operations, rate, nodes.clone(), faults.take());
        generator.run(&mut measurement).await?;
        measurement.stop();
        if !measurement.stalls.is_empty() {
            let limit = self.probing_limit();
            (self.show_progress)(&format!(
                "        waiting up to {limit:?} for a stalled node to answer"
            ));
            let mut probes = StallProbes::new(&mut measurement.stalls, Instant::now() + limit);
            generator.run(&mut probes).await?;
        }
        let mut recording = measurement.finish(Instant::now());
        let is_missed = self.checks_of_step(&recording).any(|result| {
            result.map_or_else(|gap| gap.reason == Reason::LateGenerator, |check| !check.is_met)
        });
        recording.missed_threshold = is_missed;
        ensure!(
            self.finished_steps.send(recording.clone()).is_ok(),
            "the benchmark was interrupted"
        );
        let step = Step::of(&recording);
        let saturated = if step.saturated { ", saturated" } else { "" };
        let line = format!("step    {}: {:.0} ok/s{saturated}", step.name(), step.ok_per_second);
        (self.show_progress)(&line);
        Ok(recording)
    }

    fn probing_limit(&self) -> Duration {
        STALL_PROBE_DURATION_MAX.min(self.benchmark.timeout * STALL_PROBE_TIMEOUTS)
    }

    /// Returns the steps at the highest rate that passed (or else the lowest tried), and at the lowest that failed.
    async fn run_ramp(&self, state: &mut LoadState) -> Result<(Recording, Option<Recording>)> {
        let mut ramp = Ramp::default();
        let mut last_steps = BTreeMap::new();
        while let Some(rate) = ramp.next_rate() {
            let recording = self.run_step(state, Some(rate)).await?;
            ramp.advance(Step::of(&recording).is_sustained() && recording.was_on_schedule());
            last_steps.insert(rate, recording);
        }
        // If a rate was repeated, its last step is the one that agrees with the majority.
        let rate = ramp.highest_passed().or(ramp.lowest_failed());
        let highest = rate.and_then(|it| last_steps.remove(&it)).expect("a ramp has a first rate");
        Ok((highest, ramp.lowest_failed().and_then(|it| last_steps.remove(&it))))
    }

    /// Whether the load generator, and not the server, may have been the bottleneck in `step`.
    fn is_limited_by_generator(&self, step: &Recording) -> bool {
        let mut results =
            self.checks_of_step(step).chain(evidence::problems(&self.benchmark, step));
        Step::of(step).is_generator_busy()
            || results.any(|it| it.is_err_and(|gap| gap.reason == Reason::LateGenerator))
    }

    fn checks_of_step(&self, step: &Recording) -> impl Iterator<Item = Result<Check, Undecided>> {
        self.benchmark.thresholds.iter().filter(|it| it.is_for_each_step()).map(|it| it.check(step))
    }

    /// Checks `steps`. `generator_limit` is the rate at which a ramp ended because the generator could not keep up.
    fn conclude(&self, steps: &[Recording], generator_limit: Option<u32>) -> BenchChecks {
        let mut outcome = BenchChecks::default();
        outcome.extend(steps.iter().flat_map(|step| self.checks_of_step(step)));
        let fastest = steps.iter().max_by_key(|step| Step::of(step).throughput() as u64);
        let fastest = fastest.expect("a benchmark has a rate");
        let throughput_limits =
            self.benchmark.thresholds.iter().filter(|it| !it.is_for_each_step());
        outcome.extend(throughput_limits.map(|threshold| {
            match (threshold.check(fastest), generator_limit) {
                (Ok(Check { is_met: false, summary }), Some(rate)) => Reason::LateGenerator
                    .unknown(format!(
                        "the generator fell behind at {rate}/s, which ended the ramp. {}",
                        summary.trim_end_matches('.')
                    )),
                (checked, _) => checked,
            }
        }));
        outcome.extend(steps.iter().flat_map(|it| evidence::problems(&self.benchmark, it)));
        outcome.gaps.extend(self.not_checked(steps).map(Gap::scope));
        outcome
    }

    fn not_checked(&self, steps: &[Recording]) -> impl Iterator<Item = String> {
        let reads = [Kind::Read, Kind::Scan, Kind::ReadModifyWrite, Kind::CompareAndSet];
        let has_reads = reads.into_iter().any(|it| self.benchmark.mix.has(it));
        let unread = (!has_reads)
            .then(|| "whether writes are stored, because the mix has no reads".to_owned());
        let omissions = steps.iter().flat_map(|it| evidence::not_checked(&self.benchmark, it));
        omissions.unique().chain(unread)
    }
}
