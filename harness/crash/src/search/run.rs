//! One recording of the program, with what it acknowledged.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::recording::{CrashPoint, Model, Recording, Snapshot};

use crate::{ACKNOWLEDGED_FILE, Check, Recorded, Steps, SubjectSpec};

/// A run of the workload, which may continue with a recovery. Dropping it removes its files.
pub(super) struct Run {
    pub(super) recording: Recording,
    pub(super) facts: Recorded,
    pub(super) directory: PathBuf,
    /// The output up to this position is the workload's. Recoveries differ in what follows.
    pub(super) shared_position: u64,
    /// What was recorded after the first crash, if there is one.
    pub(super) steps: Steps,
    output: Vec<u8>,
    /// The offsets of a server's positions, which count lines. Those of commands count bytes.
    line_starts: Option<Vec<usize>>,
}

impl Run {
    pub(super) fn new(
        recording: Recording,
        facts: Recorded,
        directory: PathBuf,
        subject: &SubjectSpec,
    ) -> Result<Run> {
        let output = std::fs::read(directory.join(ACKNOWLEDGED_FILE))?;
        let ends = output.iter().positions(|it| *it == b'\n').map(|it| it + 1);
        let line_starts =
            subject.commands().is_none().then(|| [0].into_iter().chain(ends).collect());
        Ok(Run {
            recording,
            facts,
            directory,
            shared_position: u64::MAX,
            steps: Steps::All,
            output,
            line_starts,
        })
    }

    pub(super) fn position(&self, point: usize) -> u64 {
        self.recording.operations[point].position
    }

    /// Returns the lines of the output or history between two positions.
    pub(super) fn lines(&self, positions: Range<u64>) -> Vec<String> {
        let offset = |position: u64| match &self.line_starts {
            Some(starts) => starts.get(position as usize).copied().unwrap_or(self.output.len()),
            None => position as usize,
        };
        let bytes = self.output.get(offset(positions.start)..offset(positions.end));
        String::from_utf8_lossy(bytes.unwrap_or_default()).lines().map(str::to_owned).collect()
    }

    /// Returns the position after each line of a command's output between two positions.
    pub(super) fn line_ends(&self, positions: Range<u64>) -> Vec<u64> {
        positions
            .filter(|it| self.output.get(*it as usize) == Some(&b'\n'))
            .map(|it| it + 1)
            .collect()
    }

    /// Returns the lines between the previous crash point and `point`.
    pub(super) fn lines_before(&self, point: usize) -> Vec<String> {
        let previous = self.recording.operations[..point].iter().rfind(|it| !it.path().is_empty());
        self.lines(previous.map_or(0, |it| it.position)..self.position(point))
    }

    /// Identifies a state together with what it is checked against.
    pub(super) fn key(&self, files: &Snapshot, point: usize) -> (u64, u64) {
        let mut hash = DefaultHasher::new();
        (self.position(point), self.lines(self.shared_position..self.position(point)))
            .hash(&mut hash);
        (files.digest(), hash.finish())
    }

    /// Returns the files as the program saw them at `point`.
    pub(super) fn files_at(&self, point: usize) -> Result<Snapshot> {
        Ok(CrashPoint::at(&self.recording, Model::default(), point)?.cached)
    }

    /// Returns the request to check a state against what was acknowledged before `point`.
    pub(super) fn check_at(&self, point: usize, steps: Steps, timeout: Option<Duration>) -> Check {
        Check {
            acknowledged: self.directory.join(ACKNOWLEDGED_FILE),
            position: self.position(point),
            steps,
            recorder: None,
            timeout,
        }
    }

    pub(super) fn is_first_start(&self, point: usize) -> bool {
        self.position(point) < self.facts.first_acknowledgement
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}
