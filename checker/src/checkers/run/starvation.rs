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
//! `"lost ms"` is the sum of those stalls and the CPU waits of the node that waited longest.
//!
//! A run counts as busy if it had a [starved](Period::is_starved) period: the clients' whole time, or
//! a single wait. Safety properties must hold on slow machines too. So this only excuses missing
//! answers, under [`Availability`](crate::Availability) and [`Uninterrupted`](crate::Uninterrupted).
//! It does not say what made the machine slow, which can be the store itself.

use std::time::Duration;

use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::notes::{Period, Starved};

/// Reports whether nodes waited long for a processor or for their disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Starvation;

impl Starvation {
    /// Describes what the nodes of a run waited long for, such as `an fsync took 336 ms`. `None` if the machine was not
    /// busy.
    pub fn cause(history: &History) -> Option<String> {
        starved(history)
    }
}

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
        Finding::new(self.name(), summary)
    }
}

/// Describes what nodes waited long for, if they did.
pub(crate) fn starved(history: &History) -> Option<String> {
    let note = &noted(history)?;
    let processor =
        worst(note).filter(Wait::is_starved).map(|Wait { node, share, stretch_ms, .. }| {
            format!("{node} waited for a CPU {share} % of the time, {stretch_ms} ms at a stretch")
        });
    let disk = note.slowest_sync_ms.filter(|&took| is_starving(took));
    let disk = disk.map(|took| format!("an fsync took {took} ms"));
    let link = note.latest_host_ms.filter(|&late| is_starving(late));
    let link = link.map(|late| format!("a host answered the harness {late} ms late"));
    let stall = stalled(history, Duration::ZERO);
    let why: Vec<String> = processor.into_iter().chain(disk).chain(link).chain(stall).collect();
    if !why.is_empty() {
        return Some(why.join(", and "));
    }
    let lost_ms =
        note.lost_ms.filter(|&it| Period::from_millis(note.sampled_ms, it).is_starved())?;
    Some(format!("CPU waits and stalls took {lost_ms} of {} ms", note.sampled_ms))
}

/// Describes the longest stall of the harness, if it starves a period of this `length`.
pub(crate) fn stalled(history: &History, length: Duration) -> Option<String> {
    let stall_ms = noted(history)?.harness_stall_ms?;
    let period = Period::new(length, Duration::from_millis(stall_ms));
    period.is_starved().then(|| format!("the harness did not run for {stall_ms} ms"))
}

/// Whether a single wait is a starved period.
fn is_starving(wait_ms: u64) -> bool {
    Period::from_millis(wait_ms, wait_ms).is_starved()
}

/// How long a node waited for a processor.
struct Wait<'h> {
    node: &'h str,
    total: Period,
    share: u64,
    stretch_ms: u64,
}

impl Wait<'_> {
    fn is_starved(&self) -> bool {
        self.total.is_starved() || is_starving(self.stretch_ms)
    }
}

fn noted(history: &History) -> Option<Starved> {
    history.notes_of().next_back()
}

/// Returns the node with the longest single wait. A starved node comes before all others.
fn worst(note: &Starved) -> Option<Wait<'_>> {
    let waits = note.nodes.iter().filter_map(|(node, wait)| {
        let share = wait.total_ms.saturating_mul(100).checked_div(note.sampled_ms)?;
        let total = Period::from_millis(note.sampled_ms, wait.total_ms);
        Some(Wait { node, total, share, stretch_ms: wait.longest_ms })
    });
    waits.max_by_key(|wait| (wait.is_starved(), wait.stretch_ms, wait.share))
}
