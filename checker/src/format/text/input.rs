//! Converts a file to plain text: decompressed, in UTF-8, with line feeds as line ends.
//!
//! ```text
//! bytes -gzip, zstd-> bytes -UTF-16-> UTF-8 -carriage returns alone-> text
//! ```
//!
//! The first bytes show which steps are needed. Each step is a reader around the previous one, so
//! memory does not grow with the file, and a plain file needs no step. A truncated compressed file
//! yields the text up to where its bytes end.

use std::cell::Cell;
use std::io::{self, Cursor, ErrorKind, Read};
use std::rc::Rc;

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::read::MultiGzDecoder;

/// How many of the first bytes are examined.
const HEAD: usize = 1 << 16;

/// A file as plain text.
#[doc(hidden)]
pub struct Input<'r> {
    /// The first bytes, which were already read from `rest`.
    pub(crate) head: Vec<u8>,
    rest: Box<dyn Read + 'r>,
    is_cut: Rc<Cell<bool>>,
}

impl<'r> Input<'r> {
    /// Reads the first bytes of a file and adds the readers it needs.
    pub fn open(reader: impl Read + 'r) -> io::Result<Input<'r>> {
        let mut input =
            Input { head: Vec::new(), rest: Box::new(reader), is_cut: Rc::new(Cell::new(false)) };
        input.look()?;
        input.unpack()?;
        input.decode()?;
        if input.head.contains(&b'\r') && !input.head.contains(&b'\n') {
            input.through(|whole| Ok(Box::new(LineFeeds(whole))))?;
        }
        Ok(input)
    }

    /// Returns a reader for the whole text.
    pub fn into_reader(self) -> impl Read + 'r {
        Cursor::new(self.head).chain(self.rest)
    }

    /// Returns a flag that is set while the text is read, if the compressed file turns out to be
    /// truncated.
    pub fn cut(&self) -> Rc<Cell<bool>> {
        Rc::clone(&self.is_cut)
    }

    fn unpack(&mut self) -> io::Result<()> {
        let is_cut = self.cut();
        match self.head[..] {
            [0x1f, 0x8b, ..] => self.through(|whole| {
                let reader = MultiGzDecoder::new(whole);
                Ok(Box::new(UpToCut { reader, is_cut }))
            }),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => self.through(|whole| {
                let reader = zstd::stream::read::Decoder::new(whole)?;
                Ok(Box::new(UpToCut { reader, is_cut }))
            }),
            _ => Ok(()),
        }
    }

    fn decode(&mut self) -> io::Result<()> {
        if let Some(encoding) = utf_16(&self.head) {
            self.through(|whole| {
                let decoder = DecodeReaderBytesBuilder::new().encoding(Some(encoding)).build(whole);
                Ok(Box::new(decoder))
            })?;
        }
        if self.head.starts_with(b"\xef\xbb\xbf") {
            // The byte order mark that some editors write; it has no meaning in UTF-8.
            self.head.drain(..3);
        }
        Ok(())
    }

    /// Wraps the whole input in another reader, and examines the first bytes of its output.
    fn through(
        &mut self,
        reader: impl FnOnce(Box<dyn Read + 'r>) -> io::Result<Box<dyn Read + 'r>>,
    ) -> io::Result<()> {
        let rest = std::mem::replace(&mut self.rest, Box::new(io::empty()));
        let whole = Cursor::new(std::mem::take(&mut self.head)).chain(rest);
        self.rest = reader(Box::new(whole))?;
        self.look()
    }

    fn look(&mut self) -> io::Result<()> {
        self.rest.by_ref().take(HEAD as u64).read_to_end(&mut self.head).map(|_| ())
    }
}

/// Detects UTF-16 by its byte order mark, or by the zero bytes beside its first characters.
fn utf_16(head: &[u8]) -> Option<&'static Encoding> {
    match head {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, 1..=0x7f, 0, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// A decompressing reader that treats truncated input as the end of the file.
struct UpToCut<R> {
    reader: R,
    is_cut: Rc<Cell<bool>>,
}

impl<R: Read> Read for UpToCut<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self.reader.read(into) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
                self.is_cut.set(true);
                Ok(0)
            }
            read => read,
        }
    }
}

/// Converts carriage returns that end lines alone, as old programs write them.
struct LineFeeds<R>(R);

impl<R: Read> Read for LineFeeds<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(into)?;
        for byte in into[..read].iter_mut().filter(|byte| **byte == b'\r') {
            *byte = b'\n';
        }
        Ok(read)
    }
}
