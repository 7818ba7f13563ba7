//! Reads the end of a node's log to explain why its process exited, for crash reports and start errors.

use std::fs::File;

use logs::ExitSummary;

use super::Node;
use crate::instance::LOG_FILE;

/// How much of the log's end is searched. It is large because a dump of all threads can follow a panic message.
const SEARCHED_BYTES: u64 = 1 << 20;

impl Node {
    /// Summarizes the output of the latest process, which begins at the byte `log_start`: restarts share one log.
    pub(crate) fn summarize_log(&self) -> ExitSummary {
        let log = self.directory.join(LOG_FILE);
        self.summarize_log_since(self.log_start).unwrap_or_else(|| ExitSummary {
            cause: None,
            excerpt: match self.log_start {
                0 => format!("{} is empty", log.display()),
                _ => "nothing since its restart".to_owned(),
            },
        })
    }

    /// Summarizes the log after the byte `offset`. Returns `None` if nothing was logged there.
    pub(super) fn summarize_log_since(&self, offset: u64) -> Option<ExitSummary> {
        ExitSummary::of(&self.log_since(offset))
    }

    /// Returns the log after the byte `offset`, but at most its last `SEARCHED_BYTES`.
    pub(crate) fn log_since(&self, offset: u64) -> String {
        let log = File::open(self.directory.join(LOG_FILE));
        log.and_then(|file| logs::tail_of(file, offset, SEARCHED_BYTES)).unwrap_or_default()
    }

    pub(crate) fn log_length(&self) -> u64 {
        self.directory.join(LOG_FILE).metadata().map_or(0, |file| file.len())
    }

    /// Returns a one-line excerpt of the last process's output: any panic or failed assertion, and the last lines.
    pub(crate) fn log_excerpt(&self) -> String {
        self.summarize_log().excerpt
    }
}
