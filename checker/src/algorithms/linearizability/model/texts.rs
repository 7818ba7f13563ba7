//! A prefix tree of the values that reads returned, built from the pieces that were appended.
//!
//! An appended piece keeps its position until the key is overwritten, so one read reveals the order
//! of all appends before it. Every prefix of a reply is a *node*. Appending a piece leads from a
//! node to its child for that piece, or, if there is none, to a value that no reply begins with. So
//! a state is a single number, and of all orders of a hundred appends the search only tries those
//! that some reply begins with.
//!
//! ```text
//!              a          b
//!   "" (0) ───────▶ 1 ───────▶ 2        replies: "a", "ab", "ac"
//!                   └─── c ──▶ 3
//! ```
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §4 (traceable objects: a read of a list reveals
//! the versions before it).

use hashbrown::{HashMap, HashSet};

use crate::ledger::{Datum, Ledger};

/// Number of a value that some reply begins with.
pub(crate) type Node = u32;

/// The empty value.
pub(crate) const EMPTY: Node = 0;

/// Any value that no reply begins with.
pub(crate) const UNREAD: Node = u32::MAX;

/// The prefix tree of the values read from one key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Texts {
    /// Maps a node and an appended piece to the longer value.
    children: HashMap<(Node, Datum), Node>,
    /// For node `n + 1`, the node it extends and the piece appended.
    parents: Vec<(Node, Datum)>,
    /// The pieces that some reply shows.
    shown: HashSet<Datum>,
}

impl Texts {
    /// Returns the node after appending `piece` to `node`, or [`UNREAD`].
    pub(crate) fn child(&self, node: Node, piece: Datum) -> Node {
        self.children.get(&(node, piece)).copied().unwrap_or(UNREAD)
    }

    /// Returns the node after appending `piece` to `node`, and adds it if it is new.
    pub(crate) fn grow(&mut self, node: Node, piece: Datum) -> Node {
        let next = self.parents.len() as Node + 1;
        let child = *self.children.entry((node, piece)).or_insert(next);
        if child == next {
            self.parents.push((node, piece));
            self.shown.insert(piece);
        }
        child
    }

    /// Returns for node `n + 1` the node that it extends and the piece appended.
    pub(crate) fn edges(&self) -> &[(Node, Datum)] {
        &self.parents
    }

    /// Whether some reply shows `piece`.
    pub(crate) fn shows(&self, piece: Datum) -> bool {
        self.shown.contains(&piece)
    }

    /// Returns the pieces of the value at `node`, first to last.
    pub(crate) fn pieces(&self, mut node: Node) -> Vec<Datum> {
        let mut pieces = Vec::new();
        while node != EMPTY && node != UNREAD {
            let (before, piece) = self.parents[node as usize - 1];
            pieces.push(piece);
            node = before;
        }
        pieces.reverse();
        pieces
    }

    /// Returns the node of the value with these pieces, and adds it if it is new.
    pub(crate) fn path(&mut self, pieces: &[Datum]) -> Node {
        pieces.iter().fold(EMPTY, |node, piece| self.grow(node, *piece))
    }
}

/// A prefix-free set of pieces, which makes splitting a text into them unambiguous.
pub(crate) struct Pieces<'l> {
    by_text: HashMap<&'l str, Datum>,
    /// The distinct lengths of pieces, ascending.
    lengths: Vec<usize>,
}

impl<'l> Pieces<'l> {
    /// Collects these texts as pieces; `None` if one is empty or a prefix of another.
    pub(crate) fn of(ledger: &'l Ledger, pieces: &HashSet<Datum>) -> Option<Pieces<'l>> {
        let mut by_text = HashMap::new();
        for piece in pieces {
            if let Datum::Text(text) = piece {
                by_text.insert(ledger.words().str(*text), *piece);
            }
        }
        let mut sorted: Vec<&str> = by_text.keys().copied().collect();
        sorted.sort_unstable();
        let is_free = |pair: &[&str]| !pair[1].starts_with(pair[0]);
        if sorted.first() == Some(&"") || !sorted.windows(2).all(is_free) {
            return None;
        }
        let mut lengths: Vec<usize> = sorted.iter().map(|text| text.len()).collect();
        lengths.sort_unstable();
        lengths.dedup();
        Some(Pieces { by_text, lengths })
    }

    /// Returns the piece that `text` begins with, and its length.
    fn first(&self, text: &str) -> Option<(Datum, usize)> {
        let cut = |length: &usize| Some((*self.by_text.get(text.get(..*length)?)?, *length));
        self.lengths.iter().find_map(cut)
    }

    /// Adds `replies` to the tree and returns the node of each; [`UNREAD`] if a reply is no
    /// concatenation of these pieces.
    pub(crate) fn read(
        &self,
        replies: &mut [&'l str],
        texts: &mut Texts,
    ) -> HashMap<&'l str, Node> {
        // In sorted order a text follows its prefixes, so the part that it shares with the text
        // before is already parsed.
        replies.sort_unstable();
        let mut known = HashMap::new();
        let mut path: Vec<(usize, Node)> = vec![(0, EMPTY)];
        let mut before = "";
        for reply in replies.iter().copied() {
            let common = common(before, reply);
            path.retain(|(end, _)| *end <= common);
            let mut last = path[path.len() - 1];
            while let Some((piece, length)) = reply.get(last.0..).and_then(|rest| self.first(rest))
            {
                last = (last.0 + length, texts.grow(last.1, piece));
                path.push(last);
            }
            known.insert(reply, if last.0 == reply.len() { last.1 } else { UNREAD });
            before = reply;
        }
        known
    }
}

/// Returns the length of the common prefix of two texts, in bytes.
fn common(a: &str, b: &str) -> usize {
    a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count()
}
