//! How a command ends: the exit code of a verdict, or the message of a failure.

use checker::Verdict;
use store_cli::Failure;

use crate::plan::suite::SuiteError;

/// Returns the message that `failure` prints.
pub(crate) fn failure_text(failure: &Failure) -> String {
    match failure.error.downcast_ref::<SuiteError>() {
        // A `SuiteError` renders itself with a header and the line of the error.
        Some(error) => error.to_string(),
        None => format!("error: {}", without_repeated_causes(&failure.error)),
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
