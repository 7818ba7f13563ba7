//! Classifies and describes the operations on keys with revisions.

use super::object_type::{Effect, ObjectType};
use crate::event::Value;
use crate::histories::etcd::REQUEST;
use crate::histories::prose::objects::{field, head, items};
use crate::histories::prose::steps::shown;
use crate::operation::Operation;

pub(super) const TYPE: ObjectType = ObjectType {
    effects: &[("watch", Effect::Read), ("read-at", Effect::Read), ("compact", Effect::Neither)],
    describe,
};

fn describe(operation: &Operation) -> Option<String> {
    let field = |name| field(operation, name);
    Some(match (operation.f.name(), &operation.argument, operation.reply()) {
        ("write", Value::List(_), reply) => {
            let result = reply.map_or_default(|reply| format!(" → {}", shown(reply)));
            format!("read at {} and write {}{result}", field("read_revision")?, field("value")?)
        }
        (REQUEST, Value::Text(description), _) => description.clone(),
        ("watch", _, Some(result)) => {
            format!("watch from {} → {}", field("revision")?, head(&without_details(result)))
        }
        _ => return None,
    })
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
