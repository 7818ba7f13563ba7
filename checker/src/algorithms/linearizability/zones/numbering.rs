//! Numbers the values of one key by first appearance.
//!
//! Most histories write 1, 2, 3, …, or texts, which a ledger has already numbered. These are looked
//! up in a plain `Vec`, close to the previous look-up. All other values need a hash table, at the
//! price of a cache miss.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

use crate::ledger::Datum;

/// The number of nil, which every register holds before it is written.
pub(super) const NIL: u32 = 0;

/// The smallest and the largest value written, if all are of one [`Sort`].
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
pub struct Span {
    count: usize,
    least: Option<(Sort, i64)>,
    greatest: Option<(Sort, i64)>,
    is_mixed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[doc(hidden)]
pub enum Sort {
    Number,
    Text,
    Literal,
}

fn place(datum: Datum) -> Option<(Sort, i64)> {
    match datum {
        Datum::Int(number) => Some((Sort::Number, number)),
        Datum::Text(text) => Some((Sort::Text, i64::try_from(text.index()).ok()?)),
        Datum::Literal(text) => Some((Sort::Literal, i64::try_from(text.index()).ok()?)),
        Datum::Nil | Datum::Bool(_) | Datum::List(_) => None,
    }
}

impl Span {
    /// Includes a value that is written.
    pub fn widen(&mut self, datum: Datum) {
        if datum.is_nil() {
            return;
        }
        self.count += 1;
        let Some(place) = place(datum) else {
            self.is_mixed = true;
            return;
        };
        self.is_mixed |= self.least.is_some_and(|(sort, _)| sort != place.0);
        self.least = Some(self.least.map_or(place, |least| least.min(place)));
        self.greatest = self.greatest.max(Some(place));
    }

    /// Returns how many values were included.
    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the size of the range, if it is at most about twice the number of values.
    fn places(&self) -> Option<usize> {
        let ((_, least), (_, greatest)) = (self.least?, self.greatest?);
        let places = usize::try_from(greatest.checked_sub(least)?).ok()?.checked_add(1)?;
        (!self.is_mixed && places <= 2 * self.count + 64).then_some(places)
    }
}

/// Assigns a number to each value.
#[doc(hidden)]
pub enum Numbering {
    /// A table indexed by value: each slot has the number plus one, or zero.
    Dense { sort: Sort, least: i64, slots: Vec<u32>, given: u32 },
    /// A hash table. It is only looked up, never iterated, so the hash order cannot affect results.
    Hashed { table: HashTable<u32>, values: Vec<Datum>, hasher: DefaultHashBuilder },
}

impl Numbering {
    /// Chooses the table for a key whose written values span `span`.
    pub fn of(span: &Span) -> Numbering {
        if let (Some(places), Some((sort, least))) = (span.places(), span.least) {
            return Numbering::Dense { sort, least, slots: vec![0; places], given: 1 };
        }
        let (table, values) = (HashTable::with_capacity(span.count), vec![Datum::Nil]);
        Numbering::Hashed { table, values, hasher: DefaultHashBuilder::default() }
    }

    /// Returns the number of `datum`; `None` if certainly no operation writes it.
    pub fn number(&mut self, datum: Datum) -> Option<u32> {
        if datum.is_nil() {
            return Some(NIL);
        }
        match self {
            Numbering::Dense { sort, least, slots, given } => {
                let (own, at) = place(datum)?;
                let slot = at.checked_sub(*least).filter(|_| own == *sort)?;
                let slot = slots.get_mut(usize::try_from(slot).ok()?)?;
                if *slot == 0 {
                    *slot = *given;
                    *given += 1;
                }
                Some(*slot)
            }
            Numbering::Hashed { table, values, hasher } => {
                let hash = hasher.hash_one(datum);
                if let Some(known) = table.find(hash, |known| values[*known as usize] == datum) {
                    return Some(*known);
                }
                let number = u32::try_from(values.len()).expect("fewer than 2^32 operations");
                values.push(datum);
                let rehash = |known: &u32| hasher.hash_one(values[*known as usize]);
                table.insert_unique(hash, number, rehash);
                Some(number)
            }
        }
    }
}
