//! Prefetches guides into their cache.
//!
//! A look-up in a partition whose guide is not cached takes two disk reads: the guide, then the block. With
//! random reads from a large data set, this would affect most reads after a start. Guides are therefore
//! loaded when a table is written and after a start, as long as the cache has room, and removed when the
//! table is merged. The memory limit stays the same, and guides that do not fit are loaded when needed.

use super::Table;

impl Table {
    /// Loads guides into the cache, from the first partition on, while there is room and `is_wanted` returns
    /// true. Returns whether there is room for more. A guide that cannot be read is skipped; readers get the
    /// error.
    pub(crate) fn warm(&self, is_wanted: impl Fn() -> bool) -> bool {
        if self.damage().is_some() {
            return true;
        }
        for partition in 0..self.top().len() {
            let place = self.top().place(partition);
            if !is_wanted() || !self.shared.guides.has_room(u64::from(place.length)) {
                return false;
            }
            if let Ok(guide) = self.guide_from_disk(partition) {
                self.shared.guides.insert(self.facts.number, place.offset, guide.payload());
            }
        }
        true
    }

    /// Removes the guides of a table that was merged. They would be evicted in time, but until then there
    /// would be no room to prefetch the guides of new tables.
    pub(crate) fn cool(&self) {
        if self.damage().is_some() {
            return;
        }
        for partition in 0..self.top().len() {
            self.shared.guides.remove(self.facts.number, self.top().place(partition).offset);
        }
    }
}
