//! One load: the number of clients, and their mix of operations.

use std::fmt;

use clap::ValueEnum;

/// One load, which is a row of the tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cell {
    pub(crate) mix: Mix,
    /// Number of clients, each with its own connection and one request in flight.
    pub(crate) clients: u16,
}

/// The mix of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Mix {
    /// Writes only.
    Set,
    /// Half reads and half writes, in random order.
    Half,
    /// Reads only.
    Get,
}

impl Mix {
    /// Returns whether the operation is a write. `draw` is random, and must be even as often as
    /// odd.
    pub(crate) fn writes(self, draw: u64) -> bool {
        match self {
            Mix::Set => true,
            Mix::Half => draw.is_multiple_of(2),
            Mix::Get => false,
        }
    }
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mix = match self.mix {
            Mix::Set => "set",
            Mix::Half => "50/50",
            Mix::Get => "get",
        };
        let plural = if self.clients == 1 { "" } else { "s" };
        write!(f, "{mix}, {} client{plural}", self.clients)
    }
}
