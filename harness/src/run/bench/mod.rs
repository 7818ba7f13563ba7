//! Executes a benchmark: starts the cluster, loads the records, and measures step after step.
//!
//! ```text
//! Benchmark ─► cluster up ─► Generator: load, then for each step warm-up + measurement ─► Outcome ─► cluster down
//! ```
//!
//! The generator has a thread and a runtime of its own. So it shares nothing and needs no lock, and the processor time
//! of that thread tells whether it was the bottleneck.

mod connection;
mod generator;
mod loading;
#[cfg(test)]
mod simulation_tests;
mod stalls;
mod step;

use std::net::SocketAddr;
use std::sync::mpsc::Sender;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use checker::Verdict;
use results::RunDirectory;
use results::bench::{Check, Recording, Step};
use tokio::time::Instant;
use workloads::bench::Operations;

use self::generator::Generator;
use self::loading::Loading;
use self::stalls::Probing;
use self::step::Measurement;
use crate::cluster::Cluster;
use crate::cluster::tasks::{block_on, spawn_blocking};
use crate::plan::Plan;
use crate::plan::bench::{Benchmark, Pace, Ramp};
use crate::plan::seed::Seed;

/// How long a server may take to accept a connection before the measurement.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// After a step, silent nodes are probed for this many request timeouts, up to a maximum.
const PROBING_TIMEOUTS: u32 = 5;
const PROBING_MAX: Duration = Duration::from_secs(30);

/// A benchmark that is about to run.
pub(crate) struct Session {
    pub(crate) benchmark: Benchmark,
    /// Whether the servers already hold the initial records.
    pub(crate) skip_load: bool,
    pub(crate) seed: Seed,
    /// The time from which the log of latencies counts.
    pub(crate) origin: Instant,
    /// Shows a line of progress.
    pub(crate) report: fn(&str),
    /// Gets each step when it has ended, so that a signal or a failure loses none.
    pub(crate) steps: Sender<Recording>,
}

impl Session {
    /// Starts the cluster of `plan` and measures it. Returns the checks of the thresholds, and one for each crash.
    pub(crate) async fn on_cluster(
        self,
        plan: &Plan,
        directory: &RunDirectory,
    ) -> Result<Vec<Check>> {
        let mut cluster = Cluster::start(plan, directory).await?;
        let clients = super::await_service(plan, &mut cluster).await?;
        let members = plan
            .suite
            .member_names()
            .iter()
            .filter_map(|it| clients.nodes.get(it).copied())
            .collect();
        let servers = self.serving(members).await?;
        let mut checks = cluster.supervising(self.on_servers(servers)).await??;
        for (name, node) in cluster.nodes() {
            // No fault explains it, and the figures include the outage.
            let exit = node.supervision.tolerated.iter().find(|it| it.is_during_test);
            checks.extend(exit.map(|exit| Check {
                verdict: Verdict::Unknown,
                summary: format!("Node {name} {} and was restarted (`may-exit`).", exit.status),
            }));
        }
        checks.extend(cluster.crashes()?.iter().map(|crash| Check {
            verdict: Verdict::Invalid,
            summary: format!("Node {} exited unexpectedly: {}.", crash.node, crash.status),
        }));
        cluster.stop().await?;
        Ok(checks)
    }

