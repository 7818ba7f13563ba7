//! Tests `src/algorithms/linearizability/pbs.rs`.

use checker::pbs::PartialQuorum;

#[test]
fn quorums_are_read_only_if_a_store_could_have_them() {
    let quorum = PartialQuorum { replicas: 3, read: 1, write: 2 };
    assert_eq!("3/1/2".parse(), Ok(quorum));
    for text in ["", "3", "3/1", "3/0/1", "3/1/4", "3/4/1", "0/0/0", "3/1/2/1", "3/-1/2", "a/b/c"] {
        assert!(text.parse::<PartialQuorum>().is_err(), "{text}");
    }
}

fn rounded(numbers: [u32; 3], versions: &[u32]) -> Vec<String> {
    let [replicas, read, write] = numbers;
    let quorum = PartialQuorum { replicas, read, write };
    let within = versions.iter().map(|versions| quorum.within(*versions));
    std::iter::once(quorum.miss_probability()).chain(within).map(|p| format!("{p:.3}")).collect()
}

#[test]
fn the_closed_form_gives_the_published_table() {
    let table: [([u32; 3], [&str; 6]); 6] = [
        ([3, 1, 1], ["0.667", "0.333", "0.556", "0.704", "0.868", "0.983"]),
        ([3, 1, 2], ["0.333", "0.667", "0.889", "0.963", "0.996", "1.000"]),
        ([3, 2, 1], ["0.333", "0.667", "0.889", "0.963", "0.996", "1.000"]),
        ([5, 1, 1], ["0.800", "0.200", "0.360", "0.488", "0.672", "0.893"]),
        ([5, 2, 2], ["0.300", "0.700", "0.910", "0.973", "0.998", "1.000"]),
        ([5, 2, 3], ["0.100", "0.900", "0.990", "0.999", "1.000", "1.000"]),
    ];
    for (numbers, row) in table {
        assert_eq!(rounded(numbers, &[1, 2, 3, 5, 10]), row, "{numbers:?}");
    }
}

#[test]
fn quorums_that_overlap_miss_nothing() {
    for numbers in [[3, 2, 2], [3, 3, 1], [1, 1, 1], [5, 3, 3], [3, 4, 4]] {
        assert_eq!(rounded(numbers, &[1]), ["0.000", "1.000"], "{numbers:?}");
    }
    assert_eq!(rounded([3, 0, 2], &[1]), ["1.000", "0.000"], "R = 0 misses every write");
}
