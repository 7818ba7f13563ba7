//! The requests and replies for counters, ids, queues, locks, logs, watches and multi-value registers.
//!
//! A result of the wrong shape is the client's mistake. It ends the run, and never reaches a checker.

use checker::{Function, Value};
use serde_json::{Value as Json, json};

use super::{BrokenClient, CommandClient, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Reply};
use crate::json::exact;
use crate::objects::fields;
use crate::{Completion, Datatype, Invocation};

impl CommandClient {
    pub(super) async fn invoke_on_object(
        &mut self,
        invocation: &Invocation,
    ) -> Result<Completion, BrokenClient> {
        let Invocation { f, key, value } = invocation;
        let mut message = json!({"key": key, "datatype": self.datatype.request_name()});
        let mut plain_result = value.clone();
        if self.datatype == Datatype::Siblings && matches!(f, Function::Write | Function::Delete) {
            let mut reply = self.request("read", message.clone()).await?;
            message["context"] = reply.context.take();
            match self.completion("read", reply, Value::Nil)? {
                Completion::Ok(siblings, _) => plain_result = siblings,
                failure => return Ok(failure),
            }
        }
        if let Value::Int(number) = value {
            let name = match f.name() {
                "poll" => "offset",
                "read-at" | "compact" => "revision",
                _ => "value",
            };
            message[name] = (*number).into();
        }
        for (name, value) in fields::all(value) {
            message[name] = json!(value);
        }
        let name = f.name().replace('-', "_");
        let reply = self.request(&name, message).await?;
        self.completion(&name, reply, plain_result)
    }

    /// Converts the reply to the request `name`. An update without a result completes with `plain_result`.
    fn completion(
        &mut self,
        name: &str,
        reply: Reply,
        plain_result: Value,
    ) -> Result<Completion, BrokenClient> {
        let is_read = matches!(name, "read" | "read_replica" | "poll" | "read_at" | "watch");
        let json = match (reply.error(), reply.code) {
            (None, _) => reply.value,
            (_, KEY_DOES_NOT_EXIST) if is_read || name == "dequeue" => Some(Json::Null),
            (_, PRECONDITION_FAILED) if self.datatype == Datatype::Lock => Some(false.into()),
            (Some((error, is_definite)), _) => {
                self.is_usable = is_definite && !reply.reconnect;
                let outcome =
                    if is_definite || is_read { Completion::Fail } else { Completion::Info };
                return Ok(outcome(error));
            }
        };
        let value = parse(self.datatype, name, json.as_ref()).map_err(|expected| {
            let found =
                json.as_ref().map_or("no `value`".to_owned(), |it| format!("the value {it}"));
            self.blame(format!("replied to `{name}` with {found}; expected {expected}"))
        })?;
        let value = value.unwrap_or(plain_result);
        let version =
            (name == "read_replica").then(|| reply.version.unwrap_or_else(|| value.to_string()));
        Ok(Completion::Ok(value, version))
    }
}

/// Returns the result of the request `name` if it has one. An error says what was expected.
fn parse(
    datatype: Datatype,
    name: &str,
    json: Option<&Json>,
) -> Result<Option<Value>, &'static str> {
    if datatype == Datatype::Watch {
        return parse_with_revisions(name, json).map(Some);
    }
    let is_record = |it: &Value| matches!(it.elements(), Some([offset, _]) if *offset >= 0);
    let is_counter = datatype == Datatype::Counter;
    Ok(Some(match (name, json.and_then(exact)) {
        ("read", Some(Value::Nil)) if is_counter => Value::Int(0),
        ("read", Some(sum @ Value::Int(_))) if is_counter => sum,
        ("read", _) if is_counter => return Err("an integer"),
        ("read" | "read_replica" | "poll", Some(Value::Nil)) => Value::Set(Vec::new()),
        ("read" | "read_replica", Some(Value::Set(mut siblings))) => {
            siblings.sort_unstable();
            siblings.dedup();
            Value::Set(siblings)
        }
        ("poll", Some(Value::Set(none))) if none.is_empty() => Value::Set(none),
        ("poll", Some(Value::List(records))) if records.iter().all(is_record) => {
            Value::List(records)
        }
        ("send", Some(value @ Value::Int(0..)))
        | ("generate", Some(value @ (Value::Int(_) | Value::Text(_))))
        | ("dequeue", Some(value @ (Value::Int(_) | Value::Nil)))
        | ("acquire", Some(value @ (Value::Int(_) | Value::Bool(_))))
        | ("renew" | "release", Some(value @ Value::Bool(_))) => value,
        ("renew" | "release", _) if json.is_none() => Value::Bool(true),
        ("read" | "read_replica", _) => return Err("a list of integers"),
        ("poll", _) => return Err("a list of [offset, value] pairs of integers"),
        ("send", _) => return Err("the record's offset, from 0"),
        ("generate", _) => return Err("a 64-bit signed integer or a string"),
        ("dequeue", _) => return Err("an integer, or null for an empty queue"),
        ("acquire", _) => return Err("an integer token, true or false"),
        ("renew" | "release", _) => return Err("true or false"),
        (_, Some(Value::Bool(false))) => return Err("an error if it had no effect"),
        _ => return Ok(None),
    }))
}

fn parse_with_revisions(name: &str, json: Option<&Json>) -> Result<Value, &'static str> {
    let is_notification = |it: &Json| match it.as_array().map(Vec::as_slice) {
        Some([revision] | [revision, Json::Null | Json::Number(_)]) => revision.is_i64(),
        _ => false,
    };
    let is_valid = |it: &&Json| match (name, it) {
        ("watch", Json::Array(all)) => all.iter().all(is_notification),
        ("watch" | "read_at", Json::String(text)) => {
            text == "compacted" || (name, text.as_str()) == ("read_at", "future")
        }
        ("delete" | "read_at" | "watch", Json::Null) => true,
        _ => name != "watch" && it.is_i64(),
    };
    let expected = match name {
        "compact" => return Ok(Value::Nil),
        "watch" => r#"a list of [revision, value] and [revision], or "compacted""#,
        "read_at" => r#"an integer, null, "compacted" or "future""#,
        _ => "the revision of the change",
    };
    json.filter(is_valid).and_then(exact).ok_or(expected)
}
