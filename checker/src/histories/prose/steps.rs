//! Puts the steps of a transaction into words: `r(3)=[1 2] append(4, 7)`.

use super::abbreviate;
use crate::event::Value;

/// How many elements of a list are shown.
const ELEMENTS_SHOWN: usize = 8;

/// Formats a value or a list of a transaction.
pub(crate) fn shown(value: &Value) -> String {
    shown_around(value, &Value::Nil)
}

/// Formats a value or a list. Of a long list it shows `element` with its neighbours, or else the end.
pub(crate) fn shown_around(value: &Value, element: &Value) -> String {
    let words: Vec<String> = match value {
        Value::Set(numbers) => numbers.iter().map(i64::to_string).collect(),
        Value::List(values) => values.iter().map(shown).collect(),
        other => return abbreviate(&other.to_string()),
    };
    let (wanted, last) = (shown(element), words.len().saturating_sub(ELEMENTS_SHOWN));
    let position = words.iter().position(|word| *word == wanted);
    let begin = position.map_or(last, |at| at.saturating_sub(ELEMENTS_SHOWN / 2).min(last));
    let (front, back) = (if begin > 0 { "… " } else { "" }, if begin < last { " …" } else { "" });
    format!("[{front}{}{back}]", words[begin..words.len().min(begin + ELEMENTS_SHOWN)].join(" "))
}

/// Formats a key: a text without quotes or colon.
pub(crate) fn key(value: &Value) -> String {
    match value {
        Value::Text(name) | Value::Literal(name) => name.trim_start_matches(':').to_owned(),
        other => shown(other),
    }
}

/// Formats `value` if it is a list of steps. `has_results` says whether its reads have values.
pub(super) fn steps(value: &Value, has_results: bool) -> Option<String> {
    let step = |step: &Value| {
        let Value::List(parts) = step else { return None };
        let [Value::Text(name) | Value::Literal(name), key, rest @ ..] = &parts[..] else {
            return None;
        };
        let (key, value) =
            (abbreviate(&self::key(key)), shown(rest.first().unwrap_or(&Value::Nil)));
        match name.trim_start_matches(':') {
            "r" | "read" if has_results => Some(format!("r({key})={value}")),
            "r" | "read" => Some(format!("r({key})")),
            "select" if has_results => Some(format!("select({key})={value}")),
            "select" => Some(format!("select({key})")),
            "w" | "write" => Some(format!("w({key}, {value})")),
            "append" => Some(format!("append({key}, {value})")),
            _ => None,
        }
    };
    let Value::List(steps) = value else { return None };
    Some(steps.iter().map(step).collect::<Option<Vec<String>>>()?.join(" "))
}
