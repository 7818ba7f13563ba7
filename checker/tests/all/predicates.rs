//! Tests predicate reads in transactions.

use checker::{CheckSettings, Finding, Property, Verdict};
use proptest::collection::vec;
use proptest::prelude::*;

/// Checks transactions separated by `;`: `OUTCOME STEPS`. They run one after the other.
fn check(level: &str, transactions: &str) -> Finding {
    let operation = |(process, text): (usize, &str)| {
        let (outcome, steps) = text.trim().split_once(' ').unwrap();
        format!("{process} txn [{steps}] > {outcome} [{steps}]")
    };
    let operations: Vec<_> = transactions.split(';').enumerate().map(operation).collect();
    let history = crate::objects::history(&operations.join(";"));
    Property::Isolation(level.parse().unwrap()).checker(&CheckSettings::default()).check(&history)
}

#[test]
fn an_anomaly_violates_only_the_levels_that_forbid_it() {
    // The anomaly, a level that allows it, one that forbids it, and the transactions.
    let cases = "phantom | monotonic-atomic-view | read-atomic | ok [:select 7 []] [:select 7 [1]]; info [:w 1 7]
        G2 (predicate write skew) | snapshot-isolation | serializable | ok [:select 7 []] [:w 1 7]; ok [:select 7 []] [:w 2 7 9]
        G2-item (write skew) | snapshot-isolation | serializable | ok [:select 7 []] [:r 2 nil] [:w 1 7]; ok [:r 1 nil] [:w 2 7]
        G-single | monotonic-atomic-view | read-atomic | info [:w 1 7] [:w 2 7]; ok [:select 7 [1]]
        G-single | read-committed | monotonic-atomic-view | ok [:w 1 7] [:w 2 8]; ok [:select 7 [1]] [:select 8 []]
        G-single-realtime | serializable | strict-serializable | ok [:w 1 7]; ok [:select 7 []]
        G1a (aborted read) | read-uncommitted | read-committed | fail [:w 1 7]; ok [:select 7 [1]]
        internal read | | read-uncommitted | ok [:w 1 7] [:select 7 []]
        garbage read | | read-uncommitted | ok [:r 1 nil] [:w 1 7]; ok [:select 8 [1]]
        garbage read | | read-uncommitted | ok [:r 1 nil] [:w 1 7]; ok [:select 7 [1 1]]";
    for case in cases.lines() {
        let parts: Vec<_> = case.split('|').map(str::trim).collect();
        let finding = check(parts[2], parts[3]);
        assert_eq!(finding.anomalies.first().map(|it| &*it.name), Some(parts[0]), "{case}");
        assert!(finding.anomalies[0].because.contains("select("), "{finding:?}");
        assert!(
            parts[1].is_empty() || check(parts[1], parts[3]).verdict() == Verdict::Valid,
            "{case}"
        );
    }
}

#[test]
fn a_select_that_shows_no_version_leaves_the_verdict_unknown() {
    for rest in [
        "ok [:w 1 8]; ok [:select 7 []]",
        "info [:w 1 nil]; ok [:select 7 []]",
        "ok [:select 7 nil]",
        "ok [:select nil []]",
        "ok [:select 7 [[1 7]]]",
        "ok [:select 7 [{:id 1}]]",
        "ok [:append 2 8]; ok [:select 8 [2]]",
        "ok [:append 2 8]; ok [:select 8 []]",
    ] {
        let finding = check("strict-serializable", &format!("ok [:w 1 7]; {rest}"));
        assert_eq!(finding.verdict(), Verdict::Unknown, "{rest}");
    }
}

/// Row `n` has the value `n % 2`. Sets of rows are bit masks.
#[derive(Clone, Copy)]
enum Step {
    Insert(usize),
    Select(usize, u16),
}

const ROWS_WITH: [u16; 2] = [0x5555, 0xaaaa];

/// Tries every order of `rest`, with and without each indeterminate transaction.
fn has_serial_order(table: u16, rest: &[(&str, Vec<Step>)]) -> bool {
    let can_be_next = |at| {
        let mut rest = rest.to_vec();
        let (outcome, steps) = rest.remove(at);
        let after = steps.iter().try_fold(table, |table, step| match *step {
            Step::Insert(row) => Some(table | 1 << row),
            Step::Select(value, rows) => {
                (outcome != "ok" || table & ROWS_WITH[value] == rows).then_some(table)
            }
        });
        outcome != "fail" && after.is_some_and(|it| has_serial_order(it, &rest))
    };
    rest.iter().all(|it| it.0 != "ok") || (0..rest.len()).any(can_be_next)
}

proptest! {
    #[test]
    fn serializability_agrees_with_brute_force(
        drawn in vec((0..6_usize, 0..3_usize, vec((any::<bool>(), 0..2_usize), 2)), 4)
    ) {
        let (mut snapshots, mut all, mut text) = (vec![0_u16], Vec::new(), vec!["ok [:r 99 nil]".to_owned()]);
        for (number, (outcome, lag, choices)) in drawn.into_iter().enumerate() {
            let outcome = *["fail", "info"].get(outcome).unwrap_or(&"ok");
            let (mut table, mut steps) = (snapshots[number.saturating_sub(lag)], Vec::new());
            let mut words = vec![outcome.to_owned()];
            for (at, (is_insert, value)) in choices.into_iter().enumerate() {
                let (row, rows) = (4 * number + 2 * at + value, table & ROWS_WITH[value]);
                if is_insert {
                    table |= 1 << row;
                    steps.push(Step::Insert(row));
                    words.push(format!("[:w {row} {value}]"));
                } else {
                    let keys: Vec<_> = (0..16).filter(|it| rows >> it & 1 == 1).collect();
                    steps.push(Step::Select(value, rows));
                    words.push(format!("[:select {value} {keys:?}]"));
                }
            }
            snapshots.push(table);
            all.push((outcome, steps));
            text.push(words.join(" "));
        }
        let expected = if has_serial_order(0, &all) { Verdict::Valid } else { Verdict::Invalid };
        prop_assert_eq!(check("serializable", &text.join(";")).verdict(), expected, "{:?}", text);
    }
}
