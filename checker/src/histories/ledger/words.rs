//! Interns the texts and lists of a history: each distinct one is stored once and identified by its
//! number.
//!
//! ```text
//! bytes   "read" "register:1" "n2" …            ends   4  14  16 …          Text(1) is bytes[4..14]
//! items   1 4 | 2 7 9 | …                       cuts   2   5 …              List(1) is items[2..5]
//! ```
//!
//! Several threads read parts of a file, each with its own `Words`. [`Words::adopt`] merges them in
//! the order of the parts and translates their numbers, so the result is the same as if one thread
//! had read the whole file.
//!
//! Invariant: a list contains only values that were added before it. So lists never contain
//! themselves, and translating them in order always finds their members translated.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashSet, HashTable};

use super::datum::{Datum, List, Text};
use super::packed::{self, Packed, PackedStep};
use crate::event::Value;

/// The interned texts and lists of a history.
#[derive(Clone, Default)]
pub struct Words {
    bytes: String,
    ends: Vec<usize>,
    texts: HashTable<u32>,
    items: Vec<Datum>,
    cuts: Vec<usize>,
    /// The interned lists, each with its hash, so that the table grows without reading them again.
    lists: HashTable<(u32, u32)>,
    /// For each list, whether it is interned.
    is_shared: Vec<bool>,
    /// The lists of several members that the file has as a set somewhere. Only EDN has sets.
    sets: HashSet<List>,
    packed: Option<Box<Packed>>,
    // The tables are only looked up, never iterated, so the hash order cannot affect results.
    hasher: DefaultHashBuilder,
}

impl Words {
    /// Returns the number of `word`, and adds `word` if it is new.
    ///
    /// *Panics* past 2^32 - 1 different texts, which is more than memory holds.
    pub fn text(&mut self, word: &str) -> Text {
        let Words { bytes, ends, texts, hasher, .. } = self;
        let same = |number: &u32| cut(bytes, ends, *number as usize) == word;
        let hash = hasher.hash_one(word);
        if let Some(known) = texts.find(hash, same) {
            return Text::at(*known);
        }
        let number = u32::try_from(ends.len()).expect("fewer than 2^32 texts fit in memory");
        bytes.push_str(word);
        ends.push(bytes.len());
        let rehash = |number: &u32| hasher.hash_one(cut(bytes, ends, *number as usize));
        texts.insert_unique(hash, number, rehash);
        Text::at(number)
    }

    /// Returns the number of the list of `members`, and adds the list if it is new.
    ///
    /// *Panics* past 2^32 different lists, which is more than memory holds.
    pub fn list(&mut self, members: &[Datum]) -> List {
        let hash = hash_of(members);
        let same = |known: &(u32, u32)| known.1 == hash && self.items(List(known.0)) == members;
        if let Some((known, _)) = self.lists.find(spread(hash), same) {
            return List(*known);
        }
        self.items.extend_from_slice(members);
        let list = self.close(true);
        self.lists.insert_unique(spread(hash), (list.0, hash), |known| spread(known.1));
        list
    }

    /// Adds the list of `members` under a new number, even if an equal one exists. This is for lists that
    /// are seldom equal and never compared: interning transactions would take longer than judging them.
    pub fn unshared_list(&mut self, members: impl IntoIterator<Item = Datum>) -> List {
        self.items.extend(members);
        self.close(false)
    }

    /// Stores all transactions of a history, and returns their lists in order. [`Words::adopt`] ignores them.
    pub(crate) fn pack(&mut self, steps: Vec<PackedStep>) -> impl Iterator<Item = List> + use<> {
        self.packed = Some(Box::new(Packed::new([self.text("r"), self.text("w")], steps)));
        (packed::FIRST..).map(List)
    }

    /// Returns the steps of `datum`, if it is a packed transaction.
    pub(crate) fn packed_steps(&self, datum: Datum) -> Option<&[PackedStep]> {
        let Datum::List(list) = datum else { return None };
        self.packed.as_ref()?.steps(list)
    }

    /// Ends the list whose members were added last.
    #[inline]
    fn close(&mut self, is_shared: bool) -> List {
        let number = u32::try_from(self.cuts.len()).expect("fewer than 2^32 lists fit in memory");
        self.cuts.push(self.items.len());
        self.is_shared.push(is_shared);
        List(number)
    }

    /// Records that the file has `list` as a set.
    pub(crate) fn mark_as_set(&mut self, list: List) -> List {
        if self.items(list).len() > 1 {
            self.sets.insert(list);
        }
        list
    }

    /// Whether the order of the members of `datum` may be the reader's own, because the file has them as a set.
    pub(crate) fn is_unordered(&self, datum: Datum) -> bool {
        matches!(datum, Datum::List(list) if self.sets.contains(&list))
    }

    /// Returns the text with this number.
    pub fn str(&self, text: Text) -> &str {
        cut(&self.bytes, &self.ends, text.index())
    }

