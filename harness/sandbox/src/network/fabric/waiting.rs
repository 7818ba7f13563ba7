//! Packets that the detour has received and not delivered yet, in the order in which they are due.

use std::cmp::Ordering;
use std::ops::Range;
use std::time::Duration;

/// Copies of delayed packets: of one packet, or of adjacent ones with the same fate.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) due: Duration,
    /// Ascending number that orders copies due at the same time by arrival.
    pub(super) turn: u64,
    /// Numbers of the packets, in the order of arrival.
    pub(super) packets: Range<u64>,
    pub(super) arrived: Duration,
    pub(super) link: usize,
    pub(super) is_corrupt: bool,
    /// Whether the impairment that delayed them has ended. They arrive, but count for no later one.
    pub(super) is_disowned: bool,
    pub(super) bytes: Vec<u8>,
}

impl Waiting {
    pub(super) fn copies(&self) -> usize {
        (self.packets.end - self.packets.start) as usize
    }

    fn rank(&self) -> (Duration, u64) {
        (self.due, self.turn)
    }
}

impl Ord for Waiting {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for Waiting {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Waiting {
    fn eq(&self, other: &Self) -> bool {
        self.rank() == other.rank()
    }
}

impl Eq for Waiting {}
