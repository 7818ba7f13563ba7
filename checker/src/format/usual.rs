//! The fast path's view of a client event: slices of the text, without copies or allocation.
//!
//! ```text
//! {"time":4,"process":0,"type":"ok","f":"read","key":"r:1","value":7}   -quick (jsonl)-> FastEvent -EventInterner-> Line
//! {:time 4, :process 0, :type :ok, :f :read, :value ["r:1" 7]}          -quick (edn)---> FastEvent -EventInterner-> Line
//! ```
//!
//! The fast path supports events with the fields of an [`Event`](crate::Event), each at most once,
//! with strings without escapes and numbers that are integers. Values may be nested lists of these,
//! and sets of numbers. For everything else, such as nemesis events, escapes and errors, the
//! `quick` parsers or `EventInterner` return `None`. Then the slow path parses the event, and it
//! alone defines what an event is and reports errors.

use crate::event::Kind;
use crate::format::text::scan::Scan;

/// The deepest nesting that the fast path supports.
pub(super) const DEEPEST: usize = 8;

/// A field of an event.
#[derive(Clone, Copy)]
pub(super) enum Field {
    Time,
    Process,
    Kind,
    F,
    Key,
    Value,
    Node,
    Version,
    Error,
    Waited,
    Index,
}

/// The set of fields that an event has.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Seen(u64);

impl Seen {
    /// Adds a field; `None` if it was already there.
    #[inline]
    pub(super) fn first(&mut self, field: Field) -> Option<()> {
        let before = *self;
        self.0 |= 1 << field as u64;
        (*self != before).then_some(())
    }

    /// Whether the set contains all of `fields`.
    #[inline]
    pub(super) fn has(self, fields: &[Field]) -> bool {
        fields.iter().all(|field| self.0 & 1 << *field as u64 != 0)
    }
}

/// The fields of an event, as slices of the text.
#[derive(Default)]
pub(super) struct FastEvent<'t> {
    pub(super) seen: Seen,
    /// Zero if the event has no time, which foreign files allow.
    pub(super) time: u64,
    pub(super) process: u32,
    pub(super) kind: Option<Kind>,
    pub(super) f: &'t [u8],
    pub(super) key: Option<&'t [u8]>,
    /// Whether the key, if there is one, is no string.
    pub(super) is_key_literal: bool,
    pub(super) node: Option<&'t [u8]>,
    pub(super) version: Option<&'t [u8]>,
    pub(super) error: Option<&'t [u8]>,
    pub(super) waited: u64,
    pub(super) value: Plain<'t>,
}

/// A value as a slice of the text. Its tag takes eight bytes, for the reason given at
/// [`Datum`](crate::ledger::Datum).
#[derive(Clone, Copy, Default)]
#[repr(u64)]
pub(super) enum Plain<'t> {
    #[default]
    Nil,
    Bool(bool),
    Int(i64),
    Text(&'t [u8]),
    Keyword(&'t [u8]),
    /// A list, as the position after its opening bracket.
    List(Scan<'t>),
    /// A set, as the position after its opening bracket. Its order has no meaning.
    Set(Scan<'t>),
}

/// The next element within brackets.
pub(super) enum Member<'t> {
    Plain(Plain<'t>),
    End,
}

/// How a format writes lists and sets.
pub(super) trait Syntax {
    /// Consumes the next member, or `close`, the closing bracket. For a nested collection, consumes
    /// only the opening bracket.
    fn member<'t>(scan: &mut Scan<'t>, close: u8, is_first: bool) -> Option<Member<'t>>;

    /// Consumes the next member if it is an integer behind the usual separator, and nothing otherwise.
    /// Long lists have integers, and this is several times faster than [`Syntax::member`].
    fn further_integer(scan: &mut Scan<'_>) -> Option<i64>;

    /// Returns the two members after an opening bracket, the first as text; `None` if there are not
    /// exactly two, or if the first has members itself. Sets `is_literal` to whether the first is no string.
    fn pair<'t>(scan: Scan<'t>, is_literal: &mut bool) -> Option<(&'t [u8], Plain<'t>)>;
}
