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
    let block_at = |at: usize, limit: usize| {
        let offset = region.start + at as u64;
        let length = block_length(&bytes[at..bytes.len().min(at + limit)], number, offset)?;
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

/// The length of the intact block with which `bytes` begin.
fn block_length(bytes: &[u8], number: u64, offset: u64) -> Option<usize> {
    let (mut hasher, mut hashed_end) = (Xxh3::new(), 0);
    for (at, trailer) in bytes.windows(TRAILER_BYTES).enumerate() {
        if Compression::from_number(trailer[0]).is_some() {
            hasher.update(&bytes[hashed_end..=at]);
            hashed_end = at + 1;
            if trailer[1..] == placed(hasher.digest(), number, offset).to_le_bytes() {
                return Some(at + TRAILER_BYTES);
            }
        }
    }
    None
}
