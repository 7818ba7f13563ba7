//! Summarizes why a process ended, from the end of its log.

use std::fs::File;

use logs::Ending;

use super::Node;
use crate::cluster::instance::LOG;

/// A dump of all threads can stand between a panic and the end of the log.
const SEARCHED_BYTES: u64 = 1 << 20;

impl Node {
    /// Summarizes the output of the node's last process.
    pub(in crate::cluster) fn ending(&self) -> Ending {
        let log = self.directory.join(LOG);
        let tail =
            File::open(&log).and_then(|it| logs::tail_of(it, self.log_start, SEARCHED_BYTES));
        Ending::of(&tail.unwrap_or_default()).unwrap_or_else(|| Ending {
            cause: None,
            excerpt: match self.log_start {
                0 => format!("{} is empty", log.display()),
                _ => "nothing since its restart".to_owned(),
            },
        })
    }

    /// Returns the last lines of the log as one, after the panic or failed assertion of the last process.
    pub(in crate::cluster) fn end_of_log(&self) -> String {
        self.ending().excerpt
    }
}
