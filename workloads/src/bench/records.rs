//! The keys and values of a benchmark's records.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use bytes::Bytes;
use rand::rngs::ChaCha8Rng;
use rand::{Rng as _, RngExt as _};

/// Digits of a record's number in its key. All have as many, so that keys sort like numbers.
const DIGITS: usize = 12;
const VALUE_BYTES_MAX: usize = 1 << 20;
/// Values begin anywhere in so many random bytes, so that servers gain little by compressing them.
const POOL_BYTES: usize = 1 << 20;

/// The size of values: each has `least` to `most` bytes, uniformly distributed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueBytes {
    least: usize,
    most: usize,
}

/// Makes keys and values without allocating.
pub struct Records {
    /// The last key.
    key: Vec<u8>,
    pool: Bytes,
    sizes: ValueBytes,
    random: ChaCha8Rng,
}

impl Records {
    /// Creates the source of keys such as `KEYSPACE:000000000042`.
    pub fn new(keyspace: &str, sizes: ValueBytes, mut random: ChaCha8Rng) -> Records {
        let mut pool = vec![0; POOL_BYTES + sizes.most];
        random.fill_bytes(&mut pool);
        let key = format!("{keyspace}:{:0DIGITS$}", 0).into_bytes();
        Records { key, pool: pool.into(), sizes, random }
    }

    pub(super) fn key(&mut self, mut record: u64) -> &[u8] {
        for digit in self.key.iter_mut().rev().take(DIGITS) {
            *digit = b'0' + (record % 10) as u8;
            record /= 10;
        }
        &self.key
    }

    pub(super) fn owned_key(&mut self, record: u64) -> Bytes {
        Bytes::copy_from_slice(self.key(record))
    }

    pub(super) fn value(&mut self) -> Bytes {
        let place = self.place();
        self.pool.slice(place)
    }

    fn place(&mut self) -> Range<usize> {
        let start = self.random.random_range(0..POOL_BYTES);
        start..start + self.random.random_range(self.sizes.least..=self.sizes.most)
    }
}

impl Default for ValueBytes {
    fn default() -> ValueBytes {
        ValueBytes { least: 100, most: 100 }
    }
}

impl FromStr for ValueBytes {
    type Err = String;

    fn from_str(text: &str) -> Result<ValueBytes, String> {
        let (least, most) = text.split_once("..").unwrap_or((text, text));
        match (least.trim().parse(), most.trim().parse()) {
            (Ok(least @ 1..), Ok(most @ ..=VALUE_BYTES_MAX)) if least <= most => {
                Ok(ValueBytes { least, most })
            }
            _ => {
                Err(format!("a size is 1 to {VALUE_BYTES_MAX} bytes, or a range such as 100..1000"))
            }
        }
    }
}

impl fmt::Display for ValueBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ValueBytes { least, most } = self;
        if least == most { write!(f, "{least}") } else { write!(f, "{least}..{most}") }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::SeedableRng as _;

    use super::*;

    #[test]
    fn values_have_every_size_of_their_range_and_keys_sort_like_numbers() {
        let mut records = Records::new("k", "3..5".parse().unwrap(), ChaCha8Rng::seed_from_u64(1));
        let sizes: BTreeSet<usize> = (0..100).map(|_| records.value().len()).collect();
        assert_eq!(sizes, [3, 4, 5].into());
        assert_eq!(records.key(1234), b"k:000000001234");
        assert_eq!(records.key(9), b"k:000000000009");
    }
}
