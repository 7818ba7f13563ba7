//! Summarizes why a process ended, from the end of its log.

use std::fs::File;

use logs::Ending;

use super::Node;
use crate::instance::LOG;

/// A dump of all threads can stand between a panic and the end of the log.
const SEARCHED_BYTES: u64 = 1 << 20;

impl Node {
    /// Summarizes the output of the node's last process.
    pub(crate) fn ending(&self) -> Ending {
        let log = self.directory.join(LOG);
        self.ending_since(self.log_start).unwrap_or_else(|| Ending {
            cause: None,
            excerpt: match self.log_start {
                0 => format!("{} is empty", log.display()),
                _ => "nothing since its restart".to_owned(),
            },
        })
    }

    /// Summarizes what the node has logged since its log had this `length`, if anything.
    pub(super) fn ending_since(&self, length: u64) -> Option<Ending> {
        Ending::of(&self.log_since(length))
    }

    /// Returns the end of what the node has logged since its log had this `length`.
    pub(crate) fn log_since(&self, length: u64) -> String {
        let log = File::open(self.directory.join(LOG));
        log.and_then(|it| logs::tail_of(it, length, SEARCHED_BYTES)).unwrap_or_default()
    }

    pub(crate) fn log_length(&self) -> u64 {
        self.directory.join(LOG).metadata().map_or(0, |it| it.len())
    }

    /// Returns the last lines of the log as one, after the panic or failed assertion of the last process.
    pub(crate) fn end_of_log(&self) -> String {
        self.ending().excerpt
    }
}
