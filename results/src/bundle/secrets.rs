//! Keeps credentials out of a bundle, as far as they can be recognized.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use memchr::memmem;

const NAME_PARTS: &[&str] = &["secret", "passw", "credential"];
/// A shorter value is likely to occur by chance.
const VALUE_BYTES_MIN: usize = 7;

pub(super) fn mentions_secret(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    NAME_PARTS.iter().any(|part| text.contains(part))
}

/// Whether a file is named like a secret, or holds a private key.
pub(super) fn is_secret_file(path: &Path) -> bool {
    has_private_key(path)
        || mentions_secret(&path.file_name().unwrap_or_default().to_string_lossy())
}

pub(super) fn has_private_key(path: &Path) -> bool {
    let mut head = Vec::new();
    // Packing reports a file that cannot be read.
    let _ = File::open(path).and_then(|it| it.take(16 << 10).read_to_end(&mut head));
    memmem::find(&head, b"PRIVATE KEY-----").is_some()
}

/// Returns the values of this process's variables that are named like secrets. Servers inherit and may log them.
pub(super) fn in_environment() -> Vec<Vec<u8>> {
    let mut values = Vec::new();
    for (name, value) in std::env::vars_os() {
        let (name, value) = (name.to_string_lossy(), value.into_encoded_bytes());
        let is_secret = mentions_secret(&name) || name.contains("TOKEN") || name.ends_with("KEY");
        // Masking a number would break the JSON files.
        if is_secret && value.len() >= VALUE_BYTES_MIN && !value.iter().all(u8::is_ascii_digit) {
            values.push(value);
        }
    }
    values
}

/// Replaces secrets with as many asterisks, so that the journal's offsets stay valid.
pub(super) struct Masked<'a> {
    source: BufReader<Box<dyn Read + 'a>>,
    secrets: &'a [Vec<u8>],
    line: Cursor<Vec<u8>>,
}

impl<'a> Masked<'a> {
    pub(super) fn new(source: Box<dyn Read + 'a>, secrets: &'a [Vec<u8>]) -> Masked<'a> {
        Masked { source: BufReader::new(source), secrets, line: Cursor::default() }
    }
}

impl Read for Masked<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.line.fill_buf()?.is_empty() {
            let mut line = Vec::new();
            (&mut self.source).take(16 << 20).read_until(b'\n', &mut line)?;
            for secret in self.secrets {
                let mut from = 0;
                while let Some(at) = memmem::find(&line[from..], secret) {
                    from += at + secret.len();
                    line[from - secret.len()..from].fill(b'*');
                }
            }
            self.line = Cursor::new(line);
        }
        self.line.read(buffer)
    }
}
