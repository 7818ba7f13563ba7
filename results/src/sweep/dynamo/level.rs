//! Whether read and write quorums overlap, so that reads see writes.

use checker::quorum::Level;
use itertools::Itertools as _;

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

#[cfg(test)]
mod tests {
    use super::Level::{All, Count, EachQuorum, LocalOne, LocalQuorum, Quorum};
    use super::*;

    #[test]
    fn in_one_data_centre_quorums_overlap_if_r_and_w_exceed_n() {
        for (n, r, w) in itertools::iproduct!(1..=5, 1..=5, 1..=5) {
            assert_eq!(overlap([Count(r), Count(w)], &[n as u8]), r + w > n, "N={n} R={r} W={w}");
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
