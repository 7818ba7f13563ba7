//! Blocked Bloom filter: whether a table may contain a key, with about ten bits per key and one cache line
//! per query.
//!
//! A plain Bloom filter spreads the bits of a key over its whole array, and each of them may miss the cache.
//! A *blocked* filter picks one block, the size of a cache line, and sets all bits of the key inside it. Some
//! blocks get more keys than others, which costs a few false positives: with 10.5 bits per key and six bits
//! set for each, about 0.8 % instead of 0.7 %.
//!
//! ```text
//! filter    block*
//! block     512 bits; bit b is bit b % 8 of byte b / 8
//! ```
//!
//! Guarantees: no false negatives, and fewer than 1 % false positives. Queries read the filter in the form in
//! which it is stored. Source: Putze, Sanders, Singler, "Cache-, Hash- and Space-Efficient Bloom Filters",
//! WEA 2007, §3.

use xxhash_rust::xxh3::xxh3_64;

/// Size of a block: one cache line.
const BLOCK_BYTES: usize = 64;
/// Bits per block; a power of two.
const BLOCK_BITS: usize = BLOCK_BYTES * 8;
/// Bits set per key.
const PROBES: u32 = 6;

/// Returns the hash of a key for use with filters. A look-up computes it once for all tables.
pub(super) fn hash(key: &[u8]) -> u64 {
    xxh3_64(key)
}

/// Appends a filter for the keys with these hashes to `out`. It has at least one block.
pub(super) fn build(hashes: &[u64], out: &mut Vec<u8>) {
    let bits = hashes.len() * 21 / 2;
    let blocks = bits.div_ceil(BLOCK_BITS).max(1);
    let begin = out.len();
    out.resize(begin + blocks * BLOCK_BYTES, 0);
    let filter = &mut out[begin..];
    for &hash in hashes {
        let block = &mut filter[block_of(hash, blocks) * BLOCK_BYTES..][..BLOCK_BYTES];
        for bit in bits_of(hash) {
            block[bit / 8] |= 1 << (bit % 8);
        }
    }
}

/// Whether `bytes` has a valid length for a filter.
pub(super) fn is_filter(bytes: &[u8]) -> bool {
    !bytes.is_empty() && bytes.len().is_multiple_of(BLOCK_BYTES)
}

/// Whether the filter may contain the key with this hash. *Requires* [`is_filter`].
pub(super) fn may_hold(filter: &[u8], hash: u64) -> bool {
    let block = &filter[block_of(hash, filter.len() / BLOCK_BYTES) * BLOCK_BYTES..][..BLOCK_BYTES];
    bits_of(hash).all(|bit| block[bit / 8] & (1 << (bit % 8)) != 0)
}

/// Index of a key's block, from the upper half of its hash. Multiplying is faster than taking a remainder.
fn block_of(hash: u64, blocks: usize) -> usize {
    (((hash >> 32) * blocks as u64) >> 32) as usize
}

/// Bit positions of a key inside its block, from the lower half of its hash. Each step multiplies by the
/// golden ratio and takes the top nine bits, which depend on all lower ones.
fn bits_of(hash: u64) -> impl Iterator<Item = usize> {
    let mut state = hash as u32;
    (0..PROBES).map(move |_| {
        state = state.wrapping_mul(0x9e37_79b9);
        (state >> (32 - BLOCK_BITS.trailing_zeros())) as usize
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn filter_of(keys: &[Vec<u8>]) -> Vec<u8> {
        let mut out = Vec::new();
        build(&keys.iter().map(|key| hash(key)).collect::<Vec<_>>(), &mut out);
        out
    }

    proptest! {
        #[test]
        fn no_key_that_was_added_is_denied(
            keys in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..20), 0..400),
        ) {
            let filter = filter_of(&keys);
            prop_assert!(is_filter(&filter));
            for key in &keys {
                prop_assert!(may_hold(&filter, hash(key)), "{key:?}");
            }
        }
    }

    fn false_positives(added: u64, asked: u64) -> f64 {
        let key = |n: u64| n.to_be_bytes().to_vec();
        let filter = filter_of(&(0..added).map(key).collect::<Vec<_>>());
        let passed = (0..asked).filter(|n| may_hold(&filter, hash(&key(1 << 40 | n)))).count();
        passed as f64 / asked as f64
    }

    #[test]
    fn fewer_than_one_stranger_in_a_hundred_passes() {
        for added in [1_000, 2_300, 20_000, 200_000] {
            let rate = false_positives(added, 400_000);
            assert!(rate < 0.01, "{added} keys: {:.3} % false positives", rate * 100.0);
            assert!(rate > 0.001, "{added} keys: {:.3} % is too good for its size", rate * 100.0);
        }
    }

    #[test]
    fn a_key_takes_about_ten_bits() {
        let mut out = Vec::new();
        build(&(0..100_000).collect::<Vec<_>>(), &mut out);
        let bits_a_key = out.len() as f64 * 8.0 / 100_000.0;
        assert!((10.0..11.0).contains(&bits_a_key), "{bits_a_key}");
    }

    #[test]
    fn the_filter_of_nothing_lets_nothing_through() {
        let filter = filter_of(&[]);
        assert!((0..1000u64).all(|n| !may_hold(&filter, hash(&n.to_be_bytes()))));
    }

    #[test]
    fn bytes_of_other_lengths_are_no_filter() {
        assert!(!is_filter(&[]) && !is_filter(&[0; 63]) && !is_filter(&[0; 65]));
        assert!(is_filter(&[0; 128]));
    }
}
