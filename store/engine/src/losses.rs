//! The key ranges that corruption has taken from a directory. The manifest records them until the layer above
//! has fetched the keys from other replicas.
//!
//! The engine reads a lost key as absent, so that it can be written again. Only these records tell it from a
//! key that was never written.

use bytes::Bytes;

use super::tree::Tree;
use crate::interface::EngineError;

/// A set of half-open ranges of keys.
pub type KeyRanges = rangemap::RangeSet<Bytes>;

/// Returns the smallest key above `key`.
pub fn key_after(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

/// The losses of a directory that are not repaired yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Losses {
    /// The ranges in which keys may be missing.
    pub ranges: KeyRanges,
    /// Whether a start has cut off a last log record that does not look like a torn write. It may have been
    /// acknowledged, and its keys are unknown.
    pub has_corrupt_tail: bool,
}

impl Losses {
    /// Describes them for an operator; `None` if there are none.
    pub(super) fn describe(&self) -> Option<String> {
        let count = self.ranges.len() + usize::from(self.has_corrupt_tail);
        (count > 0).then(|| {
            format!("corruption has taken the keys of {count} range(s), which are not repaired yet")
        })
    }
}

impl Tree {
    /// Replaces the recorded losses, after making all writes durable, because those may be the repair.
    pub fn set_losses(&self, losses: Losses) -> Result<(), EngineError> {
        self.sync_log()?;
        self.publish_losses(losses).inspect_err(|error| self.stop_after_error(error))
    }
}
