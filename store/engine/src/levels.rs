//! The live tables of the tree, by level.
//!
//! ```text
//! level 0   |---- newest ----|  |-- ... --|  |---- oldest ----|   may overlap
//! level 1   |--|    |---|        |-----|                          ascending, disjoint
//!   ...
//! level 6   |---||---||---||---||---||---||---||---||---||---|    ascending, disjoint
//! ```
//!
//! Reads visit level 0 from its first table on, then level 1, and so on down. If two tables contain a key,
//! the one visited first has the newer version. This *read order* is the main invariant of the tree. The part
//! that an edit can check is asserted here: levels from 1 on are disjoint, no table appears twice, and
//! removed tables were present. The [picker](super::picker) must choose inputs that preserve the rest.
//!
//! `Levels` is immutable: an edit creates a new value, and readers keep the one they started with. Copying a
//! few hundred pointers per flush is cheap enough.
//!
//! Source: O'Neil et al., "The LSM-Tree", 1996; the levels are LevelDB's (`doc/impl.md`).

use std::collections::BTreeSet;
use std::sync::Arc;

use super::table::{Table, TableFacts};

/// Number of levels, from 0 to 6.
pub(super) const LEVELS: usize = 7;
/// Index of the deepest level.
pub(super) const LAST: usize = LEVELS - 1;

/// A table, or its description, that has a place in the levels.
pub(super) trait Placed {
    /// The table's number, size and key range.
    fn facts(&self) -> &TableFacts;
}

impl Placed for TableFacts {
    fn facts(&self) -> &TableFacts {
        self
    }
}

impl Placed for Table {
    fn facts(&self) -> &TableFacts {
        Table::facts(self)
    }
}

impl<P: Placed> Placed for Arc<P> {
    fn facts(&self) -> &TableFacts {
        self.as_ref().facts()
    }
}

/// Position at which an edit inserts a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// First in level 0, as the newest table: the output of a flush.
    Newest,
    /// In level 0, in place of the tables that the same edit removes there. These *must* be adjacent, so that
    /// the merged table has the same age relative to all others.
    Gap,
    /// Last in level 0, below all other tables there: a table of keys that no other table has.
    Oldest,
    /// Ordered by key, on a level from 1 on.
    Level(usize),
}

/// An atomic change of the levels: a flush, a load or a finished compaction.
#[derive(Clone, Debug)]
pub(super) struct Edit<T> {
    /// Numbers of the removed tables.
    pub(super) removed: Vec<u64>,
    /// The added tables. Several tables for the same place in level 0 are listed in flush order
    /// ([`Place::Newest`]) or in read order ([`Place::Gap`]).
    pub(super) added: Vec<(Place, T)>,
}

impl<T> Edit<T> {
    /// The edit that changes no table.
    pub(super) const NOTHING: Edit<T> = Edit { removed: Vec::new(), added: Vec::new() };
}

/// Why an arrangement of tables is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum InvalidLevels {
    /// The smallest key of a table is above its largest.
    #[error("table {0} has a smallest key above its largest")]
    Reversed(u64),
    /// A table appears in two places.
    #[error("table {0} is listed twice")]
    Twice(u64),
    /// A table overlaps the one before it on its level.
    #[error("table {0} overlaps the one before it on its level")]
    Overlap(u64),
}

/// All tables, by level and in read order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Levels<T> {
    levels: [Vec<T>; LEVELS],
}

impl<T: Placed + Clone> Levels<T> {
    /// Creates levels without tables.
    pub(super) fn new() -> Levels<T> {
        Levels { levels: std::array::from_fn(|_| Vec::new()) }
    }

    /// Creates levels from tables in read order. Fails if the arrangement is invalid.
    pub(super) fn of(levels: [Vec<T>; LEVELS]) -> Result<Levels<T>, InvalidLevels> {
        let mut seen = BTreeSet::new();
        for facts in levels.iter().flatten().map(Placed::facts) {
            if facts.smallest > facts.largest {
                return Err(InvalidLevels::Reversed(facts.number));
            }
            if !seen.insert(facts.number) {
                return Err(InvalidLevels::Twice(facts.number));
            }
        }
        for (left, right) in
            levels[1..].iter().flat_map(|level| level.iter().zip(&level[1.min(level.len())..]))
        {
            if left.facts().largest >= right.facts().smallest {
                return Err(InvalidLevels::Overlap(right.facts().number));
            }
        }
        Ok(Levels { levels })
    }