    /// Whether the text with this number equals `bytes`.
    #[inline]
    pub(crate) fn is(&self, text: Text, bytes: &[u8]) -> bool {
        let at = text.index();
        &self.bytes.as_bytes()[start(&self.ends, at)..self.ends[at]] == bytes
    }

    /// Returns every text, by number.
    pub fn texts(&self) -> impl ExactSizeIterator<Item = &str> {
        (0..self.ends.len()).map(|at| cut(&self.bytes, &self.ends, at))
    }

    /// Returns the number of `word`, if it was added before.
    pub fn find(&self, word: &str) -> Option<Text> {
        let same = |number: &u32| cut(&self.bytes, &self.ends, *number as usize) == word;
        self.texts.find(self.hasher.hash_one(word), same).map(|number| Text::at(*number))
    }

    /// Returns the members of the list with this number.
    pub fn items(&self, list: List) -> &[Datum] {
        match &self.packed {
            Some(packed) if list.0 >= packed::FIRST => packed.items(list),
            _ => part(&self.items, &self.cuts, list.0 as usize),
        }
    }

    /// Returns the members of `datum` if it is a list; nil has no members.
    pub fn members(&self, datum: Datum) -> Option<&[Datum]> {
        match datum {
            Datum::Nil => Some(&[]),
            Datum::List(list) => Some(self.items(list)),
            Datum::Bool(_) | Datum::Int(_) | Datum::Text(_) | Datum::Literal(_) => None,
        }
    }

    /// Converts `value` and adds its texts and lists. Returns `None` for a note of the nemesis.
    pub fn datum(&mut self, value: &Value) -> Option<Datum> {
        Some(match value {
            Value::Nil => Datum::Nil,
            Value::Bool(truth) => Datum::Bool(*truth),
            Value::Int(number) => Datum::Int(*number),
            Value::Text(word) => Datum::Text(self.text(word)),
            Value::Literal(word) => Datum::Literal(self.text(word)),
            Value::Set(numbers) => {
                let members: Vec<Datum> = numbers.iter().copied().map(Datum::Int).collect();
                Datum::List(self.list(&members))
            }
            Value::List(values) => {
                let members: Option<Vec<Datum>> =
                    values.iter().map(|value| self.datum(value)).collect();
                Datum::List(self.list(&members?))
            }
            Value::Note(_) => return None,
        })
    }

    /// Adds every text and list of `other`, and returns the translation of its numbers.
    pub fn adopt(&mut self, other: &Words) -> Translation {
        let texts = (0..other.ends.len()).map(|at| self.text(cut(&other.bytes, &other.ends, at)));
        let mut translation = Translation { texts: texts.collect(), lists: Vec::new() };
        let mut shared = Vec::new();
        translation.lists.reserve(other.cuts.len());
        for (at, is_shared) in other.is_shared.iter().enumerate() {
            let members = part(&other.items, &other.cuts, at).iter();
            let members = members.map(|datum| translation.datum(*datum));
            let list = if *is_shared {
                shared.clear();
                shared.extend(members);
                self.list(&shared)
            } else {
                self.unshared_list(members)
            };
            translation.lists.push(list);
        }
        translation
    }
}

/// Translates the numbers of one [`Words`] to those of another.
pub struct Translation {
    texts: Vec<Text>,
    lists: Vec<List>,
}

impl Translation {
    /// Returns the translated number of `text`.
    pub fn text(&self, text: Text) -> Text {
        self.texts[text.index()]
    }

    /// Returns `datum` with translated numbers.
    pub fn datum(&self, datum: Datum) -> Datum {
        match datum {
            Datum::Text(text) => Datum::Text(self.text(text)),
            Datum::Literal(text) => Datum::Literal(self.text(text)),
            Datum::List(list) => Datum::List(self.lists[list.0 as usize]),
            Datum::Nil | Datum::Bool(_) | Datum::Int(_) => datum,
        }
    }
}

/// An odd multiplier whose bits have no pattern: 2^64 divided by the golden ratio.
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

/// Hashes a list with one multiplication a member.
fn hash_of(members: &[Datum]) -> u32 {
    let mix = |hash: u64, it: &Datum| (hash.rotate_left(26) ^ it.bits()).wrapping_mul(GOLDEN);
    (members.iter().fold(GOLDEN, mix) >> 32) as u32
}

/// Widens `hash` for a table, which uses both the highest and the lowest bits.
fn spread(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}

fn cut<'w>(bytes: &'w str, ends: &[usize], at: usize) -> &'w str {
    &bytes[start(ends, at)..ends[at]]
}

fn part<'w>(items: &'w [Datum], cuts: &[usize], at: usize) -> &'w [Datum] {
    &items[start(cuts, at)..cuts[at]]
}

fn start(ends: &[usize], at: usize) -> usize {
    at.checked_sub(1).map_or(0, |before| ends[before])
}

impl std::fmt::Debug for Words {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Words({} texts, {} lists)", self.ends.len(), self.cuts.len())
    }
}
