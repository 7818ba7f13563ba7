//! The values that the benchmark writes, and a check whether an answer is possible.
//!
//! Every value contains its key, its writer and the number of the write, and its remaining bytes
//! follow from these. So each read can be checked on its own. An answer is wrong if its value is
//! torn, belongs to another key or to a write that was not made yet, or if there is none, because
//! every key exists from the beginning. The *order* of reads is not checked here; suites do that.
//!
//! ```text
//! key(10 digits) writer(4) number(16) filling, hexadecimal, up to the size of values
//! ```

use std::io::Write as _;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use thiserror::Error;

/// Number of the writer that fills the store. Clients are writers from 1 on.
pub(crate) const FILLER: u16 = 0;

/// An answer that is impossible.
#[derive(Debug, Error, PartialEq, Eq)]
pub(crate) enum Wrong {
    #[error("wrong answer: key {0} was filled, and is not there")]
    Missing(u64),
    #[error("wrong answer: key {key} holds a value that was never written: {held:?}")]
    Garbled { key: u64, held: String },
    #[error("wrong answer: key {key} holds a value of key {other}")]
    OfAnother { key: u64, other: u64 },
    #[error(
        "wrong answer: key {key} holds write {number} of client {writer}, which made {made} so far"
    )]
    Unmade { key: u64, writer: u16, number: u64, made: u64 },
}

/// The number of writes that each writer has begun.
#[derive(Debug)]
pub(crate) struct Ledger {
    begun: Vec<AtomicU64>,
    value_bytes: usize,
}

/// Returns the key with this number.
pub(crate) fn key(number: u64) -> Bytes {
    format!("k{number:010}").into()
}

impl Ledger {
    /// Creates a ledger for the writers up to `last_writer`.
    pub(crate) fn new(last_writer: u16, value_bytes: u16) -> Ledger {
        let begun = (0..=last_writer).map(|_| AtomicU64::new(0)).collect();
        Ledger { begun, value_bytes: value_bytes.into() }
    }

    /// Returns a new value for `key`, which is a possible answer from now on.
    pub(crate) fn begin(&self, key: u64, writer: u16) -> Bytes {
        // Relaxed ordering is enough, because a value that is read has passed through a server,
        // which synchronizes more than this counter.
        let number = self.begun[usize::from(writer)].fetch_add(1, Relaxed) + 1;
        self.value(key, writer, number)
    }

    /// Returns an error if `held` is no possible answer to a read of `key`.
    pub(crate) fn check(&self, key: u64, held: Option<&[u8]>) -> Result<(), Wrong> {
        let held = held.ok_or(Wrong::Missing(key))?;
        let garbled = || Wrong::Garbled { key, held: String::from_utf8_lossy(held).into_owned() };
        let (other, writer, number) = parse(held).ok_or_else(garbled)?;
        if self.value(other, writer, number) != held {
            return Err(garbled());
        }
        if other != key {
            return Err(Wrong::OfAnother { key, other });
        }
        let made = self.begun.get(usize::from(writer)).map_or(0, |begun| begun.load(Relaxed));
        if number > made {
            return Err(Wrong::Unmade { key, writer, number, made });
        }
        Ok(())
    }

    fn value(&self, key: u64, writer: u16, number: u64) -> Bytes {
        let mut value = Vec::with_capacity(self.value_bytes + 16);
        let mut state = (key << 40) ^ (u64::from(writer) << 56) ^ number;
        let vec = "writing to a vector cannot fail";
        write!(value, "{key:010} {writer:04} {number:016} ").expect(vec);
        while value.len() < self.value_bytes {
            state = mixed(state);
            write!(value, "{state:016x}").expect(vec);
        }
        value.truncate(self.value_bytes);
        value.into()
    }
}

/// Parses key, writer and number of a value.
fn parse(value: &[u8]) -> Option<(u64, u16, u64)> {
    let mut fields = std::str::from_utf8(value).ok()?.split(' ');
    let key = fields.next()?.parse().ok()?;
    let writer = fields.next()?.parse().ok()?;
    let number = fields.next()?.parse().ok()?;
    Some((key, writer, number))
}

/// One step of `SplitMix64` (Steele, Lea, Flood, "Fast splittable pseudorandom number generators",
/// 2014).
fn mixed(state: u64) -> u64 {
    let mut mixed = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_begun_is_a_true_answer() {
        let ledger = Ledger::new(2, 100);
        let first = ledger.begin(7, 1);
        let second = ledger.begin(7, 1);
        assert_eq!(first.len(), 100);
        assert_ne!(first, second);
        assert_eq!(ledger.check(7, Some(&first)), Ok(()));
        assert_eq!(ledger.check(7, Some(&second)), Ok(()));
    }

    #[test]
    fn nothing_is_a_wrong_answer() {
        assert_eq!(Ledger::new(0, 100).check(3, None), Err(Wrong::Missing(3)));
    }

    #[test]
    fn a_value_of_another_key_is_a_wrong_answer() {
        let ledger = Ledger::new(1, 100);
        let value = ledger.begin(7, 1);
        assert_eq!(ledger.check(8, Some(&value)), Err(Wrong::OfAnother { key: 8, other: 7 }));
    }

    #[test]
    fn a_write_nobody_made_is_a_wrong_answer() {
        let ledger = Ledger::new(1, 100);
        let value = ledger.value(7, 1, 1);
        let unmade = Wrong::Unmade { key: 7, writer: 1, number: 1, made: 0 };
        assert_eq!(ledger.check(7, Some(&value)), Err(unmade));
        let stranger = ledger.value(7, 2, 1);
        assert!(matches!(ledger.check(7, Some(&stranger)), Err(Wrong::Unmade { made: 0, .. })));
    }

    #[test]
    fn any_byte_that_is_not_as_it_was_is_a_wrong_answer() {
        let ledger = Ledger::new(1, 100);
        let value = ledger.begin(7, 1);
        for at in 0..value.len() {
            let mut torn = value.to_vec();
            torn[at] ^= 1;
            assert!(ledger.check(7, Some(&torn)).is_err(), "byte {at}");
        }
        for wrong in [&value[..99], &[&value[..], b"0"].concat(), b"", b"1", &[0xff; 100]] {
            assert!(matches!(ledger.check(7, Some(wrong)), Err(Wrong::Garbled { .. })));
        }
    }
}
