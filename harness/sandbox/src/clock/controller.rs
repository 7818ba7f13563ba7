//! Controls the wall clock of a node.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::format::{BYTES, BYTES_WITH_COUNT};
use super::true_micros;
use crate::clock::skew::{ClockFunction, Skew};

/// Controls the wall clock of a node through a file that the node reads.
#[derive(Debug)]
pub struct ClockController {
    path: PathBuf,
    file: File,
}

impl ClockController {
    /// Creates the file at `path`, for a clock that is right. An existing file is overwritten in
    /// place, never truncated or replaced, so that a node which reads it already continues to
    /// follow it.
    pub fn create(path: &Path) -> io::Result<ClockController> {
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(false).open(path)?;
        file.set_len(BYTES_WITH_COUNT as u64)?;
        let hand = ClockController { path: path.to_owned(), file };
        hand.heal()?;
        Ok(hand)
    }

    /// Returns the path of the file, for `schism node --clock` and [`preload`](super::preload()).
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Makes the clock wrong from now on, replacing any earlier error.
    ///
    /// *Returns* the function that the node applies, to compare with a [`Reading`](super::Reading).
    pub fn set(&self, skew: &Skew) -> io::Result<ClockFunction> {
        let bend = skew.since(true_micros());
        self.turn(bend)?;
        Ok(bend)
    }

    /// Makes the clock show the true time again, at once.
    pub fn heal(&self) -> io::Result<()> {
        self.turn(ClockFunction::NONE)
    }

    /// Returns how often a program with the preloaded library was shown a wrong time.
    pub fn times_wrong(&self) -> io::Result<u64> {
        let mut count = [0; BYTES_WITH_COUNT - BYTES];
        self.file.read_exact_at(&mut count, BYTES as u64)?;
        Ok(u64::from_ne_bytes(count))
    }

    /// Makes the clock apply `bend`, whose begin may be in the past or in the future.
    pub fn turn(&self, bend: ClockFunction) -> io::Result<()> {
        self.file.write_all_at(&bend.to_bytes(), 0)
    }
}
