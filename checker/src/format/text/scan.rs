//! A cursor for the fast paths, which parses only simple tokens.
//!
//! Simple tokens are integers that fit into 64 bits, and strings without escapes. `None` never
//! means that a text is invalid, only that the slow path must parse it.
//!
//! Strings and numbers are read eight bytes at a time. The byte that ends them is found by the
//! borrow or the carry that it causes, and eight digits are combined in three multiplications. A
//! line end does not count as a space here, because formats differ in whether an event may continue
//! on the next line.
//!
//! Source: Mycroft, 1987 ("determine if a word has a zero byte"); Langdale and Lemire, "Parsing
//! gigabytes of JSON per second", 2019, for parsing JSON with such masks.

/// Repeats `byte` eight times.
const fn eight_times(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

const HIGH: u64 = eight_times(0x80);

const POWERS: [i64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];

/// A position in a text.
#[derive(Clone, Copy)]
#[doc(hidden)]
pub struct Scan<'t> {
    rest: &'t [u8],
}

impl<'t> Scan<'t> {
    pub fn new(text: &'t [u8]) -> Scan<'t> {
        Scan { rest: text }
    }

    /// Returns the text that is not consumed yet.
    pub(crate) fn rest(&self) -> &'t [u8] {
        self.rest
    }

    /// Returns the text between this position and `later` in the same text.
    #[inline]
    pub(crate) fn until(&self, later: &Scan<'t>) -> &'t [u8] {
        &self.rest[..self.rest.len() - later.rest.len()]
    }

    /// Consumes `length` bytes.
    #[inline]
    pub(crate) fn cut(&mut self, length: usize) -> Option<&'t [u8]> {
        let (cut, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(cut)
    }

    /// Returns the next byte that is no space, without consuming it.
    #[inline]
    pub(crate) fn peek(&mut self) -> Option<u8> {
        let next = *self.rest.first()?;
        if next > b' ' { Some(next) } else { self.behind_spaces() }
    }

    #[cold]
    fn behind_spaces(&mut self) -> Option<u8> {
        let spaces = self.rest.iter().take_while(|byte| matches!(byte, b' ' | b'\t' | b'\r'));
        self.rest = &self.rest[spaces.count()..];
        self.rest.first().copied()
    }

    /// Consumes the next byte that is no space.
    #[inline]
    pub(crate) fn byte(&mut self) -> Option<u8> {
        let byte = self.peek()?;
        self.rest = &self.rest[1..];
        Some(byte)
    }

    /// Consumes `byte`, which must be the next byte that is no space.
    #[inline]
    pub(crate) fn expect(&mut self, byte: u8) -> Option<()> {
        (self.byte()? == byte).then_some(())
    }

    /// Consumes `word` if it follows immediately.
    ///
    /// This is faster than finding the end of a string and comparing it, because the processor
    /// predicts the match and continues while it still compares.
    #[inline]
    pub(crate) fn takes<const N: usize>(&mut self, word: &[u8; N]) -> bool {
        let found = self.rest.first_chunk() == Some(word);
        if found {
            self.rest = &self.rest[N..];
        }
        found
    }

    /// Consumes the end of the line, or of the text.
    #[inline]
    pub(crate) fn line_end(&mut self) -> Option<()> {
        if self.takes(b"\n") || self.peek().is_none() { Some(()) } else { self.expect(b'\n') }
    }

    /// Consumes a string without escapes, and returns its content.
    #[inline]
    pub fn string(&mut self) -> Option<&'t [u8]> {
        self.expect(b'"')?;
        let string = self.cut(plain_length(self.rest))?;
        self.takes(b"\"").then_some(string)
    }

    /// Consumes a non-negative integer that fits into `T`.
    #[inline]
    pub(crate) fn natural<T: TryFrom<i64>>(&mut self) -> Option<T> {
        self.integer()?.try_into().ok()
    }

    /// Consumes an integer of at most eighteen digits, which always fits. The caller must check
    /// that the next byte does not continue the number.
    #[inline]
    pub fn integer(&mut self) -> Option<i64> {
        if self.peek()? == b'-' {
            self.rest = &self.rest[1..];
            // `-0` is a float in JSON, not an integer.
            return self.digits().filter(|number| *number != 0).map(|number| -number);
        }
        self.digits()
    }

    #[inline]
    fn digits(&mut self) -> Option<i64> {
        let (mut number, mut length) = number_of(eight(self.rest))?;
        while length == 8 || length == 16 {
            let Some((more, digits)) = number_of(eight(&self.rest[length..])) else { break };
            number = number.wrapping_mul(POWERS[digits]).wrapping_add(more);
            length += digits;
        }
        let leading = length > 1 && self.rest[0] == b'0';
        if length > 18 || leading {
            return None;
        }
        self.rest = &self.rest[length..];
        Some(number)
    }
}

/// Returns how many bytes come before the first quote, backslash or control character.
#[inline]
#[doc(hidden)]
pub fn plain_length(bytes: &[u8]) -> usize {
    let mut length = 0;
    loop {
        let special = special(eight(&bytes[length..]));
        if special != 0 {
            return length + special.trailing_zeros() as usize / 8;
        }
        length += 8;
    }
}

/// Returns the next eight bytes. Beyond the end of the text there are zeros, which end both strings
/// and numbers.
#[inline]
fn eight(bytes: &[u8]) -> u64 {
    bytes.first_chunk().map_or_else(|| last_eight(bytes), |word| u64::from_le_bytes(*word))
}

/// Returns fewer than eight bytes, padded with zeros.
#[cold]
#[inline(never)]
fn last_eight(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte))
}

/// Returns the high bit of each byte that is a quote, a backslash or a control character. Only the
/// lowest such bit is exact; a borrow may set others.
#[inline]
fn special(word: u64) -> u64 {
    let below = |word: u64, bound: u8| word.wrapping_sub(eight_times(bound)) & !word;
    let is = |byte: u8| below(word ^ eight_times(byte), 1);
    (below(word, 0x20) | is(b'"') | is(b'\\')) & HIGH
}

/// Returns the number at the start of `word`, and how many digits it has; `None` if there is no
/// digit.
#[inline]
fn number_of(word: u64) -> Option<(i64, usize)> {
    let digits = word ^ eight_times(b'0');
    let others = (digits | digits.wrapping_add(eight_times(0x80 - 10))) & HIGH;
    let length = others.trailing_zeros() / 8;
    // Shifts out the bytes after the number, and zeros in before it.
    let digits = digits.checked_shl(64 - 8 * length)?;
    let pairs = (digits * 10 + (digits >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (pairs * 100 + (pairs >> 16)) & 0x0000_ffff_0000_ffff;
    let number = (fours * 10_000 + (fours >> 32)) & 0xffff_ffff;
    Some((number.cast_signed(), length as usize))
}
