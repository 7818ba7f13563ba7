//! Parses log files of Jepsen, as Knossos and the tests of etcd contain them.
//!
//! ```text
//! INFO  jepsen.util - 4    :invoke    :cas    [2 4]          process, kind, function, value
//! 0 :ok :read nil
//! INFO  jepsen.util - 2    :info    :write    :timed-out     after a failure, the reason
//! INFO  jepsen.util - :nemesis    :info    :start    "Cut off {…}"
//! ```
//!
//! Fields are separated by blanks, and anything may come before the process. A line is an event if
//! a kind (`:invoke`, `:ok`, `:fail`, `:info`) is followed by a keyword; all others are ignored. A
//! note may follow the value. Events have no times, so line numbers stand for them. Escape sequences
//! that colour a line on a terminal are removed.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read};
use std::ops::Bound;

use crate::event::{Kind, Process};
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::{Form, ParsedEvent, first_form, forms, kind_of, written};
use crate::format::text::limits::{EVENT_BYTES_MAX, NOT_UTF8, too_long};
use crate::format::tuples::Independent;
use crate::history::{History, HistoryError};

/// The first byte of an escape sequence.
const ESCAPE: u8 = 0x1b;

/// Parses a log.
pub(super) fn read(reader: impl Read, independent: Independent) -> Result<History, HistoryError> {
    let mut reader = BufReader::new(reader);
    let mut importer = HistoryImporter::new(independent);
    let (mut text, mut values) = (Vec::new(), Values::default());
    for line in 1.. {
        text.clear();
        let read = reader.by_ref().take(EVENT_BYTES_MAX as u64 + 1).read_until(b'\n', &mut text);
        if read.map_err(|source| HistoryError::Read { line, source })? == 0 {
            break;
        }
        if text.len() > EVENT_BYTES_MAX {
            return Err(HistoryError::Read { line, source: too_long() });
        }
        if text.contains(&ESCAPE) {
            text = without_colours(&text);
        }
        let said = String::from_utf8_lossy(&text);
        if !text.ends_with(b"\n") && is_cut(&said) {
            importer.end_early(line)?;
            break;
        }
        let Some(event) = event(&said, line)? else { continue };
        if let Err(wrong) = std::str::from_utf8(&text) {
            let (column, message) = (wrong.valid_up_to() + 1, NOT_UTF8.to_owned());
            return Err(HistoryError::Syntax { line, column, message });
        }
        if event.kind == Kind::Invoke {
            values.add(&said);
        } else if event.kind == Kind::Ok && !text.ends_with(b"\n") && values.are_begun_by(&said) {
            importer.end_early(line)?;
            break;
        }
        importer.take(event)?;
    }
    importer.finish()
}

/// Returns a text without the escape sequences that colour it on a terminal, from where logs are
/// copied.
pub(super) fn without_colours(text: &[u8]) -> Vec<u8> {
    let mut pieces = text.split(|byte| *byte == ESCAPE);
    let mut plain = pieces.next().unwrap_or_default().to_vec();
    for piece in pieces {
        // A sequence ends with its first letter.
        let end = piece.iter().position(u8::is_ascii_alphabetic).map_or(piece.len(), |at| at + 1);
        plain.extend_from_slice(&piece[end..]);
    }
    plain
}

/// The words in the arguments of clients.
#[derive(Default)]
struct Values(BTreeSet<Box<str>>);

impl Values {
    fn add(&mut self, line: &str) {
        let value = line.rsplit(':').next().unwrap_or_default();
        self.0.extend(words_in(value).map(Box::from));
    }

    /// Whether the last line, which has no line end, may be truncated within its value: its last
    /// word is a prefix of a longer known one.
    fn are_begun_by(&self, line: &str) -> bool {
        let Some(last) = words_in(line).last().filter(|last| line.ends_with(last)) else {
            return false;
        };
        let mut from_here = self.0.range::<str, _>((Bound::Excluded(last), Bound::Unbounded));
        from_here.next().is_some_and(|next| next.starts_with(last))
    }
}

fn words_in(line: &str) -> impl Iterator<Item = &str> {
    let is_end = |letter: char| !(letter.is_alphanumeric() || matches!(letter, '-' | '_' | '.'));
    line.split(is_end).filter(|word| !word.is_empty())
}

/// Whether the last line, which has no line end, is truncated before or within its value.
fn is_cut(text: &str) -> bool {
    match Parts::of(text) {
        Some(parts) => {
            parts.rest.is_empty() || event(text, 1).is_err() && parts.process().is_some()
        }
        None => text.split_ascii_whitespace().next_back().is_some_and(|word| word.starts_with(':')),
    }
}

