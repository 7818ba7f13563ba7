//! Decodes the files that users provide, so that every kind of input accepts the same encodings.
//!
//! Text is UTF-8, or UTF-16 with a byte order mark. Parsers get UTF-8 without a mark.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
pub use niffler::Format as Compression;

/// The size of the largest text that [`read_text`] accepts.
pub const TEXT_BYTES_MAX: usize = 64 << 20;

/// The length of the longest magic number of a compression format.
const MAGIC_BYTES: u64 = 5;

/// Returns a reader of the text as UTF-8. Other bytes than UTF-16 pass through without a copy or a check, so that the
/// parser can report the line of an invalid one.
pub fn decode(reader: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(reader)
}

/// Reads a whole file through [`decode`].
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    decode(File::open(path)?).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a file through [`decode`]. Fails if it is not text, or is larger than [`TEXT_BYTES_MAX`].
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    let mut bytes = Vec::new();
    decode(File::open(path)?).take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > TEXT_BYTES_MAX {
        let problem = format!("it is larger than the limit of {} MiB", TEXT_BYTES_MAX >> 20);
        return Err(io::Error::other(problem));
    }
    let problem = "it is not UTF-8 text: save it in that encoding";
    String::from_utf8(bytes).map_err(|_| io::Error::new(ErrorKind::InvalidData, problem))
}

/// Returns the compression format of a file that begins with `head`.
pub fn compression(head: &[u8]) -> Compression {
    niffler::sniff(Box::new(head)).map_or(Compression::No, |(_, format)| format)
}

/// Returns a reader that decompresses gzip and zstd, and passes other bytes through.
pub fn decompress<'r>(mut reader: impl Read + 'r) -> io::Result<Box<dyn Read + 'r>> {
    // niffler alone would refuse short files and all that begin with `BZ`, and would hide errors of the first read.
    let mut head = Vec::new();
    reader.by_ref().take(MAGIC_BYTES).read_to_end(&mut head)?;
    let is_compressed = matches!(compression(&head), Compression::Gzip | Compression::Zstd);
    let whole = Box::new(Cursor::new(head).chain(reader));
    if is_compressed {
        Ok(niffler::get_reader(whole).map_err(io::Error::other)?.0)
    } else {
        Ok(whole)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_saved(bytes: &[u8]) -> io::Result<String> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, bytes)?;
        read_text(&file)
    }

    #[test]
    fn a_text_reads_the_same_in_every_encoding_with_a_mark() {
        for text in ["cluster: café 🦀\n", "a", ""] {
            let marked = format!("\u{feff}{text}");
            let utf_16 =
                |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect();
            let wide: [Vec<u8>; 2] = [utf_16(u16::to_le_bytes), utf_16(u16::to_be_bytes)];
            for bytes in [text.as_bytes(), marked.as_bytes(), &wide[0], &wide[1]] {
                assert_eq!(read_saved(bytes).unwrap(), text);
            }
        }
    }

    #[test]
    fn no_encoding_is_guessed() {
        assert_eq!(read_saved(b"a\0b\0").unwrap(), "a\0b\0");
        for bytes in [&b"caf\xe9\n"[..], b"\xef\xbb\xbfcaf\xe9\n"] {
            let why = read_saved(bytes).unwrap_err().to_string();
            assert!(why.contains("save it in that encoding"), "{why}");
        }
    }

    #[test]
    fn gzip_is_recognized_by_its_content() {
        let compressed = flate2::read::GzEncoder::new(&b"text"[..], flate2::Compression::fast());
        assert_eq!(io::read_to_string(decompress(compressed).unwrap()).unwrap(), "text");
    }

    #[test]
    fn uncompressed_bytes_pass_through() {
        for text in ["", "[]", "BZ is the name of a file"] {
            assert_eq!(io::read_to_string(decompress(text.as_bytes()).unwrap()).unwrap(), text);
        }
    }
}
