//! Formats the evidence of a fault, which the history holds as JSON: totals first, then details.
//!
//! ```text
//! {"by link":{"n1 → n3":17,"n1 → n4":13},"packets dropped":30}
//!
//! packets dropped 30
//! by link: n1 → n3 17, n1 → n4 13
//! ```
//!
//! Evidence has a different structure for each fault, so no names of fields are known here. Numbers come before texts,
//! and nested values are details.

use checker::Note;
use serde_json::Value;

use crate::text::quantity;

/// Largest number of elements of a nested value that are shown. The others are only counted. Four nodes have 12 links.
const PARTS_SHOWN: usize = 12;

/// The evidence of a fault as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Evidence {
    /// The totals, such as `packets dropped 30`. Never empty.
    pub(crate) head: String,
    /// The details, such as `by link: n1 → n3 17, n1 → n4 13`. Often empty.
    pub(crate) parts: String,
}

impl Evidence {
    /// Formats the evidence in `note`.
    pub(crate) fn of(note: &Note) -> Evidence {
        let (mut numbers, mut texts, mut parts) = (Vec::new(), Vec::new(), Vec::new());
        for (name, value) in note {
            match value {
                Value::Number(_) => numbers.push(format!("{name} {}", words(value))),
                Value::Object(_) | Value::Array(_) => {
                    parts.push(format!("{name}: {}", words(value)));
                }
                _ => texts.push(format!("{name}: {}", words(value))),
            }
        }
        numbers.append(&mut texts);
        let (head, parts) = (numbers.join(", "), parts.join("; "));
        match (head.is_empty(), parts.is_empty()) {
            (true, true) => Evidence { head: "no evidence".to_owned(), parts },
            (true, false) => Evidence { head: parts, parts: head },
            (false, _) => Evidence { head, parts },
        }
    }
}

/// Formats a value. No-break spaces keep a name and its number on one line.
fn words(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.to_owned(),
        Value::Number(number) => {
            number.as_u64().map_or_else(|| number.to_string(), quantity::count)
        }
        Value::String(text) => text.clone(),
        Value::Array(each) => enumerated(each.iter().map(words)),
        Value::Object(each) => {
            let part = |(name, value): (&String, &Value)| match value {
                Value::Object(_) | Value::Array(_) => format!("{name} ({})", words(value)),
                _ => quantity::together(&format!("{name} {}", words(value))),
            };
            enumerated(each.iter().map(part))
        }
    }
}

fn enumerated(parts: impl ExactSizeIterator<Item = String>) -> String {
    let left_out = parts.len().saturating_sub(PARTS_SHOWN);
    let mut shown: Vec<String> = parts.take(PARTS_SHOWN).collect();
    if left_out > 0 {
        shown.push(format!("… {left_out} more"));
    }
    shown.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Returns head and parts, with ordinary spaces.
    fn told(note: Value) -> [String; 2] {
        let evidence = Evidence::of(&serde_json::from_value(note).unwrap());
        [evidence.head, evidence.parts].map(|text| text.replace(['\u{a0}', '\u{202f}'], " "))
    }

    #[test]
    fn the_sum_comes_before_its_parts() {
        let note = json!({"by link": {"n1 → n3": 17, "n1 → n4": 1300}, "packets dropped": 1317});
        assert_eq!(told(note), ["packets dropped 1 317", "by link: n1 → n3 17, n1 → n4 1 300"]);
    }

    #[test]
    fn numbers_come_before_words() {
        let note = json!({"exit": "was killed by signal 9 (SIGKILL)", "pid": 17, "clean": false});
        assert_eq!(told(note), ["pid 17, clean: no, exit: was killed by signal 9 (SIGKILL)", ""]);
    }

    #[test]
    fn a_part_keeps_to_one_line() {
        let note = json!({"by link": {"n1 → n3": 17}});
        let evidence = Evidence::of(&serde_json::from_value(note).unwrap());
        assert_eq!(evidence.head, "by link: n1\u{a0}→\u{a0}n3\u{a0}17");
        assert_eq!(evidence.parts, "", "without a total, the details must become the head");
    }

    #[test]
    fn nothing_nested_is_shown_as_json() {
        let note = json!({"a": {"b": {"c": [1, "two", null]}, "d": true}, "e": -1.5});
        assert_eq!(told(note), ["e -1.5", "a: b (c (1, two, nothing)), d yes"]);
        assert_eq!(told(json!({})), ["no evidence", ""]);
    }

    #[test]
    fn parts_beyond_a_dozen_are_counted() {
        let links: serde_json::Map<_, _> =
            (0..20).map(|link| (format!("{link:02}"), json!(1))).collect();
        let [_, parts] = told(json!({"by link": links, "packets dropped": 20}));
        assert!(parts.ends_with("10 1, 11 1, … 8 more"), "{parts}");
    }
}
