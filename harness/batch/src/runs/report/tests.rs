//! Tests which status counts for a run, and the conclusion of a batch.

use Status::{CutShort, Error, Invalid, Known, Missing, NotStarted, Unknown, Valid};
use jiff::Timestamp;

use super::*;

/// Returns an invocation with four seeds of one suite, begun at `second`, whose first runs ended with `statuses`.
fn call(second: i64, shard: &str, ending: InvocationEnd, statuses: &[Status]) -> Invocation {
    let suites = ["a".to_owned()].into();
    let selection = Selection {
        suites,
        seeds: "4".parse().unwrap(),
        shard: shard.parse().unwrap(),
        variables: VariableValues::new(),
    };
    let run = |((suite, seed), &status)| Run::new(suite, seed, status, "schism run a");
    let runs = selection.runs().zip(statuses).map(run).collect();
    Invocation {
        started: Timestamp::from_second(second).unwrap(),
        selection: Some(selection),
        ending,
        runs,
        ..Invocation::start(format!("run a --shard {shard}"))
    }
}

fn merged(calls: &[Invocation]) -> Report {
    let mut whole = BatchRecord { merged: true, ..BatchRecord::default() };
    for call in calls {
        whole.merge_from(BatchRecord { calls: vec![call.clone()], ..BatchRecord::default() });
    }
    whole.report()
}

#[test]
fn a_violation_outranks_lacking_results_and_those_outrank_a_time_limit() {
    for (ending, statuses, conclusion) in [
        (InvocationEnd::Complete, &[Valid; 4][..], Conclusion::Valid),
        (InvocationEnd::Interrupted, &[Valid; 4], Conclusion::Valid),
        (InvocationEnd::Complete, &[Valid, Unknown, Valid, Valid], Conclusion::Unknown),
        (InvocationEnd::TimeLimit, &[Valid], Conclusion::Unknown),
        (InvocationEnd::TimeLimit, &[Valid, Valid, Valid, CutShort], Conclusion::Unknown),
        (InvocationEnd::TimeLimit, &[Error], Conclusion::Incomplete),
        (InvocationEnd::Complete, &[Valid, Valid, Valid, CutShort], Conclusion::Incomplete),
        (InvocationEnd::Interrupted, &[Unknown], Conclusion::Incomplete),
        (InvocationEnd::Unfinished, &[], Conclusion::Incomplete),
        (InvocationEnd::Unfinished, &[Error, Invalid], Conclusion::Invalid),
    ] {
        let report = merged(&[call(1, "1/1", ending, statuses)]);
        assert_eq!(report.conclusion, conclusion, "{ending:?} {statuses:?}");
        assert_eq!(report.totals().of(NotStarted), 4 - statuses.len() as u64);
    }
}

#[test]
fn a_retry_completes_a_run_and_never_improves_its_verdict() {
    for (one, other, stands) in [
        (Invalid, Valid, Invalid),
        (Invalid, Unknown, Invalid),
        (Invalid, Error, Invalid),
        (Unknown, Valid, Unknown),
        (Known, Valid, Known),
        (Unknown, Known, Unknown),
        (CutShort, Valid, Valid),
        (Error, Valid, Valid),
    ] {
        for (first, second) in [(one, other), (other, one)] {
            let calls = [(1, first), (2, second)]
                .map(|(at, it)| call(at, "1/1", InvocationEnd::Complete, &[it; 4]));
            let report = merged(&calls);
            assert_eq!(
                report.totals(),
                [stands; 4].into_iter().collect(),
                "{first:?}, then {second:?}"
            );
            assert!(report.notes[0].contains("more than once: 4"), "{:?}", report.notes);
        }
    }
}

#[test]
fn a_copy_of_a_call_is_no_retry_unless_its_results_differ() {
    let valid = call(1, "1/1", InvocationEnd::Complete, &[Valid; 4]);
    assert_eq!(merged(&[valid.clone(), valid.clone()]), merged(std::slice::from_ref(&valid)));
    let invalid = call(1, "1/1", InvocationEnd::Complete, &[Invalid; 4]);
    assert_eq!(merged(&[valid, invalid]).conclusion, Conclusion::Invalid);
}

#[test]
fn a_shard_is_missing_only_from_a_merged_record() {
    let first = call(1, "1/3", InvocationEnd::Complete, &[Valid; 2]);
    let alone = BatchRecord { calls: vec![first.clone()], ..BatchRecord::default() }.report();
    assert_eq!((alone.conclusion, alone.totals().runs()), (Conclusion::Valid, 2));
    let whole = merged(&[first]);
    assert_eq!((whole.conclusion, whole.totals().of(Missing)), (Conclusion::Incomplete, 2));
    assert_eq!(whole.problems, ["Shards 2/3, 3/3 are missing (seeds 1..4 of a)."]);
}

