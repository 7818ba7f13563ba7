//! Lets `schism crash-points`, which tests the disk states that a crash could leave, stop when the [`Executor`] (the
//! runner of batches) is interrupted or out of time, and show its progress in the status line.

use crash::Monitor;
use results::printable;
use run::progress::status_line;

use super::{Executor, LOG_INTERVAL};

impl Monitor for Executor {
    fn is_stopped(&self) -> bool {
        self.stopped().is_some()
    }

    fn show_status(&self, status: &dyn Fn() -> String) {
        status_line::update(LOG_INTERVAL, status);
    }

    fn print_note(&self, text: &str) {
        status_line::print_above(&printable::for_log(text, false));
    }
}
