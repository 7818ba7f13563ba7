//! Model of a key in a key-value store whose value can be appended to.
//!
//! ```text
//! put v      held := v                append v    held := held · v
//! get        replies held             delete      held := nothing
//! ```
//!
//! Values are texts that are concatenated from pieces, or lists of elements. A state is a node in
//! the tree of all values that reads returned (see `texts`). If a piece was written only once and a
//! reply shows it, its position is known, so the search drops every order that puts the piece
//! elsewhere at once.
//!
//! [`Text`](super::Text) handles texts that cannot be split into pieces unambiguously.

use std::collections::BTreeSet;
use std::sync::Arc;

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::texts::{EMPTY, Node, Pieces, Texts, UNREAD};
use crate::model::{Model, Shown, no_such};

/// A key of a key-value store, which begins with its [initial value](Ledger::initial).
#[derive(Clone, Debug)]
pub struct KeyValue {
    texts: Arc<Texts>,
    /// The node of the initial value.
    initial: Node,
    /// The node of each reply in the tree.
    places: Arc<HashMap<Datum, Node>>,
    written: Arc<Written>,
}

#[derive(Debug, Default)]
struct Written {
    /// How often each piece was written, or is in the initial value.
    times: HashMap<Datum, u32>,
    /// The pieces of the initial value.
    initial: HashSet<Datum>,
    /// Pieces written by puts, and pieces written by appends. A piece can be in both.
    put: HashSet<Datum>,
    appended: HashSet<Datum>,
    /// Whether the key is ever overwritten.
    resets: bool,
}

/// An operation on a key, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Returned the value of this node.
    Get(u32),
    /// Replaces the value by this piece; nil stands for any piece that no reply shows.
    Put(Datum),
    /// Appends this piece; nil stands for any piece that no reply shows.
    Append(Datum),
    /// Deletes the value.
    Delete,
}

impl KeyValue {
    /// Returns the model of the key that `entries` operate on, or `None` if a text cannot be split
    /// into pieces unambiguously. *Requires* that the initial value passes `fits_initial`.
    pub fn of(ledger: &Ledger, entries: &[u32]) -> Option<KeyValue> {
        let initial = initial_pieces(ledger, entries);
        let written = Written::of(ledger, entries, &initial);
        let replies: BTreeSet<Datum> = entries
            .iter()
            .map(|number| ledger.entry(*number))
            .filter(|entry| *ledger.function(entry) == Function::Read)
            .filter_map(Entry::replied)
            .collect();
        let (mut texts, mut places) = (Texts::default(), HashMap::new());
        let pieces = Pieces::of(ledger, &written.times.keys().copied().collect())?;
        let mut told = Vec::new();
        for &reply in &replies {
            if let Datum::Text(text) = reply {
                told.push(ledger.words().str(text));
            } else {
                let one = std::slice::from_ref(&reply);
                let pieces = ledger.words().members(reply).unwrap_or(one);
                // No update writes nil, and in a call it stands for pieces that no reply shows.
                let has_nil = pieces.contains(&Datum::Nil);
                places.insert(reply, if has_nil { UNREAD } else { texts.path(pieces) });
            }
        }
        for (text, node) in pieces.read(&mut told, &mut texts) {
            places.extend(ledger.words().find(text).map(|text| (Datum::Text(text), node)));
        }
        Some(KeyValue {
            initial: texts.path(&initial),
            texts: Arc::new(texts),
            places: Arc::new(places),
            written: Arc::new(written),
        })
    }

    /// Whether the key that `entries` operate on can hold its initial value: that contains no nil, and
    /// only strings if a read returns a string.
    pub(crate) fn fits_initial(ledger: &Ledger, entries: &[u32]) -> bool {
        let is_text = |value: Datum| matches!(value, Datum::Text(_));
        let is_text_read = |entry: &Entry| {
            *ledger.function(entry) == Function::Read && entry.replied().is_some_and(is_text)
        };
        let initial = initial_pieces(ledger, entries);
        !initial.contains(&Datum::Nil)
            && (initial.into_iter().all(is_text)
                || !entries.iter().any(|number| is_text_read(ledger.entry(*number))))
    }

