//! Encodes a set of integers as the text that the store keeps: ascending, separated by single
//! spaces.
//!
//! ```text
//! {3, 1, 20}  ->  "1 3 20"        {}  ->  ""
//! ```
//!
//! Each set has exactly one encoding, so replicas with equal sets have equal bytes. Text that no
//! client wrote is decoded as [`UNREADABLE`], which no workload ever writes. So the checkers report a
//! value without an origin, instead of missing the corruption.

use std::collections::BTreeSet;

/// Stands for unreadable text. Workloads only write values of at least one.
pub const UNREADABLE: i64 = -1;

/// Encodes `elements`.
pub fn encode(elements: &BTreeSet<i64>) -> String {
    let texts: Vec<String> = elements.iter().map(i64::to_string).collect();
    texts.join(" ")
}

/// Decodes the elements of `text`.
pub fn decode(text: &[u8]) -> impl Iterator<Item = i64> {
    text.split(|byte| *byte == b' ').filter(|word| !word.is_empty()).map(integer)
}

/// Decodes one decimal value.
pub fn integer(text: &[u8]) -> i64 {
    std::str::from_utf8(text).ok().and_then(|digits| digits.parse().ok()).unwrap_or(UNREADABLE)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_set_is_written_ascending() {
        assert_eq!(encode(&BTreeSet::from([3, 1, 20])), "1 3 20");
        assert_eq!(encode(&BTreeSet::new()), "");
    }

    #[test]
    fn what_nobody_wrote_reads_as_an_alien() {
        assert_eq!(decode(b"1 two \xff 4").collect::<Vec<_>>(), [1, UNREADABLE, UNREADABLE, 4]);
        assert_eq!(integer(b""), UNREADABLE);
        assert_eq!(integer(b"99999999999999999999"), UNREADABLE);
    }

    proptest! {
        #[test]
        fn a_set_reads_back_as_it_was_written(set: BTreeSet<i64>) {
            prop_assert_eq!(decode(encode(&set).as_bytes()).collect::<BTreeSet<_>>(), set);
        }
    }
}