    /// Measures servers that are running. Returns the checks of the thresholds.
    pub(crate) async fn on_servers(self, servers: Vec<SocketAddr>) -> Result<Vec<Check>> {
        let measured = spawn_blocking(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            block_on(&runtime, self.measure(&servers))
        });
        measured.await.context("the generator panicked")?
    }

    /// Returns the members that serve clients: all, or the primary.
    async fn serving(&self, members: Vec<SocketAddr>) -> Result<Vec<SocketAddr>> {
        let speaks = &self.benchmark.speaks;
        if !speaks.needs_primary() {
            return Ok(members);
        }
        for member in members {
            if speaks.standing(member, CONNECT_TIMEOUT).await?.is_some_and(|it| it.leads) {
                return Ok(vec![member]);
            }
        }
        bail!("no node is the primary")
    }

    async fn measure(&self, servers: &[SocketAddr]) -> Result<Vec<Check>> {
        let Benchmark { mix, distribution, records, .. } = self.benchmark;
        let mut operations =
            Operations::new(mix, distribution, records, self.seed.stream("bench/operations"));
        let mut generator = Generator::connect(&self.benchmark, servers, self.seed).await?;
        if self.skip_load {
            operations.assume_loaded();
        } else {
            let mut loading = Loading::new(&mut operations, self.benchmark.timeout, self.report);
            generator.drive(&mut loading).await?;
            loading.finish()?;
        }
        let mut step = async |rate| self.step(&mut generator, &mut operations, rate).await;
        let mut judged = Vec::new();
        for pace in &self.benchmark.rates {
            judged.push(match pace {
                Pace::Rate(rate) => step(Some(*rate)).await?,
                Pace::ClosedLoop => step(None).await?,
                Pace::Ramp => self.ramp(&mut step).await?,
            });
        }
        Ok(self.checks(&judged))
    }

    async fn step(
        &self,
        generator: &mut Generator,
        operations: &mut Operations,
        rate: Option<u32>,
    ) -> Result<Recording> {
        let mut measurement = Measurement::begin(self, operations, rate);
        generator.drive(&mut measurement).await?;
        let (mut recording, mut stalls) = measurement.finish();
        if !stalls.is_empty() {
            let limit = self.probing_limit();
            (self.report)(&format!("        waiting up to {limit:?} for a stalled node to answer"));
            generator.drive(&mut Probing::new(&mut stalls, Instant::now() + limit)).await?;
        }
        recording.estimates = stalls.finish(Instant::now());
        let is_missed = self.checks_of_step(&recording).any(|it| it.verdict == Verdict::Invalid);
        recording.missed_threshold = is_missed;
        ensure!(self.steps.send(recording.clone()).is_ok(), "the benchmark was interrupted");
        let step = Step::of(&recording);
        let saturated = if step.saturated { ", saturated" } else { "" };
        (self.report)(&format!(
            "step    {}: {:.0} ok/s{saturated}",
            step.name(),
            step.ok_per_second
        ));
        Ok(recording)
    }

    fn probing_limit(&self) -> Duration {
        PROBING_MAX.min(self.benchmark.timeout * PROBING_TIMEOUTS)
    }

    /// Returns the step with the highest rate that was sustained within the thresholds, or else the lowest tried.
    async fn ramp(
        &self,
        mut step: impl AsyncFnMut(Option<u32>) -> Result<Recording>,
    ) -> Result<Recording> {
        let (mut ramp, mut passed, mut failed) = (Ramp::default(), None, None);
        while let Some(rate) = ramp.rate() {
            let recording = step(Some(rate)).await?;
            let has_passed = Step::of(&recording).is_sustained();
            ramp.advance(has_passed);
            *if has_passed { &mut passed } else { &mut failed } = Some(recording);
        }
        Ok(passed.or(failed).expect("a ramp has a first rate"))
    }

    fn checks_of_step(&self, step: &Recording) -> impl Iterator<Item = Check> {
        self.benchmark.thresholds.iter().filter(|it| it.is_for_each_step()).map(|it| it.check(step))
    }

    fn checks(&self, steps: &[Recording]) -> Vec<Check> {
        let mut checks: Vec<Check> =
            steps.iter().flat_map(|step| self.checks_of_step(step)).collect();
        let fastest =
            steps.iter().max_by_key(|step| step.completed).expect("a benchmark has a rate");
        let others = self.benchmark.thresholds.iter().filter(|it| !it.is_for_each_step());
        checks.extend(others.map(|threshold| threshold.check(fastest)));
        checks.extend(steps.iter().filter(|step| step.service_times.count() == 0).map(|step| {
            Check {
                verdict: Verdict::Unknown,
                summary: format!("At {}: no operation was answered.", Step::of(step).name()),
            }
        }));
        checks
    }
}
