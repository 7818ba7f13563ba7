//! Serializes the initial value of a certificate with its type: `{"literal":"2.5"}` is the number, and
//! `"2.5"` the string. No register holds a [`Value::Note`], so an object has no other meaning.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::event::Value;

const TAG: &str = "literal";

pub(super) fn serialize<S: Serializer>(value: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    tag(value).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
    Value::deserialize(deserializer).map(untag)
}

fn tag(value: &Value) -> Value {
    match value {
        Value::Literal(text) => Value::Note([(TAG.to_owned(), text.as_str().into())].into()),
        Value::List(members) => Value::List(members.iter().map(tag).collect()),
        other => other.clone(),
    }
}

fn untag(value: Value) -> Value {
    match value {
        Value::Note(note) => match note.get(TAG).and_then(|text| text.as_str()) {
            Some(text) => Value::Literal(text.to_owned()),
            None => Value::Note(note),
        },
        Value::List(members) => Value::List(members.into_iter().map(untag).collect()),
        other => other,
    }
}
