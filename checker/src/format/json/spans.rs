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
use super::extra_fields::{
    Acknowledged, ExtraFields, Fields, OperationKind, mentions_failure, reports_failure,
    reports_success,
};
use super::form::{parse_exact, with_exact_numbers};
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::histories::key_types::KeyTypes;
use crate::histories::results::is_acknowledgement;
use crate::history::HistoryError;
use crate::ledger::Words;

/// The key of operations that name none.
const ONLY_KEY: &str = "register";
/// A longer result of a read is data, whatever words it has.
const ERROR_BYTES_MAX: usize = 80;
/// Times with a fraction are in seconds.
const NANOS: f64 = 1e9;

/// The fields of an operation.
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
    #[serde(borrow, flatten)]
    extra: Fields<'t>,
}

/// How an operation ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Ok,
    /// It had no effect.
    Fail,
    Info,
}

impl Raw<'_> {
    /// Returns the outcome, if a field states it. An error does not say that an update had no effect.
    fn stated_outcome(&self) -> Result<Option<Outcome>, String> {
        let has_failed = self.outcome == Form::Bool(false)
            || self.extra.iter().any(|(name, value)| reports_failure(name, value));
        match self.outcome.name().unwrap_or_default().to_lowercase().as_str() {
            "" if has_failed => Ok(Some(Outcome::Info)),
            "" => Ok(self.claims_success().then_some(Outcome::Ok)),
            "ok" | "success" | "succeeded" => Ok(Some(Outcome::Ok)),
            "fail" | "failed" => Ok(Some(Outcome::Fail)),
            "info" | "unknown" | "pending" | "timeout" => Ok(Some(Outcome::Info)),
            other => {
                Err(format!("an operation with the outcome {other:?}: expected ok, fail or info"))
            }
        }
    }

    fn claims_success(&self) -> bool {
        let is_true = |name: &&str| self.extra.get(*name) == Some(&Form::Bool(true));
        self.outcome == Form::Bool(true) || ["ok", "success"].iter().any(is_true)
    }

    /// Returns the end. Recorders write zero or a negative time for an operation without a reply.
    fn end(&self) -> Option<Moment> {
        match (&self.start, &self.end) {
            (start, Form::Int(end @ ..=0)) if !matches!(start, Form::Int(it) if it <= end) => None,
            (_, end) => moment(end),
        }
    }

    /// Moves a result with another name into `observed`. Without an end, `response` may be a time.
    fn find_result(&mut self) {
        if self.observed.is_none() && self.end != Form::Nil {
            self.observed = ["response", "reply"].iter().find_map(|name| self.extra.remove(*name));
        }
    }
}

/// Returns the fields that do not count for an acknowledged operation with this `argument`, which is `None` for a read.
fn ignored_fields<'t>(raw: Raw<'t>, argument: Option<&Form<'_>>) -> Fields<'t> {
    let mut fields = raw.extra;
    fields.retain(|name, value| !reports_success(name, value));
    if raw.outcome.name().is_none() && raw.outcome != Form::Bool(true) {
        fields.insert("status".to_owned(), raw.outcome);
    }
    let is_unexplained = |result: &Form<'_>| match argument {
        None => {
            mentions_failure(result) && result.name().is_some_and(|it| it.len() <= ERROR_BYTES_MAX)
        }
        Some(argument) => {
            result != argument
                && *result != Form::Bool(true)
                && !result.name().is_some_and(is_acknowledgement)
        }
    };
    fields.extend(raw.observed.filter(is_unexplained).map(|it| ("output".to_owned(), it)));
    fields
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
    extra_fields: ExtraFields,
}

/// Returns whether an object, the first of a file, is an operation with its begin.
pub(super) fn is_span(object: &[u8]) -> bool {
    let exact = with_exact_numbers(object);
    let Ok(raw) = parse_exact::<Raw<'_>>(object, exact.as_deref()) else { return false };
    memchr::memmem::find(object, b"\"type\"").is_none() && raw.f.name().is_some()
}

impl Spans {
    /// Adds the operation on `line`. An error has its offset in `text`, and a message.
    pub(super) fn take(&mut self, text: &[u8], line: usize) -> Result<(), (usize, String)> {
        let exact = with_exact_numbers(text);
        let mut raw: Raw<'_> = parse_exact(text, exact.as_deref())?;
        let wrong = |what: String| (0, what);
        let outcome = raw.stated_outcome().map_err(wrong)?;
        if outcome == Some(Outcome::Fail) || raw.swapped == Form::Bool(false) {
            return Ok(());
        }
        raw.find_result();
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
        // `false` is a mismatch, a refusal or a missing key, none of which shows an effect.
        let is_declined = f != "read" && raw.observed == Some(Form::Bool(false));
        if is_declined && f == "cas" && outcome != Some(Outcome::Info) {
            return Ok(());
        }
        let end = raw.end().filter(|_| outcome != Some(Outcome::Info) && !is_declined);
        if f == "read" && end.is_none() {
            return Ok(());
        }
        let key = given(&raw.key, "key");
        let lacks_key = key == Form::Nil;
        let key = match key {
            Form::Nil => ONLY_KEY.to_owned(),
            key => self.key_name(&key).map_err(wrong)?,
        };
        let client = self.client(&raw.process);
        if end.is_some() {
            let kind = match (f, &reply) {
                ("read", Form::Nil) => OperationKind::EmptyRead,
                ("read", _) => OperationKind::Read,
                _ => OperationKind::Update,
            };
            let fields = ignored_fields(raw, (kind == OperationKind::Update).then_some(&argument));
            self.extra_fields.add(
                Acknowledged { line, kind, has_outcome: outcome.is_some(), lacks_key },
                fields,
            );
        }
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
        importer.report.ignored_fields = self.extra_fields.finish();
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
