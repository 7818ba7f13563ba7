//! How soon the replicas converge after a fault.
//!
//! A target that compares digests reports that time. For any other, the final reads of each node's own copies give an
//! upper bound. Reads by isolation give none, because they interrupt the repair that they would time.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::notes::{Quiesce, ReadIsolation, RunNote};
use checker::{Function, History, Operation};
use itertools::Itertools as _;
use serde::Serialize;

use super::Runs;

/// The time from the start of healing until all replicas agreed.
#[derive(Debug, Serialize)]
pub(super) struct Convergence {
    pub(super) quorum: &'static str,
    pub(super) fault: String,
    pub(super) runs: usize,
    /// Ascending, for the runs that converged.
    pub(super) times_ms: Vec<u64>,
}

/// Returns the times for each type of quorum and each fault, from the runs that can show them.
pub(super) fn measure(keyspaces: &[&Runs<'_>], settle: Duration) -> Vec<Convergence> {
    let name = |it: &Runs<'_>| (it.keyspace.quorum(), it.cell.fault.clone());
    let rows = keyspaces.iter().map(|it| name(it)).unique().filter_map(|row| {
        let clusters = keyspaces.iter().filter(|it| name(it) == row).unique_by(|it| &it.cell.runs);
        let histories = clusters.flat_map(|it| &it.histories).filter(|it| shows_time(it));
        let times = histories.map(|it| time_to_converge(it, settle)).collect_vec();
        let times_ms = times.iter().flatten().map(|it| it.as_millis() as u64).sorted().collect();
        let (quorum, fault) = row;
        (!times.is_empty()).then_some(Convergence { quorum, fault, runs: times.len(), times_ms })
    });
    rows.collect()
}

fn shows_time(history: &History) -> bool {
    let is_isolated = history.notes_of::<ReadIsolation>().next().is_some();
    !is_isolated && (compares_digests(history) || local_reads(history).next().is_some())
}

fn compares_digests(history: &History) -> bool {
    history.notes_of::<Quiesce>().any(|it| it.compared.is_none())
}

fn time_to_converge(history: &History, settle: Duration) -> Option<Duration> {
    if compares_digests(history) {
        return Some(time_to_quiescence(history)?.saturating_sub(settle));
    }
    Some(Duration::from_nanos(agreement(history)?.saturating_sub(healing(history)?)))
}

/// Returns when every copy had first been read with its final value. `None` if the copies of a key still differ.
pub(super) fn agreement(history: &History) -> Option<u64> {
    let mut copies = BTreeMap::new();
    for read in local_reads(history) {
        let first = copies.entry((&read.key, &read.node)).or_insert(read);
        if first.reply() != read.reply() {
            *first = read;
        }
    }
    let mut pairs = copies.values().tuple_windows();
    let agree = pairs.all(|(one, next)| one.key != next.key || one.reply() == next.reply());
    copies.values().filter_map(|it| it.ended).max().filter(|_| agree)
}

fn local_reads(history: &History) -> impl Iterator<Item = &Operation> {
    let is_ordinary = |it: &String| it == Operation::ORDINARY_READ || it.starts_with("INFERRED");
    let reads = history.operations().iter().filter(|it| it.f == Function::ReadReplica);
    reads.filter(move |it| it.is_ok() && !it.version.as_ref().is_some_and(is_ordinary))
}

/// Returns when the healing began, if the fault had an effect.
fn healing(history: &History) -> Option<u64> {
    let fault = history.faults().pop().filter(|it| it.took_effect)?;
    fault.recalled.or(fault.end)
}

/// Returns the time from healing to the note that the cluster is quiescent. `None` if it never was, or if
/// the fault had no effect.
pub(super) fn time_to_quiescence(history: &History) -> Option<Duration> {
    let mut events = history.nemesis().iter();
    let note = events.find(|it| Quiesce::from_event(it).is_some_and(|it| it.is_quiescent))?;
    Some(Duration::from_nanos(note.time.saturating_sub(healing(history)?)))
}
