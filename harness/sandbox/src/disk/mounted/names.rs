//! The names in a tree of directories, and which of their changes are durable.
//!
//! The journal of a file system writes changes of names in their order, as ext4 and xfs do. So after
//! a power loss all changes up to some point have survived, and none after it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};

use itertools::Itertools as _;

/// Number of a file or directory. It is never used again.
pub(in crate::disk) type Id = u64;

pub(in crate::disk) type Place = (Id, OsString);

/// Names that change together: each refers to another file, or to none, afterwards.
pub(in crate::disk) type Change = Vec<(Place, Option<Id>)>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Names {
    now: BTreeMap<Place, Id>,
    durable: BTreeMap<Place, Id>,
    /// Changes that are not durable, with their numbers in the journal, the oldest first.
    pending: Vec<(u64, Change)>,
    /// `now`, indexed by what the names refer to.
    places: BTreeSet<(Id, Place)>,
}

impl Names {
    pub(super) fn get(&self, directory: Id, name: &OsStr) -> Option<Id> {
        self.now.get(&(directory, name.to_owned())).copied()
    }

    /// Returns the names in a directory, in order.
    pub(super) fn within(&self, directory: Id) -> impl Iterator<Item = (&OsStr, Id)> {
        let range = (directory, OsString::new())..(directory + 1, OsString::new());
        self.now.range(range).map(|((_, name), id)| (name.as_os_str(), *id))
    }

    /// Returns the directory of each name of `id`.
    pub(super) fn parents(&self, id: Id) -> impl Iterator<Item = Id> {
        self.places(id).map(|(directory, _)| *directory)
    }

    pub(super) fn places(&self, id: Id) -> impl Iterator<Item = &Place> {
        let range = (id, Place::default())..(id + 1, Place::default());
        self.places.range(range).map(|(_, place)| place)
    }

    pub(super) fn links(&self, id: Id) -> usize {
        self.parents(id).count()
    }

    /// Makes a change. *Requires* that `number` is not below that of an earlier change.
    pub(super) fn change(&mut self, number: u64, change: Change) {
        for (place, id) in &change {
            if let Some(&old) = self.now.get(place) {
                self.places.remove(&(old, place.clone()));
            }
            self.places.extend(id.map(|id| (id, place.clone())));
        }
        apply(&change, &mut self.now);
        self.pending.push((number, change));
    }

    /// Makes the changes with numbers below `end` durable. Returns how many were pending.
    pub(super) fn commit(&mut self, end: u64) -> usize {
        let count = self.pending.partition_point(|(number, _)| *number < end);
        for (_, change) in self.pending.drain(..count) {
            apply(&change, &mut self.durable);
        }
        count
    }

    pub(super) fn pending(&self) -> impl Iterator<Item = u64> {
        self.pending.iter().map(|(number, _)| *number)
    }

    /// Returns the names that a power loss may change.
    pub(super) fn pending_places(&self) -> impl Iterator<Item = &Place> {
        self.pending.iter().flat_map(|(_, change)| change).map(|(place, _)| place).unique()
    }

    /// Returns whether a name refers to `id`, or may do so after a power loss.
    pub(super) fn knows(&self, id: Id) -> bool {
        let pending = self.pending.iter().flat_map(|(_, change)| change);
        let pending = pending.filter_map(|(_, id)| id.as_ref());
        self.durable.values().chain(pending).any(|known| *known == id)
    }

    /// Discards the pending changes numbered `end` or higher, and returns how many these were.
    pub(super) fn lose(&mut self, end: u64) -> usize {
        self.commit(end);
        self.now.clone_from(&self.durable);
        self.places = self.now.iter().map(|(place, id)| (*id, place.clone())).collect();
        std::mem::take(&mut self.pending).len()
    }
}

pub(in crate::disk) fn apply(change: &Change, names: &mut BTreeMap<Place, Id>) {
    for (place, id) in change {
        match id {
            Some(id) => names.insert(place.clone(), *id),
            None => names.remove(place),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(name: &str) -> Place {
        (1, name.into())
    }

    fn seen(names: &Names) -> Vec<(String, Id)> {
        let told = |(name, id): (&OsStr, Id)| (name.to_string_lossy().into_owned(), id);
        names.within(1).map(told).collect()
    }

    #[test]
    fn what_survives_is_what_was_synced_and_the_first_changes_after_that() {
        let mut names = Names::default();
        names.change(0, vec![(place("log"), Some(2))]);
        names.commit(1);
        names.change(1, vec![(place("new"), Some(3))]);
        names.change(2, vec![(place("new"), None), (place("log"), Some(3))]);
        names.change(3, vec![((3, "below".into()), Some(4))]);
        assert_eq!(seen(&names), [("log".to_owned(), 3)]);
        assert!(names.knows(2), "a power loss brings the old log back");
        let expected: [&[_]; 3] = [&[("log", 2)], &[("log", 2), ("new", 3)], &[("log", 3)]];
        for (kept, expected) in expected.into_iter().enumerate() {
            let mut left = names.clone();
            left.lose(1 + kept as u64);
            let expected: Vec<_> =
                expected.iter().map(|(it, id)| ((*it).to_owned(), *id)).collect();
            assert_eq!((seen(&left), left.pending().count()), (expected, 0));
        }
        names.commit(4);
        assert!(!names.knows(2));
    }
}
