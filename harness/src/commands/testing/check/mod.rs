//! `schism check`: checks recorded histories and renders their reports, without a cluster. The findings can also be
//! compared with a *snapshot*: a file of expected findings. A directory of snapshots has one for each history.

mod arguments;
mod certificate;
mod examination;
mod exporting;
mod history_result;
mod names;
mod pictures;
mod reading;
mod selection;
mod source;

use std::path::{Path, PathBuf};

use checker::{HistoryError, Verdict};
use results::printable::one_line;
use store_cli::{Failure, WRONG_USAGE};

pub(crate) use self::arguments::CheckArguments;
use self::history_result::HistoryResult;
use self::selection::SelectedFindings;
use self::source::HistorySource;
use crate::output::{
    FindingsOrigin, Reporter, buffer_stdout, exit_code, failure_text, print_error, print_text,
};

const QUOTED_INPUT_CHARS_MAX: usize = 2_000;

/// Checks each history, and returns the exit code of the worst verdict. If a history cannot be read, the others are
/// still checked, and the exit code is [`WRONG_USAGE`].
pub(crate) fn check(arguments: &CheckArguments) -> Result<u8, Failure> {
    let histories = &arguments.histories;
    // `result` holds the output options. The reporter saves the results. It ignores `--json`, as we print the JSON.
    arguments.result.without_json_flag().with_reporter("check", |reporter| {
        arguments.validate().map_err(Failure::usage)?;
        let Some(snapshot_dir) = arguments.snapshot.directory() else {
            let check = |reporter: &mut Reporter| check_histories(histories, arguments, reporter);
            let check_and_compare =
                arguments.snapshot.with_comparison(FindingsOrigin::SavedHistory, check);
            return check_and_compare(reporter);
        };
        snapshot_dir.check_all(
            histories,
            HistorySource::is_single_history,
            reporter,
            |path, reporter| check_histories(&[path.to_owned()], arguments, reporter),
        )
    })
}

fn check_histories(
    paths: &[PathBuf],
    arguments: &CheckArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    if arguments.snapshot.is_given() && !arguments.normalized && !arguments.result.json {
        // Hold the report back, because the comparison with the snapshot decides whether it is printed.
        buffer_stdout();
    }
    let mut checked = Vec::new();
    for path in paths {
        let result = match examination::check_history(path, arguments) {
            Ok(result) => result,
            Err(failure) if failure.code == WRONG_USAGE => report_unreadable(path, &failure),
            Err(failure) => return Err(failure),
        };
        if result.error.is_none() && !arguments.result.json {
            print_result(&result, arguments)?;
        }
        result.add_to(reporter);
        checked.push(result);
    }
    if arguments.result.json {
        print_text(&serde_json::to_string_pretty(&checked).map_err(Failure::harness)?)?;
    }
    if checked.iter().any(|result| result.error.is_some()) {
        return Ok(WRONG_USAGE);
    }
    Ok(exit_code(Verdict::worst(checked.iter().map(|result| result.verdict))))
}

/// Prints the report, or the outcome of checking a certificate (`--verify`), or only stable ids (`--normalized`).
fn print_result(result: &HistoryResult<'_>, arguments: &CheckArguments) -> Result<(), Failure> {
    if arguments.verify.is_some() {
        return print_text(&result.verification_text());
    }
    if !arguments.normalized {
        return print_text(&result.text());
    }
    let unknown_reasons = result.unknown_reasons_text();
    if !unknown_reasons.is_empty() {
        print_error(unknown_reasons.trim_end());
    }
    let findings = results::NormalizedFindings::v1(&result.findings);
    print_text(&serde_json::to_string_pretty(&findings).map_err(Failure::harness)?)
}

fn report_unreadable<'a>(path: &'a Path, failure: &Failure) -> HistoryResult<'a> {
    let message = failure_text(failure);
    // A parse error quotes the input, which may be huge, so it is cut to one line. Other errors are printed in full.
    if failure.error.is::<HistoryError>() {
        print_error(&one_line(&message, QUOTED_INPUT_CHARS_MAX));
    } else {
        print_error(&message);
    }
    let error = message.strip_prefix("error: ").unwrap_or(&message).to_owned();
    let empty = HistoryResult::new(path, SelectedFindings::default(), /* waivers */ &[]);
    HistoryResult { error: Some(error), ..empty }
}
