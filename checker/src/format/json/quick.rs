//! Fast path for JSON lines: parses the common form of a line in one pass over its bytes, without
//! allocation.
//!
//! Invariant: the result is the same as that of `serde_json`, or `None`, and then `serde_json`
//! parses the line. The property tests of `jsonl::agreement` compare the two.

use crate::event::Kind;
use crate::format::text::scan::Scan;
use crate::format::usual::{FastEvent, Field, Member, Plain, Seen, Syntax};

/// The names of the known fields; others are skipped.
const NAMES: [&[u8]; 13] = [
    b"time",
    b"process",
    b"type",
    b"f",
    b"key",
    b"value",
    b"node",
    b"version",
    b"error",
    b"waited",
    b"final?",
    b"seek-to-beginning?",
    b"rebalance-log",
];

/// The syntax of lists in JSON.
pub(in crate::format) struct Json;

impl Syntax for Json {
    #[inline]
    fn member<'t>(scan: &mut Scan<'t>, close: u8, is_first: bool) -> Option<Member<'t>> {
        if !is_first {
            match scan.byte()? {
                b',' => {}
                byte => return (byte == close).then_some(Member::End),
            }
        } else if scan.peek()? == close {
            return scan.expect(close).map(|()| Member::End);
        }
        plain(scan).map(Member::Plain)
    }

    #[inline]
    fn further_integer(scan: &mut Scan<'_>) -> Option<i64> {
        let mut ahead = *scan;
        let number = ahead.takes(b",").then(|| ahead.integer())??;
        *scan = ahead;
        Some(number)
    }

    fn pair<'t>(mut scan: Scan<'t>, is_literal: &mut bool) -> Option<(&'t [u8], Plain<'t>)> {
        *is_literal = scan.peek()? != b'"';
        let begin = scan;
        let key = match plain(&mut scan)? {
            Plain::Text(key) => key,
            Plain::Int(_) => begin.until(&scan),
            _ => return None,
        };
        scan.expect(b',')?;
        let value = value(&mut scan)?;
        matches!(Json::member(&mut scan, b']', false)?, Member::End).then_some((key, value))
    }
}

/// Parses the next line, or returns `None` if it needs the slow path.
#[inline]
pub(in crate::format) fn line<'t>(scan: &mut Scan<'t>) -> Option<FastEvent<'t>> {
    let usual = event(scan)?;
    scan.line_end()?;
    usual.seen.has(&[Field::Time]).then_some(usual)
}

/// Parses the next event, or returns `None` if it needs the slow path.
///
/// The fields are read in rounds, and each round tries every field once, in the order in which
/// schism writes them. So schism's own events need a single round without mispredicted branches.
/// Other orders need more rounds.
#[inline]
pub(in crate::format) fn event<'t>(scan: &mut Scan<'t>) -> Option<FastEvent<'t>> {
    let mut usual = FastEvent::default();
    scan.expect(b'{')?;
    scan.expect(b'"')?;
    loop {
        let seen = usual.seen;
        if !round(&mut usual, scan)? || usual.seen == seen && !other(scan)? {
            break;
        }
    }
    usual.seen.has(&[Field::Process, Field::Kind, Field::F]).then_some(usual)
}

/// Skips an unknown field without members, up to the opening quote of the next name. Returns
/// whether there is a next field.
#[cold]
fn other(scan: &mut Scan<'_>) -> Option<bool> {
    // The opening quote of the name was already consumed.
    let name = scan.cut(memchr::memchr(b'"', scan.rest())?)?;
    let is_plain = name.iter().all(|byte| matches!(byte, b' '..=b'~') && *byte != b'\\');
    scan.expect(b'"')?;
    scan.expect(b':')?;
    match plain(scan)? {
        _ if !is_plain || NAMES.contains(&name) => return None,
        Plain::Text(text) if !text.is_ascii() => return None,
        Plain::List(_) | Plain::Set(_) => return None,
        _ => {}
    }
    match scan.byte()? {
        b',' => scan.expect(b'"').map(|()| true),
        b'}' => Some(false),
        _ => None,
    }
}

