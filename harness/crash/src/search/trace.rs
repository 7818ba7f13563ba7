//! Writes all operations of a run as text, with their threads and the acknowledgements between them.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use results::printable::for_log;

use super::run::Run;

impl Run {
    pub(super) fn write_trace(&self, path: &Path) -> Result<()> {
        let mut text = String::new();
        for (index, operation) in self.recording.operations[..=self.facts.last].iter().enumerate() {
            if index > 0 {
                for line in self.lines(self.position(index - 1)..operation.position) {
                    writeln!(text, "> {line}")?;
                }
                if index == self.recording.restart_index() {
                    text += "--- first crash, and restart\n";
                }
            }
            if !operation.path().is_empty() {
                let caller = operation.caller.as_ref().map(|it| format!("  [{it}]"));
                writeln!(text, "#{index} {operation}{}", caller.unwrap_or_default())?;
            }
        }
        Ok(results::write_report(path, for_log(&text, false).as_bytes())?)
    }
}
