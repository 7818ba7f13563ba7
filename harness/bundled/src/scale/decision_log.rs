//! Logs when and why the autoscaler adds or removes nodes, as text on the terminal and as JSON lines in a file.
//!
//! ```text
//! {"time":"2026-01-05T10:00:00Z","decision":"grow","reason":"…","load":{…}}
//! {"time":"2026-01-05T10:00:00Z","node":"n4","event":"started"}
//! ```

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::Path;

use anyhow::{Context, Result};
use jiff::{Timestamp, Unit};
use plan::scale::{Decision, Observation};
use serde_json::{Value, json};

use super::starter::open_for_append;

pub(super) struct DecisionLog {
    log: File,
    print: fn(&str) -> Result<()>,
    /// The last decision's text without its numbers. The terminal skips a decision that repeats this text.
    last_without_numbers: String,
}

/// Whether the file at `path` may be a log of decisions. This tests only that it starts with `{`.
pub fn is_decision_log(path: &Path) -> bool {
    let mut first = [0];
    File::open(path).and_then(|mut file| file.read_exact(&mut first)).is_ok() && first == *b"{"
}

impl DecisionLog {
    pub(super) fn open(path: &Path, print: fn(&str) -> Result<()>) -> Result<DecisionLog> {
        let log =
            open_for_append(path).with_context(|| format!("failed to open {}", path.display()))?;
        Ok(DecisionLog { log, print, last_without_numbers: String::new() })
    }

    /// Logs a decision, its reason, and the cluster's load that the autoscaler observed.
    pub(super) fn record_decision(
        &mut self,
        decision: &Decision,
        observation: &Observation,
    ) -> Result<()> {
        let Decision { action, reason } = decision;
        let mut line = json!({ "decision": action, "reason": reason });
        if let Ok(load) = &observation.load {
            line["load"] = json!(load);
        }
        let text = format!("{action:<6}  {reason}");
        let without_numbers = text.replace(|c: char| c.is_ascii_digit() || c == '.', "");
        let is_new = without_numbers != self.last_without_numbers;
        self.last_without_numbers = without_numbers;
        self.write(is_new.then_some(&text), line)
    }

    /// Logs an event of a node, such as its start, join or departure.
    pub(super) fn record_event(&mut self, node: &str, event: &str) -> Result<()> {
        let text = format!("        {node} {event}");
        self.write(Some(&text), json!({ "node": node, "event": event }))
    }

    fn write(&mut self, terminal_text: Option<&String>, mut line: Value) -> Result<()> {
        let now = Timestamp::now().round(Unit::Second).context("the clock is out of range")?;
        line["time"] = json!(now.to_string());
        if let Some(text) = terminal_text {
            (self.print)(&format!("{now}  {text}"))?;
        }
        // Append the whole line in one call, so that a concurrent reader never sees half of it.
        let written = self.log.write_all(format!("{line}\n").as_bytes());
        written.context("failed to write the log of decisions")
    }
}
