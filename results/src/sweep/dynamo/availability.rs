//! Which clients are served during a fault, beside what quorum theory says.
//!
//! Theory gives exact shares only if every node holds every key. Otherwise they depend on the placement.

use checker::FaultWindow;
use itertools::Itertools as _;
use serde::Serialize;

use super::{Keyspace, Runs, Setup, Share};
use crate::sweep::place::Place;
use crate::sweep::samples::Stage;
use crate::sweep::served::Tile;
use crate::sweep::{Cell, Clients, Service, Side};

/// Operations on a key share its replicas, and about this many count towards the same figure.
const CORRELATED_OPERATIONS: u64 = 2;
/// A share whose interval ends below this differs from a prediction that all operations are answered.
const ALL_MIN: f64 = 0.95;

/// One keyspace during one fault.
#[derive(Debug, Serialize)]
pub(super) struct Availability {
    pub(super) keyspace: Keyspace,
    pub(super) fault: String,
    /// The whole fault. The majority comes first. Clients of a killed node are left out.
    pub(super) sides: Vec<Served>,
    /// Answered reads that missed an acknowledged write.
    pub(super) stale: Share,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) detection: Option<Detection>,
}

/// The two parts of a fault that outlasts the servers' failure detection.
#[derive(Debug, Serialize)]
pub(super) struct Detection {
    pub(super) before: Vec<Served>,
    pub(super) after: Vec<Served>,
    /// How long into the fault requests still failed by a timeout, and not at once.
    pub(super) last_timeout_ms: Option<u64>,
}

/// The operations that were answered at one place.
#[derive(Debug, Serialize)]
pub(super) struct Served {
    pub(super) side: Side,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) datacentre: Option<String>,
    pub(super) reads: Share,
    pub(super) writes: Share,
    /// Whether a read, and a write, can reach its quorum from there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) has_quorum: Option<[bool; 2]>,
}

impl Availability {
    pub(super) fn of(runs: &Runs<'_>, setup: &Setup) -> Availability {
        let cell = runs.cell;
        let fault = runs.histories.iter().find_map(|it| it.faults().pop());
        let places = cell.places().into_iter().map(|it| it.0);
        let places = places.filter(|it| is_of_live_nodes(it.side)).collect_vec();
        let served = |stage| {
            let served = places.iter().map(|&place| {
                let [reads, writes] = runs.samples.services(place, stage).map(answered);
                let has_quorum =
                    fault.as_ref().and_then(|it| has_quorum(setup, runs.keyspace, it, place));
                let datacentre = place.datacentre.map(str::to_owned);
                Served { side: place.side, datacentre, reads, writes, has_quorum }
            });
            served.collect_vec()
        };
        let stale = cell.stale_reads();
        Availability {
            keyspace: runs.keyspace,
            fault: cell.fault.clone(),
            sides: served(None),
            stale: correlated(stale.count, stale.total),
            detection: setup.detection_ms.map(|_| Detection {
                before: served(Some(Stage::BeforeDetection)),
                after: served(Some(Stage::AfterDetection)),
                last_timeout_ms: runs.samples.last_timeout().map(|it| it.as_millis() as u64),
            }),
        }
    }

    /// Returns who is served while a fault goes on: after its detection, if that is known.
    pub(super) fn lasting(&self) -> &[Served] {
        self.detection.as_ref().map_or(&self.sides, |it| &it.after)
    }

    pub(super) fn shares(&self) -> Vec<Share> {
        if self.sides.is_empty() {
            return vec![Share::UNKNOWN];
        }
        self.lasting().iter().flat_map(|it| [it.reads, it.writes]).collect()
    }

    /// Returns the heading of the column for `served`.
    pub(super) fn place(&self, served: &Served) -> String {
        match (&served.datacentre, served.side) {
            (Some(name), Side::Others) => format!("{name}, while {}", self.fault),
            (Some(name), _) => format!("{name}, link cut"),
            (None, Side::Others) => "one node down".to_owned(),
            (None, side) => side.name().to_owned(),
        }
    }

    /// Whether a strict quorum was answered where it cannot be reached.
    pub(super) fn has_answers_without_quorum(&self) -> bool {
        let mut shares = self.sides.iter().flat_map(Served::predictions);
        self.keyspace.is_strict() && shares.any(|(share, it)| it == Some(false) && share.count > 0)
    }

    /// Whether most operations failed at a place where their strict quorum can be reached.
    pub(super) fn has_refusals_despite_quorum(&self) -> bool {
        let mut shares = self.lasting().iter().flat_map(Served::predictions);
        self.keyspace.is_strict()
            && shares.any(|(share, it)| it == Some(true) && share.interval[1] < 0.5)
    }
}

impl Served {
    fn predictions(&self) -> [(Share, Option<bool>); 2] {
        [
            (self.reads, self.has_quorum.map(|it| it[0])),
            (self.writes, self.has_quorum.map(|it| it[1])),
        ]
    }

    pub(super) fn tiles(&self) -> [Tile; 2] {
        self.predictions().map(|(share, has_quorum)| {
            let is_unexpected = has_quorum
                .is_some_and(|it| if it { share.interval[1] < ALL_MIN } else { share.count > 0 });
            Tile { share, is_unexpected }
        })
    }

    /// Returns the smaller of the two shares.
    pub(super) fn least(&self) -> f64 {
        self.reads.value().min(self.writes.value())
    }
}

fn answered(service: Service) -> Share {
    correlated(service.latency_us.count, service.due)
}

fn correlated(count: u64, total: u64) -> Share {
    Share::correlated(count, total, total.div_ceil(CORRELATED_OPERATIONS))
}

/// Predicts whether reads and writes at `place` reach their quorums during `fault`.
fn has_quorum(
    setup: &Setup,
    keyspace: Keyspace,
    fault: &FaultWindow,
    place: Place<'_>,
) -> Option<[bool; 2]> {
    if setup.nodes != setup.n {
        return None;
    }
    let is_cut = !fault.sides.is_empty();
    let home = setup.datacentres.iter().position(|it| Some(&*it.name) == place.datacentre);
    let reachable = match home {
        None if place.side == Side::Minority => vec![setup.n / 2],
        None if is_cut => vec![setup.n.div_ceil(2)],
        None => vec![setup.n.saturating_sub(fault.nodes.len() as u8)],
        Some(home) => {
            let datacentres = setup.datacentres.iter().enumerate();
            let reachable = datacentres.map(|(index, it)| {
                let is_down = it.nodes.iter().any(|node| fault.nodes.contains(node));
                let is_reachable = if is_cut { index == home } else { !is_down };
                if is_reachable { it.replicas } else { 0 }
            });
            reachable.collect()
        }
    };
    Some(keyspace.levels().map(|it| it.is_met(&reachable, &setup.replicas(), home.unwrap_or(0))))
}

fn is_of_live_nodes(side: Side) -> bool {
    !matches!(side, Side::NoFault | Side::Affected)
}

/// Returns the clients whose node was running during the fault.
pub(super) fn clients_of_live_nodes(cell: &Cell) -> impl Iterator<Item = &Clients> {
    cell.clients.iter().filter(|it| is_of_live_nodes(it.side))
}
