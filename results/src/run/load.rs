//! How the clients of a workload were paced, and whether they kept up.
//!
//! In an *open loop* operations are due at given times, as users cause them. Latencies then count from these times. In a
//! *closed loop* each client sends its next operation only after the last has ended, so a store that stalls gets few
//! operations meanwhile, and percentiles understate the stall (*coordinated omission*).
//!
//! Source: Tene, "How NOT to Measure Latency", 2013.

use std::collections::BTreeMap;

use checker::notes::Arrivals;
use checker::{Function, History};
use serde::{Deserialize, Serialize};

use crate::run::summary::{Counts, Summary, WorkloadSummary};
use crate::text::quantity;

/// One late operation of so many is worth a warning, because it can change the 99th percentile.
const NOTABLE: u64 = 100;
/// An idle machine sends a few operations late, too.
const LATE_MIN: u64 = 10;

/// The operations of an open loop, as the harness counted them at its end.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct LoadSummary {
    /// Operations that were due.
    pub due: u64,
    /// Operations that were sent.
    pub sent: u64,
    /// Operations a second that were due.
    pub due_per_second: f64,
    /// Operations a second that were sent.
    pub sent_per_second: f64,
    /// Operations that were never sent, because no client was free and connected within their timeout.
    pub shed: u64,
    /// Operations that were sent more than 5 ms late although a client was free, because the machine was too busy.
    pub late: u64,
}

/// Returns what the history says of its open loops. What cannot be read is left out.
pub(crate) fn arrivals(history: &History) -> Vec<Arrivals> {
    history.notes_of().collect()
}

/// Returns the open loops of a run, by workload.
pub(crate) fn loads(arrivals: &[Arrivals]) -> BTreeMap<String, LoadSummary> {
    let mut groups = BTreeMap::<&str, Arrivals>::new();
    for of in arrivals {
        let all = groups.entry(&of.keyspace).or_default();
        all.due += of.due;
        all.late += of.late;
        all.waiting += of.waiting;
        all.seconds = all.seconds.max(of.seconds);
        for (ms, count) in &of.shed {
            *all.shed.entry(*ms).or_default() += count;
        }
    }
    let summed = groups.into_iter().map(|(keyspace, all)| {
        let shed = all.shed.values().sum();
        let sent = all.due.saturating_sub(shed + all.waiting);
        let per_second = |count: u64| (count as f64 / all.seconds * 10.0).round() / 10.0;
        let load = LoadSummary {
            due: all.due,
            sent,
            due_per_second: per_second(all.due),
            sent_per_second: per_second(sent),
            shed,
            late: all.late,
        };
        (keyspace.to_owned(), load)
    });
    summed.collect()
}

/// Says for each workload how its operations were paced, and what that means for its latencies.
pub(crate) fn notes(summary: &Summary) -> Vec<String> {
    // An interrupted run has service times, and not yet a summary of its load.
    let is_open = |workload: &WorkloadSummary| {
        workload.load.is_some() || workload.functions.values().any(|it| it.service_us.is_some())
    };
    let mut notes = Vec::new();
    for (name, workload) in &summary.workloads {
        let kind = if is_open(workload) { "an open loop" } else { "a closed loop" };
        let rates = workload.load.map_or_else(String::new, |load| {
            let [due, sent] = [load.due_per_second, load.sent_per_second].map(quantity::rate);
            format!(": {due} operations/s were due, {sent}/s were sent")
        });
        notes.push(format!("{name} is {kind}{rates}.{}", missing(workload)));
    }
    if summary.workloads.values().any(is_open) {
        let open = "In an open loop, latencies count from when an operation was due, and service times from when it was \
                    sent.";
        notes.push(open.to_owned());
    }
    if !summary.workloads.values().all(is_open) {
        let closed = "In a closed loop, each client waits for a reply before its next operation. A stall then shows in \
                      the maximum and in the chart, but hardly in percentiles.";
        notes.push(closed.to_owned());
    }
    notes.extend(overload(summary));
    notes
}

/// Says how many operations are in no percentile, if they could change one.
fn missing(workload: &WorkloadSummary) -> String {
    // Nodes that are no replica of a key refuse its final read, which is no failure.
    let calls = workload.functions.iter().filter(|(name, _)| *name != Function::ReadReplica.name());
    let mut sent = Counts::default();
    calls.for_each(|(_, function)| sent += function.operations);
    let all = sent.total() + workload.load.map_or(0, |load| load.due - load.sent);
    let missing = all - sent.ok;
    let percent = missing as f64 * 100.0 / all as f64;
    if missing == 0 || percent < 0.1 {
        return String::new();
    }
    let [missing, all] = [missing, all].map(quantity::count);
    format!(
        " {missing} of {all} operations ({percent:.1} %) got no answer or an error. The percentiles exclude them, and so \
         understate the tail latency."
    )
}

/// Says which operations were never sent or sent late, for workloads with enough of them to matter.
pub(crate) fn shortfalls(summary: &Summary) -> Vec<String> {
    let loads = summary.workloads.iter().filter_map(|(name, it)| Some((name, it.load?)));
    let shed = loads.filter(|(_, load)| load.shed > 0).map(|(name, load)| {
        let shed = quantity::counted(load.shed, "operation");
        format!("{name}: {shed} never sent, because no client was free and connected within the timeout.")
    });
    shed.chain(overload(summary)).collect()
}

/// Whether so many of all operations can change the 99th percentile.
pub(crate) fn is_notable(some: u64, all: u64) -> bool {
    some * NOTABLE > all
}

/// Says how many operations were sent late because of the machine, if they could change the 99th percentile.
fn overload(summary: &Summary) -> Option<String> {
    let loads = || summary.workloads.values().filter_map(|it| it.load);
    let (late, due) = (loads().map(|it| it.late).sum(), loads().map(|it| it.due).sum());
    (late >= LATE_MIN && is_notable(late, due)).then(|| {
        let [late, due] = [late, due].map(quantity::count);
        format!(
            "{late} of {due} operations were sent more than 5 ms late although a client was free. This machine is too \
             busy for the load, and these latencies overstate those of the store."
        )
    })
}
