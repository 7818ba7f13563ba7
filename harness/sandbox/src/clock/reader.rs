//! A wall clock that is controlled by a file.

use std::fs::File;
use std::io;
use std::path::Path;

use super::format::{Slots, read_slots};
use super::true_micros;
use crate::clock::skew::shown;

/// How often the file is read again if it is being written. One retry is enough, unless the writer
/// was suspended.
const ATTEMPTS: usize = 100;

/// A wall clock that is controlled by a file, see [`ClockController`](super::ClockController).
///
/// Each reading takes a system call, up to a microsecond more than the system's own clock.
#[derive(Debug)]
pub struct ClockReader {
    file: File,
}

impl ClockReader {
    /// Opens the file at `path`. *Errors*: it is not the file of a clock.
    pub fn follow(path: &Path) -> io::Result<ClockReader> {
        let clock = ClockReader { file: File::open(path)? };
        let invalid =
            io::Error::new(io::ErrorKind::InvalidData, "this is not a clock control file");
        clock.slots().map(|_| clock).ok_or(invalid)
    }

    /// Returns the shown time in microseconds since 1970.
    pub fn micros(&self) -> u64 {
        // If the file cannot be read, the clock shows the true time. The fault then leaves no
        // evidence.
        self.slots().map_or_else(true_micros, |slots| shown(&slots, true_micros()))
    }

    fn slots(&self) -> Option<Slots> {
        for _ in 0..ATTEMPTS {
            if let Some(slots) = read_slots(&self.file) {
                return Some(slots);
            }
            std::thread::yield_now();
        }
        None
    }
}
