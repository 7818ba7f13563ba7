//! Reports whether nodes waited long for a processor or for their disk.
//!
//! An overloaded machine delays nodes, which looks like a fault that was not planned. While clients
//! work, the nemesis regularly measures how long each node was ready to run but did not, and how
//! long an fsync takes on the disk that the nodes share. At the end it records the sums and the
//! slowest fsync:
//!
//! ```text
//! info starved {"of ms":20000,"nodes":{"n1":{"waited ms":812,"at a stretch ms":60}, …},
//!               "slowest sync ms":7}
//! ```
//!
//! With nodes on other machines, `"latest host ms"` says how late any of them answered a heartbeat.
//! `"harness stall ms"` is the longest time for which the harness itself did not run.
//!
//! Promises must hold on slow machines too. So this changes no verdict, except that of
//! [`Availability`](crate::Availability) about requests without an answer. It helps to interpret
//! delays and outages in a report. It does not say what made the machine slow, which can be the
//! store itself.

use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::notes::Starved;

/// A single wait for a processor or an fsync of this many milliseconds counts as long, because
/// other nodes may reach their timeouts.
const LONG_MS: u64 = 200;
/// Waiting for a processor for this share of the time, in percent, counts as long.
const MUCH: u64 = 50;

/// Reports whether nodes waited long for a processor or for their disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Starvation;

impl Checker for Starvation {
    fn name(&self) -> &'static str {
        "starvation"
    }

    fn check(&self, history: &History) -> Finding {
        let note = noted(history);
        let summary = match (starved(history), note.as_ref().and_then(worst)) {
            (Some(why), _) => {
                format!(
                    "the machine was busy: {why}; delays and outages may be caused by the machine, not the store"
                )
            }
            (None, None) => "not measured".to_owned(),
            (None, Some(Wait { share, stretch_ms, .. })) => {
                let disk = note.as_ref().and_then(|it| it.slowest_sync_ms);
                let disk = disk.map(|ms| format!("; no fsync took longer than {ms} ms"));
                format!(
                    "no node waited for a CPU longer than {stretch_ms} ms at a stretch, {share} % \
                     of the time{}",
                    disk.unwrap_or_default()
                )
            }
        };
        Finding::new(self.name(), Verdict::Valid, summary)
    }
}

/// Describes what nodes waited long for, if they did.
pub(crate) fn starved(history: &History) -> Option<String> {
    let note = &noted(history)?;
    let processor = worst(note).filter(Wait::is_much).map(|Wait { node, share, stretch_ms }| {
        format!("{node} waited for a CPU {share} % of the time, {stretch_ms} ms at a stretch")
    });
    let disk = note.slowest_sync_ms.filter(|&took| took >= LONG_MS);
    let disk = disk.map(|took| format!("an fsync took {took} ms"));
    let link = note.latest_host_ms.filter(|&late| late >= LONG_MS);
    let link = link.map(|late| format!("a host answered the harness {late} ms late"));
    let why: Vec<String> =
        processor.into_iter().chain(disk).chain(link).chain(stalled(history, LONG_MS)).collect();
    (!why.is_empty()).then(|| why.join(", and "))
}

/// Describes the longest stall of the harness, if it lasted at least `least_ms`.
pub(crate) fn stalled(history: &History, least_ms: u64) -> Option<String> {
    let stall_ms = noted(history)?.harness_stall_ms?;
    (stall_ms >= least_ms).then(|| format!("the harness did not run for {stall_ms} ms"))
}

/// How long a node waited for a processor.
struct Wait<'h> {
    node: &'h str,
    share: u64,
    stretch_ms: u64,
}

impl Wait<'_> {
    fn is_much(&self) -> bool {
        self.stretch_ms >= LONG_MS || self.share >= MUCH
    }
}

fn noted(history: &History) -> Option<Starved> {
    history.notes_of().next_back()
}

/// Returns the node with the longest single wait. A node that waited for a large share of its time
/// comes before all others.
fn worst(note: &Starved) -> Option<Wait<'_>> {
    let waits = note.nodes.iter().filter_map(|(node, wait)| {
        let share = wait.total_ms.saturating_mul(100).checked_div(note.sampled_ms)?;
        Some(Wait { node, share, stretch_ms: wait.longest_ms })
    });
    waits.max_by_key(|wait| (wait.is_much(), wait.stretch_ms, wait.share))
}
