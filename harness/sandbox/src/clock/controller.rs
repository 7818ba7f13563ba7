//! Controls the wall clock of a node.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::format::{BYTES, SKEWS_MAX, SLOT_BYTES, Slots, read_slots};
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
        file.set_len(position(SKEWS_MAX))?;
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

    /// Adds `skew` to the clock's error from now on. Returns its slot, or `None` if all are taken.
    pub fn add(&self, skew: &Skew) -> io::Result<Option<usize>> {
        let Some(slot) = self.slots()?.iter().position(|it| *it == ClockFunction::NONE) else {
            return Ok(None);
        };
        let mut function = skew.since(true_micros());
        // An offset below a microsecond must not look like a free slot.
        function.since_micros = function.since_micros.max(1);
        self.file.write_all_at(&[0; SLOT_BYTES - BYTES], position(slot) + BYTES as u64)?;
        self.write(slot, function).map(|()| Some(slot))
    }

    /// Ends the skew in `slot`. The others remain.
    pub fn remove(&self, slot: usize) -> io::Result<()> {
        self.write(slot, ClockFunction::NONE)
    }

    /// Returns the functions whose errors the clock adds up.
    pub fn slots(&self) -> io::Result<Slots> {
        read_slots(&self.file).ok_or_else(|| io::Error::other("the clock's file is corrupt"))
    }

    /// Makes the clock show the true time again, at once.
    pub fn heal(&self) -> io::Result<()> {
        self.turn(ClockFunction::NONE)
    }

    /// Returns how often a program with the preloaded library was shown an error of the skew in `slot`.
    pub fn skewed_reads(&self, slot: usize) -> io::Result<u64> {
        let mut count = [0; SLOT_BYTES - BYTES];
        self.file.read_exact_at(&mut count, position(slot) + BYTES as u64)?;
        Ok(u64::from_ne_bytes(count))
    }

    /// Makes the clock apply only `bend`, whose begin may be in the past or in the future.
    pub fn turn(&self, bend: ClockFunction) -> io::Result<()> {
        self.write(0, bend)?;
        (1..SKEWS_MAX).try_for_each(|slot| self.remove(slot))
    }

    fn write(&self, slot: usize, function: ClockFunction) -> io::Result<()> {
        self.file.write_all_at(&function.to_bytes(), position(slot))
    }
}

fn position(slot: usize) -> u64 {
    (slot * SLOT_BYTES) as u64
}
