//! The skewed clock of `schism node`.

use std::io;
use std::path::Path;

use sandbox::clock::ClockReader;

/// A wall clock for the store that a control file skews.
#[derive(Debug)]
pub(crate) struct SkewedClock(ClockReader);

impl SkewedClock {
    /// Opens the control file at `path`.
    pub(crate) fn follow(path: &Path) -> io::Result<SkewedClock> {
        ClockReader::follow(path).map(SkewedClock)
    }

    /// Returns the skewed time in microseconds since 1970.
    pub(crate) fn micros(&self) -> u64 {
        self.0.micros()
    }
}

impl store::clock::Clock for SkewedClock {
    fn micros(&self) -> u64 {
        self.micros()
    }
}
