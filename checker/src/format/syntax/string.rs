//! Decodes the content of EDN strings: UTF-8 and escape sequences.

use std::borrow::Cow;

use super::lexer::Fault;
use crate::format::text::limits::NOT_UTF8;

/// Decodes `text`, which starts at offset `begin`.
pub(super) fn utf8(text: &[u8], begin: usize) -> Result<&str, Fault> {
    std::str::from_utf8(text).map_err(|error| Fault::wrong(begin + error.valid_up_to(), NOT_UTF8))
}

/// Returns the content of a string without its escapes. `begin` is the offset of the opening quote.
pub(super) fn unescaped(raw: &[u8], begin: usize) -> Result<Cow<'_, str>, Fault> {
    let text = utf8(raw, begin + 1)?;
    if !text.contains('\\') {
        return Ok(text.into());
    }
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, escape)) = rest.split_once('\\') {
        out.push_str(before);
        let wrong = || Fault::wrong(begin, format!("an unknown escape in a string: \\{escape:.1}"));
        let (meant, after) = escaped(escape).ok_or_else(wrong)?;
        out.push(meant);
        rest = after;
    }
    out.push_str(rest);
    Ok(out.into())
}

/// Returns the character that an escape sequence stands for, and the text after it. `text` begins
/// after the backslash.
fn escaped(text: &str) -> Option<(char, &str)> {
    let first = text.chars().next()?;
    let rest = &text[first.len_utf8()..];
    Some(match first {
        'n' => ('\n', rest),
        't' => ('\t', rest),
        'r' => ('\r', rest),
        'b' => ('\u{8}', rest),
        'f' => ('\u{c}', rest),
        '"' | '\\' | '/' | '\'' => (first, rest),
        'u' => {
            let (first, rest) = unit(rest)?;
            // Characters beyond 16 bits are two UTF-16 surrogates. A single surrogate is no
            // character: Java's strings may contain one, Rust's may not.
            let second = rest.strip_prefix("\\u").and_then(unit);
            let pair = second.and_then(|(second, rest)| Some((utf16(&[first, second])?, rest)));
            pair.unwrap_or((utf16(&[first]).unwrap_or(char::REPLACEMENT_CHARACTER), rest))
        }
        _ => return None,
    })
}

/// Returns the UTF-16 unit in the first four hexadecimal digits, and the text after it.
fn unit(text: &str) -> Option<(u16, &str)> {
    let (digits, rest) = text.split_at_checked(4)?;
    // `from_str_radix` would accept a sign, which is no digit.
    let are_digits = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    if are_digits { Some((u16::from_str_radix(digits, 16).ok()?, rest)) } else { None }
}

/// Returns the character that `units` encode, if it is exactly one.
fn utf16(units: &[u16]) -> Option<char> {
    let mut characters = char::decode_utf16(units.iter().copied());
    let character = characters.next()?.ok()?;
    characters.next().is_none().then_some(character)
}
