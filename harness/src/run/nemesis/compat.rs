//! Methods of earlier releases, in which the nemesis recorded all notes.

use std::collections::BTreeMap;

use anyhow::Result;
use checker::notes::{Phase, Quiesce, Reaped};

use super::Nemesis;

impl Nemesis {
    /// Records the start of a phase.
    pub fn phase(&self, name: &str) -> Result<()> {
        self.recorder.note(&Phase { name: name.to_owned() })
    }

    /// Records that the replicas became quiescent, or what prevented it.
    pub fn quiesced(&self, unrest: Option<&str>) -> Result<()> {
        let because = unrest.map(str::to_owned);
        self.recorder.note(&Quiesce { is_quiescent: unrest.is_none(), because, compared: None })
    }

    /// Records how many tombstones each node has removed since its last start.
    pub fn reaped(&self, tombstones: &BTreeMap<String, u64>) -> Result<()> {
        self.recorder.note(&Reaped { tombstones: tombstones.clone() })
    }
}
