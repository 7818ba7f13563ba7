//! Finds the blocks of a table without its indexes.
//!
//! A block does not state its length, but it ends with a checksum of its bytes and its offset. So
//! its end is where that checksum matches, and the next block begins there.

use std::io;
use std::ops::Range;

use vfs::VfsFile;
use xxhash_rust::xxh3::Xxh3;

use super::super::compression::Compression;
use super::format::{Place, TRAILER_BYTES, placed};

/// After damage both ends of the next block are unknown. These limits keep that search short: how
/// far it goes, and the longest block that it finds.
const SEARCH_BYTES: usize = 1 << 20;
const SEARCHED_BLOCK_BYTES: usize = 16 << 10;
/// The checksums that may be tried beyond one for each byte. After that, the rest of the region counts as lost.
const SPARE_ATTEMPTS: usize = 1 << 22;
const SECTOR_BYTES: usize = 4096;

/// Returns the intact blocks in `region` of table `number`, with `None` for each stretch of other bytes.
/// The blocks in a sector that cannot be read fail their checksums, and `failed` gets the error.
pub(super) fn carve(
    file: &dyn VfsFile,
    number: u64,
    region: Range<u64>,
    mut failed: impl FnMut(io::Error),
) -> Vec<Option<Place>> {
    let mut bytes = vec![0; region.end.saturating_sub(region.start) as usize];
    let offsets = region.clone().step_by(SECTOR_BYTES);
    for (sector, offset) in bytes.chunks_mut(SECTOR_BYTES).zip(offsets) {
        file.read_at(sector, offset).unwrap_or_else(&mut failed);
    }
    let ends: Vec<usize> = trailer_ends(&bytes).collect();
    let mut attempts = bytes.len() + SPARE_ATTEMPTS;
    let mut block_at = |at: usize, limit: usize| {
        let offset = region.start + at as u64;
        let ends = &ends[ends.partition_point(|end| *end < at + TRAILER_BYTES)..];
        let lengths = ends.iter().map(|end| end - at).take_while(|length| *length <= limit);
        let lengths = lengths.take(attempts).inspect(|_| attempts -= 1);
        let length = block_length(&bytes[at..], lengths, number, offset)?;
        Some(Place { offset, length: length.try_into().ok()? })
    };
    let (mut found, mut at) = (Vec::new(), 0);
    while at < bytes.len() {
        let place = block_at(at, bytes.len()).or_else(|| {
            found.push(None);
            let starts = (at + 1..bytes.len()).take(SEARCH_BYTES);
            let mut starts = starts.filter(|at| may_begin_data(&bytes[*at..]));
            starts.find_map(|at| block_at(at, SEARCHED_BLOCK_BYTES))
        });
        let Some(place) = place else { break };
        at = (place.offset - region.start) as usize + place.length as usize;
        found.push(Some(place));
    }
    found
}

/// A data block begins with a key that shares no bytes, or with its uncompressed length.
fn may_begin_data(bytes: &[u8]) -> bool {
    matches!(bytes, [0, 1..=255, ..] | [1..=255, _, 0, 0, ..])
}

/// The offsets at which a block may end. Small integers are common in values, and look like the start of a
/// trailer. But only one checksum in 60 million has as many zeros as they have.
fn trailer_ends(bytes: &[u8]) -> impl Iterator<Item = usize> {
    let is_trailer = |bytes: &[u8]| {
        Compression::from_number(bytes[0]).is_some()
            && bytes[1..].iter().filter(|it| **it != 0).count() > 4
    };
    let trailers = bytes.windows(TRAILER_BYTES).enumerate();
    trailers.filter(move |(_, it)| is_trailer(it)).map(|(at, _)| at + TRAILER_BYTES)
}

/// The first of the ascending `lengths` at which `bytes` begin with an intact block.
fn block_length(
    bytes: &[u8],
    mut lengths: impl Iterator<Item = usize>,
    number: u64,
    offset: u64,
) -> Option<usize> {
    let (mut hasher, mut hashed_end) = (Xxh3::new(), 0);
    lengths.find(|length| {
        let checksum_start = length - TRAILER_BYTES + 1;
        hasher.update(&bytes[hashed_end..checksum_start]);
        hashed_end = checksum_start;
        bytes[checksum_start..*length] == placed(hasher.digest(), number, offset).to_le_bytes()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_integers_are_not_tried_as_checksums() {
        let bytes: Vec<u8> = (0..5000_u32).flat_map(u32::to_le_bytes).collect();
        assert_eq!(trailer_ends(&bytes).count(), 0);
        assert_eq!(trailer_ends(&[9, 0, 1, 0, 3, 0, 5, 0, 7, 8]).collect::<Vec<_>>(), [10]);
    }
}
