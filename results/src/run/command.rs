//! The result of the user's command under `schism up`, which usually runs their tests.
//!
//! It is no verdict: a command that passes is never called valid, and hides no violation.

use checker::notes::CommandExit;
use checker::{Finding, History, Reason};
use serde::{Deserialize, Serialize};

use crate::text::printable;

const COMMAND_CHARS: usize = 200;

/// How the user's command has ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CommandResult {
    /// The command line. Empty for an interactive shell.
    pub line: String,
    /// Its exit code.
    pub exit_code: u8,
    /// Whether no workload ran beside it.
    pub is_alone: bool,
}

impl CommandResult {
    /// What a command without a workload leaves unchecked.
    pub(crate) const NOT_CHECKED: &str = "consistency, durability and availability";

    pub(crate) fn of(history: &History, findings: &[Finding]) -> Option<CommandResult> {
        let exit = history.notes_of::<CommandExit>().next()?;
        let mut reasons = findings.iter().flat_map(Finding::reasons);
        let is_alone = reasons.any(|it| it == Reason::NoWorkload);
        Some(CommandResult { line: exit.command, exit_code: exit.code, is_alone })
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.exit_code == 0
    }

    /// Returns the first word of a report on this command.
    pub(crate) fn word(&self) -> &'static str {
        if self.has_passed() { "Passed" } else { "Failed" }
    }

    /// Returns the name of its test case.
    pub(crate) fn name(&self) -> String {
        printable::one_line(
            if self.line.is_empty() { "command" } else { &self.line },
            COMMAND_CHARS,
        )
    }

    /// Says how it has ended.
    pub fn sentence(&self) -> String {
        let line =
            if self.line.is_empty() { String::new() } else { format!(" “{}”", self.name()) };
        match self.exit_code {
            0 => format!("The command{line} succeeded."),
            code => format!("The command{line} failed with exit code {code}."),
        }
    }
}
