//! The bytes of one file, as pages that its copies share.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, OnceLock};

use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::base::Base;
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

/// A sparse file. It holds only the pages that differ from its base or from zeros, and reads as zeros beyond its
/// length, so equal files with the same base have equal digests.
#[derive(Clone, Default)]
pub(super) struct Content {
    pub(super) length: u64,
    base: Option<Arc<Base>>,
    /// How many pages of the base no truncation has removed.
    base_pages: u64,
    pages: BTreeMap<u64, Arc<Page>>,
    digest: OnceLock<u64>,
}

impl Content {
    pub(super) fn of(base: &Arc<Base>) -> Content {
        Content {
            length: base.length,
            base: Some(Arc::clone(base)),
            base_pages: base.length.div_ceil(PAGE_BYTES),
            ..Content::default()
        }
    }

    pub(super) fn has_base(&self) -> bool {
        self.base.is_some()
    }

    pub(super) fn shares_base(&self, other: &Content) -> bool {
        self.base.as_ref().map(Arc::as_ptr) == other.base.as_ref().map(Arc::as_ptr)
    }

    fn base_page(&self, index: u64) -> io::Result<Bytes> {
        let mut bytes = ZEROS;
        if let Some(base) = self.base.as_ref().filter(|_| index < self.base_pages) {
            base.read(index * PAGE_BYTES, &mut bytes)?;
        }
        Ok(bytes)
    }

    fn page(&self, index: u64) -> io::Result<Bytes> {
        match self.pages.get(&index) {
            Some(page) => Ok(page.bytes),
            None => self.base_page(index),
        }
    }

    fn set_page(&mut self, index: u64, bytes: &Bytes) -> io::Result<()> {
        self.digest.take();
        if *bytes == self.base_page(index)? {
            self.pages.remove(&index);
        } else {
            self.pages.insert(index, Arc::new(Page { bytes: *bytes, digest: OnceLock::new() }));
        }
        Ok(())
    }

    /// Returns the offsets of the blocks that hold data. It reads at most `base_limit` blocks of the base.
    pub(super) fn blocks(&self, base_limit: u64) -> io::Result<Vec<u64>> {
        let end = self.base_pages.min(base_limit);
        let mut offsets = Vec::new();
        for index in (0..end).chain(self.pages.range(end..).map(|(index, _)| *index)) {
            offsets.extend((self.page(index)? != ZEROS).then_some(index * PAGE_BYTES));
        }
        Ok(offsets)
    }

    pub(super) fn write(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        for part in split(&(offset..offset + data.len() as u64), PAGE_BYTES) {
            let new = &data[(part.start - offset) as usize..(part.end - offset) as usize];
            let mut bytes = self.page(part.start / PAGE_BYTES)?;
            bytes[(part.start % PAGE_BYTES) as usize..][..new.len()].copy_from_slice(new);
            self.set_page(part.start / PAGE_BYTES, &bytes)?;
            self.length = self.length.max(part.end);
        }
        Ok(())
    }

    /// Returns where a write of `data` would begin in each sector that it changes.
    pub(super) fn changed_sectors(&self, offset: u64, data: &[u8]) -> io::Result<Vec<u64>> {
        let mut changed = Vec::new();
        for page in split(&(offset..offset + data.len() as u64), PAGE_BYTES) {
            let old = self.page(page.start / PAGE_BYTES)?;
            for part in split(&page, SECTOR_BYTES) {
                let new = &data[(part.start - offset) as usize..(part.end - offset) as usize];
                if !old[(part.start % PAGE_BYTES) as usize..].starts_with(new) {
                    changed.push(part.start);
                }
            }
        }
        Ok(changed)
    }

    pub(super) fn resize(&mut self, length: u64) -> io::Result<()> {
        if length < self.length {
            self.write(length, &ZEROS[(length % PAGE_BYTES) as usize..])?;
            self.pages.split_off(&length.div_ceil(PAGE_BYTES));
            self.base_pages = self.base_pages.min(length.div_ceil(PAGE_BYTES));
        }
        self.digest.take();
        self.length = length;
        Ok(())
    }

    /// Corrupts one of the [`Content::blocks`], and returns the bytes that this affects.
    pub(super) fn corrupt(
        &mut self,
        block: u64,
        corruption: Corruption,
    ) -> io::Result<std::ops::Range<u64>> {
        let Corruption::BitFlip(place) = corruption else {
            self.set_page(block / PAGE_BYTES, &ZEROS)?;
            return Ok(block..self.length.min(block + PAGE_BYTES));
        };
        let bytes = self.page(block / PAGE_BYTES)?;
        let used: Vec<usize> = (0..bytes.len()).filter(|&at| bytes[at] != 0).collect();
        let at = used[(used.len() * usize::from(place)) >> u16::BITS];
        self.write(block + at as u64, &[bytes[at] ^ 1])?;
        Ok(block + at as u64..block + at as u64 + 1)
    }

    pub(super) fn digest(&self) -> u64 {
        *self.digest.get_or_init(|| {
            let mut hash = Xxh3::with_seed(self.length);
            if let Some(base) = self.base.as_ref().filter(|_| self.base_pages > 0) {
                hash.update(&base.file.to_le_bytes());
                hash.update(&self.base_pages.to_le_bytes());
            }
            for (index, page) in &self.pages {
                hash.update(&index.to_le_bytes());
                hash.update(&page.digest.get_or_init(|| xxh3_64(&page.bytes)).to_le_bytes());
            }
            hash.digest()
        })
    }

    /// Updates a `file` that holds `old`. *Requires* that `old` is empty, or has the same base.
    pub(super) fn write_to(&self, file: &File, old: &Content) -> io::Result<()> {
        if let Some(base) = self.base.as_ref().filter(|_| self.base_pages != old.base_pages) {
            let shared_bytes = self.base_pages.min(old.base_pages) * PAGE_BYTES;
            // After a truncation to zero, ext4 flushes a file when it is closed.
            if old.length > shared_bytes {
                file.set_len(shared_bytes)?;
            }
            base.copy_to(file, shared_bytes..self.base_pages * PAGE_BYTES)?;
        }
        for index in old.pages.keys().filter(|it| !self.pages.contains_key(it)) {
            file.write_all_at(&self.base_page(*index)?, index * PAGE_BYTES)?;
        }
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
