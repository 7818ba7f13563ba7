//! Reads text files as UTF-8 or UTF-16, with or without a byte order mark, because editors on Windows write these.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::plan::Plan;

/// Reads a YAML file, unless it is larger than any may be.
pub(super) fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    if File::open(path)?.take(Plan::BYTES_MAX as u64 + 1).read_to_end(&mut bytes)? > Plan::BYTES_MAX
    {
        return Err(io::Error::other(format!(
            "it is larger than the limit of {} MiB",
            Plan::BYTES_MAX >> 20
        )));
    }
    decode(bytes)
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, and removes the mark.
pub(super) fn decode(bytes: Vec<u8>) -> io::Result<String> {
    let text = match &bytes[..] {
        [0xff, 0xfe, units @ ..] => utf_16(units, u16::from_le_bytes),
        [0xfe, 0xff, units @ ..] => utf_16(units, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, text @ ..] => String::from_utf8(text.to_vec()).ok(),
        _ => String::from_utf8(bytes).ok(),
    };
    let problem = "it is not UTF-8 text: save it in that encoding";
    text.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, problem))
}

fn utf_16(units: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, rest) = units.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    if rest.is_empty() { String::from_utf16(&units).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_reads_the_same_in_every_encoding_that_says_what_it_is() {
        let text = "cluster: café\n";
        let utf_16 = |bytes: fn(u16) -> [u8; 2]| {
            "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(bytes).collect()
        };
        let marked = format!("\u{feff}{text}").into_bytes();
        let saved = [text.into(), marked, utf_16(u16::to_le_bytes), utf_16(u16::to_be_bytes)];
        for bytes in saved {
            assert_eq!(decode(bytes).unwrap(), text);
        }
    }

    #[test]
    fn a_file_in_another_encoding_is_refused_with_what_to_do() {
        for bytes in [&b"cluster: caf\xe9\n"[..], b"\xff\xfec", b"\xff\xfe\x00\xd8"] {
            let why = decode(bytes.to_vec()).unwrap_err().to_string();
            assert!(why.contains("save it in that encoding"), "{why}");
        }
    }
}
