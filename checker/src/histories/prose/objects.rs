//! Formats the arguments and results of operations on [object types](crate::histories::objects).

use super::steps::{key, shown, shown_around};
use crate::event::Value;
use crate::operation::Operation;

/// Formats a field of the operation's argument.
pub(crate) fn field(operation: &Operation, wanted: &str) -> Option<String> {
    items(&operation.argument)?.iter().find_map(|pair| match items(pair)? {
        [name, value] if key(name) == wanted => Some(shown(value)),
        _ => None,
    })
}

/// Formats the beginning of a list of records, where a consumer resumes.
pub(crate) fn head(records: &Value) -> String {
    shown_around(records, items(records).and_then(<[Value]>::first).unwrap_or(&Value::Nil))
}

pub(crate) fn items(value: &Value) -> Option<&[Value]> {
    if let Value::List(items) = value { Some(items) } else { None }
}
