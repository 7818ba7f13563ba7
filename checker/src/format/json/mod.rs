//! Parses foreign histories in JSON: an array, a sequence of objects with any line breaks, or lines
//! with other fields than schism's.
//!
//! ```text
//! [{"type":"invoke","f":"read","process":0,"index":0}, …]      Jepsen's events, as tools for them exchange them
//! {"ClientId":1,"Input":{…},"Call":1,"Output":{…},"Return":9}  operations of Porcupine, as etcd stores them
//! {"process":4,"op":"write","value":31,"start":1,"end":9}      operations on registers, as many record them
//! ```
//!
//! Objects are read from the file one part at a time. Events are then interpreted like those of an
//! EDN file: in the order of the file, with maps as values, and with `[key value]` tuples if there
//! are many keys.

mod deeds;
mod etcd_revisions;
mod event;
mod extra_fields;
mod form;
pub(super) mod objects;
mod porcupine;
pub(super) mod quick;
mod spans;

use std::io::Read;

pub(super) use self::event::parse_event;
use self::objects::Objects;
use self::quick::Json;
use crate::event::{Event, Function, Process, Value};
use crate::format::history_importer::HistoryImporter;
use crate::format::options::Order;
use crate::format::text::scan::Scan;
use crate::format::tuples::Independent;
use crate::histories::input_report::IgnoredField;
use crate::history::{History, HistoryError};

/// The kind of objects in a file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Kind {
    /// One event a line, as `schism run` writes them.
    Own,
    /// Events in any other layout, or with other fields.
    Events,
    /// Operations of Porcupine.
    Operations,
    /// Operations on registers, each with its begin and end.
    Spans,
}

/// Detects the kind of objects in a file from its first bytes, `head`.
pub(super) fn kind_of(head: &[u8]) -> Kind {
    let text = head.trim_ascii_start();
    let first = text.strip_prefix(b"[").unwrap_or(text).trim_ascii_start();
    let (object, rest) = first.split_at(objects::length(first).unwrap_or(first.len()));
    let has = |name: &[u8]| memchr::memmem::find(object, name).is_some();
    if has(b"\"Call\"") && has(b"\"Return\"") {
        return Kind::Operations;
    }
    if spans::is_span(object) {
        return Kind::Spans;
    }
    let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default().trim_ascii_end();
    // A line that ends like this is the first of an object with several lines.
    let is_broken_up = line.ends_with(b"{") || line.ends_with(b",");
    let goes_on = rest.iter().find(|byte| !matches!(byte, b' ' | b'\t' | b'\r'));
    let is_line = !is_broken_up && goes_on.is_none_or(|byte| *byte == b'\n');
    let is_foreign = || match serde_json::from_slice::<Event>(object) {
        Ok(event) => may_have_tuples(&event),
        // If the line is no valid JSON, the parser for schism's own lines reports the error.
        Err(_) => serde_json::from_slice::<serde::de::IgnoredAny>(object).is_ok(),
    };
    if text.starts_with(b"[") || !is_line || is_foreign() { Kind::Events } else { Kind::Own }
}

/// Whether the value of `event` may be a `[key value]` tuple. Schism's own events have the key in a
/// separate field.
fn may_have_tuples(event: &Event) -> bool {
    let length = match &event.value {
        Value::Set(members) => members.len(),
        // The first step of a transaction is no key.
        Value::List(steps)
            if event.f == Function::Txn && matches!(steps[..], [Value::List(_), ..]) =>
        {
            0
        }
        Value::List(members) => members.len(),
        _ => 0,
    };
    let has_place_for_key = length == 2 || length == 3 && event.f == Function::Cas;
    event.key.is_none() && event.process != Process::Nemesis && has_place_for_key
}

/// Returns the ignored fields of the events in `text`. The parsers skip such fields too fast to examine them.
pub(super) fn ignored_fields(text: impl std::io::BufRead) -> std::io::Result<Vec<IgnoredField>> {
    Ok(extra_fields::ExtraFields::of_events(text)?.finish())
}

/// Parses events in any layout.
pub(super) fn read(
    reader: impl Read,
    independent: Independent,
    order: Order,
) -> Result<History, HistoryError> {
    let mut objects = Objects::new(reader, b"\"type\"");
    let mut importer = HistoryImporter::new(independent).ordered_by(order);
    loop {
        import_fast(&mut objects, &mut importer)?;
        let Some(line) = objects.next(&mut importer)? else { return importer.finish() };
        let event = parse_event(objects.text(), line);
        let event = event.map_err(|(at, message)| objects.mistake(at, message))?;
        importer.take(event)?;
    }
}

/// Passes events to `importer` as long as the fast path can parse them.
fn import_fast<R: Read>(
    objects: &mut Objects<R>,
    importer: &mut HistoryImporter,
) -> Result<(), HistoryError> {
    while importer.is_ready() {
        objects.step_to_next();
        let parts = &mut objects.parts;
        let mut scan = Scan::new(&parts.text[parts.at..]);
        let Some(usual) = quick::event(&mut scan) else { break };
        let mut line = || {
            parts.place.go_on(&parts.text, parts.at);
            parts.place.line
        };
        match importer.take_fast::<Json>(usual, &mut line) {
            Ok(true) => parts.at = parts.text.len() - scan.rest().len(),
            Ok(false) => break,
            Err(message) => return Err(HistoryError::Order { line: line(), message }),
        }
    }
    Ok(())
}

/// Parses operations that stand in one object each, with their begin and end.
pub(super) fn read_spans(reader: impl Read) -> Result<History, HistoryError> {
    let mut objects = Objects::new(reader, b"\n{");
    let mut spans = spans::Spans::default();
    let mut importer = HistoryImporter::new(Independent::No);
    while let Some(line) = objects.next(&mut importer)? {
        let taken = spans.take(objects.text(), line);
        taken.map_err(|(at, message)| objects.mistake(at, message))?;
    }
    spans.write(&mut importer)?;
    importer.finish()
}

/// Parses operations of Porcupine.
pub(super) fn read_operations(reader: impl Read) -> Result<History, HistoryError> {
    let mut objects = Objects::new(reader, b"\"Call\"");
    let mut operations = porcupine::Operations::default();
    let mut importer = HistoryImporter::new(Independent::No);
    while objects.next(&mut importer)?.is_some() {
        let taken = operations.take(objects.text());
        taken.map_err(|(at, message)| objects.mistake(at, message))?;
    }
    // A truncated file would swallow the watches of all files after it.
    let parts = &objects.parts;
    if porcupine::is_watch(&parts.text[parts.at..]) {
        return Err(parts.mistake(parts.at, "a file of the report is truncated here".to_owned()));
    }
    operations.finish(importer)
}
