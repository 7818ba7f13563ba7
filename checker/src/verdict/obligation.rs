//! An obligation: what a checker requires of one key after the faults.

use super::conflicts::Conflicts;
use crate::keyspace::Keyspace;

/// What a built-in checker requires of each key in a keyspace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obligations {
    pub(crate) keyspace: Keyspace,
    pub(crate) requirement: Requirement,
}

/// What the final reads of a key must show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// Every acknowledged write, or a legitimate overwrite.
    Writes(Conflicts),
    /// No value that was removed.
    Removals(Conflicts),
    /// All replicas must hold the same values and versions.
    EqualCopies,
    /// Every known element of a set. If `is_inserted`, a write adds one.
    Elements { is_inserted: bool },
}

impl Requirement {
    /// Applies it to the keys of `keyspace`.
    pub(crate) fn in_keyspace(self, keyspace: &Keyspace) -> Obligations {
        Obligations { keyspace: keyspace.clone(), requirement: self }
    }
}

/// The state of an obligation, as far as the final reads show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Status {
    /// The latest round that read the key found nothing missing.
    Met,
    /// The latest round missed something, which a round from `due` on must show.
    Pending {
        /// In nanoseconds since the run began.
        due: u64,
    },
    /// A round missed something that was due. No later round changes that.
    Violated,
    /// No node answered in the latest round.
    Unobserved,
}

/// The obligation of one key.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Obligation {
    /// The key.
    pub key: String,
    /// What its final reads show.
    pub status: Status,
    /// Whether a node has returned to an earlier state, so that only reads that are due can be trusted.
    pub went_back: bool,
}
