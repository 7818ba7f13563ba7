//! What each replica held of a key at the end, according to its final reads.
//!
//! Each node is asked directly for the key. A node that answers holds a copy. One that fails with
//! `NOTREPLICA` is not responsible for the key. Nothing is known about any other node. If a node
//! was read several times, the last read counts.

use std::collections::BTreeMap;

use super::key::{Act, Key};
use crate::gaps::reason::{Reason, Undecided};

/// The error with which a node says that it is no replica of a key.
const NOT_RESPONSIBLE: &str = "NOTREPLICA";

/// The last reads of each replica of one key.
#[derive(Clone, Default)]
pub(crate) struct Copies<'h> {
    /// The answered reads, one for each node.
    pub(crate) held: Vec<Act<'h>>,
    /// The last reads that failed, so that nothing is known about their nodes.
    failed: Vec<Act<'h>>,
    /// How many nodes have said that they are no replica.
    disowned: usize,
}

impl<'h> Copies<'h> {
    /// Collects the last read of each replica of `key`.
    pub(crate) fn of(key: &Key<'h>) -> Copies<'h> {
        Copies::among(key.replica_reads())
    }

    /// Collects the last of `reads` for each node.
    pub(super) fn among(reads: impl IntoIterator<Item = Act<'h>>) -> Copies<'h> {
        let mut last = BTreeMap::<&str, Act<'_>>::new();
        for read in reads {
            last.insert(read.node(), read);
        }
        let mut copies = Copies::default();
        for read in last.into_values() {
            if read.is_ok() {
                copies.held.push(read);
            } else if read.error().is_some_and(|error| error.starts_with(NOT_RESPONSIBLE)) {
                copies.disowned += 1;
            } else {
                copies.failed.push(read);
            }
        }
        copies
    }

    /// Whether any replica was read.
    pub(crate) fn were_asked(&self) -> bool {
        !self.held.is_empty() || !self.failed.is_empty()
    }

    /// Returns why copies of the key may be missing here, or `None` if all are known. Once
    /// `promised` replicas have answered, a silent node cannot be another one. Without a promised
    /// number, or with 0, it may be.
    pub(crate) fn lack(&self, key: &Key<'_>, promised: Option<usize>) -> Option<Undecided> {
        if !self.were_asked() && self.disowned > 0 {
            return Some(Reason::ReplicaCount.because("every node said that it is no replica"));
        }
        if !self.were_asked() {
            return Some(Reason::NoFinalRead.because("no replica was read"));
        }
        let promised = promised.filter(|promised| *promised > 0);
        let answered = self.held.len();
        if promised.map_or(self.failed.is_empty(), |promised| answered >= promised) {
            return None;
        }
        let wanted = promised.map_or_default(|promised| format!(" of {promised}"));
        if self.failed.is_empty() && self.disowned > 0 {
            return Some(Reason::ReplicaCount.because(format!(
                "{answered}{wanted} replicas were read, and the other nodes said that they are none"
            )));
        }
        let mut nodes_by_error = BTreeMap::<_, Vec<_>>::new();
        for read in &self.failed {
            nodes_by_error.entry(read.error()).or_default().push(read.node());
        }
        let failures = nodes_by_error.iter().map(|(error, nodes)| match error {
            Some(error) => format!(", {} failed: {error}", nodes.join(" ")),
            None => format!(", {} did not answer", nodes.join(" ")),
        });
        let is_of_key = !self.failed.is_empty()
            && self.failed.iter().all(|it| key.rounds().is_partly_readable(it.node()));
        let reason = if is_of_key { Reason::UnreadableKeys } else { Reason::UnansweredFinalReads };
        let failures: String = failures.collect();
        let why = reason.because(format!("{answered}{wanted} replicas were read{failures}"));
        Some(match &self.failed[..] {
            [only] if !only.node().is_empty() => why.on(only.node()),
            _ => why,
        })
    }
}
