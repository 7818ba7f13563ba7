//! Converts a file to plain text: decompressed, in UTF-8, with line feeds as line ends.
//!
//! ```text
//! bytes -gzip, zstd-> bytes -UTF-16-> UTF-8 -carriage returns alone-> text
//! ```
//!
//! Each step is a reader around the previous one, so memory does not grow with the file, and no step
//! copies a plain file. A truncated compressed file yields the text up to where its bytes end.

use std::cell::Cell;
use std::io::{self, Cursor, ErrorKind, Read};
use std::rc::Rc;

use decoding::Compression;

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
        if matches!(decoding::compression(&input.head), Compression::Gzip | Compression::Zstd) {
            let is_cut = input.cut();
            input.through(|whole| {
                Ok(Box::new(UpToCut { reader: decoding::decompress(whole)?, is_cut }))
            })?;
        }
        input.through(|whole| Ok(Box::new(decoding::decode(whole))))?;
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
