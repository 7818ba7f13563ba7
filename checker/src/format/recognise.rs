//! Detects the format of a text from its first bytes; the file name decides only if they do not.

use decoding::Compression;

use crate::format::options::Format;
use crate::format::{log, plume};

/// The supported formats, for error messages.
const KNOWN: &str = "a history is JSON (history.jsonl), EDN as Jepsen stores it (history.edn), a log of \
                     Jepsen (`0 :invoke :read nil`), or Plume's text (`w(1,2,0,1)`)";

/// Detects the format of a file that begins with `head`. An error says what the file is instead.
///
/// An empty file is an empty history in the first format.
pub fn recognise(head: &[u8], name: Option<&str>) -> Result<Format, String> {
    let refused = |what: &str| Err(format!("{what}: {KNOWN}"));
    if let Some(what) = foreign(head) {
        return refused(what);
    }
    let text = head.trim_ascii_start();
    let extension = name.and_then(|name| name.rsplit_once('.')).map(|(_, extension)| extension);
    let by_name = match extension {
        Some("edn" | "clj") => Format::Edn,
        Some("log" | "txt") => Format::Log,
        _ => Format::JsonLines,
    };
    match text {
        [] => return Ok(by_name),
        [b'{', rest @ ..] => match rest.trim_ascii_start() {
            [b'"' | b'}', ..] => return Ok(Format::JsonLines),
            [] => return Ok(by_name),
            _ => return Ok(Format::Edn),
        },
        [b'[', rest @ ..] if array_of_json(rest) => return Ok(Format::JsonLines),
        [b'#', b' ' | b'#', ..] => {}
        [b'[' | b'(' | b'#' | b';', ..] => return Ok(Format::Edn),
        _ if text.starts_with(b"jepsen.history.Op") => return Ok(Format::Edn),
        _ if plume::is_plume(text) => return Ok(Format::Plume),
        _ => {}
    }
    let plain = log::without_colours(text);
    let lines = String::from_utf8_lossy(&plain);
    if lines.lines().any(log::is_event) {
        return Ok(Format::Log);
    }
    let title = title(head);
    if title > 0 {
        return recognise(&head[title..], name);
    }
    if extension.is_some_and(|extension| matches!(extension, "jsonl" | "edn" | "log")) {
        // The name is explicit, so the parser for that format reports what is wrong, and where.
        return Ok(by_name);
    }
    let first = lines.lines().next().unwrap_or_default();
    refused(&format!(
        "not a history, it begins with {:?}",
        first.chars().take(60).collect::<String>()
    ))
}

/// Returns the length of the lines before the first event, if they are a title or a comment. Such
/// lines have no brackets; a damaged event would have one.
pub(super) fn title(head: &[u8]) -> usize {
    let mut length = 0;
    for line in head.split_inclusive(|byte| *byte == b'\n') {
        let begins = line.trim_ascii_start();
        let is_event = begins.starts_with(b"jepsen.history.Op") || begins.starts_with(b"#jepsen");
        if is_event || matches!(begins, [b'{' | b'[' | b'(', ..]) {
            return if head[..length].trim_ascii().is_empty() { 0 } else { length };
        }
        if begins.starts_with(b";") || line.iter().any(|byte| b"{}[]".contains(byte)) {
            return 0;
        }
        length += line.len();
    }
    0
}

/// Returns what a file is if it cannot be text.
fn foreign(head: &[u8]) -> Option<&'static str> {
    let compression = decoding::compression(head);
    Some(match head {
        _ if compression == Compression::Gzip => "compressed by gzip twice, unpack it first",
        _ if compression == Compression::Zstd => "compressed by zstd twice, unpack it first",
        _ if compression == Compression::Xz => "compressed by xz, unpack it first",
        [b'P', b'K', 3, 4, ..] => "a zip archive, unpack it first",
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => "compressed by bzip2, unpack it first",
        [b'J', b'E', b'P', b'S', b'E', b'N', ..] => {
            "a Jepsen binary store; pass its history.edn instead"
        }
        _ if head.get(257..262) == Some(b"ustar") => "a tar archive, unpack it first",
        // A power loss can leave zeros at the end of a file.
        _ if memchr::memchr(0, head).is_some_and(|at| head[at..].iter().any(|byte| *byte != 0)) => {
            "binary, not text"
        }
        _ => return None,
    })
}

/// Whether what follows an opening bracket is an object of JSON, and no map of EDN.
fn array_of_json(rest: &[u8]) -> bool {
    let inner = rest.trim_ascii_start().strip_prefix(b"{").map(<[u8]>::trim_ascii_start);
    inner.is_some_and(|inner| inner.starts_with(b"\""))
}
