//! Fast path for EDN: parses the common form of a client event directly from its bytes, without
//! allocation.
//!
//! Invariant: the result is the same as that of [`ParsedEvent`](super::ParsedEvent), or `None`, and then that
//! slow path parses the event. Property tests compare the two.

use crate::event::Kind;
use crate::format::syntax::lexer::ends_atom;
use crate::format::text::scan::Scan;
use crate::format::usual::{DEEPEST, FastEvent, Field, Member, Plain, Seen, Syntax};

/// The names of the known fields; others are skipped.
const NAMES: [&[u8]; 13] = [
    b":index",
    b":time",
    b":type",
    b":process",
    b":f",
    b":key",
    b":value",
    b":node",
    b":version",
    b":error",
    b":final?",
    b":seek-to-beginning?",
    b":rebalance-log",
];

/// The syntax of vectors and sets in EDN.
pub(crate) struct Edn;

impl Syntax for Edn {
    #[inline]
    fn member<'t>(scan: &mut Scan<'t>, close: u8, _: bool) -> Option<Member<'t>> {
        blanks(scan);
        if scan.rest().first() == Some(&close) {
            scan.cut(1);
            return Some(Member::End);
        }
        plain(scan).map(Member::Plain)
    }

    #[inline]
    fn further_integer(scan: &mut Scan<'_>) -> Option<i64> {
        let mut ahead = *scan;
        let number = ahead.takes(b" ").then(|| ahead.integer())??;
        ends(&ahead)?;
        *scan = ahead;
        Some(number)
    }

    fn pair<'t>(mut scan: Scan<'t>, is_literal: &mut bool) -> Option<(&'t [u8], Plain<'t>)> {
        blanks(&mut scan);
        let begin = scan;
        *is_literal = !scan.rest().starts_with(b"\"");
        // Nil is a valid key.
        let key = text(&mut scan)?.unwrap_or_else(|| begin.until(&scan));
        blanks(&mut scan);
        let value = value(&mut scan)?;
        matches!(Edn::member(&mut scan, b']', false)?, Member::End).then_some((key, value))
    }
}

/// Parses the next event, or returns `None` if it needs the slow path.
///
/// The fields are read in rounds, and each round tries every field once, in the order in which
/// Jepsen prints them. So the events of Jepsen need a single round without mispredicted branches.
/// Other orders need more rounds.
#[inline]
pub(in crate::format) fn event<'t>(scan: &mut Scan<'t>) -> Option<FastEvent<'t>> {
    let mut usual = FastEvent::default();
    blanks(scan);
    scan.takes(b"#jepsen.history.Op");
    if !scan.takes(b"{") {
        return None;
    }
    blanks(scan);
    while !scan.takes(b"}") {
        let seen = usual.seen;
        round(&mut usual, scan)?;
        if usual.seen == seen {
            other(scan)?;
        }
    }
    usual.seen.has(&[Field::Process, Field::Kind, Field::F]).then_some(usual)
}

#[inline]
fn round<'t>(usual: &mut FastEvent<'t>, scan: &mut Scan<'t>) -> Option<()> {
    let seen = &mut usual.seen;
    let kind = |scan: &mut Scan<'t>| kind(scan).map(Some);
    field(scan, seen, Field::Index, b":index ", &mut 0, Scan::integer)?;
    field(scan, seen, Field::Time, b":time ", &mut usual.time, Scan::natural)?;
    field(scan, seen, Field::Kind, b":type ", &mut usual.kind, kind)?;
    field(scan, seen, Field::Process, b":process ", &mut usual.process, Scan::natural)?;
    field(scan, seen, Field::F, b":f ", &mut usual.f, name)?;
    field(scan, seen, Field::Key, b":key ", &mut usual.key, |scan| {
        usual.is_key_literal = !scan.rest().starts_with(b"\"");
        text(scan)
    })?;
    field(scan, seen, Field::Value, b":value ", &mut usual.value, value)?;
    field(scan, seen, Field::Node, b":node ", &mut usual.node, text)?;
    field(scan, seen, Field::Version, b":version ", &mut usual.version, text)?;
    field(scan, seen, Field::Error, b":error ", &mut usual.error, text)
}

/// If the next field has this name, consumes it and the separator after it.
#[inline]
fn field<'t, T, const N: usize>(
    scan: &mut Scan<'t>,
    seen: &mut Seen,
    field: Field,
    name: &[u8; N],
    into: &mut T,
    read: impl FnOnce(&mut Scan<'t>) -> Option<T>,
) -> Option<()> {
    if !scan.takes(name) {
        return Some(());
    }
    *into = read(scan)?;
    seen.first(field)?;
    parted(scan)
}

