//! The keys under which records, hints and metadata are stored in the engine. Every storage key is
//! built and parsed here.
//!
//! ```text
//! "c" number (8 bytes, BE)                    -> a chunk of the summary of all records
//! "d" keyspace 0x00 bucket (2 bytes, BE) key  -> record, as `record` encodes it
//! "h" owner 0x00 sequence (8 bytes, BE)       -> key length (4 bytes, BE), key, record
//! "m" name                                    -> metadata of the node
//! ```
//!
//! A key is stored as clients write it, including its prefix. Names of keyspaces and nodes contain
//! no zero byte (the node refuses those when it starts), so no name can run into what follows it.
//! The keys of a bucket, like the hints of an owner, are adjacent and in ascending order.
//!
//! Why keys are ordered by bucket: the first 16 bits of the token identify both the leaf of a
//! Merkle tree and a place on the ring. Listing a leaf scans one short range. Handing an arc of the
//! ring to another node scans the buckets it covers, and checks the tokens in those at its two
//! ends. Ordering by the whole token would also order keys within a bucket, which nothing needs; it
//! would take six more bytes a record, and compress worse, as keys of one bucket would no longer
//! share prefixes. The cost: clients' keys are not in order on disk, and keys written one after the
//! other are not adjacent.
//!
//! A directory records its [`VERSION`]. A node refuses to start with another one, because its
//! records would never be found.

use std::ops::{Range, RangeInclusive};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use smallvec::SmallVec;

use crate::cluster::ring::Token;
use crate::replication::merkle::Bucket;
use crate::storage::lsm::KeyRanges;
pub use crate::storage::lsm::key_after;

const CHUNK: u8 = b'c';
const DATA: u8 = b'd';
const HINT: u8 = b'h';
const META: u8 = b'm';

/// The version of this layout. The first version, which directories do not record, had no buckets.
pub const VERSION: u64 = 2;

/// Name of the entry with the epoch of the data directory.
pub const EPOCH: &str = "epoch";
/// Name of the entry with the last start of the node.
pub const BOOT: &str = "boot";
/// Name of the entry with the start that created the data directory.
pub const BORN: &str = "born";
/// Name of the entry with the [generation](crate::cluster::identity::Identity::generation).
pub(crate) const GENERATION: &str = "generation";
/// Name of the entry with the floor, the highest counter of a forgotten tombstone.
pub const FLOOR: &str = "floor";
/// Name of the entry with the head of the summary.
pub(crate) const SUMMARY: &str = "summary";
/// Name of an entry that is removed before each load, so that the log shows that there was one.
pub(crate) const LOAD: &str = "load";
/// Name of the entry with the version of the layout.
pub const LAYOUT: &str = "layout";

/// The entries of metadata that cannot be derived from anything else.
pub const IRREPLACEABLE: [&str; 5] = [LAYOUT, BOOT, BORN, GENERATION, FLOOR];

/// The storage key of a record, for lookups; most fit inline without an allocation.
pub type Place = SmallVec<u8, 64>;

/// The storage key of the record of `key`, which has this token.
pub fn place(keyspace: &str, token: Token, key: &[u8]) -> Place {
    let [high, low] = Bucket::at(token).0.to_be_bytes();
    let mut place = Place::with_capacity(keyspace.len() + key.len() + 4);
    place.push(DATA);
    // Not `extend`, which copies byte by byte.
    place.extend_from_slice_copy(keyspace.as_bytes());
    place.extend_from_slice_copy(&[0, high, low]);
    place.extend_from_slice_copy(key);
    place
}

/// The storage key of the record of `key`, as shared bytes.
pub fn data(keyspace: &str, key: &[u8]) -> Bytes {
    Bytes::copy_from_slice(&place(keyspace, Token::of(key), key))
}

/// The lower bound of all records.
pub fn data_start() -> Bytes {
    Bytes::from_static(&[DATA])
}

/// The upper bound of all records, exclusive.
pub fn data_end() -> Bytes {
    Bytes::from_static(&[DATA + 1])
}

/// The keyspace of a stored record; `None` for other entries.
pub fn keyspace_of(stored: &[u8]) -> Option<&str> {
    let tail = stored.strip_prefix(&[DATA])?;
    let end = tail.iter().position(|&byte| byte == 0)?;
    std::str::from_utf8(&tail[..end]).ok()
}

/// The lower bound of the records of `bucket`, which is the exclusive upper bound of the bucket
/// before it.
pub fn bucket_start(keyspace: &str, bucket: Bucket) -> Bytes {
    named(DATA, keyspace, &[&bucket.0.to_be_bytes()])
}

/// The upper bound of the records of `keyspace`, exclusive.
pub fn keyspace_end(keyspace: &str) -> Bytes {
    let mut end = named(DATA, keyspace, &[]).to_vec();
    *end.last_mut().expect("a zero byte ends the name") += 1;
    end.into()
}

/// The storage keys of the records of these buckets.
pub fn bucket_range(keyspace: &str, buckets: &RangeInclusive<Bucket>) -> Range<Bytes> {
    let next = buckets.end().0.checked_add(1);
    let end = next.map_or_else(|| keyspace_end(keyspace), |it| bucket_start(keyspace, Bucket(it)));
    bucket_start(keyspace, *buckets.start())..end
}

/// The storage keys of the records of `keyspace`.
pub fn keyspace_range(keyspace: &str) -> Range<Bytes> {
    bucket_range(keyspace, &(Bucket(0)..=Bucket(u16::MAX)))
}

