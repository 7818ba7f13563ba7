//! Splits a file into blocks of whole lines, which worker threads parse in parallel.
//!
//! A block ends with its last line end, and what follows begins the next block. So no line is ever
//! split, memory is bounded by the blocks in use, and only the last line of the last block can lack
//! a line end. A line longer than a block makes a longer block, up to [`EVENT_BYTES_MAX`].

use std::io::{self, Read};

use crate::format::text::limits::{EVENT_BYTES_MAX, too_long};

/// Approximate size of a block in bytes: parsed within a millisecond, and small enough to stay in a
/// cache.
#[doc(hidden)]
pub const SIZE: usize = 1 << 19;

/// The blocks of a file, in order.
#[doc(hidden)]
pub struct Blocks<R> {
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
    pub fn new(reader: R) -> Blocks<R> {
        Blocks { reader, rest: Vec::new(), done: Vec::new(), ended: false, failed: None }
    }

    /// Returns the next blocks, at most `most`; none at the end of the file or after an error.
    pub fn take(&mut self, most: usize) -> Vec<Vec<u8>> {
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
    pub fn give_back(&mut self, blocks: Vec<Vec<u8>>) {
        self.done.extend(blocks);
    }

    /// Returns the error that ended reading before the end of the file, if any.
    pub fn failure(&mut self) -> Option<io::Error> {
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