    /// Returns the pieces of the value at `node`, or `None` for a value that no operation can have
    /// written.
    pub(crate) fn pieces(&self, node: Node) -> Option<Vec<Datum>> {
        (node != UNREAD).then(|| self.texts.pieces(node))
    }

    /// Returns the tree of the values that were read.
    pub(crate) fn texts(&self) -> &Texts {
        &self.texts
    }

    /// Returns the node after appending `piece` to `node`.
    fn append(&self, node: Node, piece: Datum) -> Option<Node> {
        let child = if node == UNREAD { UNREAD } else { self.texts.child(node, piece) };
        (child != UNREAD || !self.must_show(piece)).then_some(child)
    }

    /// Whether `piece` must be in the position in which a reply shows it.
    pub(crate) fn must_show(&self, piece: Datum) -> bool {
        self.written.times.get(&piece) == Some(&1) && self.texts.shows(piece)
    }

    /// Whether a value of these pieces may have begun with an append to an empty key, and not with
    /// a put.
    fn may_begin_empty(&self, pieces: &[Datum]) -> bool {
        let Written { put, appended, .. } = &*self.written;
        pieces.first().is_none_or(|first| !put.contains(first) || appended.contains(first))
    }

    /// Whether a value of these pieces may have begun with a put that is `gone`, or after a delete
    /// that is.
    fn may_begin_gone(&self, pieces: &[Datum], gone: &HashSet<Datum>) -> bool {
        let put = pieces.first().filter(|first| self.written.put.contains(*first));
        put.is_some_and(|first| gone.contains(first))
            || gone.contains(&Datum::Nil) && self.may_begin_empty(pieces)
    }
}

/// Returns the pieces that the key of `entries` begins with: the members of a list, or else the value.
pub(super) fn initial_pieces(ledger: &Ledger, entries: &[u32]) -> Vec<Datum> {
    match ledger.initial(entries.first().and_then(|number| ledger.entry(*number).key)) {
        Datum::Text(text) if ledger.words().str(text).is_empty() => Vec::new(),
        value => ledger.words().members(value).map_or_else(|| vec![value], <[Datum]>::to_vec),
    }
}

impl Written {
    fn of(ledger: &Ledger, entries: &[u32], initial: &[Datum]) -> Written {
        let mut written = Written::default();
        for piece in initial {
            *written.times.entry(*piece).or_default() += 1;
            written.initial.insert(*piece);
        }
        for entry in entries.iter().map(|number| ledger.entry(*number)) {
            let f = ledger.function(entry);
            if !entry.may_have_happened() {
                continue;
            }
            written.resets |= matches!(f, Function::Write | Function::Delete);
            if matches!(f, Function::Write | Function::Append) {
                *written.times.entry(entry.argument).or_default() += 1;
            }
            match f {
                Function::Write => _ = written.put.insert(entry.argument),
                Function::Append => _ = written.appended.insert(entry.argument),
                _ => {}
            }
        }
        written
    }
}

impl Model for KeyValue {
    type Call = Call;
    type State = u32;

    fn noun(&self) -> &'static str {
        "key"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let is_piece = |value: Datum| !matches!(value, Datum::Nil | Datum::List(_));
        let call = match (ledger.function(entry), entry.argument) {
            (Function::Write, piece) if is_piece(piece) => Call::Put(piece),
            (Function::Append, piece) if is_piece(piece) => Call::Append(piece),
            (Function::Delete, _) => Call::Delete,
            (Function::ReadReplica, _) => return Ok(None),
            (Function::Read, _) => match entry.replied().map(|reply| self.places.get(&reply)) {
                Some(Some(node)) => Call::Get(*node),
                Some(None) => return no_such(ledger, entry),
                None => return Ok(None),
            },
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }

