//! Contents of a modelled file, and changes to them.

/// Contents of a file: stored bytes, followed by zeros up to the length. Allocated space therefore takes no
/// memory.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    /// Invariant: at most `length` bytes.
    bytes: Vec<u8>,
    length: u64,
}

/// A change of a file, as requested.
#[derive(Clone, Debug)]
pub(super) enum Change {
    /// Writes bytes at an offset.
    Write { offset: u64, bytes: Vec<u8> },
    /// Truncates or extends the file to a length.
    Length(u64),
}

impl Content {
    pub(super) fn of(bytes: Vec<u8>) -> Content {
        Content { length: bytes.len() as u64, bytes }
    }

    pub(super) fn len(&self) -> u64 {
        self.length
    }

    pub(super) fn apply(&mut self, change: &Change) {
        match change {
            Change::Write { offset, bytes } => self.write(*offset, bytes),
            Change::Length(length) => self.set_len(*length),
        }
    }

    /// Writes `bytes` at `offset`. An empty write does not extend the file.
    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let begin = usize::try_from(offset).expect("a modelled file fits into memory");
        let end = begin + bytes.len();
        // `resize` writes one byte at a time in unoptimized builds, which dominates tests of power losses.
        self.bytes.append(&mut vec![0; end.saturating_sub(self.bytes.len())]);
        self.bytes[begin..end].copy_from_slice(bytes);
        self.length = self.length.max(end as u64);
    }

    pub(super) fn set_len(&mut self, length: u64) {
        self.bytes.truncate(usize::try_from(length).unwrap_or(usize::MAX));
        self.length = length;
    }

    /// Fills `buffer` from `offset` on. Returns whether the file is long enough.
    pub(super) fn read(&self, buffer: &mut [u8], offset: u64) -> bool {
        let end = offset.checked_add(buffer.len() as u64);
        if buffer.is_empty() {
            return true;
        }
        if end.is_none_or(|end| end > self.length) {
            return false;
        }
        let begin = usize::try_from(offset).map_or(self.bytes.len(), |at| at.min(self.bytes.len()));
        let there = &self.bytes[begin..];
        let there = &there[..there.len().min(buffer.len())];
        buffer[..there.len()].copy_from_slice(there);
        buffer[there.len()..].fill(0);
        true
    }

    pub(super) fn to_vec(&self) -> Vec<u8> {
        let mut all = self.bytes.clone();
        all.resize(usize::try_from(self.length).expect("a modelled file fits into memory"), 0);
        all
    }

    /// Flips a bit. *Panics* if it is beyond the end of the file.
    pub(super) fn flip(&mut self, bit: u64) {
        let at = bit / 8;
        assert!(at < self.length, "bit {bit} is beyond the end of a file of {} bytes", self.length);
        let mut byte = [0];
        assert!(self.read(&mut byte, at), "reading before the end must succeed");
        self.write(at, &[byte[0] ^ 1 << (bit % 8)]);
    }
}
