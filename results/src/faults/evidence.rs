//! Formats the evidence of a fault, which the history holds as JSON: a sentence, then details.
//!
//! ```text
//! {"by link":{"n1 → n3":17,"n1 → n4":13},"packets dropped":30}
//!
//! the partition dropped 30 packets
//! by link: n1 → n3 17, n1 → n4 13
//! ```
//!
//! Measurements without a [phrase](PHRASES), such as those of users' faults, are shown as `name: value`.

use checker::{FaultWindow, Note};
use itertools::Itertools as _;
use serde_json::Value;

use super::evidence_phrases::{OUTCOMES, PHRASES};
use crate::text::quantity;

/// Largest number of elements of a nested value that are shown. The others are only counted. Four nodes have 12 links.
const PARTS_SHOWN: usize = 12;

/// The evidence of a fault as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Evidence {
    /// The sentence. Never empty.
    pub(crate) head: String,
    /// The details, such as `by link: n1 → n3 17, n1 → n4 13`. Often empty.
    pub(crate) parts: String,
}

impl Evidence {
    /// Formats the evidence in `note`.
    pub(crate) fn of(note: &Note) -> Evidence {
        let known =
            PHRASES.iter().filter_map(|(key, phrase)| Some(clause(key, phrase, note.get(*key)?)));
        let (mut clauses, mut parts) = (known.collect_vec(), Vec::new());
        let is_other =
            |name: &str| name != FaultWindow::LABEL && PHRASES.iter().all(|it| it.0 != name);
        for (name, value) in note.iter().filter(|(name, _)| is_other(name)) {
            let list =
                if value.is_object() || value.is_array() { &mut parts } else { &mut clauses };
            list.push(format!("{name}: {}", words(value)));
        }
        let (head, parts) = (clauses.join("; "), parts.join("; "));
        match (head.is_empty(), parts.is_empty()) {
            (true, true) => Evidence { head: "no evidence".to_owned(), parts },
            (true, false) => Evidence { head: parts, parts: head },
            (false, _) => Evidence { head, parts },
        }
    }
}

/// Fills in `phrase`. A map holds the value of each node, and neighbours with equal values share a clause.
fn clause(key: &str, phrase: &str, value: &Value) -> String {
    let (before, noun, after) = phrase.split(['{', '}']).collect_tuple().expect("one placeholder");
    let text = match (value, value.as_u64()) {
        (Value::Object(nodes), _) => {
            let groups = nodes.iter().chunk_by(|(_, value)| clause(key, phrase, value));
            let clauses = groups.into_iter().map(|(clause, nodes)| {
                format!("on {}, {clause}", nodes.map(|(node, _)| node).format(", "))
            });
            return clauses.format("; ").to_string();
        }
        (Value::String(text), _) if let Some(it) = OUTCOMES.iter().find(|it| it.0 == text) => {
            return it.1.to_owned();
        }
        (Value::String(states), _) if key.starts_with("threads ") => {
            count_threads(states, key == "threads while paused")
        }
        // These keys hold a wait status, or else a complete clause.
        (Value::String(text), _) if before.ends_with("the process ") && !is_wait_status(text) => {
            return text.clone();
        }
        (_, Some(count)) if !noun.is_empty() => quantity::counted(count, noun),
        _ => words(value),
    };
    format!("{before}{text}{after}")
}

fn is_wait_status(text: &str) -> bool {
    ["was ", "exited", "ended"].iter().any(|verb| text.starts_with(verb))
}

/// Counts the stopped threads, or the others. `states` has the kernel's letter for each: `T` if stopped.
fn count_threads(states: &str, is_stopped: bool) -> String {
    match (states.chars().filter(|it| (*it == 'T') == is_stopped).count(), states.len()) {
        (1, 1) => "the only thread".to_owned(),
        (count, all) if count == all => format!("all {all} threads"),
        (count, all) => format!("{count} of {all} threads"),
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
    fn render(note: Value) -> [String; 2] {
        let evidence = Evidence::of(&serde_json::from_value(note).unwrap());
        [evidence.head, evidence.parts].map(|text| text.replace(['\u{a0}', '\u{202f}'], " "))
    }

    #[test]
    fn the_sum_comes_before_its_parts() {
        let note = json!({"by link": {"n1 → n3": 17, "n1 → n4": 1300}, "packets dropped": 1317});
        assert_eq!(
            render(note),
            ["the partition dropped 1 317 packets", "by link: n1 → n3 17, n1 → n4 1 300"]
        );
    }

    #[test]
    fn measurements_read_as_a_sentence() {
        for (note, sentence) in [
            (
                json!({"threads while paused": "TTTTTTTTT", "threads when resumed": "RST"}),
                "all 9 threads stopped; 2 of 3 threads resumed",
            ),
            (
                json!({"clean": false, "exit": "exited with code 0", "ms until it answered": 44}),
                "the process exited with code 0; the node answered 44 ms after the fault; clean: no",
            ),
            (
                json!({"threads while paused": {"n1": "TT", "n2": "TT", "n3": "not running"}}),
                "on n1, n2, all 2 threads stopped; on n3, the node was not running",
            ),
            (
                json!({"exit": "it ran on", "kills": 1}),
                "the node was killed 1 time; the node kept running",
            ),
        ] {
            assert_eq!(render(note), [sentence, ""]);
        }
        for (key, phrase) in PHRASES {
            assert!(clause(key, phrase, &json!(7)).contains('7'), "{key}");
        }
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
        assert_eq!(render(note), ["e: -1.5", "a: b (c (1, two, nothing)), d yes"]);
        assert_eq!(render(json!({})), ["no evidence", ""]);
    }

    #[test]
    fn parts_beyond_a_dozen_are_counted() {
        let links: serde_json::Map<_, _> =
            (0..20).map(|link| (format!("{link:02}"), json!(1))).collect();
        let [_, parts] = render(json!({"by link": links, "packets dropped": 20}));
        assert!(parts.ends_with("10 1, 11 1, … 8 more"), "{parts}");
    }
}
