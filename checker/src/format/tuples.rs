//! Detects and splits the `[key value]` tuples of `jepsen.independent`, which put many keys into
//! one history.
//!
//! A test of one register invokes `:read nil`; a test of many invokes `:read [k nil]` and completes
//! `:read [k 3]`. Most files print such a tuple like any other vector, and a compare-and-set of a
//! single register also has a pair of numbers. So the first invocation with only one possible
//! interpretation decides:
//!
//! ```text
//! read  nil -> one object    [k nil] -> tuples
//! cas   [a b] -> one object  [k [a b]], [k a b] -> tuples
//! drain, dequeue, acquire, release, generate:  [k nil] -> tuples
//! write 4 -> one object      [k 4]: either; a history of such writes alone is read as tuples
//! ```
//!
//! Source: `jepsen.independent`, whose checker splits a history in the same way.

use std::borrow::Cow;
use std::mem;

use hashbrown::HashMap;

use crate::event::{FINAL, Function, Kind, Process};
use crate::format::syntax::{Form, ParsedEvent, written};
use crate::format::usual::{FastEvent, Plain, Syntax};
use crate::histories::synonyms::standard_function;

/// Whether the values of clients are `[key value]` tuples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Independent {
    /// Detected from the operations.
    #[default]
    Auto,
    /// Values are tuples.
    Yes,
    /// Values belong to a single object.
    No,
}

/// The state of the detection, and the keys of open operations.
#[doc(hidden)]
pub struct Tuples {
    are: Option<bool>,
    /// Whether the ambiguous invocations so far suggest tuples; used if nothing else decides.
    otherwise: bool,
    /// For each process, the key of its last tuple, and whether its last invocation had one. The
    /// memory of the old key is reused for the next.
    // Only looked up by process, never iterated.
    asked: HashMap<u32, (String, bool)>,
}

impl Tuples {
    pub fn new(independent: Independent) -> Tuples {
        let are = match independent {
            Independent::Auto => None,
            Independent::Yes => Some(true),
            Independent::No => Some(false),
        };
        Tuples { are, otherwise: false, asked: HashMap::new() }
    }

    /// Whether it is known if values are tuples.
    pub(super) fn are_known(&self) -> bool {
        self.are.is_some()
    }

    /// Learns from an event. Returns whether it is now known if values are tuples.
    pub(super) fn learn(&mut self, event: &ParsedEvent<'_>) -> bool {
        let is_asked = event.kind == Kind::Invoke && event.process != Process::Nemesis;
        if self.are.is_none() && is_asked {
            self.are = tells(event);
            self.otherwise |= Function::named(&event.f) == Function::Write;
        }
        self.are_known()
    }

    /// Ends the detection. If it is still undecided, the functions seen so far decide.
    pub(super) fn settle(&mut self) {
        self.are.get_or_insert(self.otherwise);
    }

    /// Moves the key out of the value of an event by `process`, if the value is a tuple.
    pub fn split(&mut self, process: u32, event: &mut ParsedEvent<'_>) {
        if self.are != Some(true) {
            return;
        }
        if event.key.is_some() {
            self.ask(process, None);
            return;
        }
        if event.kind == Kind::Invoke {
            match unpacked(&event.f, mem::take(&mut event.value)) {
                Ok((key, value)) => {
                    event.key_literal = key.literal();
                    (event.key, event.value) = (Some(key_of(key)), value);
                }
                Err(value) => event.value = value,
            }
            self.ask(process, event.key.as_deref());
            return;
        }
        // A completion may have lost its value, but it still belongs to the key of its invocation.
        let Some(key) = self.asked(process) else { return };
        let is_tuple = match &event.value {
            Form::List(members) => {
                let is_cas = Function::named(&event.f) == Function::Cas;
                members.len() == if is_cas && members.len() == 3 { 3 } else { 2 }
                    && members[0].is_written(key)
            }
            Form::Tuple(pair) => pair.0.is_written(key),
            _ => false,
        };
        if is_tuple && let Ok((found, value)) = unpacked(&event.f, mem::take(&mut event.value)) {
            (event.key, event.value) = (Some(key_of(found)), value);
        } else {
            event.key = Some(key.to_owned().into());
        }
    }

    /// Moves the key out of the value of a fast-path event. `None` if the event needs the slow
    /// path.
    pub(super) fn split_fast<S: Syntax>(&mut self, usual: &mut FastEvent<'_>) -> Option<()> {
        if self.are != Some(true) {
            return Some(());
        }
        if usual.key.is_some() {
            self.ask(usual.process, None);
            return Some(());
        }
        let (key, value) = match usual.value {
            Plain::List(members) => {
                let (key, value) = S::pair(members, &mut usual.is_key_literal)?;
                (Some(key), value)
            }
            other => (None, other),
        };
        let named = key.map(std::str::from_utf8).transpose().ok()?;
        if usual.kind? == Kind::Invoke {
            self.ask(usual.process, named);
        } else if self.asked(usual.process) != named {
            return None;
        }
        (usual.key, usual.value) = (key, value);
        Some(())
    }

    /// Stores the key of an invocation by `process`.
    fn ask(&mut self, process: u32, key: Option<&str>) {
        let (last, is_asked) = self.asked.entry(process).or_default();
        key.unwrap_or_default().clone_into(last);
        *is_asked = key.is_some();
    }

    /// Returns the key of the last invocation by `process`, if it had one.
    fn asked(&self, process: u32) -> Option<&str> {
        self.asked.get(&process).and_then(|(key, is_asked)| is_asked.then_some(key.as_str()))
    }
}

/// Returns the key and the value of a tuple, or the form itself if it is none. Some tests write a
/// compare-and-set as `[key old new]`.
fn unpacked<'t>(f: &str, value: Form<'t>) -> Result<(Form<'t>, Form<'t>), Form<'t>> {
    match value {
        Form::List(members) if members.len() == 3 && Function::named(f) == Function::Cas => {
            let mut members = members.into_iter();
            let key = members.next().unwrap_or_default();
            Ok((key, Form::List(members.collect())))
        }
        value => value.into_pair(),
    }
}

/// Returns the key in a form; nil is a valid key.
fn key_of(form: Form<'_>) -> Cow<'_, str> {
    written(form).unwrap_or_else(|| "nil".into())
}

/// Whether an invocation has a tuple; `None` if both interpretations are possible.
#[doc(hidden)]
pub fn tells(event: &ParsedEvent<'_>) -> Option<bool> {
    if event.key.is_some() {
        return Some(false);
    }
    if matches!(event.value, Form::Tuple(_)) {
        return Some(true);
    }
    let pair = event.value.pair();
    let is_triple = matches!(&event.value, Form::List(members) if members.len() == 3);
    if is_triple && Function::named(&event.f) == Function::Cas {
        return Some(true);
    }
    let name = event.f.trim_end_matches(FINAL);
    match (standard_function(name).unwrap_or_else(|| Function::named(name)), pair) {
        (Function::Txn, Some((_, value))) => Some(value.is_transaction()),
        (Function::Transfer | Function::Other(_), _) | (_, None) => Some(false),
        (Function::Read | Function::ReadReplica, Some((_, value))) => Some(*value == Form::Nil),
        (Function::Cas, Some((_, value))) => Some(value.pair().is_some()),
        // These functions take no argument, so the value beside a key is nil.
        (
            Function::Acquire
            | Function::Release
            | Function::Dequeue
            | Function::Drain
            | Function::Generate,
            Some((_, Form::Nil)),
        ) => Some(true),
        (_, Some(_)) => None,
    }
}
