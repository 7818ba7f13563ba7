//! The slots of a memtable: a list whose items never move.
//!
//! A `Vec` would copy all items whenever it doubles, which takes 15 ms for a memtable full of short records.

use std::ops::{Index, IndexMut};

/// The number of slots that are allocated at once.
const CHUNK: usize = 1024;

/// Chunks of slots, of which all but the last are full.
#[derive(Debug)]
pub(super) struct Slots<T>(Vec<Vec<T>>);

impl<T> Default for Slots<T> {
    fn default() -> Slots<T> {
        Slots(Vec::new())
    }
}

impl<T> Slots<T> {
    /// Appends `slot`, and returns its place.
    pub(super) fn push(&mut self, slot: T) -> u32 {
        if self.0.last().is_none_or(|chunk| chunk.len() == CHUNK) {
            self.0.push(Vec::with_capacity(CHUNK));
        }
        let last = self.0.len() - 1;
        let place = last * CHUNK + self.0[last].len();
        self.0[last].push(slot);
        u32::try_from(place).expect("a memtable has fewer keys")
    }
}

impl<T> Index<u32> for Slots<T> {
    type Output = T;

    fn index(&self, place: u32) -> &T {
        &self.0[place as usize / CHUNK][place as usize % CHUNK]
    }
}

impl<T> IndexMut<u32> for Slots<T> {
    fn index_mut(&mut self, place: u32) -> &mut T {
        &mut self.0[place as usize / CHUNK][place as usize % CHUNK]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_keep_their_places_and_addresses_while_the_list_grows() {
        let mut slots = Slots::default();
        let first = slots.push(0);
        let address = std::ptr::from_ref(&slots[first]);
        let places = 1..3 * CHUNK as u32;
        places.clone().for_each(|place| assert_eq!(slots.push(place), place));
        places.for_each(|place| assert_eq!(slots[place], place));
        assert_eq!(address, std::ptr::from_ref(&slots[first]));
    }
}
