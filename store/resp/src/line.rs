//! Lines, the headers of all RESP values, parsed without examining a byte twice.

use bytes::{Buf, Bytes, BytesMut};

use super::ProtocolError;

/// The longest header with a number: a type byte, a sign and nineteen digits, with some reserve.
const NUMBER_BYTES_MAX: usize = 32;

/// Remembers how much of an incomplete line has been searched for its end.
#[derive(Debug, Default)]
pub(super) struct LineScanner {
    searched: usize,
}

impl LineScanner {
    /// Removes the next line from `buffer` and returns it without its LF; `None` if it is
    /// incomplete. Returns the error `too_long` if the line has more than `bytes_max` bytes,
    /// complete or not.
    pub(super) fn take(
        &mut self,
        buffer: &mut BytesMut,
        bytes_max: usize,
        too_long: &str,
    ) -> Result<Option<Bytes>, ProtocolError> {
        let Some(length) = self.find(buffer, bytes_max, too_long)? else { return Ok(None) };
        let line = buffer.split_to(length).freeze();
        buffer.advance(1);
        Ok(Some(line))
    }

    /// Parses a header such as `*3\r\n` or `$-1\r\n` at the beginning of `bytes`. Returns the
    /// number after its type byte, and the length of the header.
    pub(super) fn number(
        &mut self,
        bytes: &[u8],
        too_long: &str,
        invalid: &str,
    ) -> Result<Option<(i64, usize)>, ProtocolError> {
        if self.searched == 0
            && let Some(header) = short_header(bytes)
        {
            return Ok(Some(header));
        }
        let Some(length) = self.find(bytes, NUMBER_BYTES_MAX, too_long)? else { return Ok(None) };
        let line = bytes[..length].strip_suffix(b"\r");
        let number = line.and_then(|line| parse_integer(&line[1..]));
        let header = number.map(|number| (number, length + 1));
        header.map(Some).ok_or_else(|| ProtocolError::malformed(invalid))
    }

    /// The length of the next line, without its LF.
    fn find(
        &mut self,
        buffer: &[u8],
        bytes_max: usize,
        too_long: &str,
    ) -> Result<Option<usize>, ProtocolError> {
        let found = buffer[self.searched..].iter().position(|&byte| byte == b'\n');
        let length = found.map_or(buffer.len(), |at| self.searched + at);
        if length > bytes_max {
            return Err(ProtocolError::malformed(too_long));
        }
        self.searched = if found.is_some() { 0 } else { length };
        Ok(found.map(|_| length))
    }
}

/// Fast path for a complete header of a few digits, because every argument of every request has
/// one.
fn short_header(bytes: &[u8]) -> Option<(i64, usize)> {
    let (_, rest) = bytes.split_first()?;
    let digits = rest.iter().take(9).take_while(|byte| byte.is_ascii_digit());
    let (count, number) = digits
        .fold((0, 0), |(count, number), byte| (count + 1, number * 10 + i64::from(byte - b'0')));
    (count > 0 && rest[count..].starts_with(b"\r\n")).then_some((number, count + 3))
}

/// Parses a decimal number with an optional minus; no other sign and no spaces are allowed.
pub(super) fn parse_integer(digits: &[u8]) -> Option<i64> {
    let (sign, digits) = match digits.strip_prefix(b"-") {
        Some(digits) => (-1, digits),
        None => (1, digits),
    };
    if digits.is_empty() {
        return None;
    }
    // Accumulates with the sign, because the absolute value of `i64::MIN` does not fit.
    digits.iter().try_fold(0_i64, |number, byte| {
        let digit = byte.is_ascii_digit().then(|| i64::from(byte - b'0') * sign)?;
        number.checked_mul(10)?.checked_add(digit)
    })
}

/// Removes the CRLF after a bulk string from `buffer`. *Requires* at least two bytes.
pub(super) fn take_crlf(buffer: &mut BytesMut) -> Result<(), ProtocolError> {
    if !buffer.starts_with(b"\r\n") {
        return Err(ProtocolError::malformed("expected CRLF after bulk string"));
    }
    buffer.advance(2);
    Ok(())
}
