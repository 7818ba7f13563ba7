//! Makes values long: each number is followed by some kilobytes of letters that are derived from
//! it.
//!
//! ```text
//! 57  ->  "57 kQz8w…"       "57 kQz8v…"  ->  an alien
//! ```
//!
//! So most of the data on a disk consists of such letters, and each read verifies all of them: if
//! any byte has changed, the value becomes [`UNREADABLE`], which no workload ever writes. The letters
//! are pseudorandom, so that a store cannot compress them.

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};

use crate::elements::{UNREADABLE, integer};

/// Letters after a number. Well below the largest value that the store accepts.
const LETTERS: usize = 4000;

const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Returns the letters that follow `number`.
pub(crate) fn letters(number: i64) -> String {
    let mut bytes = [0; LETTERS];
    ChaCha8Rng::seed_from_u64(number.cast_unsigned()).fill_bytes(&mut bytes);
    bytes.iter().map(|byte| char::from(ALPHABET[usize::from(byte % 64)])).collect()
}

/// Encodes `number` with its letters.
pub fn fill(number: i64) -> String {
    format!("{number} {}", letters(number))
}

/// Decodes `text`, and verifies its letters.
pub fn number(text: &[u8]) -> i64 {
    let number = text.split(|&byte| byte == b' ').next().map_or(UNREADABLE, integer);
    if fill(number).as_bytes() == text { number } else { UNREADABLE }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_comes_back_and_one_other_byte_makes_it_an_alien() {
        let text = fill(57).into_bytes();
        assert_eq!(number(&text), 57);
        for at in [0, 1, 2, 3, text.len() - 1] {
            let mut rotten = text.clone();
            rotten[at] ^= 4;
            assert_eq!(number(&rotten), UNREADABLE, "byte {at}");
        }
        assert_eq!(number(b""), UNREADABLE);
        assert_eq!(number(b"57"), UNREADABLE);
    }
}
