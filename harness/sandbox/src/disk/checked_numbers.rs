//! A file of a few numbers that one process writes and another reads.
//!
//! ```text
//! number: u64 LE   * N   | XXH3 of them: u64 LE
//! ```
//!
//! Each is written and read in one call, but a reader may still see parts of two versions. The hash
//! reveals that, and the reader tries again.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;

use xxhash_rust::xxh3::xxh3_64;

/// How often a reader tries. A writer needs only a moment, unless it was killed halfway.
const LOOKS_MAX: usize = 100;

pub(super) fn write<const N: usize>(file: &File, numbers: [u64; N]) -> io::Result<()> {
    let mut bytes = numbers.map(u64::to_le_bytes).concat();
    let hash = xxh3_64(&bytes);
    bytes.extend(hash.to_le_bytes());
    file.write_all_at(&bytes, 0)
}

/// Returns the numbers last written, or zeros if there never were any.
pub(super) fn read<const N: usize>(file: &File) -> io::Result<[u64; N]> {
    let mut bytes = [0; 64];
    let bytes = &mut bytes[..8 * (N + 1)];
    for _ in 0..LOOKS_MAX {
        let read = file.read_at(bytes, 0)?;
        if read == 0 {
            return Ok([0; N]);
        }
        let (numbers, hash) = bytes.split_at(8 * N);
        if read == bytes.len() && xxh3_64(numbers).to_le_bytes() == hash {
            let number = |at: usize| numbers[8 * at..8 * (at + 1)].try_into().expect("8 bytes");
            return Ok(std::array::from_fn(|at| u64::from_le_bytes(number(at))));
        }
        std::thread::yield_now();
    }
    Err(io::Error::new(
        ErrorKind::InvalidData,
        "the checksum does not match: the last write was interrupted",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_written_last_is_read_and_half_of_it_is_refused() {
        let file = tempfile::tempfile().unwrap();
        assert_eq!(read(&file).unwrap(), [0, 0]);
        write(&file, [1, u64::MAX]).unwrap();
        write(&file, [2, 3]).unwrap();
        assert_eq!(read(&file).unwrap(), [2, 3]);
        file.write_all_at(&[9], 8).unwrap();
        assert_eq!(read::<2>(&file).unwrap_err().kind(), ErrorKind::InvalidData);
    }
}
