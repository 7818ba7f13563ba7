//! How a command ends: the exit code of a verdict, or the message of a failure.

use checker::Verdict;
use plan::suite::SuiteError;
use run::pipeline::format_error_chain;
use store_cli::Failure;

pub(crate) fn failure_text(failure: &Failure) -> String {
    match failure.error.downcast_ref::<SuiteError>() {
        // A `SuiteError` renders itself with a header and the line of the error.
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
