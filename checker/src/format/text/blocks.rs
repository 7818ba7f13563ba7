//! Splits a file into blocks of whole lines, which worker threads parse in parallel.
//!
//! A block ends with its last line end, and what follows begins the next block. So no line is ever
//! split, memory is bounded by the blocks in use, and only the last line of the last block can lack
//! a line end. A line longer than a block makes a longer block, up to [`EVENT_BYTES_MAX`].

use std::io::{self, Read};

use crate::format::text::limits::{EVENT_BYTES_MAX, too_long};

/// Approximate size of a block in bytes: parsed within a millisecond, and small enough to stay in a
/// cache.
const SIZE: usize = 1 << 19;

/// The blocks of a file, in order.
pub(crate) struct Blocks<R> {
    reader: R,
    /// The bytes after the last line end, which begin the next block.
    rest: Vec<u8>,
    /// Buffers of finished blocks, to be reused. Fresh memory would cost half as much as the
    /// parsing.
    done: Vec<Vec<u8>>,
    ended: bool,
    /// Why reading failed. Reported only after all earlier blocks have been processed.
    failed: Option<io::Error>,
}

impl<R: Read> Blocks<R> {
    pub(crate) fn new(reader: R) -> Blocks<R> {
        Blocks { reader, rest: Vec::new(), done: Vec::new(), ended: false, failed: None }
    }

    /// Returns the next blocks, at most `most`; none at the end of the file or after an error.
    pub(crate) fn take(&mut self, most: usize) -> Vec<Vec<u8>> {
        // Long lines make fewer blocks, so that their memory is not multiplied by the number of threads.
        let (mut blocks, mut bytes) = (Vec::new(), 0);
        while blocks.len() < most
            && bytes < EVENT_BYTES_MAX.max(most.saturating_mul(SIZE))
            && let Some(block) = self.next()
        {
            bytes += block.len();
            blocks.push(block);
        }
        blocks
    }

    /// Returns the buffers of finished blocks for reuse.
    pub(crate) fn give_back(&mut self, blocks: Vec<Vec<u8>>) {
        self.done.extend(blocks);
    }

    /// Returns the error that ended reading before the end of the file, if any.
    pub(crate) fn failure(&mut self) -> Option<io::Error> {
        self.failed.take()
    }

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut block = self.done.pop().unwrap_or_default();
        block.clear();
        block.reserve(SIZE + 64);
        block.append(&mut self.rest);
        let mut end = None;
        while end.is_none() && !self.ended {
            let before = block.len();
            self.fill(&mut block);
            end = memchr::memrchr(b'\n', &block[before..]).map(|at| before + at + 1);
        }
        match end {
            Some(end) if !self.ended => self.rest.extend_from_slice(&block[end..]),
            _ => {}
        }
        if !self.ended || self.failed.is_some() {
            block.truncate(end.unwrap_or(0));
        }
        (!block.is_empty()).then_some(block)
    }

    /// Fills `block` up, or doubles its content if that is more.
    fn fill(&mut self, block: &mut Vec<u8>) {
        let wanted = SIZE.saturating_sub(block.len()).max(block.len()).max(1);
        let wanted = wanted.min(EVENT_BYTES_MAX - block.len());
        let read = if wanted == 0 {
            Err(too_long())
        } else {
            self.reader.by_ref().take(wanted as u64).read_to_end(block)
        };
        match read {
            Ok(read) => self.ended = read < wanted,
            Err(error) => (self.ended, self.failed) = (true, Some(error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blocks(text: &[u8]) -> Vec<Vec<u8>> {
        let mut blocks = Blocks::new(text);
        let all = blocks.take(usize::MAX);
        assert!(blocks.failure().is_none());
        all
    }

    /// A reader that returns `text` and then fails.
    struct Torn<'t>(&'t [u8]);

    impl Read for Torn<'_> {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            if self.0.is_empty() { Err(io::Error::other("torn")) } else { self.0.read(into) }
        }
    }

    #[test]
    fn blocks_end_with_lines_and_hold_the_whole_file() {
        let text: Vec<u8> = (0..400_000).flat_map(|n: u32| format!("{n}\n").into_bytes()).collect();
        let blocks = blocks(&text);
        assert!(blocks.len() > 1 && blocks.iter().all(|block| block.ends_with(b"\n")));
        assert!(blocks.iter().all(|block| block.len() <= SIZE));
        assert_eq!(blocks.concat(), text);
    }

    #[test]
    fn nothing_is_left_of_a_block_that_is_filled_again() {
        let mut blocks = Blocks::new(&b"a\nb\n"[..]);
        blocks.give_back(vec![b"what was here before".to_vec()]);
        assert_eq!(blocks.take(9), [b"a\nb\n".to_vec()]);
    }

    #[test]
    fn a_last_line_without_end_is_kept_and_an_empty_file_has_no_block() {
        assert_eq!(blocks(b"a\nb"), [b"a\nb".to_vec()]);
        assert_eq!(blocks(b""), Vec::<Vec<u8>>::new());
    }

    #[test]
    fn a_line_longer_than_a_block_is_one_block_all_the_same() {
        let long = [vec![b'x'; 3 * SIZE], b"\nshort\n".to_vec()].concat();
        assert_eq!(blocks(&long).concat(), long);
        assert!(blocks(&long)[0].len() > 3 * SIZE);
    }

    #[test]
    fn what_was_read_before_a_failure_is_handed_out_in_whole_lines() {
        let mut blocks = Blocks::new(Torn(b"a\nb\nhal"));
        assert_eq!(blocks.take(9), [b"a\nb\n".to_vec()]);
        assert_eq!(blocks.failure().expect("it tore").to_string(), "torn");
    }
}
