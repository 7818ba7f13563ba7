//! Manifest: the live tables by level, the oldest log segment that is still needed, and the losses.
//!
//! ```text
//! manifest  magic 8 | losses | next table u64 | oldest log u64 | table* | crc of all before u32
//! losses    corrupt tail u8 | count u32 | (start length u32 | start | end length u32 | end)*
//! table     level u8 | number u64 | bytes u64 | entries u64 | tombstones u64
//!           | smallest key length u32 | smallest key | largest key length u32 | largest key
//! ```
//!
//! Integers are little-endian; `crc` is CRC-32 (IEEE); the last byte of the magic is the version of the
//! format. Tables are listed in read order: level by level, level 0 newest first, deeper levels by key. Each
//! manifest has exactly one encoding, so equal manifests have equal bytes.
//!
//! The manifest is replaced as a whole, through a temporary file and a rename, whereas LevelDB and RocksDB
//! append edits to theirs. An edit must be atomic and survive a crash at any point. Replacing the file
//! ensures that without a log of edits, a torn tail or a rollover. The cost: every edit writes the data of
//! all tables, about 80 bytes each. With tables of 64 MiB, 100 GB have some 1 600 of them, which makes 128
//! KiB per flush beside the 64 MiB of the flush itself. Appending would pay off at about a hundred times that
//! size, or with thousands of moves per second.

use bytes::{Buf, BufMut, Bytes};

use super::format::{put_string, seal, take_string, unseal};
use super::levels::{LEVELS, Levels};
use super::losses::{KeyRanges, Losses};
use super::table::TableFacts;

/// Magic number of the manifest.
pub(super) const MAGIC: [u8; 8] = *b"schman\0\x03";

/// The live files of a data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Manifest {
    /// Number of the next table. All existing tables have smaller numbers.
    pub(super) next_table: u64,
    /// The oldest log segment with writes that are not in a table yet.
    pub(super) oldest_log: u64,
    /// The live tables.
    pub(super) levels: Levels<TableFacts>,
    pub(super) losses: Losses,
}

impl Manifest {
    /// Creates the manifest of a new data directory.
    pub(super) fn fresh() -> Manifest {
        Manifest { next_table: 1, oldest_log: 1, levels: Levels::new(), losses: Losses::default() }
    }

    /// Encodes the manifest; the module documentation describes the format.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        put_losses(&mut out, &self.losses);
        out.put_u64_le(self.next_table);
        out.put_u64_le(self.oldest_log);
        for (level, table) in self.levels.iter() {
            put_table(&mut out, level, table);
        }
        seal(&mut out, 0);
        out
    }

    /// Decodes a manifest. Returns `None` if the bytes are damaged or describe an impossible state: tables
    /// that overlap on a level or appear twice, or numbers that were not yet assigned.
    pub(super) fn decode(bytes: &[u8]) -> Option<Manifest> {
        let mut input = unseal(bytes)?.strip_prefix(&MAGIC)?;
        let losses = take_losses(&mut input)?;
        let next_table = input.try_get_u64_le().ok()?;
        let oldest_log = input.try_get_u64_le().ok()?;
        // Real numbers stay far below this limit, so that adding to them never overflows.
        if next_table.max(oldest_log) > u64::MAX / 2 {
            return None;
        }
        let mut levels: [Vec<TableFacts>; LEVELS] = std::array::from_fn(|_| Vec::new());
        let mut deepest = 0;
        while !input.is_empty() {
            let (level, table) = take_table(&mut input)?;
            if level < deepest || table.number >= next_table {
                return None;
            }
            deepest = level;
            levels.get_mut(level)?.push(table);
        }
        Some(Manifest { next_table, oldest_log, levels: Levels::of(levels).ok()?, losses })
    }

    /// Returns the version of an intact manifest that a later release has written.
    pub(super) fn later_version(bytes: &[u8]) -> Option<u8> {
        let (current, name) = MAGIC.split_last()?;
        unseal(bytes)?.strip_prefix(name)?.first().copied().filter(|version| version > current)
    }
}

fn put_losses(out: &mut Vec<u8>, losses: &Losses) {
    out.put_u8(losses.has_corrupt_tail.into());
    out.put_u32_le(u32::try_from(losses.ranges.len()).expect("the ranges fit into memory"));
    for range in losses.ranges.iter() {
        put_string(out, &range.start);
        put_string(out, &range.end);
    }
}

fn take_losses(input: &mut &[u8]) -> Option<Losses> {
    let has_corrupt_tail = bool::try_from(input.try_get_u8().ok()?).ok()?;
    let mut ranges = KeyRanges::new();
    for _ in 0..input.try_get_u32_le().ok()? {
        let (start, end) = (take_string(input)?, take_string(input)?);
        let follows = ranges.last().is_none_or(|last| *last.end < *start);
        (follows && start < end).then_some(())?;
        ranges.insert(Bytes::copy_from_slice(start)..Bytes::copy_from_slice(end));
    }
    Some(Losses { ranges, has_corrupt_tail })
}

fn put_table(out: &mut Vec<u8>, level: usize, table: &TableFacts) {
    out.put_u8(u8::try_from(level).expect("there are only seven levels"));
    out.put_u64_le(table.number);
    out.put_u64_le(table.bytes);
    out.put_u64_le(table.entries);
    out.put_u64_le(table.tombstones);
    put_string(out, &table.smallest);
    put_string(out, &table.largest);
}

