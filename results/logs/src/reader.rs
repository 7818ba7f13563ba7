//! Splits a log into lines, and an over-long line into pieces.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use crate::colours;

/// A longer line is returned in pieces.
pub const LINE_BYTES_MAX: usize = 1 << 20;
/// How far a piece is shortened to end between words, and how far the start of a line is looked for.
const LOOK_BACK_BYTES: usize = 4096;

/// A line of a log, or a piece of an over-long one.
#[derive(Debug)]
pub struct Line {
    /// The text without colours and line end. Invalid UTF-8 is replaced.
    pub text: String,
    /// The text with its colours, if it has any.
    pub(crate) coloured: Option<String>,
    /// The number of the line, counted from where reading began.
    pub number: u64,
    /// The offset of its first byte in the log.
    pub offset: u64,
    /// Whether it is the first piece of its line.
    pub is_start: bool,
    /// Whether it is the last piece of its line.
    pub is_end: bool,
}

/// An iterator over the lines of a log.
pub struct LogReader<R = File> {
    source: BufReader<R>,
    /// The bytes from `offset` on that were read, but not returned.
    pending: Vec<u8>,
    offset: u64,
    number: u64,
    is_at_start: bool,
    is_following: bool,
}

impl LogReader {
    /// Opens a log. Returns `None` if there is none, as for a node that never ran.
    pub fn open(path: &Path) -> io::Result<Option<LogReader>> {
        match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            file => Ok(Some(LogReader::new(file?))),
        }
    }

    /// Goes on at `offset`, as if a line began there.
    pub(crate) fn seek(&mut self, offset: u64) -> io::Result<()> {
        self.offset = self.source.seek(SeekFrom::Start(offset))?;
        self.pending.clear();
        self.is_at_start = true;
        Ok(())
    }

    /// Skips to the start of the line that has the byte at `offset`, or in a long line to a nearby word.
    pub fn skip_to_line_at(&mut self, offset: u64) -> io::Result<()> {
        let from = offset.saturating_sub(LOOK_BACK_BYTES as u64).max(self.offset);
        let is_within_line = from > self.offset;
        let mut before = Vec::new();
        self.seek(from)?;
        (&mut self.source).take(offset.saturating_sub(from)).read_to_end(&mut before)?;
        let space = || before.iter().rposition(|it| *it == b' ').filter(|_| is_within_line);
        let boundary = before.iter().rposition(|it| *it == b'\n').or_else(space);
        self.seek(from + boundary.map_or(0, |at| at as u64 + 1))
    }
}

impl<R: Read> LogReader<R> {
    /// Reads a log from a file or a pipe.
    pub fn new(source: R) -> LogReader<R> {
        LogReader {
            source: BufReader::with_capacity(32 << 10, source),
            pending: Vec::new(),
            offset: 0,
            number: 0,
            is_at_start: true,
            is_following: false,
        }
    }

    /// Holds back an unfinished last line, so that reading can go on when the log has grown.
    pub(crate) fn following(self) -> LogReader<R> {
        LogReader { is_following: true, ..self }
    }

    /// Returns the offset of the next line.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    fn read_line(&mut self) -> io::Result<Option<Line>> {
        let room = LINE_BYTES_MAX + 1 - self.pending.len();
        (&mut self.source).take(room as u64).read_until(b'\n', &mut self.pending)?;
        let length = match self.pending.last() {
            None => return Ok(None),
            Some(b'\n') => self.pending.len(),
            _ if self.pending.len() > LINE_BYTES_MAX => piece_length(&self.pending),
            _ if self.is_following => return Ok(None),
            _ => self.pending.len(),
        };
        let is_end = length == self.pending.len();
        let is_start = std::mem::replace(&mut self.is_at_start, is_end);
        self.number += u64::from(is_start);
        let raw = String::from_utf8_lossy(&self.pending[..length]);
        let raw = raw.trim_start_matches('\u{feff}');
        let raw = if is_end { raw.trim_end_matches(['\r', '\n']) } else { raw };
        let text = colours::strip(raw);
        let coloured = (text.len() < raw.len()).then(|| raw.to_owned());
        let line =
            Line { text, coloured, number: self.number, offset: self.offset, is_start, is_end };
        self.pending.drain(..length);
        self.offset += length as u64;
        Ok(Some(line))
    }
}

impl<R: Read> Iterator for LogReader<R> {
    type Item = io::Result<Line>;

    fn next(&mut self) -> Option<io::Result<Line>> {
        self.read_line().transpose()
    }
}

/// Returns where to cut without splitting a character, a colour or, if possible, a word.
fn piece_length(bytes: &[u8]) -> usize {
    let from = bytes.len() - LOOK_BACK_BYTES;
    let boundary = bytes[from..].iter().rposition(|it| b" ,\t\x1b".contains(it));
    let character = || bytes[from..].iter().rposition(|it| it & 0xc0 != 0x80);
    from + boundary.or_else(character).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(reader: impl Iterator<Item = io::Result<Line>>) -> Vec<String> {
        reader.map(|it| it.unwrap().text).collect()
    }

    #[test]
    fn log_lines_have_no_colours_or_line_ends() {
        let log = b"\xef\xbb\xbf\x1b[38:5:1m\x1b[Ka\x1b(B\x1b[m\r\n\n\x1b]8;;x\x1b\\b\x1b]8;;\x07\xff\x1b[2J";
        assert_eq!(texts(LogReader::new(&log[..])), ["a", "", "b\u{fffd}\x1b[2J"]);
    }

    #[test]
    fn the_pieces_of_a_long_log_line_add_up_to_it() {
        for unit in ["€", "\x1b[31m€"] {
            let pieces = texts(LogReader::new(unit.repeat(500_000).as_bytes()));
            assert!(pieces.iter().all(|it| it.len() <= LINE_BYTES_MAX));
            assert!(pieces.concat() == "€".repeat(500_000));
        }
    }
}
