//! Converts events from the fast path to compact [`Line`]s, with texts replaced by numbers.
//!
//! Recent texts are found without hashing, by the numbers they had. So every call must pass the
//! same [`Words`].

use std::borrow::Cow;

use crate::format::recent::Recent;
use crate::format::syntax::ParsedEvent;
use crate::format::text::scan::Scan;
use crate::format::usual::{DEEPEST, FastEvent, Member, Plain, Syntax};
use crate::histories::pairing::Line;
use crate::ledger::{Aside, Datum, Words};

/// Converts events to compact lines.
#[derive(Default)]
pub(super) struct EventInterner {
    /// The names of functions, with a numbering of their own that [`Line::f`] uses.
    names: Words,
    recent_names: Recent,
    recent: Recent,
    members: Vec<Datum>,
    /// Lists of the current event are interned if they leave less than this depth for their members.
    shared_below: usize,
}

impl EventInterner {
    /// Returns the names of functions so far; [`Line::f`] is an index into them.
    pub(super) fn names(&self) -> &Words {
        &self.names
    }

    /// Returns the index of the function with this name.
    #[inline]
    pub(super) fn function(&mut self, name: &[u8]) -> Option<u16> {
        u16::try_from(self.recent_names.text(&mut self.names, name)?.index()).ok()
    }

    /// Converts `usual`, with texts numbered in `words`. `None` if the event needs the slow path.
    #[inline]
    pub(super) fn line<S: Syntax>(
        &mut self,
        usual: &FastEvent<'_>,
        words: &mut Words,
    ) -> Option<Line> {
        let f = self.function(usual.f)?;
        let mut word = |bytes: Option<&[u8]>| match bytes {
            Some(bytes) => self.recent.text(words, bytes).map(Some),
            None => Some(None),
        };
        let (key, node) = (word(usual.key)?, word(usual.node)?);
        let aside = Aside { version: word(usual.version)?, error: word(usual.error)? };
        // A transaction and its steps are the two outer levels of its value.
        self.shared_below = if usual.f == b"txn" { DEEPEST - 2 } else { DEEPEST };
        let value = self.datum::<S>(usual.value, words, DEEPEST)?;
        let key_literal = key.filter(|_| usual.is_key_literal);
        let FastEvent { time, process, waited, .. } = *usual;
        Some(Line {
            time,
            process,
            kind: usual.kind?,
            f,
            key,
            key_literal,
            node,
            value,
            aside,
            waited,
        })
    }

    /// Converts `event` of `process`, with texts numbered in `words`. `None` if there are too many
    /// functions.
    pub(super) fn any_line(
        &mut self,
        process: u32,
        event: &ParsedEvent<'_>,
        time: u64,
        words: &mut Words,
    ) -> Option<Line> {
        let f = self.function(event.f.as_bytes())?;
        let recent = &mut self.recent;
        let mut text = |text: &Option<Cow<'_, str>>| {
            text.as_deref().and_then(|text| recent.text(words, text.as_bytes()))
        };
        let (key, node) = (text(&event.key), text(&event.node));
        let aside = Aside { version: text(&event.version), error: text(&event.error) };
        let key_literal = text(&event.key_literal.as_deref().map(Cow::Borrowed));
        let value = event.value.datum(words, recent);
        Some(Line {
            time,
            process,
            kind: event.kind,
            f,
            key,
            key_literal,
            node,
            value,
            aside,
            waited: 0,
        })
    }

    fn datum<S: Syntax>(
        &mut self,
        value: Plain<'_>,
        words: &mut Words,
        depth: usize,
    ) -> Option<Datum> {
        Some(match value {
            Plain::Nil => Datum::Nil,
            Plain::Bool(truth) => Datum::Bool(truth),
            Plain::Int(number) => Datum::Int(number),
            Plain::Text(bytes) => Datum::Text(self.recent.text(words, bytes)?),
            Plain::Keyword(bytes) => Datum::Literal(self.recent.text(words, bytes)?),
            Plain::List(mut scan) => self.list::<S>(&mut scan, words, b']', depth)?,
            Plain::Set(mut scan) => self.list::<S>(&mut scan, words, b'}', depth)?,
        })
    }

    /// Reads the members after an opening bracket, and the closing one. Sets are supported only if
    /// all members are integers.
    fn list<S: Syntax>(
        &mut self,
        scan: &mut Scan<'_>,
        words: &mut Words,
        close: u8,
        depth: usize,
    ) -> Option<Datum> {
        let depth = depth.checked_sub(1)?;
        let begin = self.members.len();
        let read = self.members::<S>(scan, words, close, depth);
        let members = &mut self.members[begin..];
        if close == b'}' {
            members.sort_unstable();
        }
        let list = read.map(|()| {
            if depth < self.shared_below {
                words.list(members)
            } else {
                words.unshared_list(members.iter().copied())
            }
        });
        self.members.truncate(begin);
        list.map(|list| Datum::List(if close == b'}' { words.mark_as_set(list) } else { list }))
    }

    /// Pushes members to the stack, and consumes the closing bracket.
    fn members<S: Syntax>(
        &mut self,
        scan: &mut Scan<'_>,
        words: &mut Words,
        close: u8,
        depth: usize,
    ) -> Option<()> {
        let mut is_first = true;
        while let Member::Plain(plain) = S::member(scan, close, is_first)? {
            let member = match plain {
                Plain::Int(number) => Datum::Int(number),
                // Texts would be sorted by their numbers, not by their content.
                _ if close == b'}' => return None,
                // Consumes the nested list, so that the cursor is behind it.
                Plain::List(_) => self.list::<S>(scan, words, b']', depth)?,
                Plain::Set(_) => self.list::<S>(scan, words, b'}', depth)?,
                plain => self.datum::<S>(plain, words, depth)?,
            };
            self.members.push(member);
            while let Some(number) = S::further_integer(scan) {
                self.members.push(Datum::Int(number));
            }
            is_first = false;
        }
        Some(())
    }
}
