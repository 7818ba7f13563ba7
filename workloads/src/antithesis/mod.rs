//! Assertions of the Antithesis SDKs, from servers and from test templates.
//!
//! Outside Antithesis an SDK writes JSON lines to the file that [`OUTPUT_VARIABLE`] names: one for
//! each assertion that the program declares, and one when it is first true and first false.
//!
//! Source: `assertions.py` and `_assertinfo.py` of the Python SDK 0.4.

mod log;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Seek, SeekFrom};
use std::path::Path;

use logs::{Line, LogReader};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::log::{AssertionLog, OUTPUT_VARIABLE};

/// Details of a violation are cut to this many characters.
const DETAILS_MAX: usize = 400;

/// Assertions by their message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Assertions(BTreeMap<String, Assertion>);

/// What all processes have reported about one assertion.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Assertion {
    /// Whether it names a situation that tests should reach: `sometimes` or `reachable`.
    pub is_coverage: bool,
    /// Whether it is an `always`, which is meant to be evaluated.
    pub must_be_evaluated: bool,
    /// How often it was reported as true.
    pub passes: u64,
    /// Describes the first violation.
    pub violation: Option<String>,
}

impl Assertions {
    /// Parses the output of an SDK. Other events are skipped.
    fn read(output: &Path) -> io::Result<Assertions> {
        let mut assertions = Assertions::default();
        for line in LogReader::new(File::open(output)?) {
            let line = line?;
            let parsed = match line {
                Line { is_start: false, .. } => continue,
                Line { is_end: false, offset, .. } => LongEvent::read(output, offset)?,
                _ if !line.text.contains("assert_type") => continue,
                _ => serde_json::from_str(&line.text).ok(),
            };
            let Some(line) = parsed.or_else(|| salvage(&line.text)) else { continue };
            // Early releases of the Rust SDK write the event without its wrapper.
            let event = line.get("antithesis_assert").unwrap_or(&line);
            let message = event["message"].as_str().or(event["id"].as_str()).unwrap_or_default();
            if let Some(assertion) = Assertion::parse(message, event) {
                assertions.add(message.to_owned(), assertion);
            }
        }
        Ok(assertions)
    }

    fn add(&mut self, message: String, new: Assertion) {
        let known = self.0.entry(message).or_default();
        known.is_coverage |= new.is_coverage;
        known.must_be_evaluated |= new.must_be_evaluated;
        known.passes += new.passes;
        known.violation = known.violation.take().or(new.violation);
    }

    /// Adds the reports of other processes.
    pub fn merge(&mut self, other: Assertions) {
        for (message, assertion) in other.0 {
            self.add(message, assertion);
        }
    }

    /// Returns each message with its assertion, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Assertion)> {
        self.0.iter().map(|(message, assertion)| (message.as_str(), assertion))
    }

    /// Whether no assertion was reported.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Assertion {
    fn parse(message: &str, event: &Value) -> Option<Assertion> {
        let (is_hit, must_hit) = (event["hit"] != false, event["must_hit"] == true);
        let (is_coverage, holds) = match event["assert_type"].as_str()? {
            "always" => (false, event["condition"] == true),
            "sometimes" => (true, event["condition"] == true),
            // Only `must_hit` tells `reachable` from `unreachable`.
            "reachability" => (must_hit, must_hit),
            _ => return None,
        };
        Some(Assertion {
            is_coverage,
            must_be_evaluated: must_hit && !is_coverage,
            passes: u64::from(is_hit && holds),
            violation: (is_hit && !holds && !is_coverage).then(|| describe(message, event)),
        })
    }
}

/// An event without its details, which are too large to hold in memory.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct LongEvent {
    #[serde(skip_serializing_if = "Option::is_none")]
    antithesis_assert: Option<Box<LongEvent>>,
    assert_type: Value,
    hit: Value,
    must_hit: Value,
    condition: Value,
    message: Value,
    id: Value,
    location: Value,
}

impl LongEvent {
    fn read(output: &Path, offset: u64) -> io::Result<Option<Value>> {
        let mut file = BufReader::new(File::open(output)?);
        file.seek(SeekFrom::Start(offset))?;
        let event = LongEvent::deserialize(&mut serde_json::Deserializer::from_reader(file));
        Ok(event.and_then(serde_json::to_value).ok())
    }
}

/// Returns the deciding fields of a line that is not valid JSON, because a kill has torn it or its
/// details have a lone surrogate.
fn salvage(line: &str) -> Option<Value> {
    let field = |name: &str| {
        let (_, rest) = line.split_once(&format!("\"{name}\":"))?;
        Value::deserialize(&mut serde_json::Deserializer::from_str(rest)).ok()
    };
    Some(serde_json::json!({
        "assert_type": field("assert_type")?, "hit": field("hit")?, "must_hit": field("must_hit")?,
        "condition": field("condition")?, "message": field("message"),
    }))
}

fn describe(message: &str, event: &Value) -> String {
    let (location, details) = (&event["location"], &event["details"]);
    let file = location["file"].as_str().filter(|file| !file.is_empty());
    let place = file.map(|file| format!(" at {file}:{}", location["begin_line"]));
    let has_details = details.as_object().is_some_and(|it| !it.is_empty());
    let details =
        has_details.then(|| format!(": {:.DETAILS_MAX$}", secrets::mask(&details.to_string())));
    format!(
        "assertion {message:?} failed{}{}",
        place.unwrap_or_default(),
        details.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(output: &str) -> Assertions {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, output).unwrap();
        Assertions::read(file.path()).unwrap()
    }

    #[test]
    fn a_violation_counts_although_its_log_line_is_over_long() {
        let details = json!({ "condition": true, "state": "x".repeat(logs::LINE_BYTES_MAX) });
        let rest = r#""assert_type":"always","condition":false,"message":"m""#;
        let parsed =
            parse(&format!("{{}}\n{{\"antithesis_assert\":{{\"details\":{details},{rest}}}}}\n"));
        assert!(parsed.0["m"].violation.is_some());
    }

    #[test]
    fn a_violation_counts_although_its_details_cannot_be_parsed() {
        let start =
            r#"{"condition": false, "must_hit": true, "hit": true, "assert_type": "always", "#;
        for end in [r#""details": {"file": "\udcff"}}"#, r#""deta"#] {
            let parsed = parse(&format!("{start}{end}"));
            assert!(parsed.iter().any(|(_, it)| it.violation.is_some()), "{end}");
        }
    }

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_are_violations() {
        for (kind, [must_hit, hit, condition], expected) in [
            ("always", [true, true, true], (1, false)),
            ("always", [true, true, false], (0, true)),
            ("always", [false, true, false], (0, true)),
            ("always", [true, false, false], (0, false)),
            ("sometimes", [true, true, false], (0, false)),
            ("sometimes", [true, true, true], (1, false)),
            ("reachability", [true, true, true], (1, false)),
            ("reachability", [false, true, true], (0, true)),
            ("reachability", [false, true, false], (0, true)),
            ("reachability", [false, false, false], (0, false)),
        ] {
            let event = json!({"antithesis_assert": {
                "assert_type": kind, "must_hit": must_hit, "hit": hit, "condition": condition, "message": "m",
            }});
            let parsed = parse(&format!("{{\"antithesis_sdk\":{{}}}}\n{event}\n{{\"anti"));
            let found: Vec<_> =
                parsed.iter().map(|(_, it)| (it.passes, it.violation.is_some())).collect();
            assert_eq!(found, [expected], "{event}");
        }
    }
}
