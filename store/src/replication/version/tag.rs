//! Tags: unique logical timestamps of register writes, each later than all that its writer had
//! read.
//!
//! A writer asks a read quorum for its highest tag and takes the next counter. Two writers may take
//! the same counter at once; the name of the node then breaks the tie, alike on every replica.
//!
//! Counter and name are not enough. A coordinator `n1` may leave its write (5, n1) on a minority
//! and crash. After its restart it reads a quorum that missed that write, finds 4 the highest, and
//! would assign (5, n1) again, to *another value*: two replicas would hold one tag with different
//! values, and no read could tell them apart. This can happen without a crash too: two clients may
//! write through one coordinator at once, and both of their read phases find 4. So each write has
//! its own [`Nonce`]: the start of the node (its epoch) and the number of the write since then.
//!
//! A writer also counts from no less than the time at which its node started. Linearizability does not
//! depend on that. It orders the writes of a node that could not read its cluster's tags, because its disk
//! was new or restored and its file outdated, after those from before its start.
//!
//! Source: Lynch and Shvartsman, "Robust emulation of shared memory using dynamic
//! quorum-acknowledged broadcasts", FTCS 1997, after Attiya, Bar-Noy and Dolev, "Sharing memory
//! robustly in message-passing systems", JACM 1995. Departure: the nonce, as their writers do not
//! restart.

use std::fmt;

use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::ring::NodeId;

/// Tells a write from all others of the same node. *Requires* that the caller never uses one twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Nonce {
    /// Rises with every start of the node.
    pub epoch: u64,
    /// Counts the writes since that start.
    pub sequence: u64,
}

impl Nonce {
    /// The epoch of an actor that begins with this write: 64 bits of `xxh3`, as unlikely to
    /// collide as the epochs that are drawn at random.
    pub fn single_write_epoch(self) -> u64 {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&self.epoch.to_le_bytes());
        bytes[8..].copy_from_slice(&self.sequence.to_le_bytes());
        xxh3_64(&bytes)
    }
}

impl fmt::Display for Nonce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.epoch, self.sequence)
    }
}

/// The logical time of a register write, ordered by counter, node, nonce.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tag {
    /// Above the highest counter its writer had read.
    pub counter: u64,
    /// The coordinator of the write.
    pub node: NodeId,
    /// Tells this write from all others of the node.
    pub nonce: Nonce,
}

impl Tag {
    /// Keeps counters that are derived from the time far below 2^50, where contexts become implausible.
    pub(crate) const MICROS_PER_COUNT: u64 = 16;

    /// The counter that stands for a wall-clock time.
    pub(crate) fn counter_at(wall_micros: u64) -> u64 {
        (wall_micros / Tag::MICROS_PER_COUNT).min(1 << 49)
    }

    /// The tag of a new write by `node` whose read phase found `counter` the highest.
    pub fn above(counter: u64, node: NodeId, nonce: Nonce) -> Tag {
        Tag { counter: counter + 1, node, nonce }
    }
}

impl fmt::Display for Tag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.counter, self.node, self.nonce)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str) -> NodeId {
        name.parse().unwrap()
    }

    fn nonce(epoch: u64, sequence: u64) -> Nonce {
        Nonce { epoch, sequence }
    }

    #[test]
    fn a_tag_is_later_than_all_its_writer_had_read() {
        let first = Tag::above(0, node("n9"), nonce(8, 8));
        let second = Tag::above(first.counter, node("n1"), nonce(1, 1));
        assert!(first < second, "{first} is not before {second}");
        assert_eq!(second.to_string(), "2/n1/1.1");
    }

    #[test]
    fn writers_that_take_the_same_counter_are_ordered_by_name() {
        let [a, b] = ["n1", "n2"].map(|name| Tag::above(0, node(name), nonce(1, 1)));
        assert!(a < b);
    }

    #[test]
    fn a_coordinator_that_crashed_in_a_write_does_not_give_its_tag_again() {
        let seen = Tag { counter: 4, node: node("n2"), nonce: nonce(1, 9) };
        let before = Tag::above(seen.counter, node("n1"), nonce(1, 7));
        let after = Tag::above(seen.counter, node("n1"), nonce(2, 0));
        assert!(before < after, "{before} is not before {after}");
    }
}
