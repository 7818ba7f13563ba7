//! Parses a block of lines on one worker thread, with a table of texts of its own.
//!
//! Line numbers are counted within the block; the thread that joins the blocks adds the lines
//! before it. Parsing stops at the first invalid line, because nothing after it matters.

use serde::Deserialize;

use crate::event::{Event, Function, Kind, Process, Value};
use crate::format::event_interner::EventInterner;
use crate::format::history_importer::note;
use crate::format::json;
use crate::format::json::quick::{self, Json};
use crate::format::text::limits::NOT_UTF8;
use crate::format::text::scan::Scan;
use crate::histories::pairing::{Line, UNTIMED};
use crate::history::HistoryError;
use crate::ledger::Words;

/// A parsed line.
pub(in crate::format) enum ParsedLine {
    Client(Line),
    Nemesis(Box<Event>),
}

/// A parsed block, with texts numbered in its own `words`.
#[derive(Default)]
pub(in crate::format) struct Parsed {
    pub(super) words: Words,
    /// The functions that `f` of the lines refers to.
    pub(super) functions: Vec<Function>,
    pub(in crate::format) events: Vec<ParsedLine>,
    /// For each empty line, how many events come before it.
    empty: Vec<u32>,
    /// The error on the line after the last event, if there is one.
    pub(super) mistake: Option<LineError>,
}

/// An invalid line, with its number within the block.
pub(super) struct LineError {
    error: HistoryError,
    /// Whether the line is only truncated, as the last line of a file may be.
    pub(super) is_cut: bool,
}

impl LineError {
    /// Returns the error with its line number increased by `lines`.
    pub(super) fn below(self, lines: usize) -> HistoryError {
        let mut error = self.error;
        match &mut error {
            HistoryError::Read { line, .. }
            | HistoryError::Syntax { line, .. }
            | HistoryError::Truncated { line }
            | HistoryError::Order { line, .. } => *line += lines,
            HistoryError::Unrecognised(_) => {}
        }
        error
    }
}

impl Parsed {
    /// Parses the lines of `text`, up to the first invalid one. Reuses the memory of the block
    /// parsed before.
    pub(in crate::format) fn read(&mut self, text: &[u8], is_strict: bool) {
        let mut interner = EventInterner::default();
        (self.words, self.mistake) = (Words::default(), None);
        self.events.clear();
        self.empty.clear();
        // A typical line has at least eighty bytes. With shorter lines the table grows.
        self.events.reserve(text.len() / 80);
        let mut rest = text;
        while !rest.is_empty() && self.mistake.is_none() {
            rest = self.take(rest, &mut interner, is_strict);
        }
        self.functions = interner.names().texts().map(Function::named).collect();
    }

    /// Whether the block has empty lines.
    pub(super) fn has_empty_lines(&self) -> bool {
        !self.empty.is_empty()
    }

    /// Whether the block has neither events nor an error.
    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty() && self.mistake.is_none()
    }

    /// Returns the line of the event at `index`, from one.
    pub(super) fn line_of(&self, index: usize) -> usize {
        index + 1 + self.empty.partition_point(|before| *before as usize <= index)
    }

    /// Returns how many lines were parsed.
    pub(super) fn lines(&self) -> usize {
        self.events.len() + self.empty.len()
    }

    /// Parses the first line of `text` and returns the text after it.
    #[inline]
    fn take<'t>(
        &mut self,
        text: &'t [u8],
        interner: &mut EventInterner,
        is_strict: bool,
    ) -> &'t [u8] {
        let mut scan = Scan::new(text);
        let usual = quick::line(&mut scan);
        if let Some(line) = usual.and_then(|usual| interner.line::<Json>(&usual, &mut self.words)) {
            self.events.push(ParsedLine::Client(line));
            return scan.rest();
        }
        let end = memchr::memchr(b'\n', text).map_or(text.len(), |at| at + 1);
        let (line, following) = text.split_at(end);
        let number = self.lines() + 1;
        match slow(number, line, &mut self.words, interner, is_strict) {
            Ok(Some(parsed)) => self.events.push(parsed),
            Ok(None) => self.empty.push(self.events.len() as u32),
            Err(mut mistake) => {
                mistake.is_cut &= following.iter().copied().all(is_blank);
                self.mistake = Some(mistake);
            }
        }
        following
    }
}

/// Whether a byte is blank. Zero bytes count, because a power loss can leave them at the end of a
/// file.
#[doc(hidden)]
pub fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n' | 0)
}

