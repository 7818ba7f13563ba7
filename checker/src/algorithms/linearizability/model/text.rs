//! Model of a text value in a key-value store, without knowledge of the pieces it was appended
//! from.
//!
//! Slower than [`KeyValue`](super::KeyValue), which knows the pieces, because each state contains
//! the whole text.

use std::sync::Arc;

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::key_value::initial_pieces;
use crate::model::{Model, no_such};

/// A text, by default initially empty.
#[derive(Clone, Debug, Default)]
pub struct Text {
    initial: Arc<str>,
}

impl Text {
    /// Returns the model of the key that `entries` operate on, or `None` if its initial value is no text.
    pub fn of(ledger: &Ledger, entries: &[u32]) -> Option<Text> {
        let pieces = initial_pieces(ledger, entries).into_iter().map(|piece| text(ledger, piece));
        Some(Text { initial: pieces.collect::<Option<Vec<_>>>()?.concat().into() })
    }
}

/// An operation on a text, with its reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Returned this text.
    Get(Arc<str>),
    /// Replaces the text by this.
    Put(Arc<str>),
    /// Appends this text.
    Append(Arc<str>),
}

/// Returns `value` as a text; nil is the empty text.
fn text(ledger: &Ledger, value: Datum) -> Option<Arc<str>> {
    match value {
        Datum::Nil => Some(Arc::from("")),
        Datum::Text(text) => Some(Arc::from(ledger.words().str(text))),
        Datum::Bool(_) | Datum::Int(_) | Datum::List(_) | Datum::Literal(_) => None,
    }
}

impl Model for Text {
    type Call = Call;
    type State = Arc<str>;

    fn noun(&self) -> &'static str {
        "key"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let call = match (ledger.function(entry), text(ledger, entry.argument)) {
            (Function::Write, Some(text)) => Call::Put(text),
            (Function::Append, Some(text)) => Call::Append(text),
            (Function::Delete, _) => Call::Put(Arc::from("")),
            (Function::ReadReplica, _) => return Ok(None),
            (Function::Read, _) => match entry.replied().map(|reply| text(ledger, reply)) {
                Some(Some(reply)) => Call::Get(reply),
                Some(None) => return no_such(ledger, entry),
                None => return Ok(None),
            },
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }

    fn init(&self) -> Arc<str> {
        self.initial.clone()
    }

    fn step(&self, held: &Arc<str>, call: &Call) -> Option<Arc<str>> {
        match call {
            Call::Get(reply) => (reply == held).then(|| held.clone()),
            Call::Put(text) => Some(text.clone()),
            Call::Append(text) => Some(Arc::from([held, &text[..]].concat())),
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        matches!(call, Call::Get(_))
    }

    fn is_total(&self, call: &Call) -> bool {
        !self.is_read(call)
    }

    fn weight(&self, held: &Arc<str>) -> usize {
        held.len()
    }

    fn describe(&self, _: &Ledger, held: &Arc<str>) -> String {
        format!("{held:?}")
    }
}
