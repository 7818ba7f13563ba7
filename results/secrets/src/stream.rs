//! Masks and searches files of any size in bounded memory.

use std::fs::File;
use std::io::{self, BufRead, Cursor, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use crate::registry::{Registry, overwrite};

const CHUNK_BYTES: usize = 256 << 10;

/// A reader that replaces known secrets with as many asterisks.
pub struct Masked<R> {
    source: R,
    registry: Arc<Registry>,
    /// The next chunk, between the bytes before and after it that a secret in it can reach.
    window: Vec<u8>,
    chunk_start: usize,
    unread: Cursor<Vec<u8>>,
}

struct Chunk {
    masked: Vec<u8>,
    /// The name of a secret that was in it.
    secret: Option<String>,
}

impl<R: Read> Masked<R> {
    /// Masks the secrets that are known now.
    pub fn new(source: R) -> Masked<R> {
        let registry = Registry::current();
        Masked { source, registry, window: Vec::new(), chunk_start: 0, unread: Cursor::default() }
    }

    fn next_chunk(&mut self) -> io::Result<Option<Chunk>> {
        let reaches = self.registry.needles.iter().map(crate::needle::Needle::reach_bytes);
        let reach = reaches.max().unwrap_or(0);
        let start = self.chunk_start;
        let missing = start + CHUNK_BYTES + reach - self.window.len();
        (&mut self.source).take(missing as u64).read_to_end(&mut self.window)?;
        let end = self.window.len().min(start + CHUNK_BYTES);
        let mut chunk = Chunk { masked: self.window[start..end].to_vec(), secret: None };
        for found in self.registry.matches(&self.window) {
            let clip = |at: usize| at.clamp(start, end) - start;
            let range = clip(found.range.start)..clip(found.range.end);
            if !range.is_empty() {
                overwrite(&mut chunk.masked[range]);
                chunk.secret.get_or_insert_with(|| found.name.to_owned());
            }
        }
        self.chunk_start = end.min(reach);
        self.window.drain(..end - self.chunk_start);
        Ok((start < end).then_some(chunk))
    }
}

impl<R: Read> Read for Masked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unread.fill_buf()?.is_empty() {
            self.unread = Cursor::new(self.next_chunk()?.map_or_default(|it| it.masked));
        }
        self.unread.read(buffer)
    }
}

/// Masks a file in place. One without secrets is not written.
pub fn mask_file(path: &Path) -> io::Result<()> {
    if Registry::current().needles.is_empty() {
        return Ok(());
    }
    let mut reader = Masked::new(File::open(path)?);
    let mut offset = 0;
    while let Some(chunk) = reader.next_chunk()? {
        if chunk.secret.is_some() {
            File::options().write(true).open(path)?.write_all_at(&chunk.masked, offset)?;
        }
        offset += chunk.masked.len() as u64;
    }
    Ok(())
}

/// Returns the name of a known secret that a file holds. It skips holes, which can be terabytes in a data file.
pub fn find_in_file(path: &Path) -> io::Result<Option<String>> {
    if Registry::current().needles.is_empty() {
        return Ok(None);
    }
    let file = File::open(path)?;
    let mut end = 0;
    loop {
        let start = match seek(&file, SeekFrom::Data(end)) {
            Err(Errno::NXIO) => return Ok(None),
            start => start?,
        };
        end = seek(&file, SeekFrom::Hole(start))?;
        seek(&file, SeekFrom::Start(start))?;
        let mut reader = Masked::new((&file).take(end - start));
        while let Some(chunk) = reader.next_chunk()? {
            if chunk.secret.is_some() {
                return Ok(chunk.secret);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_across_two_chunks_is_found_and_masked() {
        Registry::update(|it| it.add_variable("STREAM_TOKEN", "made-up-7", None));
        let file = tempfile::NamedTempFile::new().unwrap();
        for offset in CHUNK_BYTES - 9..=CHUNK_BYTES {
            let text = format!("{}made-up-7.", ".".repeat(offset));
            let expected = text.replace("made-up-7", "*********");
            assert!(io::read_to_string(Masked::new(text.as_bytes())).unwrap() == expected);
            std::fs::write(&file, text).unwrap();
            assert_eq!(find_in_file(file.path()).unwrap().unwrap(), "STREAM_TOKEN");
            mask_file(file.path()).unwrap();
            assert!(std::fs::read_to_string(&file).unwrap() == expected);
            assert_eq!(find_in_file(file.path()).unwrap(), None);
        }
        file.as_file().write_all_at(b"made-up-7", 1 << 30).unwrap();
        assert!(find_in_file(file.path()).unwrap().is_some());
    }
}
