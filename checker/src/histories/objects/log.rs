//! Classifies and describes the operations on logs.

use super::object_type::{Effect, ObjectType};
use crate::event::Value;
use crate::histories::prose::objects::{field, head, items};
use crate::histories::prose::steps::{key, shown};
use crate::operation::Operation;

pub(super) const TYPE: ObjectType =
    ObjectType { effects: &[("send", Effect::Update), ("poll", Effect::Read)], describe };

fn describe(operation: &Operation) -> Option<String> {
    let (f, reply) = (operation.f.name(), operation.reply());
    Some(match (f, &operation.argument, reply) {
        ("send", value, Some(Value::Int(offset))) => format!("send {} → {offset}", shown(value)),
        ("assign" | "subscribe", ..) if field(operation, "seek-to-beginning?")? == "true" => {
            format!("{f} {} from the beginning", field(operation, "keys")?)
        }
        ("poll", Value::Int(offset), Some(records @ (Value::List(_) | Value::Set(_)))) => {
            format!("poll {offset} → {}", head(records))
        }
        ("send" | "poll" | "txn", argument, _) => {
            let steps = items(reply.unwrap_or(argument))?.iter().map(describe_step);
            steps.collect::<Option<Vec<_>>>()?.join(" ")
        }
        _ => return None,
    })
}

fn describe_step(step: &Value) -> Option<String> {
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
