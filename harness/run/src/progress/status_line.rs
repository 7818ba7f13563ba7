//! The progress display of this process: one status line on standard error.
//!
//! On a terminal, the line is redrawn below all other output. In a log, it is printed after a period of silence,
//! because CI systems kill silent jobs. There is no redraw thread, because a multi-threaded process cannot enter Linux
//! namespaces. Callers must therefore call [`update`] regularly.

use std::io::Write as _;
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use crate::lock;

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

struct Display {
    /// Exists while a status is shown.
    bar: Option<ProgressBar>,
    last_output: Instant,
}

fn display() -> MutexGuard<'static, Display> {
    static DISPLAY: LazyLock<Mutex<Display>> =
        LazyLock::new(|| Mutex::new(Display { bar: None, last_output: Instant::now() }));
    lock(&DISPLAY)
}

/// Shows the text that `status` returns. If stderr is not a terminal, it does so only after `log_interval` of silence.
/// `status` must not print, because it runs under the display's lock.
pub fn update(log_interval: Duration, status: impl FnOnce() -> String) {
    let Display { bar, last_output } = &mut *display();
    // Inside a QEMU guest (`--record`), the prefix tells the host to show this line as its own status line.
    if let Some(prefix) = vm::guest::status_prefix(log_interval) {
        return write_line(&(prefix + &status()));
    }
    let bar = bar.get_or_insert_with(|| {
        let style = ProgressStyle::with_template("{wide_msg}").expect("the template is valid");
        ProgressBar::no_length().with_style(style)
    });
    if !bar.is_hidden() && last_output.elapsed() >= log_interval.min(REDRAW_INTERVAL) {
        bar.set_message(status());
    } else if last_output.elapsed() >= log_interval {
        write_line(&status());
    } else {
        return;
    }
    *last_output = Instant::now();
}

/// Erases the status line until the next update, so that other output starts in an empty line.
pub fn clear() {
    if let Some(bar) = display().bar.take() {
        bar.finish_and_clear();
    }
}

/// Prints `text` above the status line. The caller must have escaped its control characters.
pub fn print_above(text: &str) {
    let mut display = display();
    display.last_output = Instant::now();
    match &display.bar {
        Some(bar) => bar.suspend(|| write_line(text)),
        None => write_line(text),
    }
}

fn write_line(text: &str) {
    // There is no other place to report an error.
    let _ = writeln!(std::io::stderr().lock(), "{text}");
}