/// Decodes one table and advances `input`. Copies the keys, so that no allocation can be larger than `input`.
fn take_table(input: &mut &[u8]) -> Option<(usize, TableFacts)> {
    let level = usize::from(input.try_get_u8().ok()?);
    let table = TableFacts {
        number: input.try_get_u64_le().ok()?,
        bytes: input.try_get_u64_le().ok()?,
        entries: input.try_get_u64_le().ok()?,
        tombstones: input.try_get_u64_le().ok()?,
        smallest: Bytes::copy_from_slice(take_string(input)?),
        largest: Bytes::copy_from_slice(take_string(input)?),
    };
    (table.tombstones <= table.entries).then_some((level, table))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn table(number: u64, smallest: &str, largest: &str) -> TableFacts {
        TableFacts {
            number,
            bytes: 1000 + number,
            entries: 10,
            tombstones: number,
            smallest: Bytes::copy_from_slice(smallest.as_bytes()),
            largest: Bytes::copy_from_slice(largest.as_bytes()),
        }
    }

    fn example() -> Manifest {
        let mut levels: [Vec<TableFacts>; LEVELS] = std::array::from_fn(|_| Vec::new());
        levels[0] = vec![table(9, "a", "z"), table(7, "b", "y")];
        levels[1] = vec![table(3, "", "f"), table(4, "g", "p")];
        levels[6] = vec![table(1, "a", "m"), table(2, "n", "zzz")];
        let ranges = KeyRanges::from(["b".into().."c".into(), "x".into().."y".into()]);
        let losses = Losses { ranges, has_corrupt_tail: true };
        Manifest { next_table: 10, oldest_log: 8, levels: Levels::of(levels).unwrap(), losses }
    }

    /// Encodes a manifest of these tables with a valid checksum.
    fn forged(next_table: u64, tables: &[(usize, TableFacts)]) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        put_losses(&mut out, &Losses::default());
        out.put_u64_le(next_table);
        out.put_u64_le(1);
        for (level, table) in tables {
            put_table(&mut out, *level, table);
        }
        seal(&mut out, 0);
        out
    }

    #[test]
    fn a_manifest_comes_back() {
        assert_eq!(Manifest::decode(&example().encode()), Some(example()));
        assert_eq!(Manifest::decode(&Manifest::fresh().encode()), Some(Manifest::fresh()));
    }

    #[test]
    fn the_fixture_of_version_3_is_read() {
        let stored = include_bytes!("../../testdata/manifest-3");
        assert_eq!(Manifest::decode(stored), Some(example()));
    }

    #[test]
    fn any_flipped_bit_and_any_cut_is_seen() {
        let mut bytes = example().encode();
        for bit in 0..bytes.len() * 8 {
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Manifest::decode(&bytes), None, "bit {bit}");
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        for length in 0..bytes.len() {
            assert_eq!(Manifest::decode(&bytes[..length]), None, "cut to {length}");
        }
    }

    #[test]
    fn a_whole_manifest_that_no_engine_wrote_is_refused() {
        let good = forged(10, &[(1, table(1, "a", "c")), (1, table(2, "d", "f"))]);
        assert!(Manifest::decode(&good).is_some());
        let refused = [
            ("tables overlap", forged(10, &[(1, table(1, "a", "c")), (1, table(2, "c", "f"))])),
            ("not in order", forged(10, &[(1, table(2, "d", "f")), (1, table(1, "a", "c"))])),
            ("levels descend", forged(10, &[(2, table(1, "a", "c")), (1, table(2, "d", "f"))])),
            ("one stands twice", forged(10, &[(0, table(1, "a", "c")), (1, table(1, "a", "c"))])),
            ("it ends before it begins", forged(10, &[(0, table(1, "c", "a"))])),
            ("no such level", forged(10, &[(7, table(1, "a", "c"))])),
            ("a number not given out", forged(5, &[(0, table(5, "a", "c"))])),
            ("more tombstones than entries", forged(20, &[(0, table(11, "a", "c"))])),
        ];
        for (why, bytes) in refused {
            assert_eq!(Manifest::decode(&bytes), None, "{why}");
        }
    }

    #[test]
    fn a_key_of_impossible_length_is_refused() {
        let mut out = MAGIC.to_vec();
        put_losses(&mut out, &Losses::default());
        out.put_u64_le(10);
        out.put_u64_le(1);
        out.put_u8(0);
        out.put_bytes(0, 32);
        out.put_u32_le(u32::MAX);
        out.put_slice(b"key");
        seal(&mut out, 0);
        assert_eq!(Manifest::decode(&out), None);
    }

    proptest! {
        #[test]
        fn what_is_accepted_is_what_would_be_written(
            next_table in any::<u64>(), body in prop::collection::vec(any::<u8>(), 0..200), tables in 0..3_u64,
        ) {
            let mut out = MAGIC.to_vec();
            put_losses(&mut out, &Losses::default());
            out.put_u64_le(next_table);
            out.put_u64_le(1);
            for number in 0..tables {
                put_table(&mut out, 0, &table(number, "a", "c"));
            }
            out.put_slice(&body);
            seal(&mut out, 0);
            if let Some(manifest) = Manifest::decode(&out) {
                prop_assert_eq!(manifest.encode(), out);
            }
        }
    }
}