    /// Converts each table with `open` and keeps its place. Used to open the tables that a manifest
    /// describes.
    pub(super) fn try_map<U: Placed + Clone, E>(
        &self,
        mut open: impl FnMut(&T) -> Result<U, E>,
    ) -> Result<Levels<U>, E> {
        let mut mapped = Levels::new();
        for (level, tables) in self.levels.iter().enumerate() {
            mapped.levels[level] = tables.iter().map(&mut open).collect::<Result<_, E>>()?;
        }
        Ok(mapped)
    }

    /// The tables of a level, in read order.
    pub(super) fn level(&self, level: usize) -> &[T] {
        &self.levels[level]
    }

    /// Number of tables on all levels.
    pub(super) fn count(&self) -> usize {
        self.levels.iter().map(Vec::len).sum()
    }

    /// Total size of a level's tables.
    pub(super) fn bytes(&self, level: usize) -> u64 {
        self.levels[level].iter().map(|table| table.facts().bytes).sum()
    }

    /// All tables with their levels, in read order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, &T)> {
        self.levels
            .iter()
            .enumerate()
            .flat_map(|(level, tables)| tables.iter().map(move |table| (level, table)))
    }

    /// The tables of a level whose key ranges overlap `from..=to`, in read order.
    pub(super) fn overlapping<'a>(
        &'a self,
        level: usize,
        from: &'a [u8],
        to: &'a [u8],
    ) -> impl Iterator<Item = &'a T> {
        let tables = self.levels[level].as_slice();
        let begin = if level == 0 { 0 } else { first_ending_at_or_after(tables, from) };
        // Overlapping tables of a sorted level are adjacent, so the search ends at the first that starts
        // after `to`.
        tables[begin..]
            .iter()
            .take_while(move |table| level == 0 || table.facts().smallest <= to)
            .filter(move |table| table.facts().overlaps(from, to))
    }

    /// Returns the only table of a sorted level that may contain `key`. *Panics* for level 0.
    pub(super) fn find(&self, level: usize, key: &[u8]) -> Option<&T> {
        assert!(level > 0, "level 0 is not sorted: several of its tables may contain the key");
        let tables = self.levels[level].as_slice();
        let table = tables.get(first_ending_at_or_after(tables, key))?;
        (table.facts().smallest <= key).then_some(table)
    }

    /// Returns the levels after an edit.
    ///
    /// *Panics* if the edit is invalid, which only a bug can cause: a removed table is not present, or an
    /// added one overlaps another on its level.
    pub(super) fn apply(&self, edit: &Edit<T>) -> Levels<T> {
        let removed: BTreeSet<u64> = edit.removed.iter().copied().collect();
        let mut gap = self.gap(&removed, edit);
        let mut levels = self.levels.clone();
        for level in &mut levels {
            level.retain(|table| !removed.contains(&table.facts().number));
        }
        let left: usize = levels.iter().map(Vec::len).sum();
        assert_eq!(self.count() - left, edit.removed.len(), "an edit removes what is there, once");
        for (place, table) in &edit.added {
            match place {
                Place::Newest => {
                    levels[0].insert(0, table.clone());
                    gap += 1;
                }
                Place::Gap => {
                    levels[0].insert(gap, table.clone());
                    gap += 1;
                }
                Place::Oldest => levels[0].push(table.clone()),
                Place::Level(level) => insert_by_key(&mut levels[*level], table.clone()),
            }
        }
        Levels::of(levels).unwrap_or_else(|misplaced| panic!("invalid edit: {misplaced}"))
    }

    /// Index in level 0 of the newest removed table. *Panics* if a merged table should take the place of
    /// tables that are not adjacent.
    fn gap(&self, removed: &BTreeSet<u64>, edit: &Edit<T>) -> usize {
        let is_removed = |table: &T| removed.contains(&table.facts().number);
        let begin = self.levels[0].iter().position(is_removed);
        if edit.added.iter().any(|(place, _)| *place == Place::Gap) {
            let begin = begin.expect("a table merged inside level 0 replaces tables of level 0");
            let all = self.levels[0].iter().filter(|table| is_removed(table)).count();
            let run = self.levels[0][begin..].iter().take_while(|table| is_removed(table)).count();
            assert_eq!(run, all, "tables merged inside level 0 are neighbours");
        }
        begin.unwrap_or(0)
    }
}

