//! Puts operations on logs, watches and leased locks into words: `send 7 → 3`.

use super::steps::{key, shown, shown_around};
use crate::event::Value;
use crate::operation::Operation;

/// Returns the request of such an operation, with its result if it was acknowledged.
pub fn object_operation(operation: &Operation) -> Option<String> {
    let (f, reply) = (operation.f.name(), operation.reply());
    let field = |wanted: &str| {
        items(&operation.argument)?.iter().find_map(|it| match items(it)? {
            [name, value] if key(name) == wanted => Some(shown(value)),
            _ => None,
        })
    };
    Some(match (f, &operation.argument, reply) {
        ("send", value, Some(Value::Int(offset))) => format!("send {} → {offset}", shown(value)),
        ("assign" | "subscribe", ..) if field("seek-to-beginning?")? == "true" => {
            format!("{f} {} from the beginning", field("keys")?)
        }
        ("poll", Value::Int(offset), Some(records @ (Value::List(_) | Value::Set(_)))) => {
            format!("poll {offset} → {}", head(records))
        }
        ("write", Value::List(_), _) => {
            let result = reply.map(|it| format!(" → {}", shown(it))).unwrap_or_default();
            format!("read at {} and write {}{result}", field("read_revision")?, field("value")?)
        }
        ("watch", _, Some(result)) => {
            format!("watch from {} → {}", field("revision")?, head(&without_details(result)))
        }
        ("send" | "poll" | "txn", argument, _) => {
            let steps = items(reply.unwrap_or(argument))?.iter().map(step);
            steps.collect::<Option<Vec<_>>>()?.join(" ")
        }
        ("acquire" | "renew" | "release", ..) => {
            let lease = field("lease_ms").map(|it| format!(" for {it} ms")).unwrap_or_default();
            let result = match reply {
                None => String::new(),
                Some(Value::Int(token)) => format!(" → token {token}"),
                Some(Value::Bool(false)) => " → refused".to_owned(),
                Some(_) => " → ok".to_owned(),
            };
            format!("{f} as owner {}{lease}{result}", field("owner")?)
        }
        _ => return None,
    })
}

fn step(step: &Value) -> Option<String> {
    let (name, arguments) = items(step)?.split_first()?;
    match (key(name).as_str(), arguments) {
        ("send", [log, record]) => Some(format!("send({}, {})", key(log), shown(record))),
        ("rebalance", [logs]) => Some(format!("rebalance({})", shown(logs))),
        ("poll", _) => {
            let batches = arguments.iter().filter_map(items).flatten().filter_map(|it| {
                let [log, records] = items(it)? else { return None };
                Some(format!("{}: {}", key(log), head(records)))
            });
            Some(format!("poll({})", batches.collect::<Vec<_>>().join(", ")))
        }
        _ => None,
    }
}

/// Reduces the events of a watch to their revisions and values.
fn without_details(result: &Value) -> Value {
    let shorten = |event: &Value| match items(event) {
        Some([revision, value, _]) => Value::List(vec![revision.clone(), value.clone()]),
        _ => event.clone(),
    };
    items(result)
        .map_or_else(|| result.clone(), |events| Value::List(events.iter().map(shorten).collect()))
}

/// Formats the beginning of a list of records, where a consumer resumes.
fn head(records: &Value) -> String {
    shown_around(records, items(records).and_then(<[Value]>::first).unwrap_or(&Value::Nil))
}

fn items(value: &Value) -> Option<&[Value]> {
    if let Value::List(items) = value { Some(items) } else { None }
}
