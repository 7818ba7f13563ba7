//! Implements `crash::Monitor`, so that a search of crash states obeys the executor's time limit and status line.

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
