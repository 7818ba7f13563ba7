//! Parses operations that stand in one object each, with their begin and end, as many recorders of
//! one's own write them.
//!
//! ```text
//! {"process":4,"kind":"write","key":"x","value":31,"outcome":"ok","invoke_ns":1000,"complete_ns":2000}
//! {"client":"c1","op":"read","start":0.003,"end":0.004,"output":31}
//! ```
//!
//! Only operations on registers have such a form, because each has one argument and one reply.

use std::collections::HashMap;

use serde::Deserialize;

use super::deeds::{KeyOperations, When};
use super::form::{parse_exact, with_exact_numbers};
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::histories::key_types::KeyTypes;
use crate::history::HistoryError;
use crate::ledger::Words;

/// The key of operations that name none.
const ONLY_KEY: &str = "register";
/// Times with a fraction are in seconds.
const NANOS: f64 = 1e9;

/// The fields of an operation; unknown ones are ignored.
#[derive(Deserialize)]
struct Raw<'t> {
    #[serde(borrow, default, alias = "client", alias = "client_id", alias = "worker")]
    process: Form<'t>,
    #[serde(borrow, default, alias = "op", alias = "kind", alias = "operation")]
    f: Form<'t>,
    #[serde(borrow, default)]
    key: Form<'t>,
    #[serde(borrow, default)]
    value: Form<'t>,
    #[serde(borrow, default)]
    from: Form<'t>,
    #[serde(borrow, default)]
    to: Form<'t>,
    /// Key and value of some recorders.
    #[serde(borrow, default)]
    input: Form<'t>,
    #[serde(borrow, default, alias = "output", alias = "result", alias = "returned")]
    observed: Option<Form<'t>>,
    #[serde(borrow, default, alias = "status")]
    outcome: Form<'t>,
    #[serde(borrow, default)]
    swapped: Form<'t>,
    #[serde(borrow, alias = "start_ns", alias = "begin", alias = "begin_ns")]
    #[serde(alias = "call", alias = "call_ns", alias = "invoke", alias = "invoke_ns")]
    start: Form<'t>,
    #[serde(borrow, default, alias = "end_ns", alias = "finish", alias = "finish_ns")]
    #[serde(alias = "return", alias = "return_ns", alias = "complete", alias = "complete_ns")]
    end: Form<'t>,
}

/// A time as it was written.
#[derive(Clone, Copy)]
enum Moment {
    Whole(i64),
    Seconds(f64),
}

struct Span {
    client: u32,
    begin: Moment,
    end: Option<Moment>,
    f: &'static str,
    key: String,
    argument: Form<'static>,
    reply: Form<'static>,
}

/// The operations of a file.
#[derive(Default)]
pub(super) struct Spans {
    operations: Vec<Span>,
    /// Numbers of clients that have names.
    clients: HashMap<String, u32>,
    keys: Words,
    key_types: KeyTypes,
}

/// Returns whether an object, the first of a file, is an operation with its begin.
pub(super) fn is_span(object: &[u8]) -> bool {
    let exact = with_exact_numbers(object);
    let Ok(raw) = parse_exact::<Raw<'_>>(object, exact.as_deref()) else { return false };
    memchr::memmem::find(object, b"\"type\"").is_none() && raw.f.name().is_some()
}

