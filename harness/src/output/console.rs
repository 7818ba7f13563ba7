//! Writes to standard output and standard error. Text for humans moves to standard error when standard output carries
//! JSON. With `--snapshot`, text is buffered, and is printed only if the result differs from the saved one.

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

static IS_STDOUT_FOR_JSON: AtomicBool = AtomicBool::new(false);

/// Sends all further text to standard error, except that of [`print_stdout`].
pub(crate) fn reserve_stdout_for_json() {
    IS_STDOUT_FOR_JSON.store(true, Relaxed);
}

/// The output of [`print_text`] while it is buffered. `None` if text is printed at once.
static BUFFERED_TEXT: Mutex<Option<Vec<String>>> = Mutex::new(None);

fn buffered_text() -> MutexGuard<'static, Option<Vec<String>>> {
    BUFFERED_TEXT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn buffer_stdout() {
    *buffered_text() = Some(Vec::new());
}

pub(crate) fn end_buffering(should_print: bool) -> Result<(), Failure> {
    let texts = buffered_text().take().filter(|_| should_print);
    texts.iter().flatten().try_for_each(|text| print_text(text))
}

/// Turns off all colours, also those of `--help`, if `TERM=dumb`. The crate `anstream` would keep them if `CI` is set.
pub(crate) fn respect_dumb_terminal() {
    if std::env::var_os("TERM").is_some_and(|term| term == "dumb") {
        ColorChoice::Never.write_global();
    }
}

fn supports_colours() -> bool {
    io::stdout().is_terminal() && AutoStream::choice(&io::stdout()) != ColorChoice::Never
}

/// Returns the style for standard output: the terminal's width and colours, or plain text if it is not a terminal.
pub(crate) fn style() -> Style {
    if !io::stdout().is_terminal() || IS_STDOUT_FOR_JSON.load(Relaxed) {
        return Style::PLAIN;
    }
    let columns = terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    let style = columns.map_or(Style::PLAIN, |columns| Style::PLAIN.within(columns));
    if supports_colours() { style.coloured() } else { style }
}

/// Prints text for humans: into the buffer if there is one, else to standard error in JSON mode, else to stdout.
pub(crate) fn print_text(text: &str) -> Result<(), Failure> {
    if let Some(texts) = &mut *buffered_text() {
        texts.push(text.to_owned());
        return Ok(());
    }
    if IS_STDOUT_FOR_JSON.load(Relaxed) {
        print_error(text);
        return Ok(());
    }
    print_stdout(text)
}

/// Prints `text`, which ends with a line break, and then the path of the full `report`.
pub(crate) fn print_with_report_path(text: &str, report: &Path) -> Result<(), Failure> {
    print_text(&format!("{text}Report  {}", report.display()))
}

/// Prints to standard output. Escapes terminal control sequences, and lines such as `::error::` that CI would execute.
pub(crate) fn print_stdout(text: &str) -> Result<(), Failure> {
    print_verbatim(&printable::for_log(text, supports_colours()))
}

/// Prints without escaping, which would corrupt YAML or a script. A closed pipe, as with `| head`, is not an error.
pub(crate) fn print_verbatim(text: &str) -> Result<(), Failure> {
    status_line::clear();
    match writeln!(io::stdout().lock(), "{text}") {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.context("failed to write to standard output").map_err(Failure::harness),
    }
}

/// Prints a line to standard error, escaped as by [`print_stdout`].
pub(crate) fn print_error(text: &str) {
    status_line::print_above(&printable::for_log(text, /* keeps_colours */ false));
}
