//! Latency and t-visibility without faults: the chance that a read returns a write acknowledged t earlier.
//!
//! A probe writes a new key through one node and reads it through a random one. Probes are grouped by t. The model
//! simulates each probe with its own nodes and t, so the width of a group does not bias the comparison.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::{Function, History, Operation};
use itertools::Itertools as _;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use serde::Serialize;

use super::routing::{Model, Read};
use super::share::round;
use super::{Keyspace, Runs, Setup, Share};
use crate::latency::percentiles::Percentiles;
use crate::sweep::Side;
use crate::text::wording;

/// The bounds of the groups, in mean link delays. Each group gets about a seventh of the probes.
const BOUNDS: [f64; 8] = [0.0, 0.15, 0.3, 0.5, 0.8, 1.2, 2.0, 4.0];
/// With faster links, batching and service times set the scale.
const SCALE_MIN_MS: f64 = 4.0;
/// The model's sampling error is then a third of the measurement's.
const TRIALS_PER_PROBE: usize = 10;

/// The latency and freshness of one keyspace.
#[derive(Debug, Serialize)]
pub(super) struct Cost {
    pub(super) keyspace: Keyspace,
    pub(super) reads: Latency,
    pub(super) writes: Latency,
    /// Stale reads in the first group; among all reads if the quorums overlap.
    pub(super) stale: Share,
    /// Empty if the quorums overlap.
    pub(super) freshness: Vec<Group>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Latency {
    pub(super) latency_us: Percentiles,
    pub(super) median_interval_us: Option<[u64; 2]>,
}

/// The reads that began within some time after the acknowledgement.
#[derive(Debug, Serialize)]
pub(super) struct Group {
    pub(super) after_ms: Range<f64>,
    pub(super) mean_ms: f64,
    pub(super) fresh: Share,
    /// By WARS with the store's routing.
    pub(super) predicted: Option<f64>,
    /// By WARS with the paper's routing.
    pub(super) predicted_as_published: Option<f64>,
}

#[derive(Debug, PartialEq)]
pub(super) struct Probe {
    pub(super) read: Read,
    pub(super) is_fresh: bool,
}

impl Cost {
    /// Returns the median read plus the median write.
    pub(super) fn total_us(&self) -> Option<u64> {
        Some(self.reads.latency_us.p50? + self.writes.latency_us.p50?)
    }

    pub(super) fn shares(&self) -> Vec<Share> {
        self.freshness.iter().map(|it| it.fresh).chain([self.stale]).collect()
    }

    /// Returns the largest difference between measurement and prediction, in points.
    pub(super) fn model_error(&self) -> Option<f64> {
        let errors = self.freshness.iter().filter_map(|it| Some(it.predicted? - it.fresh.value()));
        errors.map(|error| error.abs() * 100.0).reduce(f64::max)
    }
}

pub(super) fn measure(setup: &Setup, keyspaces: &[&Runs<'_>]) -> Vec<Cost> {
    let local = keyspaces.iter().find(|it| it.keyspace.r == 1 && it.keyspace.w == 1);
    let local_ms = |f| local.map(|it| service_times_ms(it, &f)).unwrap_or_default();
    let local_reads_ms = &local_ms(Function::Read);
    let local_writes_ms = &local_ms(Function::Write);
    let model = |keyspace| Model { setup, keyspace, local_reads_ms, local_writes_ms };
    keyspaces.iter().map(|runs| cost(runs, &model(runs.keyspace))).collect()
}

fn cost(runs: &Runs<'_>, model: &Model<'_>) -> Cost {
    let probes = runs.histories.iter().flat_map(|it| probes(it, &runs.cell.keyspace)).collect_vec();
    let freshness =
        if runs.keyspace.overlaps(model.setup.n) { Vec::new() } else { groups(&probes, model) };
    let fresh =
        freshness.first().map_or_else(|| fresh_share(&probes.iter().collect_vec()), |it| it.fresh);
    let clients = runs.cell.on(Side::NoFault);
    let [reads, writes] = [0, 1].map(|kind: usize| Latency {
        latency_us: clients.map(|it| it.operations()[kind].1.latency_us).unwrap_or_default(),
        median_interval_us: runs.samples.median_interval_us(Side::NoFault, kind),
    });
    let stale = Share::independent(fresh.total - fresh.count, fresh.total);
    Cost { keyspace: runs.keyspace, reads, writes, stale, freshness }
}

fn groups(probes: &[Probe], model: &Model<'_>) -> Vec<Group> {
    let scale = SCALE_MIN_MS.max(model.setup.delay_ms + model.setup.tail_ms);
    let has_service_times = !model.local_reads_ms.is_empty() && !model.local_writes_ms.is_empty();
    let groups = BOUNDS.windows(2).map(|bounds| {
        let after_ms = round(bounds[0] * scale)..round(bounds[1] * scale);
        let group = probes.iter().filter(|it| after_ms.contains(&it.read.after_ms)).collect_vec();
        let simulated = if has_service_times { &group[..] } else { &[] };
        Group {
            mean_ms: round(
                group.iter().map(|it| it.read.after_ms).sum::<f64>() / group.len().max(1) as f64,
            ),
            after_ms,
            fresh: fresh_share(&group),
            predicted: predict(simulated, &|read, random| model.is_fresh(read, random)),
            predicted_as_published: predict(simulated, &|read, random| {
                model.is_fresh_as_published(read, random)
            }),
        }
    });
    groups.collect()
}

fn predict(probes: &[&Probe], is_fresh: &dyn Fn(Read, &mut ChaCha8Rng) -> bool) -> Option<f64> {
    let mut random = ChaCha8Rng::seed_from_u64(0);
    let trials = probes.len() * TRIALS_PER_PROBE;
    let fresh =
        probes.iter().cycle().take(trials).filter(|it| is_fresh(it.read, &mut random)).count();
    (trials > 0).then(|| round(fresh as f64 / trials as f64))
}

fn fresh_share(probes: &[&Probe]) -> Share {
    Share::independent(probes.iter().filter(|it| it.is_fresh).count() as u64, probes.len() as u64)
}

/// Pairs each answered read with the acknowledged write of its key.
pub(super) fn probes(history: &History, keyspace: &str) -> Vec<Probe> {
    let writes = successful(history, keyspace, &Function::Write).into_iter();
    let writes: BTreeMap<_, _> = writes.map(|it| (&it.key, it)).collect();
    let probes = successful(history, keyspace, &Function::Read).into_iter().filter_map(|read| {
        let write = *writes.get(&read.key)?;
        let after_ms = read.began.checked_sub(write.ended?)? as f64 / 1e6;
        Some(Probe {
            read: Read { writer: node_number(write)?, reader: node_number(read)?, after_ms },
            is_fresh: read.reply() == Some(&write.argument),
        })
    });
    probes.collect()
}

fn node_number(operation: &Operation) -> Option<u8> {
    operation.node.as_ref()?.strip_prefix('n')?.parse::<u8>().ok()?.checked_sub(1)
}

fn service_times_ms(runs: &Runs<'_>, f: &Function) -> Vec<f64> {
    let operations = runs.histories.iter().flat_map(|it| successful(it, &runs.cell.keyspace, f));
    operations.filter_map(|it| Some((it.ended? - it.began) as f64 / 1e6)).collect()
}

fn successful<'h>(history: &'h History, keyspace: &str, f: &Function) -> Vec<&'h Operation> {
    let operations = history.operations().iter();
    operations.filter(|it| it.f == *f && it.is_ok() && wording::workload(it) == keyspace).collect()
}
