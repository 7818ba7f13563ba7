//! Tests the parts of the benchmark `cluster`, because a benchmark target cannot have tests of its
//! own, and does a small run of it with the bundled store.

#![allow(dead_code, reason = "its parts are tested without the program around them")]

#[path = "../../benches/cluster/comparison/mod.rs"]
mod comparison;

use clap::Parser as _;

#[test]
fn a_quick_comparison_of_ours_alone_fills_every_row_and_leaves_nothing_behind() {
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let directory = scratch.path().to_str().expect("a path in UTF-8");
    let line = "cluster --quick --only cluster --system ours-register,ours-lww --clients 1,16";
    let arguments = line.split(' ').chain(["--dir", directory]);
    let report =
        comparison::perform(&comparison::Arguments::parse_from(arguments)).expect("a report");
    for durability in ["1s", "always"] {
        let heading = format!("### Operations a second, sync {durability}\n");
        assert!(report.contains(&heading), "{report}");
    }
    // Two sync modes, six loads and two policies, each with a line for rates and one for latencies.
    let rows = report.lines().filter(|line| line.contains("| ours, "));
    let rows: Vec<&str> = rows.filter(|line| line.contains(" client")).collect();
    assert_eq!(rows.len(), 48, "{report}");
    assert!(rows.iter().all(|row| !row.contains('–')), "{report}");
    let left = std::fs::read_dir(scratch.path()).expect("the directory is still there").count();
    assert_eq!(left, 0);
}

#[test]
fn the_cost_of_marks_is_a_ratio_within_an_interval() {
    let line = "cluster --only marks --system ours-register --sync 1s --mix half --clients 4 \
                --keys 1 --rounds 3 --seconds 0.4";
    let report = comparison::perform(&comparison::Arguments::parse_from(line.split(' ')));
    let report = report.expect("a report");
    let (_, row) = report.split_once("| 50/50, 4 clients | ours, register | 1s |").expect(&report);
    let numbers: Vec<f64> = row.split(' ').filter_map(|word| word.parse().ok()).collect();
    let [ratio, low, high, hits] = numbers[..] else { panic!("{report}") };
    assert!(low <= ratio && ratio <= high, "{report}");
    assert!(hits > 0.0, "{report}");
}
