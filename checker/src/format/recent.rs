//! A cache of recent texts, so that a repeated key or node is found without a full hash.
//!
//! A table with one entry for each of two thousand cheap hashes. Entries are overwritten, but a hit
//! is always correct: up to eight bytes are stored directly, and a longer text is compared with the
//! one in [`Words`].

use crate::ledger::{Text, Words};

const BITS: u32 = 11;

const PLACES: usize = 1 << BITS;

/// A cache of recent texts.
#[doc(hidden)]
pub struct Recent {
    places: Vec<Place>,
}

/// The most recent text with this hash.
#[derive(Clone, Copy, Default)]
struct Place {
    word: u64,
    length: u32,
    text: Option<Text>,
}

impl Default for Recent {
    fn default() -> Recent {
        Recent { places: vec![Place::default(); PLACES] }
    }
}

impl Recent {
    /// Returns the number of `bytes` in `words`, and adds them if they are new. `None` if they are
    /// not valid UTF-8.
    #[inline]
    pub fn text(&mut self, words: &mut Words, bytes: &[u8]) -> Option<Text> {
        let (word, length) = (word(bytes), bytes.len() as u32);
        let place = &mut self.places[hash(word)];
        if let Some(text) = place.text
            && (place.word, place.length) == (word, length)
            && (length <= 8 || words.is(text, bytes))
        {
            return Some(text);
        }
        let text = words.text(std::str::from_utf8(bytes).ok()?);
        *place = Place { word, length, text: Some(text) };
        Some(text)
    }
}

/// Returns the whole text if it has at most eight bytes (together with its length). Of a longer
/// text, returns the last eight, because similar names differ at the end: `register:17`.
#[inline]
#[doc(hidden)]
pub fn word(bytes: &[u8]) -> u64 {
    if let Some(last) = bytes.last_chunk() {
        return u64::from_le_bytes(*last);
    }
    if let (Some(first), Some(last)) = (bytes.first_chunk(), bytes.last_chunk()) {
        return u64::from(u32::from_le_bytes(*first)) << 32 | u64::from(u32::from_le_bytes(*last));
    }
    bytes.iter().fold(0, |word, byte| word << 8 | u64::from(*byte))
}

/// Multiplicative hashing. Source: Knuth, "The Art of Computer Programming", volume 3, §6.4.
#[inline]
fn hash(word: u64) -> usize {
    (word.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - BITS)) as usize
}
