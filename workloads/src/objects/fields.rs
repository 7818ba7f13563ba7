//! Arguments with named fields. They are lists of pairs, which survive a round trip through a history.

use checker::Value;

pub(crate) fn map(fields: &[(&str, Value)]) -> Value {
    let pair = |it: &(&str, Value)| Value::List(vec![Value::Text(it.0.into()), it.1.clone()]);
    Value::List(fields.iter().map(pair).collect())
}

pub(crate) fn all(argument: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let fields = if let Value::List(fields) = argument { &fields[..] } else { &[] };
    fields.iter().filter_map(|field| {
        let Value::List(pair) = field else { return None };
        let [Value::Text(name), value] = &pair[..] else { return None };
        Some((name.as_str(), value))
    })
}

/// Returns the field `name` of `argument`, if it is a number.
pub fn number(argument: &Value, name: &str) -> Option<i64> {
    all(argument).find(|it| it.0 == name)?.1.number()
}
