//! Classifies and describes the operations on leased locks.

use super::object_type::{Effect, ObjectType};
use crate::event::Value;
use crate::histories::prose::objects::field;
use crate::operation::Operation;

pub(super) const TYPE: ObjectType = ObjectType { effects: &[("renew", Effect::Neither)], describe };

fn describe(operation: &Operation) -> Option<String> {
    let f @ ("acquire" | "renew" | "release") = operation.f.name() else { return None };
    let lease = field(operation, "lease_ms").map_or_default(|ms| format!(" for {ms} ms"));
    let result = match operation.reply() {
        None => String::new(),
        Some(Value::Int(token)) => format!(" → token {token}"),
        Some(Value::Bool(false)) => " → refused".to_owned(),
        Some(_) => " → ok".to_owned(),
    };
    Some(format!("{f} as owner {}{lease}{result}", field(operation, "owner")?))
}