#[test]
fn a_shard_of_another_batch_fills_no_gap() {
    let mut other = call(2, "2/2", InvocationEnd::Complete, &[Valid; 2]);
    other.selection.as_mut().unwrap().seeds = "1..5".parse().unwrap();
    let report = merged(&[call(1, "1/2", InvocationEnd::Complete, &[Valid; 2]), other]);
    assert_eq!((report.conclusion, report.problems.len()), (Conclusion::Incomplete, 2));
}

/// Returns an invocation of another command than `run`, with one case.
fn command(second: i64, arguments: &str, ending: InvocationEnd, status: Status) -> Invocation {
    let runs = vec![Run { command: Some("sweep".to_owned()), ..Run::new("", 0, status, "") }];
    let started = Timestamp::from_second(second).unwrap();
    Invocation { started, ending, runs, ..Invocation::start(arguments.to_owned()) }
}

#[test]
fn only_a_later_call_with_the_same_arguments_makes_up_for_an_error() {
    for (ending, status, second, arguments, conclusion) in [
        (InvocationEnd::Failed, Valid, 3, "sweep", Conclusion::Valid),
        (InvocationEnd::Failed, Valid, 1, "sweep", Conclusion::Incomplete),
        (InvocationEnd::Failed, Valid, 3, "sweep --n 5", Conclusion::Incomplete),
        (InvocationEnd::Interrupted, Valid, 3, "bench", Conclusion::Incomplete),
        (InvocationEnd::WrongUsage, Valid, 3, "bench", Conclusion::Incomplete),
        (InvocationEnd::Interrupted, Invalid, 3, "sweep", Conclusion::Invalid),
        (InvocationEnd::Unfinished, Valid, 3, "sweep", Conclusion::Incomplete),
    ] {
        let calls = [
            command(2, "sweep", ending, status),
            command(second, arguments, InvocationEnd::Complete, Valid),
        ];
        assert_eq!(merged(&calls).conclusion, conclusion, "{calls:?}");
    }
}

#[test]
fn a_batch_whose_selection_is_corrupted_is_not_read_as_another_command() {
    let record = BatchRecord {
        calls: vec![call(1, "1/2", InvocationEnd::Complete, &[Valid; 2])],
        ..BatchRecord::default()
    };
    let text = record.to_json(&record.report()).unwrap();
    assert!(BatchRecord::parse(&text, "absent".as_ref()).is_ok());
    assert!(BatchRecord::parse(&text.replace("1/2", "3/2"), "absent".as_ref()).is_err());
}

#[test]
fn a_merge_does_not_clear_a_whole_job_that_lacked_a_required_failure() {
    let showing = |second: i64, ending: InvocationEnd, count: usize| {
        let entry = serde_json::json!({"anomaly": "outage", "reason": "bug 7", "required": true});
        let known = serde_json::json!({"conclusion": "valid", "entries": [{"entry": entry, "count": count}]});
        let mut call = command(second, "explore", ending, Valid);
        call.runs[0].scope.known = serde_json::from_value(known).unwrap();
        call
    };
    for (ending, conclusion) in [
        (InvocationEnd::Complete, Conclusion::Invalid),
        (InvocationEnd::Interrupted, Conclusion::Valid),
    ] {
        let calls = [showing(1, ending, 0), showing(2, InvocationEnd::Complete, 1)];
        assert_eq!(merged(&calls).conclusion, conclusion, "{ending:?}");
    }
}

#[test]
fn runs_with_other_variables_do_not_stand_in_for_each_other() {
    let with = |value: &str, mut call: Invocation| {
        call.selection.as_mut().unwrap().variables.insert("r".to_owned(), value.to_owned());
        call
    };
    let whole = with("2", call(1, "1/1", InvocationEnd::Complete, &[Valid; 4]));
    let half = with("1", call(2, "1/2", InvocationEnd::Complete, &[Valid; 2]));
    let report = merged(&[whole.clone(), half]);
    assert_eq!(report.problems, ["Shard 2/2 is missing (seeds 1..4 of a, r=1)."]);
    let cut_short = with("1", call(2, "1/1", InvocationEnd::TimeLimit, &[CutShort]));
    assert_eq!(merged(&[whole, cut_short]).conclusion, Conclusion::Unknown);
}
