//! Packets that the detour has received and not delivered yet, in the order in which they are due.

use std::time::Duration;

/// Copies of delayed packets: of one packet, or of adjacent ones with the same fate.
///
/// They are ordered by `due` and then by `turn`, which is unique. So these two fields must come first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Waiting {
    pub(super) due: Duration,
    /// Ascending number that orders copies due at the same time by arrival.
    pub(super) turn: u64,
    /// Packets are numbered in the order of arrival.
    pub(super) first_packet: u64,
    pub(super) copies: usize,
    pub(super) arrived: Duration,
    pub(super) link: usize,
    pub(super) is_corrupt: bool,
    /// Whether the impairment that delayed them has ended. They arrive, but count for no later one.
    pub(super) is_disowned: bool,
    pub(super) bytes: Vec<u8>,
}