/// Tries each field once. Returns whether the event has more fields.
#[inline]
fn round<'t>(usual: &mut FastEvent<'t>, scan: &mut Scan<'t>) -> Option<bool> {
    let seen = &mut usual.seen;
    let kind = |scan: &mut Scan<'t>| kind(scan).map(Some);
    Some(
        field(scan, seen, Field::Time, b"time\":", &mut usual.time, Scan::natural)?
            && field(scan, seen, Field::Process, b"process\":", &mut usual.process, Scan::natural)?
            && field(scan, seen, Field::Kind, b"type\":", &mut usual.kind, kind)?
            && field(scan, seen, Field::F, b"f\":", &mut usual.f, Scan::string)?
            && field(scan, seen, Field::Key, b"key\":", &mut usual.key, text)?
            && field(scan, seen, Field::Value, b"value\":", &mut usual.value, value)?
            && field(scan, seen, Field::Node, b"node\":", &mut usual.node, text)?
            && field(scan, seen, Field::Version, b"version\":", &mut usual.version, text)?
            && field(scan, seen, Field::Error, b"error\":", &mut usual.error, text)?
            && field(scan, seen, Field::Waited, b"waited\":", &mut usual.waited, Scan::natural)?,
    )
}

/// If the next field has this name, consumes it, up to the opening quote of the next name. Returns
/// whether there is a next field. `name` includes its closing quote and colon, so that one
/// comparison is enough.
#[inline]
fn field<'t, T, const N: usize>(
    scan: &mut Scan<'t>,
    seen: &mut Seen,
    field: Field,
    name: &[u8; N],
    into: &mut T,
    read: impl FnOnce(&mut Scan<'t>) -> Option<T>,
) -> Option<bool> {
    if !scan.takes(name) {
        return Some(true);
    }
    *into = read(scan)?;
    seen.first(field)?;
    if scan.takes(b",\"") {
        return Some(true);
    }
    match scan.byte()? {
        b',' => scan.expect(b'"').map(|()| true),
        b'}' => Some(false),
        _ => None,
    }
}

/// Consumes a value. For a list, only the opening bracket.
#[expect(
    clippy::inline_always,
    reason = "a call would leave the value in memory, and whoever copies it would wait for it"
)]
#[inline(always)]
fn plain<'t>(scan: &mut Scan<'t>) -> Option<Plain<'t>> {
    Some(match scan.peek()? {
        b'"' => Plain::Text(scan.string()?),
        b'n' if scan.takes(b"null") => Plain::Nil,
        b't' if scan.takes(b"true") => Plain::Bool(true),
        b'f' if scan.takes(b"false") => Plain::Bool(false),
        b'[' => {
            scan.expect(b'[')?;
            Plain::List(*scan)
        }
        _ => Plain::Int(scan.integer()?),
    })
}

/// Consumes a whole value. A list is skipped, and read later if the fast path can parse the rest of
/// the line.
#[inline]
fn value<'t>(scan: &mut Scan<'t>) -> Option<Plain<'t>> {
    let value = plain(scan)?;
    let mut open = usize::from(matches!(value, Plain::List(_)));
    while open > 0 {
        scan.cut(scan.rest().iter().position(|byte| matches!(byte, b'[' | b']' | b'"' | b'\n'))?);
        match scan.peek()? {
            b'"' => {
                scan.string()?;
            }
            b'\n' => return None,
            byte => {
                scan.expect(byte)?;
                open += usize::from(byte == b'[');
                open -= usize::from(byte == b']');
            }
        }
    }
    Some(value)
}

/// Consumes a text, or null.
#[expect(clippy::option_option, reason = "whether it is plain, and whether there is one")]
#[inline]
fn text<'t>(scan: &mut Scan<'t>) -> Option<Option<&'t [u8]>> {
    if scan.peek()? == b'n' {
        return scan.takes(b"null").then_some(None);
    }
    scan.string().map(Some)
}

#[inline]
fn kind(scan: &mut Scan<'_>) -> Option<Kind> {
    scan.expect(b'"')?;
    match () {
        () if scan.takes(b"invoke\"") => Some(Kind::Invoke),
        () if scan.takes(b"ok\"") => Some(Kind::Ok),
        () if scan.takes(b"fail\"") => Some(Kind::Fail),
        () if scan.takes(b"info\"") => Some(Kind::Info),
        () => None,
    }
}
