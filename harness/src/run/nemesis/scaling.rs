//! What the nemesis does for a cluster that grows and shrinks with its load: records each decision, and says
//! when a change is over that no plan has an end for.

use anyhow::Result;
use checker::{Kind, Note};

use super::Nemesis;

impl Nemesis {
    /// Records whether the cluster grows, shrinks or stays as it is, and why.
    pub(crate) fn scaled(&self, note: Note) -> Result<()> {
        self.record(Kind::Info, "scale", note)
    }

    /// Returns whether a fault waits, or is active and has more to do by itself.
    pub(crate) fn goes_on(&self, fault: u64) -> bool {
        let state = self.active.get(&fault);
        self.waiting.contains_key(&fault) || state.is_some_and(|state| !state.action.is_over())
    }
}
