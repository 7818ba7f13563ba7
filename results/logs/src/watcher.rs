//! Waits for a pattern in a growing log.

use std::io;
use std::path::PathBuf;

use regex_lite::Regex;

use crate::LogReader;
use crate::matcher::Matcher;

/// Searches the lines that are added to a log.
pub struct Watcher {
    path: PathBuf,
    start: u64,
    /// `None` until the log exists.
    reader: Option<LogReader>,
    matcher: Matcher,
}

impl Watcher {
    /// Begins at the current end of the log.
    pub fn new(path: PathBuf, pattern: Regex) -> Watcher {
        let start = path.metadata().map_or(0, |it| it.len());
        Watcher { path, start, reader: None, matcher: Matcher::new(pattern) }
    }

    /// Reads up to the current end, and returns whether a new line matches.
    pub fn poll(&mut self) -> io::Result<bool> {
        if self.reader.is_none()
            && let Some(reader) = LogReader::open(&self.path)?
        {
            self.reader.insert(reader.following()).seek(self.start)?;
        }
        let Some(reader) = &mut self.reader else { return Ok(false) };
        let length = self.path.metadata()?.len();
        if length < reader.offset() {
            // The server has truncated its log.
            reader.seek(0)?;
        }
        while reader.offset() < length
            && let Some(line) = reader.next()
        {
            if self.matcher.find(&line?).is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn only_a_new_and_complete_log_line_fires() {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        writeln!(log, "elected").unwrap();
        let mut watcher = Watcher::new(log.path().into(), Regex::new("^elected$").unwrap());
        for (output, fires) in [("elected", false), (" n2\n\x1b[1mele", false), ("cted\r\n", true)]
        {
            write!(log, "{output}").unwrap();
            assert_eq!(watcher.poll().unwrap(), fires, "{output}");
        }
    }
}
