//! Exports a whole history in Jepsen's format, one map a line.
//!
//! ```text
//! {:index 0, :time 120000, :type :invoke, :process 3, :f :write, :key "register:7", :value 42, :node "n2"}
//! {:index 0, :time 120000, :type :invoke, :process 3, :f :write, :value ["register:7" 42], :node "n2"}
//! ```
//!
//! The second form is what `jepsen.independent` understands. Importing either one restores the same
//! history.

use std::io::{self, Write};

use crate::event::{Event, FINAL, Function, Kind, Process, Value};
use crate::histories::number::may_round;
use crate::history::History;

/// Where the key of an operation is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keys {
    /// In a separate field, as in the logs of key-value stores.
    #[default]
    Field,
    /// In the value: `[key value]`.
    Tuple,
}

/// Writes `history` as EDN.
pub fn write_edn(history: &History, keys: Keys, out: &mut impl Write) -> io::Result<()> {
    for (index, event) in history.stream().filter(|it| is_recorded(history, it)).enumerate() {
        writeln!(out, "{}", map(index, &event, keys, history.has_times()))?;
    }
    Ok(())
}

/// Whether `event` is not an invocation that the reader added, which would claim an order in real time.
pub(super) fn is_recorded(history: &History, event: &Event) -> bool {
    history.ledger().has_real_time()
        || event.kind != Kind::Invoke
        || event.process == Process::Nemesis
}

/// Formats an event as a map.
pub(super) fn map(index: usize, event: &Event, keys: Keys, has_times: bool) -> String {
    let process = match event.process {
        Process::Client(number) => number.to_string(),
        Process::Nemesis => ":nemesis".to_owned(),
    };
    let mut value = String::new();
    match (&event.f, &event.value) {
        (Function::Txn, Value::List(steps)) => put_all(steps, &mut value, put_step),
        (_, other) => put_value(other, &mut value),
    }
    let mut fields = vec![("index", index.to_string())];
    if has_times {
        fields.push(("time", event.time.to_string()));
    }
    let name = event.f.name();
    fields.extend([
        ("type", kind(event.kind).to_owned()),
        ("process", process),
        ("f", keyword_or_string(name.strip_suffix(FINAL).unwrap_or(name))),
    ]);
    if name.ends_with(FINAL) {
        fields.push(("final?", "true".to_owned()));
    }
    match (&event.key, keys) {
        (Some(key), Keys::Tuple) => value = format!("[{} {value}]", quoted(key)),
        (Some(key), Keys::Field) => fields.push(("key", quoted(key))),
        (None, _) => {}
    }
    fields.push(("value", value));
    let texts = [("node", &event.node), ("version", &event.version), ("error", &event.error)];
    let said = texts.into_iter().filter_map(|(name, text)| Some((name, quoted(text.as_deref()?))));
    fields.extend(said);
    let fields: Vec<String> =
        fields.iter().map(|(name, written)| format!(":{name} {written}")).collect();
    format!("{{{}}}", fields.join(", "))
}

fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Invoke => ":invoke",
        Kind::Ok => ":ok",
        Kind::Fail => ":fail",
        Kind::Info => ":info",
    }
}

fn put_value(value: &Value, out: &mut String) {
    match value {
        Value::Nil => out.push_str("nil"),
        Value::Bool(truth) => out.push_str(if *truth { "true" } else { "false" }),
        Value::Int(number) => out.push_str(&number.to_string()),
        Value::Text(text) => out.push_str(&quoted(text)),
        Value::Literal(text) => {
            out.push_str(text);
            // Without the suffix, Clojure reads a decimal as a double.
            if text.contains(['.', 'e']) && text.parse::<f64>().is_ok() && may_round(text) {
                out.push('M');
            }
        }
        Value::Set(numbers) => put_all(numbers, out, |number, out| *out += &number.to_string()),
        Value::List(values) => put_all(values, out, put_value),
        Value::Note(note) => put_entries(note, out),
    }
}

/// Writes a step of a transaction with a keyword as its name, as Elle expects it.
fn put_step(step: &Value, out: &mut String) {
    let Value::List(parts) = step else { return put_value(step, out) };
    let parts: Vec<(usize, &Value)> = parts.iter().enumerate().collect();
    put_all(&parts, out, |part, out| match part {
        (0, Value::Text(name) | Value::Literal(name)) => {
            *out += &keyword_or_string(name.trim_start_matches(':'));
        }
        (_, other) => put_value(other, out),
    });
}

fn put_json(value: &serde_json::Value, out: &mut String) {
    match value {
        serde_json::Value::Null => out.push_str("nil"),
        serde_json::Value::Bool(truth) => out.push_str(if *truth { "true" } else { "false" }),
        serde_json::Value::Number(number) => out.push_str(&number.to_string()),
        serde_json::Value::String(text) => out.push_str(&quoted(text)),
        serde_json::Value::Array(members) => put_all(members, out, put_json),
        serde_json::Value::Object(entries) => put_entries(entries, out),
    }
}

fn put_all<T>(members: &[T], out: &mut String, put: impl Fn(&T, &mut String)) {
    out.push('[');
    for (at, member) in members.iter().enumerate() {
        if at > 0 {
            out.push(' ');
        }
        put(member, out);
    }
    out.push(']');
}

fn put_entries<'v>(
    entries: impl IntoIterator<Item = (&'v String, &'v serde_json::Value)>,
    out: &mut String,
) {
    out.push('{');
    for (at, (name, value)) in entries.into_iter().enumerate() {
        if at > 0 {
            out.push_str(", ");
        }
        *out += &keyword_or_string(name);
        out.push(' ');
        put_json(value, out);
    }
    out.push('}');
}

/// Formats a name as a keyword if Clojure can read it as one, otherwise as a string.
fn keyword_or_string(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let begins = name.starts_with(|first: char| first.is_ascii_alphabetic());
    if begins && name.bytes().all(is_plain) { format!(":{name}") } else { quoted(name) }
}

fn quoted(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => out.extend(['\\', character]),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            '\r' => out.push_str("\\r"),
            control if control < ' ' => {
                out.extend(format!("\\u{:04x}", u32::from(control)).chars());
            }
            other => out.push(other),
        }
    }
    out.push('"');
    out
}
