//! A value of an operation in sixteen bytes that can be copied and compared directly.
//!
//! A history of a million operations has two million values, most of them numbers, and checkers
//! mostly test values for equality. So each distinct text and list is stored once, in the
//! [`Words`](super::Words) of the history, and a value refers to it by number. Equal values have
//! equal numbers, so a comparison needs no other memory access.
//!
//! The enum's tag takes eight bytes like the payload. Both are then written and read whole, which
//! avoids store-forwarding stalls in the processor.
//!
//! Numbers are assigned by first appearance. Their order says nothing about the values, but it is
//! the same each time a history is read.

use std::hash::{Hash, Hasher};
use std::num::NonZeroU32;

/// An argument or a reply. Within one history, two are equal exactly if the values are. Transactions and
/// their steps are the exception: they are [not interned](super::Words::unshared_list).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u64)]
pub enum Datum {
    /// Nil: the argument of a read, or the value of a key that was never written.
    #[default]
    Nil,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A string or a symbol.
    Text(Text),
    /// Several values in order: the pair of a compare-and-set, or the elements of a set.
    List(List),
    /// A keyword with its colon, or the canonical spelling of a number that is no `Int`.
    Literal(Text),
}

/// The number of a text in the [`Words`](super::Words) of its history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Text(
    /// Counts from one, so that `Option<Text>` needs no extra space.
    NonZeroU32,
);

/// The number of a list in the [`Words`](super::Words) of its history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct List(pub(super) u32);

impl Text {
    pub(super) fn at(index: u32) -> Text {
        let number = index.checked_add(1).and_then(NonZeroU32::new);
        Text(number.expect("fewer than 2^32 texts fit in memory"))
    }

    /// Returns the text's index by first appearance, from zero.
    pub fn index(self) -> usize {
        self.0.get() as usize - 1
    }
}

impl Hash for Datum {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.bits());
    }
}

impl Datum {
    /// Returns one word to hash, which seldom is the same for different values.
    #[inline]
    pub(super) fn bits(self) -> u64 {
        match self {
            Datum::Int(number) => number.cast_unsigned(),
            Datum::Nil => 1 << 60,
            Datum::Bool(truth) => 2 << 60 | u64::from(truth),
            Datum::Text(text) => 3 << 60 | u64::from(text.0.get()),
            Datum::List(list) => 4 << 60 | u64::from(list.0),
            Datum::Literal(text) => 5 << 60 | u64::from(text.0.get()),
        }
    }

    /// Whether this is `Nil`.
    pub fn is_nil(self) -> bool {
        self == Datum::Nil
    }

    /// Returns the integer if this is an `Int`.
    pub fn number(self) -> Option<i64> {
        match self {
            Datum::Int(number) => Some(number),
            _ => None,
        }
    }

    /// Returns the characters of a text or a literal. A name is a string in JSON and a keyword in EDN.
    #[inline]
    pub(crate) fn spelling(self) -> Option<Text> {
        match self {
            Datum::Text(text) | Datum::Literal(text) => Some(text),
            _ => None,
        }
    }
}
