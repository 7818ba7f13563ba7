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
use super::{Keyspace, Runs, Setup, Share};
use crate::sweep::Side;
use crate::sweep::latency::Latency;
use crate::sweep::place::Place;
use crate::sweep::share::round;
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
    /// The reads and the writes in each data centre, if there are several.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) datacentres: BTreeMap<String, [Latency; 2]>,
    /// When 99.9 % of reads are fresh, by the model with the store's routing.
    pub(super) predicted_fresh_after_ms: Option<f64>,
    /// The longest time after which a probe was still stale.
    pub(super) latest_stale_ms: Option<f64>,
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
    /// Returns the median read plus the median write, in the slowest data centre.
    pub(super) fn total_us(&self) -> Option<u64> {
        let totals = self
            .places()
            .into_iter()
            .map(|(_, [reads, writes])| Some(reads.latency_us.p50? + writes.latency_us.p50?));
        totals.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Returns the reads and the writes of each data centre, or of the only one.
    pub(super) fn places(&self) -> Vec<(Option<&str>, [Latency; 2])> {
        let all = self.datacentres.is_empty().then_some((None, [self.reads, self.writes]));
        all.into_iter().chain(self.datacentres.iter().map(|it| (Some(&**it.0), *it.1))).collect()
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
    let local = local.filter(|_| setup.datacentres.is_empty());
    let local_ms = |f| {
        let mut times = local.map_or_default(|it| service_times_ms(it, &f));
        // A node that is no replica forwards the request, which takes a round trip.
        times.retain(|ms| setup.probed_nodes.is_none() || *ms < 2.0 * setup.delay_ms);
        // A few stalls, which may be the client's, would otherwise decide the model's tail.
        times.sort_by(f64::total_cmp);
        times.truncate(times.len() - times.len() / 100);
        times
    };
    let local_reads_ms = &local_ms(Function::Read);
    let local_writes_ms = &local_ms(Function::Write);
    let model = |keyspace| Model { setup, keyspace, local_reads_ms, local_writes_ms };
    keyspaces.iter().map(|runs| cost(runs, &model(runs.keyspace))).collect()
}

fn cost(runs: &Runs<'_>, model: &Model<'_>) -> Cost {
    let probes = runs.histories.iter().flat_map(|it| probes(&operations(runs, it))).collect_vec();
    let freshness =
        if model.setup.overlaps(runs.keyspace) { Vec::new() } else { groups(&probes, model) };
    let fresh =
        freshness.first().map_or_else(|| fresh_share(&probes.iter().collect_vec()), |it| it.fresh);
    let latencies = |datacentre| runs.samples.latencies(Place { side: Side::NoFault, datacentre });
    let [reads, writes] = latencies(None);
    let datacentres = runs.cell.datacentres.keys().map(|it| (it.clone(), latencies(Some(it))));
    let stale_ms = probes.iter().filter(|it| !it.is_fresh).map(|it| it.read.after_ms);
    let is_predicted = !freshness.is_empty() && model.has_service_times();
    let predicted_ms = is_predicted.then(|| model.time_until_fresh_ms()).flatten();
    Cost {
        keyspace: runs.keyspace,
        reads,
        writes,
        stale: Share::independent(fresh.total - fresh.count, fresh.total),
        freshness,
        datacentres: datacentres.collect(),
        predicted_fresh_after_ms: predicted_ms.map(round),
        latest_stale_ms: stale_ms.reduce(f64::max).map(round),
    }
}

fn groups(probes: &[Probe], model: &Model<'_>) -> Vec<Group> {
    let scale = SCALE_MIN_MS.max(model.setup.mean_delay_ms());
    let groups = BOUNDS.windows(2).map(|bounds| {
        let after_ms = round(bounds[0] * scale)..round(bounds[1] * scale);
        let group = probes.iter().filter(|it| after_ms.contains(&it.read.after_ms)).collect_vec();
        let simulated = if model.has_service_times() { &group[..] } else { &[] };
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

/// Pairs each answered read among the `operations` of one keyspace with the acknowledged write of its key.
pub(super) fn probes(operations: &[&Operation]) -> Vec<Probe> {
    let successful = |f: Function| operations.iter().filter(move |it| it.f == f && it.is_ok());
    let writes: BTreeMap<_, _> = successful(Function::Write).map(|it| (&it.key, it)).collect();
    let nodes = operations.iter().map(|it| &it.node).unique().sorted().collect_vec();
    let number = |it: &Operation| nodes.binary_search(&&it.node).ok().map(|index| index as u8);
    let probes = successful(Function::Read).filter_map(|read| {
        let write = *writes.get(&read.key)?;
        let after_ms = read.began.checked_sub(write.ended?)? as f64 / 1e6;
        Some(Probe {
            read: Read { writer: number(write)?, reader: number(read)?, after_ms },
            is_fresh: read.reply() == Some(&write.argument),
        })
    });
    probes.collect()
}

fn service_times_ms(runs: &Runs<'_>, f: &Function) -> Vec<f64> {
    let all = runs.histories.iter().flat_map(|it| operations(runs, it));
    let successful = all.filter(|it| it.f == *f && it.is_ok());
    successful.filter_map(|it| Some((it.ended? - it.began) as f64 / 1e6)).collect()
}

/// Returns the operations on the keyspace of `runs` in one of their histories.
fn operations<'h>(runs: &Runs<'_>, history: &'h History) -> Vec<&'h Operation> {
    runs.samples.warm(history).filter(|it| wording::workload(it) == runs.cell.keyspace).collect()
}
