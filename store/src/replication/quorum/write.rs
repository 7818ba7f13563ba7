//! Write quorums: count acknowledgements.

use std::fmt;

use super::tally::{Progress, Replicas, Tally};
use crate::bug::Bug;
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;

/// The acknowledgements of one write.
///
/// Prints the state of the quorum: `write needs 2 of 3, 1 acknowledged: n2; refused: n1, n3`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteQuorum {
    tally: Tally,
}

impl WriteQuorum {
    /// A write to `replicas`, of which `w` must acknowledge.
    pub fn new(replicas: impl IntoIterator<Item = NodeId>, w: impl Into<Level>) -> WriteQuorum {
        WriteQuorum { tally: Tally::new(replicas, needed(w.into())) }
    }

    /// A write to the `owners` of a key. While the key moves, `w` of its replicas before the change
    /// must acknowledge, and `w` of those after it. *Requires* that no node appears twice.
    pub fn of(owners: Owners, w: Level) -> WriteQuorum {
        WriteQuorum { tally: Tally::of(owners, needed(w)) }
    }

    /// Adds an acknowledgement: the write is durable at `from`.
    pub fn add(&mut self, from: &NodeId) -> Progress {
        self.tally.answer(from);
        self.progress()
    }

    /// Adds an error or a timeout of `from`, which may hold the write nevertheless.
    pub fn refuse(&mut self, from: &NodeId) -> Progress {
        self.tally.refuse(from);
        self.progress()
    }

    /// The state of the quorum.
    pub fn progress(&self) -> Progress {
        self.tally.progress()
    }

    /// Replicas that have acknowledged.
    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = &NodeId> {
        self.tally.replicas().iter().filter(|node| self.tally.has_answered(node))
    }

    /// Replicas that have not acknowledged; each of them gets a hint.
    pub fn unacknowledged(&self) -> Replicas {
        self.tally.missing()
    }

    /// Replicas that have neither acknowledged nor refused.
    pub fn silent(&self) -> Replicas {
        self.tally.silent()
    }

    /// The counts behind the progress.
    pub fn tally(&self) -> &Tally {
        &self.tally
    }
}

/// The acknowledgements to wait for; a planted bug waits for one too few.
fn needed(w: Level) -> Level {
    match w {
        Level::Count(count) if Bug::AckOneShort.is_planted() => Level::Count(count - 1),
        w => w,
    }
}

impl fmt::Display for WriteQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("write ")?;
        self.tally.describe(f, "acknowledged")
    }
}
