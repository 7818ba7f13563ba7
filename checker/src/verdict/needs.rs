//! What a checker needs from the end of a run, as plain data.

use super::finding::Finding;
use super::obligation::Obligations;
use crate::AnomalyKind;

/// What a [`Checker`](crate::Checker) needs from the end of a run. Set the fields that apply, and take the
/// others from the default:
///
/// ```
/// # use checker::{AwaitedData, Needs};
/// let needs = Needs { awaited_data: Some(AwaitedData::Messages), ..Needs::default() };
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// Data that a correct database may return late. The harness repeats its reads while that is missing.
    pub awaited_data: Option<AwaitedData>,
    /// The kind of the anomalies that only say that awaited data is missing. With `None`, all do.
    pub missing_as: Option<AnomalyKind>,
    /// Which replicas must answer the final replica reads.
    pub replicas: ReplicaReads,
    /// Whether each key must be read again as clients read it.
    pub ordinary_reads: bool,
    /// Whether it checks that enough operations succeeded, so that its workload needs no other such check.
    pub checks_activity: bool,
    /// For a built-in checker of single keys: what each of them must show, and when.
    pub obligations: Option<Obligations>,
}

/// The data that a [`Checker`](crate::Checker) expects at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AwaitedData {
    /// Messages that the drain consumes, as from a queue. The nodes of the workload's placement are
    /// drained first, and the others only if messages are missing.
    Messages,
    /// Records that the drain leaves in place, as in a log. Every node is drained.
    Records,
    /// Writes that the final transactions must show.
    Writes,
    /// Elements that the reads of clients must show. Ordinary final reads are then recorded as `read`.
    Elements,
}

/// What a [`Checker`](crate::Checker) needs from the final replica reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReplicaReads {
    /// It can decide without them.
    #[default]
    Optional,
    /// Every replica must answer, so the harness also waits for followers. Without local reads, ordinary
    /// ones take their place.
    All,
    /// Every replica must answer from its own copy. Without local reads, the checker cannot run.
    AllLocal,
}

impl Needs {
    /// Whether `finding`, which is not valid, shows nothing worse than missing data. If so, reads are
    /// repeated, and an interruption of them makes the finding unknown.
    pub fn is_missing_data(&self, finding: &Finding) -> bool {
        self.awaited_data.is_some() && self.missing_as.is_none_or(|kind| finding.has_only(kind))
    }
}
