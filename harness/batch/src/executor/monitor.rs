//! `schism crash-points` tests the disk states that a crash could leave. Its search asks a `Monitor` whether to stop,
//! and reports its progress there. The [`Executor`], which runs batches, stops it on an interrupt or at the time limit.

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
        status_line::print_above(&printable::for_log(text, /* keeps_colours */ false));
    }
}
