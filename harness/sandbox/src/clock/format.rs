//! The format of the file that controls a node's clock.
//!
//! The file has a slot for each active skew, and the errors of all slots add up. A slot is:
//!
//! ```text
//!  0  since   u64   true time from which on the clock is wrong, in microseconds since 1970
//!  8  by      i64   microseconds by which it is ahead then
//! 16  other   i64   microseconds by which it is ahead in every second period of a strobe
//! 24  spell   u64   length of a strobe's period in microseconds; 0: no strobe
//! 32  ppm     i64   microseconds gained each second
//! 40  sum     u64   checksum of the five: each in turn is xored in, then all is multiplied by 0x100000001b3
//! 48  told    u64   times that the preloaded library has shown with an error from this slot
//! 56
//! ```
//!
//! Numbers are in native byte order, because writer and reader run on the same machine. Zeros alone
//! mean a free slot. A skew stays in its slot, so a change touches no other one.
//!
//! Its first 48 bytes are written in one call, but a reader may still see a mixture of old and new bytes,
//! because file systems do not have to prevent that. Then the checksum is wrong, and the reader
//! tries again; writing 48 bytes takes only a moment. There is no lock, because a node killed at
//! the wrong time would keep it.
//!
//! Source: the checksum is FNV-1a (Fowler, Noll, Vo) on words instead of bytes.

use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::clock::skew::ClockFunction;

/// How many skews one clock can have at a time.
pub const SKEWS_MAX: usize = 16;
/// Length of a slot's function and checksum, in bytes.
pub(super) const BYTES: usize = 48;
/// Length of a slot, with the count of the preloaded library.
pub(super) const SLOT_BYTES: usize = 56;

/// The function in each slot of a clock. A free slot has [`ClockFunction::NONE`].
pub type Slots = [ClockFunction; SKEWS_MAX];

const PRIME: u64 = 0x0100_0000_01b3;

impl ClockFunction {
    pub(super) fn to_bytes(self) -> [u8; BYTES] {
        let ClockFunction { since_micros, by_micros, other_micros, spell_micros, ppm } = self;
        let (by, other, ppm) =
            (by_micros.cast_unsigned(), other_micros.cast_unsigned(), ppm.cast_unsigned());
        let words = [since_micros, by, other, spell_micros, ppm];
        let mut bytes = [0; BYTES];
        for (room, word) in
            bytes.as_chunks_mut().0.iter_mut().zip(words.into_iter().chain([sum(&words)]))
        {
            *room = word.to_ne_bytes();
        }
        bytes
    }

    /// Returns `None` if the checksum is wrong, because the file was being written.
    pub(super) fn from_bytes(bytes: &[u8; BYTES]) -> Option<ClockFunction> {
        let (words, _) = bytes.as_chunks::<8>();
        let &[since_micros, by, other, spell_micros, ppm, told] = words else { return None };
        let words = [since_micros, by, other, spell_micros, ppm].map(u64::from_ne_bytes);
        let [since_micros, by, other, spell_micros, ppm] = words;
        let (by_micros, other_micros) = (by.cast_signed(), other.cast_signed());
        let ppm = ppm.cast_signed();
        let bend = ClockFunction { since_micros, by_micros, other_micros, spell_micros, ppm };
        (sum(&words) == u64::from_ne_bytes(told)).then_some(bend)
    }
}

/// Returns `None` if `file` is being written, or is not the file of a clock.
pub(super) fn read_slots(file: &File) -> Option<Slots> {
    let mut bytes = [0; SKEWS_MAX * SLOT_BYTES];
    file.read_at(&mut bytes, 0).ok().filter(|length| *length >= BYTES)?;
    let mut slots = [ClockFunction::NONE; SKEWS_MAX];
    for (function, slot) in slots.iter_mut().zip(bytes.as_chunks::<SLOT_BYTES>().0) {
        let slot = slot.first_chunk()?;
        if *slot != [0; BYTES] {
            *function = ClockFunction::from_bytes(slot)?;
        }
    }
    Some(slots)
}

fn sum(words: &[u64; 5]) -> u64 {
    words.iter().fold(0, |sum: u64, word| (sum ^ word).wrapping_mul(PRIME))
}