impl Spans {
    /// Adds an operation. An error has its offset in `text`, and a message.
    pub(super) fn take(&mut self, text: &[u8]) -> Result<(), (usize, String)> {
        let exact = with_exact_numbers(text);
        let raw: Raw<'_> = parse_exact(text, exact.as_deref())?;
        let wrong = |what: String| (0, what);
        let outcome = raw.outcome.name().unwrap_or_default().to_lowercase();
        let is_open = match outcome.as_str() {
            "" | "ok" | "success" | "succeeded" => false,
            // It had no effect.
            "fail" | "failed" => return Ok(()),
            "info" | "unknown" | "pending" | "timeout" => true,
            other => {
                let known = "expected ok, fail or info";
                return Err(wrong(format!("an operation with the outcome {other:?}: {known}")));
            }
        };
        if raw.swapped == Form::Bool(false) {
            return Ok(());
        }
        let named = |name: &str| match &raw.input {
            Form::Map(fields) => fields.iter().find(|(key, _)| key.name() == Some(name)),
            _ => None,
        };
        let given = |field: &Form<'_>, name: &str| match field {
            Form::Nil => named(name).map_or(Form::Nil, |(_, value)| value.clone().into_owned()),
            field => field.clone().into_owned(),
        };
        let name = raw.f.name().unwrap_or_default().to_lowercase();
        let (f, argument, reply) = match name.as_str() {
            "read" | "get" => {
                let seen = raw.observed.as_ref().unwrap_or(&raw.value).clone().into_owned();
                ("read", Form::Nil, seen)
            }
            "write" | "put" | "set" => {
                let value = given(&raw.value, "value");
                ("write", value.clone(), value)
            }
            "delete" => ("delete", Form::Nil, Form::Nil),
            "cas" => {
                let pair = vec![given(&raw.from, "from"), given(&raw.to, "to")];
                ("cas", Form::List(pair.clone()), Form::List(pair))
            }
            other => {
                return Err(wrong(format!(
                    "{other:?} in one object with begin and end, where only read, write, delete and cas are known: \
                     write two events, `invoke` and `ok`"
                )));
            }
        };
        let begin = moment(&raw.start)
            .ok_or_else(|| wrong("an operation without a start time".to_owned()))?;
        let end = moment(&raw.end).filter(|_| !is_open);
        if f == "read" && end.is_none() {
            return Ok(());
        }
        let key = match given(&raw.key, "key") {
            Form::Nil => ONLY_KEY.to_owned(),
            key => self.key_name(&key).map_err(wrong)?,
        };
        let client = self.client(&raw.process);
        self.operations.push(Span { client, begin, end, f, key, argument, reply });
        Ok(())
    }

    /// Returns the name of `key`. *Errors* if a key of another type has the same name.
    fn key_name(&mut self, key: &Form<'_>) -> Result<String, String> {
        let name = key.to_string();
        let number = self.keys.text(&name);
        let literal = key.literal().map(|literal| self.keys.text(&literal));
        self.key_types.check(&self.keys, number, literal).map(|()| name)
    }

    /// Returns the number of a client. Its own numbers are kept, unless others have names.
    fn client(&mut self, process: &Form<'_>) -> u32 {
        let next = self.clients.len() as u32;
        *self.clients.entry(process.to_string()).or_insert(next)
    }

    /// Passes all operations to `importer`, sorted by time.
    pub(super) fn write(self, importer: &mut HistoryImporter) -> Result<(), HistoryError> {
        let moments =
            self.operations.iter().flat_map(|span| [Some(span.begin), span.end]).flatten();
        let is_in_seconds = moments.clone().any(|it| matches!(it, Moment::Seconds(_)));
        let nanos = |moment| match moment {
            Moment::Seconds(seconds) => (seconds * NANOS) as i64,
            // A whole second among others.
            Moment::Whole(seconds) if is_in_seconds => seconds.saturating_mul(NANOS as i64),
            Moment::Whole(nanos) => nanos,
        };
        let first = moments.map(nanos).min().unwrap_or_default();
        let since = |moment| nanos(moment).abs_diff(first);
        let mut deeds = KeyOperations::default();
        for Span { client, begin, end, f, key, argument, reply } in self.operations {
            let when = When { client, call: since(begin), answered: end.map(since) };
            deeds.push(when, f, key, argument, reply);
        }
        deeds.write(importer)
    }
}

fn moment(form: &Form<'_>) -> Option<Moment> {
    match form {
        Form::Int(nanos) => Some(Moment::Whole(*nanos)),
        Form::Number(text) => {
            text.parse().ok().filter(|it: &f64| it.is_finite()).map(Moment::Seconds)
        }
        _ => None,
    }
}
