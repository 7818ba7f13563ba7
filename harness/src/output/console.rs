//! Writes to standard output and standard error.

use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anstream::{AutoStream, ColorChoice};
use anyhow::Context;
use results::{Style, printable};
use run::progress::status_line;
use store_cli::Failure;

/// Whether standard output is for JSON alone.
static IS_RESERVED: AtomicBool = AtomicBool::new(false);

/// Sends all further text to standard error, except that of [`print_data`].
pub(crate) fn reserve_standard_output() {
    IS_RESERVED.store(true, Relaxed);
}

/// The text that waits for a snapshot's comparison. `None` if text is printed at once.
static HELD: Mutex<Option<Vec<String>>> = Mutex::new(None);

fn held() -> MutexGuard<'static, Option<Vec<String>>> {
    HELD.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Holds back what [`print_text`] gets, until [`release_text`].
pub(crate) fn hold_text() {
    *held() = Some(Vec::new());
}

/// Prints the text that was held back if it is `needed`, and holds no more.
pub(crate) fn release_text(needed: bool) -> Result<(), Failure> {
    let texts = held().take().filter(|_| needed);
    texts.iter().flatten().try_for_each(|it| print_text(it))
}

/// Turns off all colours, also those of `--help`, under `TERM=dumb`. `anstream` alone keeps them if `CI` is set.
pub(crate) fn respect_dumb_terminal() {
    if std::env::var_os("TERM").is_some_and(|it| it == "dumb") {
        ColorChoice::Never.write_global();
    }
}

/// Whether standard output is a terminal, and neither `NO_COLOR` nor `TERM` forbids colours.
fn supports_colours() -> bool {
    io::stdout().is_terminal() && AutoStream::choice(&io::stdout()) != ColorChoice::Never
}

/// Returns the style for standard output: on a terminal as wide as it is, and coloured if it takes
/// colours; otherwise plain.
pub(crate) fn style() -> Style {
    if !io::stdout().is_terminal() || IS_RESERVED.load(Relaxed) {
        return Style::PLAIN;
    }
    let columns = terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    let style = columns.map_or(Style::PLAIN, |columns| Style::PLAIN.within(columns));
    if supports_colours() { style.coloured() } else { style }
}

/// Prints text as [`print_data`] does, or to standard error if standard output is reserved.
pub(crate) fn print_text(text: &str) -> Result<(), Failure> {
    if let Some(texts) = &mut *held() {
        texts.push(text.to_owned());
        return Ok(());
    }
    if IS_RESERVED.load(Relaxed) {
        print_error(text);
        return Ok(());
    }
    print_data(text)
}

/// Prints `text`, which ends with a line break, and then the path of the full `report`.
pub(crate) fn print_with_report(text: &str, report: &Path) -> Result<(), Failure> {
    print_text(&format!("{text}Report  {}", report.display()))
}

/// Prints text or JSON to standard output, with escapes for what a terminal or a CI runner would execute.
pub(crate) fn print_data(text: &str) -> Result<(), Failure> {
    print_verbatim(&printable::for_log(text, supports_colours()))
}

/// Prints YAML or a script, whose meaning escapes would change. A closed pipe, as with `| head`, is not an error.
pub(crate) fn print_verbatim(text: &str) -> Result<(), Failure> {
    status_line::clear();
    match writeln!(io::stdout().lock(), "{text}") {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.context("failed to write to standard output").map_err(Failure::harness),
    }
}

/// Prints a line to standard error, escaped as by [`print_text`].
pub(crate) fn print_error(text: &str) {
    status_line::print_above(&printable::for_log(text, false));
}
