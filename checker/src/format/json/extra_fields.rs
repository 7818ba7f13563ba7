//! Interprets the fields that a recorder of one's own adds to an operation.
//!
//! A few names say clearly that an operation failed. All others are ignored, but some may hold an outcome, a result or
//! a key, and a correct store would then look invalid. This module finds those, so that no violation rests on them.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use super::form::{parse_exact, with_exact_numbers};
use crate::format::syntax::Form;
use crate::histories::input_report::IgnoredField;

/// The fields of one object, by name.
pub(super) type Fields<'t> = BTreeMap<String, Form<'t>>;

/// The most names that are tracked, in case a recorder uses data as names.
const NAMES_MAX: usize = 256;

/// After so many operations, those without further fields say nothing new.
const PLAIN_OPERATIONS_MAX: usize = 1000;

/// The fields of an event that the parsers read, except for `error`.
#[rustfmt::skip]
const OF_EVENTS: [&str; 13] = [
    "time", "process", "client", "type", "f", "key", "value", "node", "version", "waited", "final?",
    "seek-to-beginning?", "rebalance-log",
];

/// The last words of names that say where, when or by whom something was done.
#[rustfmt::skip]
const DESCRIPTIVE: [&str; 36] = [
    "addr", "address", "attempt", "attempts", "client", "comment", "dc", "duration", "elapsed", "endpoint", "host",
    "id", "idx", "index", "label", "latency", "ms", "node", "note", "ns", "phase", "region", "replica", "retries",
    "seq", "server", "session", "tag", "thread", "time", "timestamp", "trace", "ts", "us", "why", "zone",
];

/// Parts of names that suggest an outcome.
#[rustfmt::skip]
const STATUS_NAMES: [&str; 16] = [
    "abort", "ack", "code", "err", "exit", "fail", "http", "message", "msg", "outcome", "rc", "reason", "res", "ret",
    "stat", "succe",
];

/// Parts of texts that report a failure.
#[rustfmt::skip]
const FAILURE_TEXTS: [&str; 9] =
    ["abort", "error", "exception", "failed", "failure", "refused", "timed out", "timeout", "unavailable"];

/// Whether the field says that its operation did not succeed.
pub(super) fn reports_failure(name: &str, value: &Form<'_>) -> bool {
    has_failed(name, value) == Some(true)
}

/// Whether the field is one that could report a failure, and does not.
pub(super) fn reports_success(name: &str, value: &Form<'_>) -> bool {
    has_failed(name, value) == Some(false)
}

fn has_failed(name: &str, value: &Form<'_>) -> Option<bool> {
    match (name.to_lowercase().as_str(), value) {
        ("ok" | "success" | "succeeded" | "acked", Form::Bool(is_ok)) => Some(!is_ok),
        ("failed" | "timeout" | "timed_out", Form::Bool(has_failed)) => Some(*has_failed),
        ("error" | "err" | "exception", value) => Some(!is_no_error(value)),
        _ => None,
    }
}

fn is_no_error(value: &Form<'_>) -> bool {
    match value {
        Form::Nil | Form::Bool(false) | Form::Int(0) => true,
        Form::Text(text) => {
            ["", "ok", "none", "nil", "null", "<nil>"].contains(&&*text.to_lowercase())
        }
        Form::List(members) => members.is_empty(),
        _ => false,
    }
}

/// An operation that counts as acknowledged.
#[derive(Clone, Copy)]
pub(super) struct Acknowledged {
    pub(super) line: usize,
    pub(super) kind: OperationKind,
    /// Whether a known field says that it succeeded.
    pub(super) has_outcome: bool,
    /// Whether it was assigned to a default key.
    pub(super) lacks_key: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OperationKind {
    Update,
    Read,
    /// A read without a result, or with `null`.
    EmptyRead,
}

/// The numbers of updates and of reads.
type Counts = [usize; 2];

/// The ignored fields of a file.
#[derive(Default)]
pub(super) struct ExtraFields {
    fields: BTreeMap<String, Usage>,
    operations: Counts,
    has_read_result: bool,
}

/// How a file uses one field.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent observations")]
struct Usage {
    line: usize,
    first: Form<'static>,
    operations: Counts,
    varies: bool,
    reports_failure: bool,
    mentions_failure: bool,
    is_without_outcome: bool,
    is_without_result: bool,
    is_without_key: bool,
}

impl ExtraFields {
    /// Examines the `ok` events in a text with one event a line.
    pub(super) fn of_events(mut reader: impl BufRead) -> io::Result<ExtraFields> {
        let (mut all, mut buffer) = (ExtraFields::default(), Vec::new());
        let ok = memchr::memmem::Finder::new(b"\"ok\"");
        for line in 1.. {
            buffer.clear();
            if reader.read_until(b'\n', &mut buffer)? == 0 {
                break;
            }
            let text = buffer.trim_ascii();
            let text = text.strip_prefix(b"[").unwrap_or(text);
            let text = text.strip_suffix(b",").or(text.strip_suffix(b"]")).unwrap_or(text);
            if ok.find(text).is_some()
                && (all.operations.iter().sum::<usize>() < PLAIN_OPERATIONS_MAX
                    || has_further_field(text))
                && let Ok(fields) = parse_exact(text, with_exact_numbers(text).as_deref())
            {
                all.add_event(line, fields);
            }
        }
        Ok(all)
    }