    fn init(&self) -> Node {
        self.initial
    }

    fn is_initial(&self, piece: Datum) -> bool {
        piece.is_nil() || self.written.initial.contains(&piece)
    }

    fn step(&self, node: &Node, call: &Call) -> Option<Node> {
        match *call {
            Call::Get(read) => (read == *node && read != UNREAD).then_some(*node),
            Call::Put(piece) => Some(self.texts.child(EMPTY, piece)),
            Call::Append(piece) => self.append(*node, piece),
            Call::Delete => Some(EMPTY),
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        matches!(call, Call::Get(_))
    }

    fn is_total(&self, call: &Call) -> bool {
        match *call {
            Call::Put(_) | Call::Delete => true,
            Call::Append(piece) => !self.must_show(piece),
            Call::Get(_) => false,
        }
    }

    fn overwrites(&self, call: &Call) -> bool {
        matches!(call, Call::Put(_) | Call::Delete | Call::Append(Datum::Nil))
    }

    fn is_blind(&self, call: &Call) -> bool {
        matches!(call, Call::Put(Datum::Nil) | Call::Append(Datum::Nil))
    }

    fn is_dead_end(&self, node: &Node) -> bool {
        *node == UNREAD && !self.written.resets
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        match *call {
            Call::Put(piece) | Call::Append(piece) => Some(piece),
            Call::Delete => Some(Datum::Nil),
            Call::Get(_) => None,
        }
    }

    /// Shows all pieces of the value. If it may have begun with an append to an empty key, it also
    /// shows the deletes before.
    fn shown(&self, call: &Call) -> Shown {
        let Call::Get(node) = *call else { return Shown::NOTHING };
        let mut pieces = self.texts.pieces(node);
        if self.may_begin_empty(&pieces) {
            pieces.push(Datum::Nil);
        }
        Shown::Values(pieces)
    }

    fn unseen(&self, call: &Call) -> Call {
        match *call {
            Call::Put(_) | Call::Delete => Call::Put(Datum::Nil),
            Call::Append(_) => Call::Append(Datum::Nil),
            read @ Call::Get(_) => read,
        }
    }

    /// A reply that may begin with a removed put is removed too, and so is one that depends on a
    /// removed delete. Removed pieces are cut out of all other replies, and out of the initial value.
    /// The tree is rebuilt in any case, because it must contain exactly what these intervals show.
    fn without(
        &self,
        intervals: Vec<Interval<Call>>,
        gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Call>>) {
        let mut texts = Texts::default();
        let mut cut = HashMap::new();
        let mut cut_out = |node: Node| {
            let mut pieces = self.texts.pieces(node);
            if node == UNREAD {
                return Some(UNREAD);
            }
            if self.may_begin_gone(&pieces, gone) {
                return None;
            }
            pieces.retain(|piece| !gone.contains(piece));
            Some(texts.path(&pieces))
        };
        let mut rest = Vec::with_capacity(intervals.len());
        for interval in intervals {
            let call = match interval.call {
                Call::Get(node) => {
                    let Some(node) = *cut.entry(node).or_insert_with(|| cut_out(node)) else {
                        continue;
                    };
                    Call::Get(node)
                }
                Call::Append(piece) if gone.contains(&piece) => continue,
                kept => kept,
            };
            rest.push(Interval { call, ..interval });
        }
        let mut initial = self.texts.pieces(self.initial);
        initial.retain(|piece| !gone.contains(piece));
        let initial = texts.path(&initial);
        (KeyValue { texts: Arc::new(texts), initial, ..self.clone() }, rest)
    }

    fn describe(&self, ledger: &Ledger, node: &Node) -> String {
        if *node == UNREAD {
            return "a value that is never read".to_owned();
        }
        let pieces = self.texts.pieces(*node);
        let words: Vec<String> =
            pieces.iter().map(|piece| ledger.value(*piece).to_string()).collect();
        if words.is_empty() { "nothing".to_owned() } else { words.join(" ") }
    }
}
