//! Lets an executor stop a search of crash states, and show its progress.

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

    fn note(&self, text: &str) {
        status_line::print_above(&printable::for_log(text, false));
    }
}
