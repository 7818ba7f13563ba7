//! Reads the structure of a YAML text one event at a time, with the parser that `serde_yaml` uses.
//!
//! `serde_yaml` parses a whole document before its caller sees any of it, and so cannot stop at a limit.

#![expect(unsafe_code, reason = "libyaml has only the interface of a C library")]

use std::ffi::{CStr, CString};
use std::mem::MaybeUninit;

use libyaml_rs::{self as libyaml, yaml_parser_t};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Scalar,
    Alias,
    /// The start of a list.
    List,
    /// The start of a map.
    Map,
    Close,
    /// The start or the end of a document.
    Other,
}

pub(super) struct Event {
    pub(super) kind: Kind,
    /// The anchor that the node defines, or that the alias refers to.
    pub(super) anchor: Option<CString>,
    /// The value of a scalar, without its quotes and escapes.
    pub(super) content: String,
    /// The byte at which the event starts in the text.
    pub(super) offset: usize,
    /// The length of the event in the text.
    pub(super) bytes: usize,
    /// Line and column, from one.
    pub(super) position: (u64, u64),
}

/// Passes the events of `text` to `visit`, until that fails. A syntax error only ends the events.
pub(super) fn try_for_each<E>(
    text: &[u8],
    visit: impl FnMut(Event) -> Result<(), E>,
) -> Result<(), E> {
    let mut memory = MaybeUninit::uninit();
    let parser = memory.as_mut_ptr();
    // SAFETY: the parser is initialized first, never moves, and is deleted last, while `text` is borrowed.
    unsafe {
        assert!(libyaml::yaml_parser_initialize(parser).ok, "no memory for a YAML parser");
        libyaml::yaml_parser_set_encoding(parser, libyaml::YAML_UTF8_ENCODING);
        libyaml::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        let result = std::iter::from_fn(|| next(parser)).try_for_each(visit);
        libyaml::yaml_parser_delete(parser);
        result
    }
}

/// Returns the next event. *Requires* an initialized parser whose input is alive.
unsafe fn next(parser: *mut yaml_parser_t) -> Option<Event> {
    let mut raw = MaybeUninit::uninit();
    // SAFETY: a successful call initializes the event, whose type selects the field of the union. An anchor is
    // null or a C string, and a scalar has `length` bytes. Both are copied before the event is deleted.
    unsafe {
        if !libyaml::yaml_parser_parse(parser, raw.as_mut_ptr()).ok {
            return None;
        }
        let raw = raw.assume_init_mut();
        let (kind, anchor) = match raw.type_ {
            libyaml::YAML_STREAM_END_EVENT | libyaml::YAML_NO_EVENT => return None,
            libyaml::YAML_SCALAR_EVENT => (Kind::Scalar, raw.data.scalar.anchor),
            libyaml::YAML_ALIAS_EVENT => (Kind::Alias, raw.data.alias.anchor),
            libyaml::YAML_SEQUENCE_START_EVENT => (Kind::List, raw.data.sequence_start.anchor),
            libyaml::YAML_MAPPING_START_EVENT => (Kind::Map, raw.data.mapping_start.anchor),
            libyaml::YAML_SEQUENCE_END_EVENT | libyaml::YAML_MAPPING_END_EVENT => {
                (Kind::Close, std::ptr::null_mut())
            }
            _ => (Kind::Other, std::ptr::null_mut()),
        };
        let content: &[u8] = if kind == Kind::Scalar {
            std::slice::from_raw_parts(raw.data.scalar.value, raw.data.scalar.length as usize)
        } else {
            &[]
        };
        let event = Event {
            kind,
            anchor: (!anchor.is_null()).then(|| CStr::from_ptr(anchor.cast()).to_owned()),
            content: String::from_utf8_lossy(content).into_owned(),
            offset: raw.start_mark.index as usize,
            bytes: raw.end_mark.index.saturating_sub(raw.start_mark.index) as usize,
            position: (raw.start_mark.line + 1, raw.start_mark.column + 1),
        };
        libyaml::yaml_event_delete(raw);
        Some(event)
    }
}