    fn add_event(&mut self, line: usize, mut fields: Fields<'_>) {
        let name = |field: &str| fields.get(field).and_then(Form::name);
        if name("type") != Some("ok") || name("process") == Some("nemesis") {
            return;
        }
        let kind = match (name("f"), fields.get("value")) {
            (Some("read" | "get"), None | Some(Form::Nil)) => OperationKind::EmptyRead,
            (Some("read" | "get"), _) => OperationKind::Read,
            _ => OperationKind::Update,
        };
        fields.retain(|name, value| {
            !OF_EVENTS.contains(&name.as_str()) && !reports_success(name, value)
        });
        self.add(Acknowledged { line, kind, has_outcome: true, lacks_key: false }, fields);
    }

    /// Adds an operation with the `fields` that its parser has ignored.
    pub(super) fn add(&mut self, operation: Acknowledged, fields: Fields<'_>) {
        let class = usize::from(operation.kind != OperationKind::Update);
        self.operations[class] += 1;
        self.has_read_result |= operation.kind == OperationKind::Read;
        for (name, value) in fields {
            let is_tracked = self.fields.len() < NAMES_MAX || self.fields.contains_key(&name);
            if !is_tracked || value == Form::Nil {
                continue;
            }
            let has_failed = reports_failure(&name, &value);
            let has_error_status = is_status_name(&name) && matches!(value, Form::Int(400..600));
            let usage = self.fields.entry(name).or_insert_with(|| Usage {
                line: operation.line,
                first: value.clone().into_owned(),
                ..Usage::default()
            });
            usage.operations[class] += 1;
            usage.reports_failure |= has_failed;
            usage.mentions_failure |= has_error_status || mentions_failure(&value);
            usage.varies |= usage.first != value;
            usage.is_without_outcome |= !operation.has_outcome;
            usage.is_without_result |= operation.kind == OperationKind::EmptyRead;
            usage.is_without_key |= operation.lacks_key;
        }
    }

    pub(super) fn finish(&self) -> Vec<IgnoredField> {
        let field = |(name, usage): (&String, &Usage)| IgnoredField {
            name: name.clone(),
            line: usage.line,
            is_ambiguous: self.is_ambiguous(name, usage),
        };
        self.fields.iter().map(field).collect()
    }

    fn is_ambiguous(&self, name: &str, usage: &Usage) -> bool {
        // A field that is the same everywhere cannot single out the operations that failed.
        let is_uniform = !usage.varies && usage.operations == self.operations;
        let is_partial =
            (usage.operations.iter().zip(self.operations)).any(|(own, all)| (1..all).contains(own));
        let is_status = matches!(usage.first, Form::Bool(_)) || is_status_name(name);
        let may_be_outcome = usage.is_without_outcome && (is_partial || is_status && !is_uniform);
        let may_be_result = usage.is_without_result && !self.has_read_result;
        let may_be_key = usage.is_without_key && usage.varies;
        usage.reports_failure
            || usage.mentions_failure && !is_uniform
            || !is_descriptive(name) && (may_be_outcome || may_be_result || may_be_key)
    }
}

/// Whether the event in `text` may have a field that is neither read nor Jepsen's `index`.
fn has_further_field(text: &[u8]) -> bool {
    memchr::memchr_iter(b':', text).any(|colon| {
        let Some(before) = text[..colon].trim_ascii_end().strip_suffix(b"\"") else { return false };
        let name = before.rsplit(|byte| *byte == b'"').next().unwrap_or_default();
        name != b"index" && !OF_EVENTS.iter().any(|it| it.as_bytes() == name)
    })
}

fn is_status_name(name: &str) -> bool {
    !is_descriptive(name) && STATUS_NAMES.iter().any(|part| name.to_lowercase().contains(part))
}

/// Whether `value` is or contains a text such as `timeout`.
pub(super) fn mentions_failure(value: &Form<'_>) -> bool {
    match value {
        Form::Text(text) => {
            let text = text.to_lowercase();
            text == "fail" || FAILURE_TEXTS.iter().any(|part| text.contains(part))
        }
        Form::Map(fields) => fields.iter().any(|(name, value)| {
            mentions_failure(value) || name.name().is_some_and(|it| reports_failure(it, value))
        }),
        _ => false,
    }
}

/// Whether the last word of `name`, as in `request_id` or `requestId`, is a descriptive one, and no word is about a failure.
fn is_descriptive(name: &str) -> bool {
    if ["err", "fail"].iter().any(|part| name.to_lowercase().contains(part)) {
        return false;
    }
    let last = name.rsplit(['_', '-', '.']).next().unwrap_or(name);
    let camel =
        last.rfind(|letter: char| letter.is_ascii_uppercase()).map_or(last, |at| &last[at..]);
    [last, camel].iter().any(|word| DESCRIPTIVE.contains(&&*word.to_lowercase()))
}
