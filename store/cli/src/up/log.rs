//! Copies a node's output to its log file, and its errors to the terminal too.
//!
//! The node does not write the file itself, because a full disk would then swallow the error that reports it.

use std::fs::File;
use std::io::{Read, Write};
use std::thread::JoinHandle;

use crate::host::host;

pub(super) struct LogForwarder(Option<JoinHandle<String>>);

impl LogForwarder {
    pub(super) fn start(
        node: String,
        output: impl Read + Send + 'static,
        mut file: File,
    ) -> LogForwarder {
        LogForwarder(Some(std::thread::spawn(move || {
            let mut last_line = String::new();
            for line in host().log_lines(Box::new(output)) {
                last_line = line;
                let _ = file.write_all(format!("{last_line}\n").as_bytes());
                if let Some(error) = error_message(&last_line) {
                    host().print_error(&format!("{node}: {error}"));
                }
            }
            last_line
        })))
    }

    /// Waits for the end of the output, and returns its last line. *Requires* that the node has exited.
    pub(super) fn finish(&mut self) -> String {
        self.0.take().and_then(|thread| thread.join().ok()).unwrap_or_default()
    }
}

/// Returns the message of a line `TIME ERROR MODULE: MESSAGE`.
fn error_message(line: &str) -> Option<&str> {
    let (_time, rest) = line.split_once(' ')?;
    Some(rest.strip_prefix("ERROR ")?.split_once(": ")?.1)
}
