//! One load: the number of clients, and their mix of operations.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;

/// One load, which is a row of the tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cell {
    pub(crate) mix: Mix,
    /// Number of clients, each with its own connection.
    pub(crate) clients: u16,
    /// Requests in flight on each connection.
    pub(crate) pipeline: u8,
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

impl Cell {
    /// Returns the options of `schism bench` for one closed-loop step of this load.
    pub(crate) fn options(self, warm_up: Duration, duration: Duration) -> String {
        let mix = match self.mix {
            Mix::Set => "update=1",
            Mix::Half => "a",
            Mix::Get => "c",
        };
        format!(
            "--mix {mix} --connections {} --pipeline {} --rates closed-loop --warm-up {}ms --duration {}ms",
            self.clients,
            self.pipeline,
            warm_up.as_millis(),
            duration.as_millis()
        )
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
        write!(f, "{mix}, {} client{plural}", self.clients)?;
        if self.pipeline > 1 { write!(f, ", pipeline {}", self.pipeline) } else { Ok(()) }
    }
}
