//! Parses histories in the formats of schism and of other tools.
//!
//! ```text
//! jsonl   {"time":1,"process":0,"type":"invoke","f":"read","key":"r:1"}   one event a line: schism's own
//! json    [{"process":0,"type":"invoke","f":"read","index":0}, …]         any other events in JSON
//! edn     {:process 0, :type :invoke, :f :read, :value nil, :time 1}      as Jepsen stores it
//! log     INFO  jepsen.util - 0 :invoke :read nil                         as Jepsen and Knossos log it
//! plume   w(7,1,0,12)                                                     one step of a transaction a line
//! ```
//!
//! `input` converts a file to text: decompressed and in UTF-8. Each parser converts client events
//! to compact lines, and `pairing` builds a history from them. The parser for schism's own format
//! is strict. The others accept what they find, and `history_importer` corrects it and adds
//! warnings. A file that ends within an event is a history up to there, with a warning. A damaged
//! event before others is an error.
//!
//! Almost all events in JSON and EDN take a fast path (`usual`): they are parsed directly from
//! their bytes, and `event_interner` converts them to compact lines. All others are left to the
//! slower parser of the format, which also reports errors.

mod edn;
mod event_interner;
mod history_importer;
mod json;
mod jsonl;
mod log;
mod options;
mod plume;
mod recent;
mod recognise;
mod syntax;
pub(crate) mod test_support;
mod text;
mod tuples;
mod usual;

use std::io::{BufRead, ErrorKind, Read};

pub use edn::{Keys, write_edn, write_subhistory};
pub use jsonl::growing::GrowingHistory;
pub use options::{Format, Options, Order};
pub use recognise::recognise;
pub use tuples::Independent;

use self::text::input::Input;
use crate::histories::input_report::IgnoredField;
use crate::history::{History, HistoryError};

impl History {
    /// Parses JSON lines as `schism run` writes them. A truncated last line is an error here.
    pub fn parse(reader: impl BufRead) -> Result<History, HistoryError> {
        read_own(reader)
    }

    /// Parses a history in any supported format. The format is detected from the first bytes unless
    /// `options` name one.
    pub fn read(reader: impl BufRead, options: &Options<'_>) -> Result<History, HistoryError> {
        read(reader, options)
    }
}

/// Parses JSON lines as schism writes them. A truncated last line is an error.
pub(crate) fn read_own(reader: impl Read) -> Result<History, HistoryError> {
    jsonl::read(reader, true)
}

/// Returns the ignored fields of all events in a JSON history, of which reading it examines only the first 64 KiB.
pub fn ignored_fields(reader: impl Read) -> std::io::Result<Vec<IgnoredField>> {
    json::ignored_fields(std::io::BufReader::new(Input::open(reader)?.into_reader()))
}

/// Parses a history in any format.
pub(crate) fn read(reader: impl Read, options: &Options<'_>) -> Result<History, HistoryError> {
    let mut input = Input::open(reader).map_err(|source| match source.kind() {
        ErrorKind::IsADirectory => {
            HistoryError::Unrecognised("a directory, where a file was expected".to_owned())
        }
        _ => HistoryError::Read { line: 1, source },
    })?;
    let recognised = || recognise(&input.head, options.name).map_err(HistoryError::Unrecognised);
    let format = options.format.map_or_else(recognised, Ok)?;
    let title = if matches!(format, Format::Log | Format::Plume) {
        0
    } else {
        recognise::title(&input.head)
    };
    // Blanks out the title but keeps its line ends, so that later lines keep their numbers.
    input.head[..title].iter_mut().filter(|byte| **byte != b'\n').for_each(|byte| *byte = b' ');
    let (kind, cut) = (json::kind_of(&input.head), input.cut());
    let is_numbered = memchr::memmem::find(&input.head, b":index ").is_some();
    let has_events =
        format == Format::JsonLines && matches!(kind, json::Kind::Own | json::Kind::Events);
    let ignored_fields =
        has_events.then(|| json::ignored_fields(&input.head[..]).unwrap_or_default());
    let (whole, independent) = (input.into_reader(), options.independent);
    let has_own_format = matches!((format, &kind), (Format::JsonLines, json::Kind::Own));
    let history = match (format, kind) {
        (Format::JsonLines, json::Kind::Operations) => json::read_operations(whole),
        (Format::JsonLines, json::Kind::Spans) => json::read_spans(whole),
        (Format::JsonLines, json::Kind::Own)
            if independent != Independent::Yes && options.order == Order::Recorded =>
        {
            jsonl::read(whole, false)
        }
        (Format::JsonLines, _) => json::read(whole, independent, options.order),
        (Format::Edn, _) => edn::read(whole, independent, options.order),
        (Format::Log, _) => log::read(whole, independent),
        (Format::Plume, _) => plume::read(whole),
    }?;
    // Jepsen numbers events in their order, which is then certain.
    let history = if is_numbered { history.whose_order_is_certain() } else { history };
    let mut report = history.input().clone();
    report.ignored_fields.extend(ignored_fields.into_iter().flatten());
    report.has_unexamined_fields = has_events;
    if title > 0 {
        report.warnings.insert(0, "text before the first event was skipped".to_owned());
    }
    if cut.get() {
        if history.ledger().entries().is_empty() && history.nemesis().is_empty() {
            return Err(HistoryError::Truncated { line: 1 });
        }
        report.truncate("the compressed file is truncated: checked up to that point".to_owned());
    }
    Ok(history.without_foreign_notes(has_own_format).with_input(report))
}