/// Index of the first table on a sorted level whose largest key is at or after `key`.
fn first_ending_at_or_after<T: Placed>(tables: &[T], key: &[u8]) -> usize {
    tables.partition_point(|table| table.facts().largest < key)
}

fn insert_by_key<T: Placed>(tables: &mut Vec<T>, table: T) {
    let at = tables.partition_point(|other| other.facts().smallest < table.facts().smallest);
    tables.insert(at, table);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use bytes::Bytes;

    use super::*;

    fn table(number: u64, smallest: &str, largest: &str) -> TableFacts {
        TableFacts {
            number,
            bytes: 10,
            entries: 2,
            tombstones: 0,
            smallest: Bytes::copy_from_slice(smallest.as_bytes()),
            largest: Bytes::copy_from_slice(largest.as_bytes()),
        }
    }

    fn with(added: Vec<(Place, TableFacts)>) -> Levels<TableFacts> {
        Levels::new().apply(&Edit { removed: Vec::new(), added })
    }

    fn numbers<'a>(tables: impl IntoIterator<Item = &'a TableFacts>) -> Vec<u64> {
        tables.into_iter().map(|table| table.number).collect()
    }

    #[test]
    fn a_flushed_table_is_read_first() {
        let levels =
            with(vec![(Place::Newest, table(1, "a", "z")), (Place::Newest, table(2, "a", "z"))]);
        assert_eq!(numbers(levels.level(0)), [2, 1]);
    }

    #[test]
    fn the_product_of_a_merge_inside_level_0_is_as_old_as_its_inputs() {
        let levels = with((1..=5).map(|number| (Place::Newest, table(number, "a", "z"))).collect());
        let merged = Edit { removed: vec![2, 3], added: vec![(Place::Gap, table(6, "a", "z"))] };
        assert_eq!(numbers(levels.apply(&merged).level(0)), [5, 4, 6, 1]);
        let with_flush = Edit {
            removed: vec![4, 5],
            added: vec![(Place::Newest, table(7, "a", "z")), (Place::Gap, table(6, "a", "z"))],
        };
        assert_eq!(numbers(levels.apply(&with_flush).level(0)), [7, 6, 3, 2, 1]);
    }

    #[test]
    #[should_panic(expected = "neighbours")]
    fn tables_of_level_0_that_are_not_neighbours_leave_no_gap() {
        let levels = with((1..=3).map(|number| (Place::Newest, table(number, "a", "z"))).collect());
        levels.apply(&Edit { removed: vec![1, 3], added: vec![(Place::Gap, table(4, "a", "z"))] });
    }

    #[test]
    fn a_table_moves_in_one_edit() {
        let levels = with(vec![(Place::Newest, table(1, "a", "z"))]);
        let moved = levels
            .apply(&Edit { removed: vec![1], added: vec![(Place::Level(6), table(1, "a", "z"))] });
        assert_eq!(moved.level(0), []);
        assert_eq!(numbers(moved.level(6)), [1]);
    }

    #[test]
    #[should_panic(expected = "removes what is there, once")]
    fn what_is_not_there_cannot_be_removed() {
        with(vec![(Place::Newest, table(1, "a", "z"))])
            .apply(&Edit { removed: vec![2], added: Vec::new() });
    }

    #[test]
    #[should_panic(expected = "removes what is there, once")]
    fn nothing_is_removed_twice() {
        with(vec![(Place::Newest, table(1, "a", "z"))])
            .apply(&Edit { removed: vec![1, 1], added: Vec::new() });
    }

    #[test]
    #[should_panic(expected = "table 1 is listed twice")]
    fn no_table_stands_twice() {
        with(vec![(Place::Newest, table(1, "a", "z")), (Place::Level(3), table(1, "a", "z"))]);
    }

    #[test]
    fn a_level_whose_tables_share_even_one_key_is_refused() {
        let level = |tables: Vec<TableFacts>| {
            let mut levels: [Vec<TableFacts>; LEVELS] = std::array::from_fn(|_| Vec::new());
            levels[2] = tables;
            Levels::of(levels).map(|_| ())
        };
        assert_eq!(level(vec![table(1, "a", "c"), table(2, "d", "f")]), Ok(()));
        assert_eq!(
            level(vec![table(1, "a", "c"), table(2, "c", "f")]),
            Err(InvalidLevels::Overlap(2))
        );
        assert_eq!(
            level(vec![table(1, "d", "f"), table(2, "a", "c")]),
            Err(InvalidLevels::Overlap(2))
        );
        assert_eq!(level(vec![table(1, "c", "a")]), Err(InvalidLevels::Reversed(1)));
    }

    /// Disjoint key ranges of one or more keys from 0 to 255, made by cutting that range.
    fn disjoint() -> impl Strategy<Value = Vec<(u8, u8)>> {
        prop::collection::btree_set(any::<u8>(), 0..24).prop_map(|cuts| {
            let cuts: Vec<u8> = cuts.into_iter().collect();
            cuts.as_chunks().0.iter().map(|&[start, end]| (start, end)).collect()
        })
    }

    fn spanning(number: u64, (smallest, largest): (u8, u8)) -> TableFacts {
        let (smallest, largest) = (Bytes::from(vec![smallest]), Bytes::from(vec![largest]));
        TableFacts { smallest, largest, ..table(number, "", "") }
    }

    proptest! {
        #[test]
        fn looking_up_agrees_with_asking_every_table(
            spans in disjoint(), from in any::<u8>(), to in any::<u8>(), level in 0..LEVELS,
        ) {
            let place = if level == 0 { Place::Newest } else { Place::Level(level) };
            let tables = spans.iter().zip(1..).map(|(&span, number)| (place, spanning(number, span)));
            // Reversed, to check that insertion restores the order of keys.
            let mut tables: Vec<_> = tables.collect();
            tables.reverse();
            let levels = with(tables);
            let (from, to) = (from.min(to), from.max(to));
            let expected: Vec<u64> = levels
                .level(level)
                .iter()
                .filter(|table| (from..=to).any(|key| (table.smallest[0]..=table.largest[0]).contains(&key)))
                .map(|table| table.number)
                .collect();
            prop_assert_eq!(numbers(levels.overlapping(level, &[from], &[to])), expected);
            if level > 0 {
                let found = levels.find(level, &[from]).map(|table| table.number);
                let expected = levels.level(level).iter().find(|table| table.overlaps(&[from], &[from]));
                prop_assert_eq!(found, expected.map(|table| table.number));
            }
        }

        #[test]
        fn an_edit_adds_and_removes_exactly_what_it_says(
            spans in disjoint(), picks in any::<u32>(), level in 1..LEVELS,
        ) {
            let tables = spans.iter().zip(1..).map(|(&span, number)| (Place::Level(level), spanning(number, span)));
            let levels = with(tables.collect());
            let (removed, kept): (Vec<u64>, Vec<u64>) =
                numbers(levels.level(level)).into_iter().partition(|number| picks >> number & 1 == 1);
            let flushed = (Place::Newest, table(99, "a", "z"));
            let after = levels.apply(&Edit { removed, added: vec![flushed] });
            prop_assert_eq!(numbers(after.level(level)), kept.clone());
            prop_assert_eq!(after.count(), kept.len() + 1);
            prop_assert_eq!(after.bytes(level), 10 * kept.len() as u64);
            prop_assert_eq!(numbers(after.iter().map(|(_, table)| table))[0], 99);
        }
    }
}
