//! Recognizes, classifies and describes the operations on leased locks.

use super::{has_token, is_leased};
use crate::checkers::objects::{Effect, ObjectType};
use crate::event::Value;
use crate::histories::prose::objects::field;
use crate::operation::Operation;
use crate::properties::Promise;

pub(crate) const TYPE: ObjectType = ObjectType {
    effects: &[("renew", Effect::Neither)],
    inferred_from: &["acquire"],
    // A token that is no integer makes `fencing` unknown, which is better than unchecked.
    infer: |ledger, entry| match (is_leased(ledger, entry), has_token(entry)) {
        (true, true) => &[Promise::Leases, Promise::Fencing],
        (true, false) => &[Promise::Leases],
        (false, _) => &[],
    },
    describe,
};

fn describe(operation: &Operation) -> Option<String> {
    let f @ ("acquire" | "renew" | "release") = operation.f.name() else { return None };
    let lease = field(operation, "lease_ms").map(|ms| format!(" for {ms} ms")).unwrap_or_default();
    let result = match operation.reply() {
        None => String::new(),
        Some(Value::Int(token)) => format!(" → token {token}"),
        Some(Value::Bool(false)) => " → refused".to_owned(),
        Some(_) => " → ok".to_owned(),
    };
    Some(format!("{f} as owner {}{lease}{result}", field(operation, "owner")?))
}
