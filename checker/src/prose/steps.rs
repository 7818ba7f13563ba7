//! Puts the steps of a transaction into words: `r(3)=[1 2] append(4, 7)`.

use crate::event::Value;

/// A longer list is shown by its last elements, because appends are at the end.
const ELEMENTS_SHOWN: usize = 8;

/// Formats a key, a value or a list of a transaction.
pub(crate) fn shown(value: &Value) -> String {
    let words: Vec<String> = match value {
        Value::Text(keyword) if keyword.starts_with(':') => return keyword.clone(),
        Value::Set(numbers) => numbers.iter().map(i64::to_string).collect(),
        Value::List(values) => values.iter().map(shown).collect(),
        other => return other.to_string(),
    };
    let hidden = words.len().saturating_sub(ELEMENTS_SHOWN);
    format!("[{}{}]", if hidden > 0 { "… " } else { "" }, words[hidden..].join(" "))
}

/// Formats `value` if it is a list of steps. `has_results` says whether its reads have values.
pub(super) fn steps(value: &Value, has_results: bool) -> Option<String> {
    let step = |step: &Value| {
        let Value::List(parts) = step else { return None };
        let [Value::Text(name), key, rest @ ..] = &parts[..] else { return None };
        let (key, value) = (shown(key), shown(rest.first().unwrap_or(&Value::Nil)));
        match name.trim_start_matches(':') {
            "r" | "read" if has_results => Some(format!("r({key})={value}")),
            "r" | "read" => Some(format!("r({key})")),
            "w" | "write" => Some(format!("w({key}, {value})")),
            "append" => Some(format!("append({key}, {value})")),
            _ => None,
        }
    };
    let Value::List(steps) = value else { return None };
    Some(steps.iter().map(step).collect::<Option<Vec<String>>>()?.join(" "))
}
