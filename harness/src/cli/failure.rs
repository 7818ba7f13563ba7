//! Exit codes, and the errors that end a command.

use checker::Verdict;

use crate::plan::suite::SuiteError;

/// Exit code for wrong usage: nothing was run.
pub const WRONG_USAGE: u8 = 254;
/// Exit code for a failure of the harness itself: there is no verdict.
pub const HARNESS_FAILED: u8 = 255;

/// An error, and the exit code it causes.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(super) code: u8,
    pub(super) error: anyhow::Error,
}

impl Failure {
    /// Returns a failure caused by wrong usage, such as an unknown name or an unreadable file.
    pub(crate) fn usage(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: WRONG_USAGE, error: error.into() }
    }

    /// Returns a failure of the harness itself, such as a process that cannot be started.
    pub(crate) fn harness(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: HARNESS_FAILED, error: error.into() }
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.error.downcast_ref::<SuiteError>() {
            // A `SuiteError` renders itself with a header and the line of the mistake.
            Some(drawn) => write!(f, "{drawn}"),
            None => write!(f, "error: {}", without_repeated_causes(&self.error)),
        }
    }
}

/// Returns an error with its causes, without causes whose text the errors above already contain.
pub(super) fn without_repeated_causes(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |text, cause| match text.as_str() {
        "" => cause,
        so_far if so_far.contains(&cause) => text,
        _ => format!("{text}: {cause}"),
    })
}

/// Returns the exit code of a verdict.
pub(crate) fn exit_code(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Valid => 0,
        Verdict::Invalid => 1,
        Verdict::Unknown => 2,
    }
}
