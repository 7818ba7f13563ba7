//! `schism check`: checks recorded histories and renders their reports, without a cluster.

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
use self::selection::Selected;
use self::source::Source;
use crate::output::console::{hold_text, print_error, say};
use crate::output::failure::{exit_code, failure_text};
use crate::output::result::Reporter;
use crate::output::snapshot::Origin;

/// Largest number of characters of a path or an error that is printed.
const MESSAGE_CHARS: usize = 2_000;

/// Judges each history, and returns the exit code of the worst verdict. If a history cannot be read, the others are
/// still judged, and the exit code is [`WRONG_USAGE`].
pub(crate) fn check(arguments: &CheckArguments) -> Result<u8, Failure> {
    let histories = &arguments.histories;
    arguments.result.without_json_flag().report("check", |reporter| {
        arguments.validate().map_err(Failure::usage)?;
        let Some(snapshots) = arguments.snapshot.directory() else {
            let work = |reporter: &mut Reporter| check_all(histories, arguments, reporter);
            return arguments.snapshot.after(Origin::Recorded, work)(reporter);
        };
        snapshots.check_all(histories, Source::is_at, reporter, |path, reporter| {
            check_all(&[path.to_owned()], arguments, reporter)
        })
    })
}

fn check_all(
    paths: &[PathBuf],
    arguments: &CheckArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    if arguments.snapshot.is_given() && !arguments.normalized && !arguments.result.json {
        hold_text();
    }
    let mut all = Vec::new();
    for path in paths {
        let judged = match examination::examine(path, arguments) {
            Ok(judged) => judged,
            Err(failure) if failure.code == WRONG_USAGE => unread(path, &failure),
            Err(failure) => return Err(failure),
        };
        if judged.error.is_none() && !arguments.result.json {
            print_result(&judged, arguments)?;
        }
        judged.add_to(reporter);
        all.push(judged);
    }
    if arguments.result.json {
        say(&serde_json::to_string_pretty(&all).map_err(Failure::harness)?)?;
    }
    if all.iter().any(|judged| judged.error.is_some()) {
        return Ok(WRONG_USAGE);
    }
    Ok(exit_code(Verdict::worst(all.iter().map(|judged| judged.verdict))))
}

fn print_result(result: &HistoryResult<'_>, arguments: &CheckArguments) -> Result<(), Failure> {
    if arguments.verify.is_some() {
        return say(&result.verification_text());
    }
    if !arguments.normalized {
        return say(&result.text());
    }
    let gaps = result.gaps_text();
    if !gaps.is_empty() {
        print_error(gaps.trim_end());
    }
    let findings = results::NormalizedFindings::v1(&result.findings);
    say(&serde_json::to_string_pretty(&findings).map_err(Failure::harness)?)
}

/// Prints `failure`, and returns the result for a history that was not judged because of it.
fn unread<'a>(path: &'a Path, failure: &Failure) -> HistoryResult<'a> {
    let told = failure_text(failure);
    // The error for a history quotes it, while that for a plan has several lines of its own.
    if failure.error.is::<HistoryError>() {
        print_error(&one_line(&told, MESSAGE_CHARS));
    } else {
        print_error(&told);
    }
    let error = told.strip_prefix("error: ").unwrap_or(&told).to_owned();
    HistoryResult { error: Some(error), ..HistoryResult::of(path, Selected::default(), &[]) }
}
