//! The result of the user's command under `schism up`, which usually runs their tests.
//!
//! No checker sees its requests, so a session without a workload is called passed, and never valid. A command that
//! succeeds hides neither a violation nor a gap.

use checker::notes::CommandExit;
use checker::{Finding, History, Reason, Verdict};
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
    /// Whether the harness has found a violation, or a gap that is neither waived nor the command's own failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_other_result: bool,
}

impl CommandResult {
    /// What a command without a workload leaves unchecked.
    pub(crate) const NOT_CHECKED: &str = "consistency, durability and availability";

    pub(crate) fn of(history: &History, findings: &[Finding]) -> Option<CommandResult> {
        let exit = history.notes_of::<CommandExit>().next()?;
        let is_other_result = |finding: &Finding| {
            let is_own = |it: &Reason| matches!(it, Reason::CommandFailed | Reason::NoWorkload);
            !finding.anomalies.is_empty() || !finding.reasons().iter().all(is_own)
        };
        Some(CommandResult {
            line: exit.command,
            exit_code: exit.code,
            is_alone: history.ledger().entries().is_empty(),
            has_other_result: findings.iter().any(is_other_result),
        })
    }

    /// Returns the verdict of its own test case.
    pub(crate) fn verdict(&self) -> Verdict {
        Verdict::of(self.exit_code != 0, &[])
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.verdict() == Verdict::Valid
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
        let subject = match &*self.line {
            "" => "The shell".to_owned(),
            _ => format!("The command “{}”", self.name()),
        };
        match self.exit_code {
            0 if self.line.is_empty() => format!("{subject} exited with code 0."),
            0 => format!("{subject} succeeded."),
            code => format!("{subject} failed with exit code {code}."),
        }
    }
}
