//! Reads a file one part at a time, for formats whose events are not lines, and tracks the position
//! for error messages.
//!
//! Events are consumed from the front of a part. If an event continues beyond the end of the part,
//! more is read and that event is parsed again. So memory is bounded by the size of a part and of
//! the longest event, and a file may consist of a single long line.

use std::io::Read;

use crate::format::text::limits::{EVENT_BYTES_MAX, too_long};
use crate::history::HistoryError;

/// How much is read at a time, in bytes.
pub(crate) const PART: usize = 1 << 20;

/// A file, read one part at a time.
pub(crate) struct Parts<R> {
    reader: R,
    pub(crate) text: Vec<u8>,
    /// How many bytes of the part were consumed.
    pub(crate) at: usize,
    /// Whether this is the last part of the file.
    pub(crate) is_last: bool,
    pub(crate) place: Place,
}

/// The position in the file, for error messages.
#[derive(Clone, Copy)]
pub(crate) struct Place {
    /// Bytes of the file before the part.
    before: usize,
    /// The offset in the part up to which lines were counted.
    counted: usize,
    pub(crate) line: usize,
    /// Offset in the file at which the line begins.
    line_begin: usize,
}

impl Place {
    /// Counts lines up to offset `at` in `part`.
    pub(crate) fn go_on(&mut self, part: &[u8], at: usize) {
        let passed = &part[self.counted..at];
        if let Some(last) = memchr::memrchr(b'\n', passed) {
            self.line += memchr::memchr_iter(b'\n', passed).count();
            self.line_begin = self.before + self.counted + last + 1;
        }
        self.counted = at;
    }
}

impl<R: Read> Parts<R> {
    pub(crate) fn new(reader: R) -> Parts<R> {
        let place = Place { before: 0, counted: 0, line: 1, line_begin: 0 };
        Parts { reader, text: Vec::new(), at: 0, is_last: false, place }
    }

    /// Drops the consumed bytes, and reads three times as many as are left, but at least [`PART`].
    pub(crate) fn fill(&mut self) -> Result<(), HistoryError> {
        self.place.go_on(&self.text, self.at);
        self.text.drain(..self.at);
        self.place.before += self.at;
        (self.at, self.place.counted) = (0, 0);
        let wanted = (3 * self.text.len()).max(PART).min(EVENT_BYTES_MAX - self.text.len());
        let read = if wanted == 0 {
            Err(too_long())
        } else {
            self.reader.by_ref().take(wanted as u64).read_to_end(&mut self.text)
        };
        let line = self.place.line;
        self.is_last = read.map_err(|source| HistoryError::Read { line, source })? < wanted;
        Ok(())
    }

    /// Returns the line of the event at `begin`, within which the file ends because its writer was
    /// stopped.
    ///
    /// *Errors* if more events follow, because then a bracket or a quote is missing. They are
    /// recognised by the field `name`, which each event has once.
    pub(crate) fn cut(&mut self, begin: usize, name: &[u8]) -> Result<usize, HistoryError> {
        if memchr::memmem::find_iter(&self.text[begin..], name).count() > 1 {
            let message = "unterminated event: a bracket or a quote is missing".to_owned();
            return Err(self.mistake(begin, message));
        }
        self.place.go_on(&self.text, begin.max(self.place.counted));
        Ok(self.place.line)
    }

    /// Returns the error for a mistake at this offset of the part.
    pub(crate) fn mistake(&self, at: usize, message: String) -> HistoryError {
        let mut place = self.place;
        let at = at.clamp(place.counted, self.text.len());
        place.go_on(&self.text, at);
        let column = place.before + at - place.line_begin + 1;
        HistoryError::Syntax { line: place.line, column, message }
    }
}
