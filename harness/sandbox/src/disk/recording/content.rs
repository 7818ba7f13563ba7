//! The bytes of one file, as pages that its copies share.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, OnceLock};

use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::split;
use crate::disk::survival::{PAGE_BYTES, SECTOR_BYTES};

type Bytes = [u8; PAGE_BYTES as usize];
static ZEROS: Bytes = [0; _];
/// Adjacent pages are written together, up to this size.
const RUN_BYTES: usize = 256 << 10;

/// How a block is corrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Corruption {
    /// The whole block reads as zeros.
    Zeros,
    /// The lowest bit flips in one of the bytes that are not zero: from 0 for the first to `u16::MAX` for the last.
    BitFlip(u16),
}

struct Page {
    bytes: Bytes,
    digest: OnceLock<u64>,
}

/// A sparse file. It has no page of zeros, and only zeros beyond its length, so equal files have equal digests.
#[derive(Clone, Default)]
pub(super) struct Content {
    pub(super) length: u64,
    pages: BTreeMap<u64, Arc<Page>>,
    digest: OnceLock<u64>,
}

impl Content {
    fn page(&self, index: u64) -> &Bytes {
        self.pages.get(&index).map_or(&ZEROS, |it| &it.bytes)
    }

    fn set_page(&mut self, index: u64, bytes: &Bytes) {
        self.digest.take();
        if *bytes == ZEROS {
            self.pages.remove(&index);
        } else {
            self.pages.insert(index, Arc::new(Page { bytes: *bytes, digest: OnceLock::new() }));
        }
    }

    /// Returns the offsets of the blocks that hold data.
    pub(super) fn blocks(&self) -> impl Iterator<Item = u64> {
        self.pages.keys().map(|index| index * PAGE_BYTES)
    }

    pub(super) fn write(&mut self, offset: u64, data: &[u8]) {
        for part in split(&(offset..offset + data.len() as u64), PAGE_BYTES) {
            let new = &data[(part.start - offset) as usize..(part.end - offset) as usize];
            let mut bytes = *self.page(part.start / PAGE_BYTES);
            bytes[(part.start % PAGE_BYTES) as usize..][..new.len()].copy_from_slice(new);
            self.set_page(part.start / PAGE_BYTES, &bytes);
            self.length = self.length.max(part.end);
        }
    }

    /// Returns where a write of `data` would begin in each sector that it changes.
    pub(super) fn changed_sectors(&self, offset: u64, data: &[u8]) -> Vec<u64> {
        let changed = split(&(offset..offset + data.len() as u64), SECTOR_BYTES).filter(|part| {
            let new = &data[(part.start - offset) as usize..(part.end - offset) as usize];
            !self.page(part.start / PAGE_BYTES)[(part.start % PAGE_BYTES) as usize..]
                .starts_with(new)
        });
        changed.map(|part| part.start).collect()
    }

    pub(super) fn resize(&mut self, length: u64) {
        if length < self.length {
            self.write(length, &ZEROS[(length % PAGE_BYTES) as usize..]);
            self.pages.split_off(&length.div_ceil(PAGE_BYTES));
        }
        self.digest.take();
        self.length = length;
    }

    /// Corrupts one of the [`Content::blocks`], and returns the bytes that this affects.
    pub(super) fn corrupt(&mut self, block: u64, corruption: Corruption) -> std::ops::Range<u64> {
        let Corruption::BitFlip(place) = corruption else {
            self.set_page(block / PAGE_BYTES, &ZEROS);
            return block..self.length.min(block + PAGE_BYTES);
        };
        let bytes = self.page(block / PAGE_BYTES);
        let used: Vec<usize> = (0..bytes.len()).filter(|&at| bytes[at] != 0).collect();
        let at = used[(used.len() * usize::from(place)) >> u16::BITS];
        self.write(block + at as u64, &[bytes[at] ^ 1]);
        block + at as u64..block + at as u64 + 1
    }

    pub(super) fn digest(&self) -> u64 {
        *self.digest.get_or_init(|| {
            let mut hash = Xxh3::with_seed(self.length);
            for (index, page) in &self.pages {
                hash.update(&index.to_le_bytes());
                hash.update(&page.digest.get_or_init(|| xxh3_64(&page.bytes)).to_le_bytes());
            }
            hash.digest()
        })
    }

    pub(super) fn write_to(&self, file: &File) -> io::Result<()> {
        let (mut start, mut run) = (0, Vec::new());
        for (index, page) in &self.pages {
            if start + run.len() as u64 != index * PAGE_BYTES || run.len() >= RUN_BYTES {
                file.write_all_at(&run, start)?;
                run.clear();
                start = index * PAGE_BYTES;
            }
            run.extend_from_slice(&page.bytes);
        }
        file.write_all_at(&run, start)?;
        file.set_len(self.length)
    }
}