/// Skips an unknown field.
fn other(scan: &mut Scan<'_>) -> Option<()> {
    let name = word(scan)?;
    if !name.starts_with(b":") || NAMES.contains(&name) {
        return None;
    }
    blanks(scan);
    value(scan)?;
    parted(scan)
}

/// Consumes the separator between two fields.
#[inline]
fn parted(scan: &mut Scan<'_>) -> Option<()> {
    if !scan.takes(b", ") {
        ends(scan)?;
    }
    blanks(scan);
    Some(())
}

#[inline]
fn blanks(scan: &mut Scan<'_>) {
    while let Some(b' ' | b',' | b'\n' | b'\t' | b'\r') = scan.rest().first() {
        scan.cut(1);
    }
}

/// Whether the token ends here, and does not continue.
#[inline]
fn ends(scan: &Scan<'_>) -> Option<()> {
    let next = scan.rest().first()?;
    matches!(next, b' ' | b',' | b'\n' | b'\t' | b'\r' | b'}' | b']').then_some(())
}

/// Consumes a word: a keyword, or the part after its colon.
#[inline]
fn word<'t>(scan: &mut Scan<'t>) -> Option<&'t [u8]> {
    let length = scan.rest().iter().position(|byte| ends_atom(*byte))?;
    let word = scan.cut(length)?;
    ends(scan)?;
    (!word.is_empty()).then_some(word)
}

/// Consumes the name of a function.
#[inline]
fn name<'t>(scan: &mut Scan<'t>) -> Option<&'t [u8]> {
    if scan.takes(b":") { word(scan) } else { scan.string() }
}

/// Consumes a value. For a vector or a set, only the opening bracket.
#[inline]
fn plain<'t>(scan: &mut Scan<'t>) -> Option<Plain<'t>> {
    let plain = match scan.rest().first()? {
        b'"' => return scan.string().map(Plain::Text),
        b':' => {
            let keyword = word(scan)?;
            return (keyword.len() > 1).then_some(Plain::Keyword(keyword));
        }
        b'[' => {
            scan.takes(b"[");
            return Some(Plain::List(*scan));
        }
        b'#' => return scan.takes(b"#{").then_some(Plain::Set(*scan)),
        b'n' if scan.takes(b"nil") => Plain::Nil,
        b't' if scan.takes(b"true") => Plain::Bool(true),
        b'f' if scan.takes(b"false") => Plain::Bool(false),
        b'-' | b'0'..=b'9' => Plain::Int(scan.integer()?),
        _ => return None,
    };
    ends(scan)?;
    Some(plain)
}

/// Consumes a whole value. Its members are skipped, and read later if the fast path can parse the
/// rest of the event.
#[inline]
fn value<'t>(scan: &mut Scan<'t>) -> Option<Plain<'t>> {
    let value = plain(scan)?;
    step_over(value, scan, DEEPEST)?;
    Some(value)
}

#[inline]
fn step_over(plain: Plain<'_>, scan: &mut Scan<'_>, depth: usize) -> Option<()> {
    match plain {
        Plain::List(_) => members(scan, b']', depth),
        Plain::Set(_) => members(scan, b'}', depth),
        _ => Some(()),
    }
}

fn members(scan: &mut Scan<'_>, close: u8, depth: usize) -> Option<()> {
    let depth = depth.checked_sub(1)?;
    while let Member::Plain(plain) = Edn::member(scan, close, false)? {
        step_over(plain, scan, depth)?;
        while Edn::further_integer(scan).is_some() {}
    }
    Some(())
}

/// Consumes a value that is stored as text, or nil.
#[expect(clippy::option_option, reason = "whether it is plain, and whether there is one")]
#[inline]
fn text<'t>(scan: &mut Scan<'t>) -> Option<Option<&'t [u8]>> {
    let begin = *scan;
    Some(match plain(scan)? {
        Plain::Nil => None,
        Plain::Text(text) | Plain::Keyword(text) => Some(text),
        Plain::Bool(_) | Plain::Int(_) => Some(begin.until(scan)),
        Plain::List(_) | Plain::Set(_) => return None,
    })
}

#[inline]
fn kind(scan: &mut Scan<'_>) -> Option<Kind> {
    match () {
        () if scan.takes(b":invoke") => Some(Kind::Invoke),
        () if scan.takes(b":ok") => Some(Kind::Ok),
        () if scan.takes(b":fail") => Some(Kind::Fail),
        () if scan.takes(b":info") => Some(Kind::Info),
        () => None,
    }
}
