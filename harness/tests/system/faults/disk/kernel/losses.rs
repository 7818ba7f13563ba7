//! Searches for the losses from which the model builds given files.
//!
//! It tries each set of lost names and resizes. Files are then independent of each other, and so are the sectors of
//! a file once it has its length. The search knows no rule of the model: it only compares what that builds.

use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use itertools::Itertools as _;
use sandbox::disk::recording::{CrashPoint, Loss, LossKind};

use super::script::{Files, read_files};

const SECTOR: usize = 512;

pub(super) struct LossSearch<'a> {
    pub(super) point: &'a CrashPoint<'a>,
    pub(super) wanted: &'a Files,
    pub(super) scratch: PathBuf,
}

fn with(losses: &[Loss], loss: Loss) -> Vec<Loss> {
    losses.iter().cloned().chain([loss]).sorted_by_key(|it| it.operation).collect()
}

impl LossSearch<'_> {
    pub(super) fn find(&self) -> Option<Vec<Loss>> {
        let metadata = self.point.unsynced().into_iter().filter(|it| self.written(*it).is_none());
        // A torn truncation keeps its zeros, until `fit_sectors` loses them too.
        let sets = metadata
            .map(|operation| Loss { operation, kind: LossKind::Torn, bytes: 0..0 })
            .powerset();
        sets.unique_by(|it| self.point.apply(it).unwrap().lost)
            .filter(|it| self.build(it).keys().eq(self.wanted.keys()))
            .filter_map(|set| {
                self.wanted.keys().try_fold(set, |set, name| self.fit_file(name, &set))
            })
            .find(|it| self.build(it) == *self.wanted)
    }

    fn written(&self, operation: usize) -> Option<Range<u64>> {
        self.point.recording.operations[operation].written()
    }

    fn build(&self, losses: &[Loss]) -> Files {
        let _ = fs::remove_dir_all(&self.scratch);
        self.point.apply(losses).unwrap().snapshot.write_to(&self.scratch).unwrap();
        read_files(&self.scratch)
    }

    /// Adds the losses that give one file its length and content.
    fn fit_file(&self, name: &str, losses: &[Loss]) -> Option<Vec<Loss>> {
        let length = self.wanted[name].len();
        let writes =
            self.point.unsynced().into_iter().rev().filter(|it| self.written(*it).is_some());
        let shortened = writes.map(|operation| {
            with(losses, Loss { operation, kind: LossKind::Torn, bytes: length as u64..u64::MAX })
        });
        [losses.to_vec()]
            .into_iter()
            .chain(shortened)
            .filter(|it| self.build(it).get(name).is_some_and(|built| built.len() == length))
            .find_map(|it| self.fit_sectors(name, it))
    }

    fn fit_sectors(&self, name: &str, mut losses: Vec<Loss>) -> Option<Vec<Loss>> {
        let mut built = self.build(&losses);
        for (index, sector) in self.wanted[name].chunks(SECTOR).enumerate() {
            let start = index * SECTOR;
            let fits = |files: &Files| {
                files.get(name).and_then(|it| it.get(start..start + sector.len())) == Some(sector)
            };
            if fits(&built) {
                continue;
            }
            (built, losses) = self.point.unsynced().into_iter().rev().find_map(|operation| {
                let bytes = start as u64..(start + SECTOR) as u64;
                let more = with(&losses, Loss { operation, kind: LossKind::Hole, bytes });
                let is_name = self.point.recording.operations[operation].changes_names();
                Some((self.build(&more), more)).filter(|(files, _)| !is_name && fits(files))
            })?;
        }
        Some(losses)
    }
}
