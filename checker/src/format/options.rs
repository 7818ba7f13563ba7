//! Options for parsing a history.

use crate::format::tuples::Independent;

/// A format of histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// JSON: one event a line, as schism writes them, or in any other layout.
    JsonLines,
    /// Maps or records of Clojure, as Jepsen stores them.
    Edn,
    /// Lines of a Jepsen log.
    Log,
    /// The text format of Plume: one step of a transaction a line.
    Plume,
}

/// Options for parsing a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options<'n> {
    /// The format; detected if `None`.
    pub format: Option<Format>,
    /// The name of the file, used if its first bytes do not determine the format.
    pub name: Option<&'n str>,
    /// Whether the values of clients are `[key value]` tuples. With `Auto`, schism's own JSON lines
    /// never have tuples.
    pub independent: Independent,
    /// The order in which the events happened.
    pub order: Order,
}

/// The order in which the events of a file happened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// That of the lines. In schism's own JSON lines, a time that goes back is an error.
    #[default]
    Recorded,
    /// That of the lines, whatever their times say.
    Lines,
    /// That of their times, for the joined logs of several clients.
    Times,
}