/// Whether `text` is a line with an event.
pub(super) fn is_event(text: &str) -> bool {
    matches!(event(text, 1), Ok(Some(_)))
}

/// A word of a line, with its offset.
type Word<'t> = (usize, &'t str);

fn words(text: &str) -> Vec<Word<'_>> {
    // The relevant words come before the value, which may be long, and a log prefix has few words.
    let words = text.split_ascii_whitespace().take(64);
    words.map(|word| (word.as_ptr() as usize - text.as_ptr() as usize, word)).collect()
}

/// A line with an event, split into fields.
struct Parts<'t> {
    /// The word that should name a process, with its offset.
    who: Word<'t>,
    kind: Kind,
    f: &'t str,
    /// The text after the function, and its offset.
    rest: &'t str,
    rest_at: usize,
}

impl<'t> Parts<'t> {
    fn of(text: &'t str) -> Option<Parts<'t>> {
        let words = words(text);
        let kind = |word: &str| word.strip_prefix(':').and_then(kind_of);
        let mut pairs = words.windows(2).enumerate();
        let (at, kind) = pairs.find_map(|(at, pair)| {
            let is_said = pair[1].1.starts_with(':');
            kind(pair[0].1).filter(|_| is_said).map(|kind| (at, kind))
        })?;
        let who = at.checked_sub(1).map_or((words[at].0, ""), |before| words[before]);
        let (begin, f) = words[at + 1];
        let rest_at = begin + f.len();
        Some(Parts { who, kind, f: &f[1..], rest: text[rest_at..].trim(), rest_at })
    }

    fn process(&self) -> Option<Process> {
        process(self.who.1)
    }
}

fn event(text: &str, line: usize) -> Result<Option<ParsedEvent<'_>>, HistoryError> {
    let Some(parts) = Parts::of(text) else { return Ok(None) };
    let wrong = |at: usize, message| HistoryError::Syntax { line, column: at + 1, message };
    let (place, who) = parts.who;
    let process = parts.process().ok_or_else(|| {
        wrong(place, format!("{who:?}, where a process number or :nemesis was expected"))
    })?;
    let (value, error) = told(parts.kind, process, parts.rest)
        .ok_or_else(|| wrong(parts.rest_at, format!("no value: {:.80}", parts.rest)))?;
    Ok(Some(ParsedEvent {
        line,
        time: None,
        process,
        kind: parts.kind,
        f: parts.f.into(),
        key: None,
        key_literal: None,
        value,
        node: None,
        version: None,
        error,
    }))
}

fn process(word: &str) -> Option<Process> {
    match word {
        ":nemesis" | "nemesis" => Some(Process::Nemesis),
        number => number.parse().ok().map(Process::Client),
    }
}

/// Whether a form is the reason for an outcome, rather than a reply.
fn is_reason(form: &Form<'_>) -> bool {
    matches!(form, Form::Keyword(_) | Form::Text(_))
}

/// Whether the text after a value may belong to it: another number, or a list that does not begin
/// with a keyword.
fn may_be_value(note: &str) -> bool {
    let is_list = note.starts_with('[') && !note.starts_with("[:");
    is_list || note.starts_with(|first: char| first == '-' || first.is_ascii_digit())
}

/// Parses the text after the function: a value, and possibly the reason for the outcome.
fn told(kind: Kind, process: Process, rest: &str) -> Option<(Form<'_>, Option<Cow<'_, str>>)> {
    let free = || Some((Form::Nil, Some(rest.into())));
    if process == Process::Nemesis {
        let Some(mut forms) = forms(rest).filter(|forms| forms.len() <= 2) else { return free() };
        let reason = if forms.len() == 2 { forms.pop().and_then(written) } else { None };
        return Some((forms.pop().unwrap_or_default(), reason));
    }
    let is_bad = matches!(kind, Kind::Fail | Kind::Info);
    if rest.is_empty() {
        return Some((Form::Nil, None));
    }
    let Some((value, note)) = first_form(rest) else { return if is_bad { free() } else { None } };
    let value = if value == Form::Keyword(":nil".into()) { Form::Nil } else { value };
    match (is_bad, note) {
        (true, _) if is_reason(&value) => free(),
        (_, "") => Some((value, None)),
        (true, note) => Some((value, Some(note.into()))),
        // Text that may belong to the value is no note.
        (false, note) if may_be_value(note) => None,
        (false, _) => Some((value, None)),
    }
}
