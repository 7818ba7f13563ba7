//! Verifies the checksums of a table on the disk, a partition at a time. Unlike an [audit](super::audit), it
//! decodes no entries, so it is cheap enough to run beside requests.

use super::format::unseal;
use super::{Table, read};
use crate::interface::EngineError;

impl Table {
    /// The number of partitions that can be found.
    pub(crate) fn partitions(&self) -> usize {
        if self.damage().is_some() { 0 } else { self.top().len() }
    }

    /// Verifies a partition, and after the last one the rest of the file. Returns the size of the partition.
    /// Damage goes to the quarantine.
    pub(crate) fn scrub(&self, partition: usize) -> Result<u64, EngineError> {
        let (begin, guide) = (self.partition_begin(partition), self.top().place(partition));
        let is_last = partition + 1 == self.partitions();
        let end = if is_last { self.facts.bytes } else { self.partition_begin(partition + 1) };
        self.file.evict(begin, end - begin);
        let data = read(&*self.file, begin, (guide.offset - begin) as usize).unwrap_or_default();
        let guide = self.guide_from_disk(partition)?;
        for at in 0..guide.index().len() {
            let place = guide.index().place(at);
            let start = (place.offset - begin) as usize;
            let block = data.get(start..start + place.length as usize);
            if block.is_none_or(|block| unseal(block, self.facts.number, place.offset).is_err()) {
                self.block_from_disk(partition, &guide, at)?;
            }
        }
        if is_last {
            self.verify_ends()?;
        }
        Ok(end - begin)
    }
}