/// The buckets of `keyspace` whose records may have storage keys in `range`.
pub fn buckets_in(keyspace: &str, range: &Range<Bytes>) -> Option<RangeInclusive<Bucket>> {
    let all = keyspace_range(keyspace);
    let (start, end) = (range.start.clone().max(all.start), range.end.clone().min(all.end));
    // The bounds need not be keys, and may end within the number of a bucket.
    let last_bucket_where = |is_before: &dyn Fn(Bytes) -> bool| {
        let bits = (0..u16::BITS).rev().map(|bit| 1 << bit);
        let fits = |it: &u16| is_before(bucket_start(keyspace, Bucket(*it)));
        Bucket(bits.fold(0, |found, bit| Some(found | bit).filter(fits).unwrap_or(found)))
    };
    (start < end).then(|| last_bucket_where(&|it| it <= start)..=last_bucket_where(&|it| it < end))
}

/// The storage keys of all records and hints.
pub fn contents() -> KeyRanges {
    [data_start()..data_end(), hints_start()..hints_end()].into()
}

/// The bucket and the client's key of a stored record of `keyspace`; `None` for other entries.
pub fn data_key(keyspace: &str, stored: &Bytes) -> Option<(Bucket, Bytes)> {
    let mut tail = rest(DATA, keyspace, stored)?;
    let bucket = tail.try_get_u16().ok()?;
    Some((Bucket(bucket), tail))
}

/// The storage key of a hint.
pub fn hint(owner: &str, sequence: u64) -> Bytes {
    named(HINT, owner, &[&sequence.to_be_bytes()])
}

/// The lower bound of all hints.
pub fn hints_start() -> Bytes {
    Bytes::from_static(&[HINT])
}

/// The upper bound of all hints, exclusive; no record is above it either.
pub fn hints_end() -> Bytes {
    Bytes::from_static(&[HINT + 1])
}

/// The owner and the sequence number of a stored hint; `None` for other entries.
pub fn hint_place(stored: &[u8]) -> Option<(&str, u64)> {
    let tail = stored.strip_prefix(&[HINT])?;
    let end = tail.iter().position(|&byte| byte == 0)?;
    let sequence = tail[end + 1..].try_into().ok()?;
    Some((std::str::from_utf8(&tail[..end]).ok()?, u64::from_be_bytes(sequence)))
}

/// The storage key of a chunk of the summary.
pub(crate) fn summary_chunk(number: u64) -> Bytes {
    [&[CHUNK][..], &number.to_be_bytes()].concat().into()
}

/// The storage key of metadata.
pub fn meta(name: &str) -> Bytes {
    let mut stored = BytesMut::with_capacity(1 + name.len());
    stored.put_u8(META);
    stored.put_slice(name.as_bytes());
    stored.freeze()
}

fn named(kind: u8, name: &str, tail: &[&[u8]]) -> Bytes {
    let tail_bytes: usize = tail.iter().map(|part| part.len()).sum();
    let mut stored = Vec::with_capacity(2 + name.len() + tail_bytes);
    stored.put_u8(kind);
    stored.put_slice(name.as_bytes());
    stored.put_u8(0);
    for part in tail {
        stored.put_slice(part);
    }
    stored.into()
}

fn rest(kind: u8, name: &str, stored: &Bytes) -> Option<Bytes> {
    let tail = stored.strip_prefix(&[kind])?.strip_prefix(name.as_bytes())?.strip_prefix(&[0])?;
    Some(stored.slice(stored.len() - tail.len()..))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_laid_down_is_found_again() {
        let key = Bytes::from_static(b"accounts:7");
        let stored = data("accounts", &key);
        assert_eq!(data_key("accounts", &stored), Some((Bucket::of(&key), key)));
        assert_eq!(keyspace_of(&stored), Some("accounts"));
        assert_eq!(hint_place(&hint("n2", 7)), Some(("n2", 7)));
    }

    #[test]
    fn the_layout_is_the_same_in_every_release_of_its_version() {
        let stored = data("accounts", b"accounts:1");
        assert_eq!(&stored[..], b"daccounts\0\xf2\xf9accounts:1", "its token begins with f2f9");
        assert_eq!(VERSION, 2);
    }

    #[test]
    fn a_name_that_begins_another_is_not_mistaken_for_it() {
        assert_eq!(data_key("account", &data("accounts", b"s:1")), None);
        assert_eq!(hint_place(&data("n1", b"1")), None);
        assert_eq!(data_key("n1", &hint("n1", 1)), None);
        for other in [meta(EPOCH), hint("n1", 1)] {
            assert!(other < data_start() || other >= data_end());
            assert_eq!(keyspace_of(&other), None);
        }
    }

    #[test]
    fn keys_of_a_bucket_lie_between_its_start_and_the_next() {
        for key in (0..2000).map(|i| format!("k{i}").into_bytes()).chain([vec![], vec![0xff; 9]]) {
            let (bucket, stored) = (Bucket::of(&key), data("a", &key));
            assert!(bucket_start("a", bucket) <= stored, "{key:?}");
            let next = bucket.0.checked_add(1).map(|next| bucket_start("a", Bucket(next)));
            assert!(stored < next.unwrap_or(keyspace_end("a")), "{key:?}");
        }
    }

    #[test]
    fn hints_lie_in_the_order_they_were_taken() {
        let taken = [0, 1, 255, 256, u64::MAX].map(|sequence| hint("n2", sequence));
        assert!(taken.is_sorted());
        assert!(key_after(&taken[3]) > taken[3] && key_after(&taken[3]) < taken[4]);
    }
}
