//! Converts the result of a command into what the user sees: an exit code for a verdict, or a message for an error.

use checker::Verdict;
use plan::suite::SuiteError;
use run::pipeline::format_error_chain;
use store_cli::Failure;

pub(crate) fn failure_text(failure: &Failure) -> String {
    match failure.error.downcast_ref::<SuiteError>() {
        // A `SuiteError` prints its own header and the offending line of the suite file, so it needs no prefix.
        Some(error) => error.to_string(),
        None => format!("error: {}", format_error_chain(&failure.error)),
    }
}

pub(crate) fn exit_code(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Valid => 0,
        Verdict::Invalid => 1,
        Verdict::Unknown => 2,
    }
}
