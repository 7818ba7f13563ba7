//! Numbers the distinct values of one key from zero by first appearance, so that data about values
//! can be kept in a `Vec` instead of a map.
//!
//! Most histories write small, nearly consecutive integers. These are looked up in a table, indexed
//! by their distance from the smallest. All other values are hashed. (Zones have a numbering of
//! their own, which assigns numbers on the fly and numbers texts as densely as integers.)

use hashbrown::HashMap;

use crate::ledger::Datum;

/// The table may have at most this many slots for each integer it was built for.
const SPARSE: usize = 4;

/// Marks a slot without a value.
const NONE: u32 = u32::MAX;

/// The distinct values of one key, by number.
#[derive(Default)]
#[doc(hidden)]
pub struct Numbering {
    least: i64,
    table: Vec<u32>,
    // Only looked up by value, never iterated, so the hash order cannot affect results.
    others: HashMap<Datum, u32>,
    len: u32,
}

impl Numbering {
    /// Numbers the distinct `values`.
    pub fn of(values: impl Iterator<Item = Datum> + Clone) -> Numbering {
        let mut numbering = Numbering::with_table(values.clone().filter_map(Datum::number));
        values.for_each(|value| {
            numbering.number(value);
        });
        numbering
    }

    fn with_table(numbers: impl Iterator<Item = i64>) -> Numbering {
        let (mut least, mut most, mut count) = (i64::MAX, i64::MIN, 0_usize);
        for number in numbers {
            (least, most, count) = (least.min(number), most.max(number), count + 1);
        }
        let places = most.checked_sub(least).and_then(|span| usize::try_from(span).ok());
        match places {
            Some(span) if count > 0 && span / SPARSE <= count => {
                Numbering { least, table: vec![NONE; span + 1], ..Numbering::default() }
            }
            _ => Numbering::default(),
        }
    }

    /// Returns how many distinct values are numbered.
    #[expect(clippy::len_without_is_empty, reason = "public only for tests")]
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Returns the number of `value`, if it has one.
    pub fn find(&self, value: Datum) -> Option<usize> {
        let number = match self.place(value) {
            Some(place) => self.table[place],
            None => *self.others.get(&value)?,
        };
        (number != NONE).then_some(number as usize)
    }

    /// Returns the number of `value`, and assigns the next free one if it had none.
    pub fn number(&mut self, value: Datum) -> usize {
        let next = self.len;
        let number = match self.place(value) {
            Some(place) => &mut self.table[place],
            None => self.others.entry(value).or_insert(NONE),
        };
        if *number == NONE {
            *number = next;
            self.len += 1;
        }
        *number as usize
    }

    fn place(&self, value: Datum) -> Option<usize> {
        let Datum::Int(number) = value else { return None };
        let place = usize::try_from(number.checked_sub(self.least)?).ok()?;
        (place < self.table.len()).then_some(place)
    }
}
