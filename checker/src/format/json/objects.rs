//! Finds the objects of a JSON file one after another, separated by nothing, by line ends, or by
//! the commas and brackets of an array.

use std::io::Read;

use crate::format::history_importer::HistoryImporter;
use crate::format::text::parts::Parts;
use crate::history::HistoryError;

/// The objects of a file.
pub(super) struct Objects<R> {
    pub(super) parts: Parts<R>,
    /// Whether the parser is inside an array of all objects.
    is_inside: bool,
    /// Where the last object began.
    begin: usize,
    /// A field that each object has exactly once, to detect a missing brace or quote.
    mark: &'static [u8],
}

impl<R: Read> Objects<R> {
    pub(super) fn new(reader: R, mark: &'static [u8]) -> Objects<R> {
        Objects { parts: Parts::new(reader), is_inside: false, begin: 0, mark }
    }

    /// Skips whatever separates objects.
    pub(super) fn step_to_next(&mut self) {
        let Parts { text, at, .. } = &mut self.parts;
        while let Some(byte) = text.get(*at) {
            match byte {
                b' ' | b'\t' | b'\r' | b'\n' | b',' | 0 => {}
                b'[' if !self.is_inside => self.is_inside = true,
                b']' if self.is_inside => self.is_inside = false,
                _ => return,
            }
            *at += 1;
        }
    }

    /// Consumes the next object and returns its line. If the file ends within an object, `importer`
    /// adds a warning.
    pub(super) fn next(
        &mut self,
        importer: &mut HistoryImporter,
    ) -> Result<Option<usize>, HistoryError> {
        let length = loop {
            self.step_to_next();
            let rest = &self.parts.text[self.parts.at..];
            let length = length(rest);
            match rest.first().copied() {
                Some(b'{') if length.is_some() => break length.unwrap_or_default(),
                None | Some(b'{') if !self.parts.is_last => self.parts.fill()?,
                None if !self.is_inside => return Ok(None),
                None | Some(b'{') => {
                    let line = self.parts.cut(self.parts.at, self.mark)?;
                    return importer.end_early(line).map(|()| None);
                }
                Some(_) => return Err(self.stray()),
            }
        };
        let parts = &mut self.parts;
        parts.place.go_on(&parts.text, parts.at);
        self.begin = parts.at;
        parts.at += length;
        Ok(Some(parts.place.line))
    }

    /// Returns the last object.
    pub(super) fn text(&self) -> &[u8] {
        &self.parts.text[self.begin..self.parts.at]
    }

    /// Returns the error for a mistake at this offset of the last object.
    pub(super) fn mistake(&self, at: usize, message: String) -> HistoryError {
        self.parts.mistake(self.begin + at, message)
    }

    fn stray(&self) -> HistoryError {
        let rest = &self.parts.text[self.parts.at..];
        let line = rest.split(|byte| matches!(byte, b'\n' | b'{')).next().unwrap_or_default();
        let found: String = String::from_utf8_lossy(line).trim().chars().take(40).collect();
        self.parts.mistake(self.parts.at, format!("{found:?}, where an event was expected: {{…}}"))
    }
}

/// Returns the length of the object that `text` begins with; `None` if it continues beyond the
/// text.
#[doc(hidden)]
pub fn length(text: &[u8]) -> Option<usize> {
    let (mut at, mut open) = (0, 0_usize);
    loop {
        at += memchr::memchr3(b'{', b'}', b'"', &text[at..])? + 1;
        match text[at - 1] {
            b'{' => open += 1,
            b'"' => at += string_length(&text[at..])?,
            _ if open <= 1 => return Some(at),
            _ => open -= 1,
        }
    }
}

/// Returns the length of a string up to and including its closing quote.
pub(super) fn string_length(text: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        at += memchr::memchr2(b'"', b'\\', &text[at..])? + 1;
        if text[at - 1] == b'"' {
            return Some(at);
        }
        // The next byte is escaped, and may be a quote.
        at += 1;
        text.get(at..)?;
    }
}
