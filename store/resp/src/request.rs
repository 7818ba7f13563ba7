//! Decodes requests on the server's side: arrays of bulk strings, and inline commands.
//!
//! The decoder leaves a request in the buffer until it is complete, and remembers how far it has
//! read and where the arguments are. So a request that arrives in a thousand pieces is parsed once.
//! Then the request is split off the buffer as a whole, and its arguments are slices of it.
//! Splitting off each argument and header separately would cost as much as everything else.
//!
//! For a length in a header, the decoder reserves at most [`RESERVE_BYTES_MAX`] before the data
//! arrives.

use std::ops::Range;

use bytes::{Buf, Bytes, BytesMut};
use smallvec::SmallVec;
use tokio_util::codec::Decoder;

use super::line::LineScanner;
use super::{Limits, ProtocolError, inline};

/// Longest inline command, as in Redis.
const INLINE_BYTES_MAX: usize = 64 * 1024;
/// The most bytes to reserve before the data has arrived.
const RESERVE_BYTES_MAX: usize = 64 * 1024;
/// Space for more arguments is freed after their request.
const KEPT_ARGUMENTS: usize = 128;
/// The end of each argument.
const CRLF: &[u8] = b"\r\n";

/// The arguments of a request, of which the first is its name: at least one, and usually at most
/// three.
pub type Arguments = SmallVec<Bytes, 3>;

/// Decodes requests into their arguments; never returns an empty request.
///
/// *Requires* that between two calls data is only appended to the buffer.
#[derive(Debug, Default)]
pub struct RequestDecoder {
    limits: Limits,
    scanner: LineScanner,
    /// The number of bytes read of the request at the beginning of the buffer.
    read: usize,
    /// The number of missing arguments; `None` between requests.
    missing: Option<usize>,
    /// The length of a bulk string whose header has been read.
    bulk: Option<usize>,
    /// The positions in the buffer of the arguments read so far.
    arguments: SmallVec<Range<usize>, 3>,
    argument_bytes: usize,
}

impl RequestDecoder {
    /// A decoder for a new connection.
    pub fn new(limits: Limits) -> RequestDecoder {
        RequestDecoder { limits, ..RequestDecoder::default() }
    }

    /// The memory that the decoder uses beside the buffer.
    pub fn heap_bytes(&self) -> usize {
        self.arguments.capacity() * size_of::<Range<usize>>()
    }

    /// Reads `*3\r\n`, the number of arguments. A request without arguments is skipped, as in
    /// Redis.
    fn begin(&mut self, buffer: &mut BytesMut) -> Result<bool, ProtocolError> {
        const INVALID: &str = "invalid multibulk length";
        let header = self.scanner.number(buffer, "too big mbulk count string", INVALID)?;
        let Some((count, header_bytes)) = header else { return Ok(false) };
        let count = usize::try_from(count).unwrap_or(0);
        if count > self.limits.elements {
            return Err(ProtocolError::malformed(INVALID));
        }
        if count == 0 {
            buffer.advance(header_bytes);
        } else {
            (self.missing, self.read) = (Some(count), header_bytes);
        }
        Ok(true)
    }

    fn take_inline(&mut self, buffer: &mut BytesMut) -> Result<Option<Arguments>, ProtocolError> {
        let line = self.scanner.take(buffer, INLINE_BYTES_MAX, "too big inline request")?;
        let Some(line) = line else { return Ok(None) };
        let words = inline::split(&line).map(Arguments::from_vec);
        words.map(Some).ok_or_else(|| ProtocolError::malformed("unbalanced quotes in request"))
    }

    /// Reads the next argument; returns false if it is incomplete.
    fn read_argument(&mut self, buffer: &mut BytesMut) -> Result<bool, ProtocolError> {
        let length = match self.bulk {
            Some(length) => length,
            None => match self.read_bulk_header(&buffer[self.read..])? {
                Some(length) => length,
                None => return Ok(false),
            },
        };
        let end = self.read + length;
        let Some(behind) = buffer.get(end..end + CRLF.len()) else {
            self.bulk = Some(length);
            let short = end + CRLF.len() - buffer.len();
            buffer.reserve(short.min(RESERVE_BYTES_MAX));
            return Ok(false);
        };
        if behind != CRLF {
            return Err(ProtocolError::malformed("expected CRLF after bulk string"));
        }
        self.bulk = None;
        self.arguments.push(self.read..end);
        self.read = end + CRLF.len();
        Ok(true)
    }

    fn read_bulk_header(&mut self, rest: &[u8]) -> Result<Option<usize>, ProtocolError> {
        const INVALID: &str = "invalid bulk length";
        match rest.first() {
            None => return Ok(None),
            Some(b'$') => {}
            Some(&other) => {
                let shown = char::from(other).escape_default();
                return Err(ProtocolError::malformed(format!("expected '$', got '{shown}'")));
            }
        }
        let header = self.scanner.number(rest, "too big bulk count string", INVALID)?;
        let Some((length, header_bytes)) = header else { return Ok(None) };
        let length = usize::try_from(length).ok().filter(|&it| it <= self.limits.bulk_bytes);
        let length = length.ok_or_else(|| ProtocolError::malformed(INVALID))?;
        self.argument_bytes += length;
        if self.argument_bytes > self.limits.total_bytes {
            return Err(ProtocolError::malformed("too big request"));
        }
        self.read += header_bytes;
        Ok(Some(length))
    }

    /// Splits the complete request off the buffer.
    fn finish(&mut self, buffer: &mut BytesMut) -> Arguments {
        let whole = buffer.split_to(self.read).freeze();
        (self.read, self.missing, self.argument_bytes) = (0, None, 0);
        let arguments = self.arguments.drain(..).map(|place| whole.slice(place)).collect();
        if self.arguments.capacity() > KEPT_ARGUMENTS {
            self.arguments = SmallVec::new();
        }
        arguments
    }
}

impl Decoder for RequestDecoder {
    type Item = Arguments;
    type Error = ProtocolError;

    fn decode(&mut self, buffer: &mut BytesMut) -> Result<Option<Arguments>, ProtocolError> {
        loop {
            let Some(missing) = self.missing else {
                let begins = match buffer.first().copied() {
                    None => false,
                    Some(b'*') => self.begin(buffer)?,
                    Some(_) => match self.take_inline(buffer)? {
                        Some(words) if words.is_empty() => true,
                        other => return Ok(other),
                    },
                };
                if begins {
                    continue;
                }
                return Ok(None);
            };
            if missing == 0 {
                return Ok(Some(self.finish(buffer)));
            }
            if !self.read_argument(buffer)? {
                return Ok(None);
            }
            self.missing = Some(missing - 1);
        }
    }
}