/// Parses any line, or returns what is wrong with it; `None` for an empty line.
fn slow(
    line: usize,
    text: &[u8],
    words: &mut Words,
    interner: &mut EventInterner,
    is_strict: bool,
) -> Result<Option<ParsedLine>, LineError> {
    let is_whole = text.ends_with(b"\n");
    // An error after the end of the line would have no column.
    let blanks = text.iter().rev().take_while(|byte| is_blank(**byte)).count();
    let text = &text[..text.len() - blanks];
    if text.is_empty() {
        return Ok(None);
    }
    let event = event(text, line);
    if !is_strict
        && needs_any_layout(&event, text)
        && let Some(parsed) = in_any_layout(text, line, words, interner)
    {
        return Ok(Some(parsed));
    }
    let event = event.map_err(|error| mistake(line, text, is_whole, &error))?;
    let Process::Client(process) = event.process else {
        return Ok(Some(ParsedLine::Nemesis(Box::new(event))));
    };
    let order =
        |message: String| LineError { error: HistoryError::Order { line, message }, is_cut: false };
    let many = || order("a history may have at most 65 536 operation names".to_owned());
    let f = interner.function(event.f.name().as_bytes()).ok_or_else(many)?;
    Line::of(process, &event, f, words).map(|line| Some(ParsedLine::Client(line))).map_err(order)
}

/// Whether a line has something that schism never writes: a map or a fraction as a value, a
/// field of Jepsen that affects the verdict, or an event of a foreign nemesis.
fn needs_any_layout(event: &serde_json::Result<Event>, text: &[u8]) -> bool {
    match event {
        Ok(event) if event.process == Process::Nemesis => crate::fault::well_formed(event).is_err(),
        Ok(event) => {
            let fields = ["\"final?\"", "\"seek-to-beginning?\"", "\"rebalance-log\""];
            matches!(event.value, Value::Note(_))
                || fields.iter().any(|field| memchr::memmem::find(text, field.as_bytes()).is_some())
        }
        // A number beyond the range of an `f64` counts as a syntax error.
        Err(error) => !error.is_eof(),
    }
}

/// Parses a line like an event in any layout; `None` if it is none.
fn in_any_layout(
    text: &[u8],
    line: usize,
    words: &mut Words,
    interner: &mut EventInterner,
) -> Option<ParsedLine> {
    let parsed = json::parse_event(text, line).ok()?;
    let time = parsed.time.and_then(|time| u64::try_from(time).ok());
    let time = time.map_or(UNTIMED | line as u64, |time| time & !UNTIMED);
    match parsed.process {
        Process::Client(process) => {
            interner.any_line(process, &parsed, time, words).map(ParsedLine::Client)
        }
        Process::Nemesis => Some(ParsedLine::Nemesis(Box::new(note(parsed, time)))),
    }
}

/// The fields of an event. Unknown ones, such as Jepsen's `index`, are ignored.
#[derive(Deserialize)]
struct Fields {
    /// Only its type is checked here.
    #[serde(rename = "final?")]
    _is_final: Option<bool>,
    time: Option<u64>,
    process: Process,
    #[serde(rename = "type")]
    kind: Kind,
    f: Function,
    key: Option<String>,
    #[serde(default)]
    value: Value,
    node: Option<String>,
    version: Option<String>,
    error: Option<serde_json::Value>,
    /// Not a number of nanoseconds in files of other programs that use the name for something else.
    waited: Option<serde_json::Value>,
}

/// Parses an event. If it has no time, the line number is stored instead.
#[doc(hidden)]
pub fn event(text: &[u8], line: usize) -> serde_json::Result<Event> {
    let Fields { time, process, kind, f, key, value, node, version, error, waited, .. } =
        serde_json::from_slice(text)?;
    let time = time.map_or(UNTIMED | line as u64, |time| time & !UNTIMED);
    let error = error.map(|error| match error {
        serde_json::Value::String(text) => text,
        other => other.to_string(),
    });
    let waited = waited.and_then(|waited| waited.as_u64()).unwrap_or_default();
    Ok(Event { time, process, kind, f, key, value, node, version, error, waited })
}

fn mistake(line: usize, text: &[u8], is_whole: bool, error: &serde_json::Error) -> LineError {
    if error.is_eof() && !is_whole {
        return LineError { error: HistoryError::Truncated { line }, is_cut: true };
    }
    let (column, message) = match std::str::from_utf8(text) {
        Err(wrong) => (wrong.valid_up_to() + 1, NOT_UTF8.to_owned()),
        Ok(text) if !text.trim_start().starts_with('{') => (1, not_an_event(text)),
        Ok(_) => (error.column().max(1), without_place(error)),
    };
    let is_cut = error.is_eof();
    LineError { error: HistoryError::Syntax { line, column, message }, is_cut }
}

/// Returns the error for a line that is no JSON object.
fn not_an_event(text: &str) -> String {
    let found: String = text.trim().chars().take(40).collect();
    format!(
        "{found:?}, where an event was expected: {{\"time\":…,\"process\":…,\"type\":…,\"f\":…}}"
    )
}

/// Returns the parser's message without its position, because the parser counts lines from the
/// start of each one. Replaces the message for an unsupported value, which would only say that
/// nothing matches.
fn without_place(error: &serde_json::Error) -> String {
    let text = error.to_string();
    if text.contains("untagged enum Value") {
        let known = "null, true, false, a 64-bit integer, a string, or a list of these";
        return format!("a value that cannot be compared; expected {known}");
    }
    let what = text.split(" at line ").next().unwrap_or_default();
    if what == "expected value" {
        return "not a JSON value (NaN and Infinity are not allowed)".to_owned();
    }
    what.replace("EOF while parsing", "the line ends within")
}
