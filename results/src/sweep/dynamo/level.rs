//! Consistency levels, and what quorum theory derives from them: who is served, and whether reads see writes.
//!
//! Both follow from one question: do these replicas of each data centre make a quorum for a client in that one?

use std::fmt;

use itertools::Itertools as _;

/// The replicas that a request waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Level {
    /// This many, wherever they are.
    Count(u8),
    /// One, wherever it is.
    One,
    /// A majority of all.
    Quorum,
    /// All.
    All,
    /// One in the client's data centre.
    LocalOne,
    /// A majority in the client's data centre.
    LocalQuorum,
    /// All in the client's data centre.
    LocalAll,
    /// A majority in each data centre.
    EachQuorum,
}

impl Level {
    /// Returns the fewest answers that suffice in the first data centre, given the `replicas` of each.
    pub fn size(self, replicas: &[u8]) -> u8 {
        let all: u8 = replicas.iter().sum();
        match self {
            Level::Count(count) => count,
            Level::One | Level::LocalOne => 1,
            Level::Quorum => all / 2 + 1,
            Level::All => all,
            Level::LocalQuorum => replicas[0] / 2 + 1,
            Level::LocalAll => replicas[0],
            Level::EachQuorum => replicas.iter().map(|it| it / 2 + 1).sum(),
        }
    }

    /// Whether these `answers` of the `replicas` in each data centre suffice for a client in the one at `home`.
    pub(super) fn is_met(self, answers: &[u8], replicas: &[u8], home: usize) -> bool {
        let is_met_in = |at: usize| answers[at] >= self.size(&replicas[at..=at]);
        match self {
            Level::LocalOne | Level::LocalQuorum | Level::LocalAll => is_met_in(home),
            Level::EachQuorum => (0..replicas.len()).all(is_met_in),
            _ => answers.iter().sum::<u8>() >= self.size(replicas),
        }
    }
}

/// Whether the replicas cannot be split into a read quorum and a write quorum, wherever the two clients are.
pub(super) fn overlap([read, write]: [Level; 2], replicas: &[u8]) -> bool {
    let is_quorum = |level: Level, answers: &[u8]| {
        (0..replicas.len()).any(|home| level.is_met(answers, replicas, home))
    };
    !replicas.iter().map(|&count| 0..=count).multi_cartesian_product().any(|readers| {
        let writers = replicas.iter().zip(&readers).map(|(all, some)| all - some).collect_vec();
        is_quorum(read, &readers) && is_quorum(write, &writers)
    })
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Level::Count(count) => return count.fmt(f),
            Level::One => "ONE",
            Level::Quorum => "QUORUM",
            Level::All => "ALL",
            Level::LocalOne => "LOCAL_ONE",
            Level::LocalQuorum => "LOCAL_QUORUM",
            Level::LocalAll => "LOCAL_ALL",
            Level::EachQuorum => "EACH_QUORUM",
        })
    }
}

impl serde::Serialize for Level {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::Level::{All, Count, EachQuorum, LocalOne, LocalQuorum, Quorum};
    use super::*;

    #[test]
    fn in_one_data_centre_quorums_overlap_if_r_and_w_exceed_n() {
        for (n, r, w) in itertools::iproduct!(1..=5, 1..=5, 1..=5) {
            assert_eq!(overlap([Count(r), Count(w)], &[n]), r + w > n, "N={n} R={r} W={w}");
        }
        assert!(overlap([LocalQuorum, LocalQuorum], &[3]));
    }

    #[test]
    fn a_local_quorum_overlaps_only_with_one_that_covers_its_data_centre() {
        for (levels, expected) in [
            ([Quorum, Quorum], true),
            ([LocalQuorum, LocalQuorum], false),
            ([Quorum, LocalQuorum], false),
            ([LocalQuorum, Quorum], false),
            ([LocalQuorum, EachQuorum], true),
            ([LocalOne, EachQuorum], false),
            ([LocalOne, All], true),
        ] {
            assert_eq!(overlap(levels, &[3, 2]), expected, "{levels:?}");
        }
    }

    #[test]
    fn a_cut_link_leaves_local_quorums_to_both_sites_and_a_global_one_to_the_larger() {
        let served =
            |level: Level| [([3, 0], 0), ([0, 2], 1)].map(|it| level.is_met(&it.0, &[3, 2], it.1));
        assert_eq!(
            [LocalQuorum, Quorum, EachQuorum].map(served),
            [[true; 2], [true, false], [false; 2]]
        );
    }
}
