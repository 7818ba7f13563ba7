//! Which clients are served during a fault, and how soon replicas converge after it.

use std::time::Duration;

use checker::History;
use checker::notes::{Quiesce, RunNote};
use itertools::Itertools as _;
use serde::Serialize;

use super::{Keyspace, Runs, Share};
use crate::sweep::{Cell, Clients, Service, Side};
use crate::text::display_name::sweep_fault;

/// Operations on a key share its replicas, and about this many count towards the same figure.
const CORRELATED_OPERATIONS: u64 = 2;

/// One keyspace during one fault.
#[derive(Debug, Serialize)]
pub(super) struct Availability {
    pub(super) keyspace: Keyspace,
    pub(super) fault: String,
    /// The majority comes first. Clients of a killed node are left out.
    pub(super) sides: Vec<Served>,
    /// Answered reads that missed an acknowledged write.
    pub(super) stale: Share,
}

/// The operations that were answered on one side.
#[derive(Debug, Serialize)]
pub(super) struct Served {
    pub(super) side: Side,
    pub(super) reads: Share,
    pub(super) writes: Share,
}

/// The time from the start of healing until all hints were delivered and all Merkle roots were equal.
#[derive(Debug, Serialize)]
pub(super) struct Convergence {
    pub(super) quorum: &'static str,
    pub(super) fault: String,
    pub(super) runs: usize,
    /// Ascending, for the runs that converged.
    pub(super) times_ms: Vec<u64>,
}

impl Availability {
    pub(super) fn of(runs: &Runs<'_>) -> Availability {
        let cell = runs.cell;
        let share = |count, total: u64| {
            Share::correlated(count, total, total.div_ceil(CORRELATED_OPERATIONS))
        };
        let answered = |it: &Service| share(it.latency_us.count, it.due);
        let served = |it: &Clients| Served {
            side: it.side,
            reads: answered(&it.reads),
            writes: answered(&it.writes),
        };
        let reads = cell.staleness.as_ref().map_or(0, |it| it.reads);
        Availability {
            keyspace: runs.keyspace,
            fault: sweep_fault(&cell.fault).to_owned(),
            sides: clients_of_live_nodes(cell).map(served).collect(),
            stale: share((cell.stale_share().unwrap_or(0.0) * reads as f64).round() as u64, reads),
        }
    }

    pub(super) fn shares(&self) -> Vec<Share> {
        if self.sides.is_empty() {
            return vec![Share::independent(0, 0)];
        }
        self.sides.iter().flat_map(|it| [it.reads, it.writes]).collect()
    }
}

/// Returns the clients whose node was running during the fault.
pub(super) fn clients_of_live_nodes(cell: &Cell) -> impl Iterator<Item = &Clients> {
    cell.clients.iter().filter(|it| !matches!(it.side, Side::NoFault | Side::Affected))
}

impl Convergence {
    pub(super) fn of(runs: &Runs<'_>, settle: Duration) -> Convergence {
        let times = runs.histories.iter().filter_map(|it| time_to_quiescence(it));
        Convergence {
            quorum: runs.keyspace.quorum(),
            fault: sweep_fault(&runs.cell.fault).to_owned(),
            runs: runs.histories.len(),
            times_ms: times
                .map(|it| it.saturating_sub(settle).as_millis() as u64)
                .sorted()
                .collect(),
        }
    }
}

/// Returns the time from healing to the note that the cluster is quiescent. `None` if it never was, or if
/// the fault had no effect.
pub(super) fn time_to_quiescence(history: &History) -> Option<Duration> {
    let fault = history.faults().pop().filter(|it| it.bit)?;
    let mut events = history.nemesis().iter();
    let note = events.find(|it| Quiesce::from_event(it).is_some_and(|it| it.is_quiescent))?;
    Some(Duration::from_nanos(note.time.saturating_sub(fault.recalled.or(fault.end)?)))
}
