//! Small histories with the names of their anomalies, and inputs that the simulators do not produce.

use checker::{CheckSettings, Finding, History, Options, Property, Verdict};

/// Parses operations separated by `;`: `PROCESS F ARGUMENT > OUTCOME RESULT`. An invocation may stand alone,
/// and be completed by `PROCESS F > OUTCOME RESULT`. Events are 10 ms apart.
pub(crate) fn history(text: &str) -> History {
    let mut lines = Vec::new();
    for operation in text.split(';') {
        let (call, completion) = operation.split_once('>').unwrap_or((operation, ""));
        let words: Vec<_> = call.trim().splitn(3, ' ').collect();
        let invocation = words.get(2).map(|argument| ("invoke", *argument));
        for (kind, value) in invocation.into_iter().chain(completion.trim().split_once(' ')) {
            let (time, process, f) = (lines.len() * 10_000_000, words[0], words[1]);
            let value = value.replace("FINAL", ":final? true");
            lines.push(format!(
                "{{:time {time} :process {process} :type :{kind} :f :{f} :value {value}}}\n"
            ));
        }
    }
    History::read(lines.concat().as_bytes(), &Options::default())
        .unwrap()
        .with_standard_operations()
}

/// Returns the names of the anomalies, or else the verdict.
pub(super) fn outcome(findings: &[Finding]) -> String {
    let names: Vec<_> = findings.iter().flat_map(|it| &it.anomalies).map(|it| &*it.name).collect();
    let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
    if names.is_empty() { verdict.to_string() } else { names.join(", ") }
}

/// Checks `prefix` followed by each line of `cases`: `EXPECTED = OPERATIONS`. `None` infers the property.
pub(super) fn assert_cases(property: Option<Property>, prefix: &str, cases: &str) {
    for (expected, operations) in cases.lines().map(|it| it.split_once('=').unwrap()) {
        let (history, terms) =
            (history(&format!("{prefix}{operations}")), CheckSettings::default());
        let checkers = property
            .map_or_else(|| checker::for_history(&history, &terms), |it| vec![it.checker(&terms)]);
        let findings = checker::check_all(&history, &checkers);
        assert_eq!(outcome(&findings), expected.trim(), "{operations}\n{findings:#?}");
    }
}

#[test]
fn a_log_is_checked_against_the_offsets_that_polls_ask_for() {
    assert_cases(
        Some(Property::Log),
        "0 send 1 > ok 10; 0 send 2 > ok 20;",
        "valid = 1 poll 0 > ok []; 1 poll 11 > ok [[20 2]]; 1 poll 0 > ok [[10 1]]
        valid = 0 send 3 > info 3; 1 poll 0 > ok [[10 1] [20 2]]; 1 poll 21 FINAL > ok []
        unknown = 1 poll 20 > ok [[20 2]]
        unknown = 0 send 1 > ok 30; 1 poll 0 > ok [[10 1] [20 2] [30 1]]
        unknown = 1 truncate 20 > ok 20; 1 poll 0 > ok [[20 2]]
        lost record = 1 poll 10 > ok [[20 2]]
        lost record = 1 poll 0 > ok [[10 1] [20 2]]; 1 poll 20 FINAL > ok []
        valid = 1 poll 0 FINAL > ok []; 1 poll 0 FINAL > ok [[10 1] [20 2]]
        unknown = 1 poll 0 FINAL :node 1 > ok []; 1 poll 0 FINAL :node 2 > ok [[10 1] [20 2]]
        skipped record = 1 poll 0 > ok [[20 2]]; 1 poll 0 > ok [[10 1]]
        nonmonotonic poll = 1 poll 11 > ok [[10 1]]
        nonmonotonic poll = 1 poll 0 > ok [[10 1] [10 1]]
        conflicting offsets = 1 send 3 > ok 20
        duplicate record = 1 poll 21 > ok [[30 2]]
        reordered sends = 0 send 3 > ok 15
        lost record = 1 poll 0 > ok [[10 1] [20 2]]; 1 poll 0 FINAL > ok []; 2 poll 21 FINAL > ok []
        unknown = 1 poll 0 > ok [[10 1] [20 2]]; 1 poll 0 FINAL > ok [[10 1]]
        unknown = 1 poll 0 > ok [[10 1] [20 2]]; 1 poll 0 FINAL > fail nil
        reordered sends = 1 send 3 > ok 15
        valid = 1 send [:poll 1] > ok 30; 1 poll 0 > ok [[10 1] [20 2] [30 [:poll 1]]]
        unknown = 1 poll 0 > ok [[10 1] [20.5 2]]
        lost record = 1 poll 20 FINAL > ok []; 1 send 3 > ok 30
        valid = 0 send 3 > info 3; 2 send 4 > ok 30; 1 poll 0 > ok [[10 1] [20 2] [30 4] [40 3]]
        aborted read = 0 send 3 > fail 3; 1 poll 21 > ok [[30 3]]
        read from the future = 1 poll 21 > ok [[30 3]]; 0 send 3 > ok 30
        read of a value never written = 1 poll 21 > ok [[30 3]]",
    );
}

#[test]
fn the_consumers_of_a_kafka_history_continue_where_they_left_off() {
    let prefix = "0 txn [[:send 7 1] [:send 7 2]] > ok [[:send 7 [0 1]] [:send 7 [2 2]]];
        0 send [[:send 7 3]] > ok [[:send 7 [4 3]]]; 1 assign [7] > ok [7]; 1 POLL [0 1] END;";
    let cases = "valid = 1 POLL [2 2] [4 3] END; 1 crash nil > info nil
        valid = 1 poll [[:poll]] > ok [[:poll {\"7\" [[2 2] [4 3]]}]]
        unknown = 1 POLL [2 2] END
        unknown = 2 send [[:send :a 1]] > ok [[:send :a [0 1]]]; 2 poll [[:poll]] > ok [[:poll {\"a\" [[0 1]]}]]
        valid = 1 crash nil > ok nil; 1 POLL [0 1] [2 2] [4 3] END
        lost record = 2 POLL [4 3] END
        skipped record = 1 POLL [4 3] END; 2 POLL [2 2] END
        nonmonotonic poll = 1 POLL [0 1] END
        nonmonotonic poll = 1 assign [7 8] > ok [7 8]; 1 POLL [0 1] [2 2] [4 3] END
        valid = 1 assign [8] > ok [8]; 1 assign [7] > ok [7]; 1 POLL [0 1] [2 2] [4 3] END
        nonmonotonic poll = 1 assign [8] > fail [8]; 1 POLL [0 1] END
        valid = 1 SEEK; 1 POLL END; 1 POLL [0 1] [2 2] [4 3] END
        skipped record = 2 SEEK; 2 POLL [2 2] [4 3] END
        unknown = 1 POLL [2 2] [4 3] END; 2 SEEK; 2 POLL [0 1] END; 2 POLL END
        lost record = 1 POLL [2 2] [4 3] END; 2 SEEK; 2 POLL [0 1] END; 2 POLL END FINAL
        unknown = 1 POLL [2 2] [4 3] END; 2 assign [7] :seek-to-beginning? 1 > ok [7]
        skipped record = 1 subscribe [7] > ok [7]; 1 POLL [4 3] END; 2 POLL [2 2] END
        nonmonotonic poll = 1 subscribe [7] > ok [7]; 1 POLL [0 1] END
        valid = 1 subscribe [7] > ok [7]; 1 POLL [2 2] END; 1 POLL [2 2] [4 3] END
        valid = 1 subscribe [7] > ok [7]; 2 subscribe [7] > ok [7]; 1 POLL [4 3] END; 2 POLL [2 2] END
        skipped record = 1 subscribe [7] > ok [7]; 1 POLL [4 3] END; 2 subscribe [7] > ok [7]; 2 POLL [2 2] END
        valid = 1 POLL [0 1] [2 2] [4 3] END :rebalance-log [{:keys [7]}]
        nonmonotonic poll = 1 POLL [0 1] [2 2] [4 3] END :rebalance-log [{:keys [8]}]
        unknown = 1 POLL [2 2] [4 3] END :rebalance-log [7]
        lost record = 1 txn [[:poll]] > fail [[:poll {7 [[2 2]]}]]; 1 POLL [4 3] END
        valid = 1 txn [[:poll]] > fail [[:poll {7 [[2 2]]}]]; 1 POLL [2 2] [4 3] END
        valid = 1 txn [[:poll]] > info [[:poll {7 [[2 2]]}]]; 2 POLL [4 3] END
        unknown = 1 txn [[:poll]] > info [[:poll {7 [[2 2] [4 3]]}]]
        duplicate record = 2 txn [[:poll]] > fail [[:poll {7 [[9 1]]}]]
        unknown = 1 POLL [2 2] [4 3] END; 2 SEEK; 2 POLL [0 1] END FINAL
        valid = 1 txn [[:poll]] > info [[:poll {7 [[2 2]]}]]; 1 POLL [2 2] [4 3] END
        valid = 1 assign [8] > info [8]; 1 POLL [0 1] [2 2] [4 3] END
        G1c = 2 txn [[:send 8 1] [:poll]]; 3 txn [[:send 9 1] [:poll]] > ok [[:send 9 [0 1]] [:poll {8 [[0 1]]}]]; 2 txn > ok [[:send 8 [0 1]] [:poll {9 [[0 1]]}]]
        G1c-realtime = 2 txn [[:send 8 1] [:poll]]; 3 poll [[:poll]] > ok [[:poll {8 [[0 1]]}]]; 3 send [[:send 9 1]] > ok [[:send 9 [0 1]]]; 2 txn > ok [[:send 8 [0 1]] [:poll {9 [[0 1]]}]]
        precommitted read = 2 txn [[:send 8 1] [:poll]] > ok [[:send 8 [0 1]] [:poll {8 [[0 1]]}]]
        reordered sends = 3 txn [[:send 7 4] [:send 7 5]] > info nil; 1 POLL [2 2] [4 3] [5 5] [6 4] END
        valid = 3 send [[:send 7 4]] > info nil; 3 send [[:send 7 5]] > ok [[:send 7 [5 5]]]; 1 POLL [2 2] [4 3] [5 5] [6 4] END
        reordered sends = 3 send [[:send 7 4]] > ok [[:send 7 4]]; 3 send [[:send 7 5]] > info nil; 1 POLL [2 2] [4 3] [5 5] [6 4] END
        valid = 1 subscribe [7] > ok [7]; 2 subscribe [6] > ok [6]; 2 POLL [2 2] END; 1 POLL [4 3] END
        valid = 1 subscribe [7] > ok [7]; 1 poll [[:poll]]; 2 subscribe [6] > ok [6]; 2 POLL [2 2] END; 1 poll > ok [[:poll {7 [[4 3]]}]]
        skipped record = 1 subscribe [7] > ok [7]; 2 subscribe [6] > ok [6]; 1 POLL [4 3] END; 2 POLL [2 2] END
        skipped record = 1 subscribe [7] > ok [7]; 2 subscribe [6] > ok [6]; 2 assign [7] > ok [7]; 2 POLL [2 2] END; 1 POLL [4 3] END
        lost record = 1 subscribe [7] > ok [7]; 2 subscribe [6] > ok [6]; 2 POLL [0 1] END; 1 POLL [4 3] END
        lost record = 2 SEEK; 2 POLL END FINAL; 2 POLL END
        lost record = 2 SEEK; 2 POLL [0 1] [2 2] [4 3] END; 2 POLL END FINAL; 0 send [[:send 7 4]] > ok [[:send 7 [5 4]]]; 2 POLL END FINAL
        valid = TORN; 2 POLL [2 2] [4 3] END
        lost record = TORN; 2 POLL [2 2] [4 3] [6 5] END";
    let expand = |text: &str| {
        let text = text.replace("SEEK", "assign [7] :seek-to-beginning? true > ok [7]");
        text.replace("POLL", "poll [[:poll]] > ok [[:poll {7 [").replace("END", "]}]]").replace(
            "TORN",
            "3 txn [[:send 7 4] [:send 7 5]] > info [[:send 7 [5 4]] [:send 7 [6 5]]]",
        )
    };
    assert_cases(None, &expand(prefix), &expand(cases));
    assert_cases(None, "", &expand("unknown = TORN; 1 POLL END"));
}

#[test]
fn a_queue_may_lose_only_what_indeterminate_dequeues_explain() {
    assert_cases(
        Some(Property::AtLeastOnce),
        "0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 0 enqueue 3 > fail 3; 0 enqueue 4 > info 4;",
        "valid = 1 dequeue nil > ok nil; 1 drain nil > ok [2 1 1 4]
        unknown = 1 dequeue nil > ok nil
        unknown = 1 dequeue nil FINAL > ok 1
        unknown = 1 dequeue nil > ok 1; 1 dequeue nil FINAL > info nil; 2 dequeue nil FINAL > ok nil
        unknown = 1 drain nil > info nil; 2 drain nil > ok []
        unknown = 1 drain nil > ok [1 2]; 1 enqueue 5 > ok 5
        lost element = 1 dequeue nil > ok 1; 1 dequeue nil FINAL > ok nil
        valid = 1 dequeue nil > info nil; 2 drain nil > ok [1]
        lost element = 1 dequeue nil > info nil; 2 drain nil > ok []
        unknown = 1 dequeue nil > info nil; 2 dequeue nil > info nil; 3 drain nil > ok []
        unknown = 1 drain nil > ok []; 1 dequeue nil > ok 1
        lost element = 1 drain nil > ok [1]; 1 dequeue nil > info nil; 2 drain nil > info nil
        lost element = 1 drain nil > ok [1]; 1 dequeue nil > info nil; 2 drain nil > ok []
        lost element = 1 drain nil > ok [1]; 1 enqueue 5 > ok 5
        valid = 1 enqueue {:a [1]} > ok nil; 1 enqueue [5 6] > ok nil; 1 drain nil > ok [1 2 [5 6] {:a [1]}]
        read of a value never written = 1 enqueue {:a 1 :b 2} > ok nil; 1 dequeue nil > ok {:a 1}
        unknown = 1 enqueue [5 6] > ok nil; 1 drain nil > ok [1 2 5 6]
        unknown = 1 dequeue nil > ok [1 2]
        aborted read = 1 dequeue nil > ok 3",
    );
}

#[test]
fn duplicates_and_order_are_separate_properties_of_a_queue() {
    let prefix = "1 enqueue 3; 0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 1 enqueue > ok 3;";
    assert_cases(
        Some(Property::AtMostOnce),
        prefix,
        "valid = 1 dequeue nil > ok 2; 1 dequeue nil > ok 1
        unknown = 0 enqueue 2 > ok 2; 1 drain nil > ok [2 2]
        unknown = 1 dequeue nil > ok nil
        read of a value never written = 1 drain nil > ok [1 9]
        double dequeue = 1 dequeue nil > ok 2; 1 dequeue nil > ok 2",
    );
    assert_cases(
        Some(Property::Fifo),
        prefix,
        "valid = 1 dequeue nil > ok 1; 1 dequeue nil > ok 2; 1 dequeue nil > ok 1; 1 dequeue nil > ok 3
        valid = 2 dequeue nil; 1 dequeue nil > ok 2; 2 dequeue > ok 1
        unknown = 1 dequeue nil > ok nil
        unknown = 1 drain nil > ok [2 3 1]
        unknown = 1 drain nil > ok #{1 2}
        reordered dequeue = 0 enqueue 4 > ok 4; 2 dequeue nil > info nil; 1 dequeue nil > ok 4; 1 drain nil > ok [1 2]
        read of a value never written = 1 drain nil > ok [1 9]
        reordered dequeue = 1 dequeue nil > ok 2; 2 dequeue nil > info nil; 1 dequeue nil > ok 1
        reordered dequeue = 1 dequeue nil > ok 2; 2 dequeue nil > info 1; 1 dequeue nil > ok 1
        reordered dequeue = 1 dequeue nil > ok 3; 1 dequeue nil > ok 2; 1 dequeue nil > ok 1
        valid = 2 dequeue nil > info nil; 1 dequeue nil > ok 2; 1 dequeue nil > ok 1
        reordered dequeue = 1 dequeue nil > ok 2; 1 dequeue nil > ok 1; 2 dequeue nil > info nil
        reordered dequeue = 1 dequeue nil > ok 2; 1 dequeue nil > ok 3; 1 dequeue nil > ok 1",
    );
}

#[test]
fn a_counter_stays_within_its_possible_sums() {
    assert_cases(
        Some(Property::Counter),
        "0 add 11 > ok 11; 0 add -1 > ok -1; 0 add 50 > fail 50; 0 add -2 > info -2; 1 add 3;",
        "valid = 2 read nil > ok 13; 2 read nil; 1 add > ok 3; 2 read > ok 8
        unknown = 2 read nil > fail nil
        unknown = 2 read nil > ok :ten
        impossible sum = 2 read nil > ok 9
        impossible sum = 2 read nil > ok 10.5
        valid = 2 add 0.1 > ok nil; 2 add 0.2 > ok nil; 2 read nil > ok 10.299999999999999
        impossible sum = 2 add 0.1 > ok nil; 2 add 0.2 > ok nil; 2 read nil > ok 10.29
        new-old inversion = 2 read nil > ok 8; 2 read nil > ok 13
        counter below its adds = 2 read nil > ok 7
        counter below its adds = 1 add > ok 3; 2 read nil > ok 10
        counter above its adds = 2 read nil > ok 14; 2 add 1 > ok 1",
    );
}

#[test]
fn a_lock_changes_hands_only_after_a_release_or_the_end_of_its_lease() {
    let expand = |text: &str| {
        let text = text.replace("WAIT", "1 acquire B > ok false");
        text.replace('A', "{:owner 1 :lease_ms 45}").replace('B', "{:owner 2 :lease_ms 45}")
    };
    let prefix = expand("0 acquire A > ok 5;");
    let leases = "overlapping leases = 1 acquire B > ok 6
        unknown = 1 acquire B > ok nil
        unknown = 0 renew A > ok nil; 1 acquire B > ok 6
        valid = 0 release A; 1 acquire B > ok 6
        valid = WAIT; 1 acquire B > ok 6; 0 release A > ok false
        overlapping leases = 0 renew A > ok true; 1 acquire B > ok 6
        overlapping leases = WAIT; 1 acquire B > ok 6; 0 renew A > ok true
        valid = 0 renew A > info A; 1 acquire B > ok 6
        overlapping leases = 0 renew A; 1 acquire B > ok 6; 0 renew > info A
        overlapping leases = 0 renew A > fail A; 0 renew A > ok true; 1 acquire B > ok 6
        overlapping leases = 0 release A > fail A; 0 renew A > ok true; 1 acquire B > ok 6
        unknown = 0 release A > ok true; 1 acquire B > ok 6; 0 renew A > ok true
        unknown = 1 acquire B > info B; 2 renew B > ok true
        overlapping leases = WAIT; 1 acquire B > ok 6; 0 release A > ok true
        unknown = 0 release A > ok 0; 1 acquire B > ok 6
        unknown = 0 release A > ok true; WAIT; WAIT; WAIT
        valid = WAIT; WAIT; WAIT
        duplicate fencing token = WAIT; 1 acquire B > ok 5
        nonmonotonic fencing token = WAIT; 1 acquire B > ok 4
        unknown = WAIT; 1 acquire B > ok true";
    assert_cases(None, &prefix, &expand(leases));
    let late_reply =
        "overlapping leases = 1 acquire B; 0 acquire A > ok 5; 0 renew A > ok true; 1 acquire > ok 4
        valid = 2 acquire B; WAIT; WAIT; 0 acquire A > ok 5; 0 renew A > ok true; 2 acquire > ok 4";
    assert_cases(None, "", &expand(late_reply));
    assert_cases(None, "", &expand(r#"unknown = 0 acquire A > ok "5""#));
    let plain = "valid = 0 acquire A > ok A; 0 release nil > ok nil; 1 acquire B > ok B";
    assert_cases(None, "", &expand(plain));
    let exclusion = "lock held twice = WAIT; 1 acquire B > ok 6; 0 release A > ok false
        valid = WAIT; 1 acquire B > ok 6
        valid = 0 renew A > ok false; 1 acquire B > ok 6; 0 release A > ok false";
    assert_cases(Some(Property::MutualExclusion), &prefix, &expand(exclusion));
}

#[test]
fn watches_and_historical_reads_agree_with_the_revisions_of_updates() {
    assert_cases(
        None,
        "0 write 1 > ok 10; 0 delete nil > ok 20; 0 write 2 > ok 30; 1 watch {:revision 1} > ok [[10 1]];",
        "valid = 1 watch {:revision 11} > ok [[5] [19] [20 nil] [20] [30 2] [35]]
        valid = 1 watch {:revision 1} > ok :compacted; 1 read-at 31 > ok :future
        valid = 1 read-at 9 > ok nil; 1 read-at 19 > ok 1; 1 read-at 20 > ok nil
        valid = 2 write 3 > info 3; 3 delete nil > info nil; 1 read-at 40 > ok 3; 1 read-at 50 > ok nil
        valid = 3 delete nil > info nil; 1 watch {:revision 31} > ok [[40 nil]]
        read of a value never written = 1 watch {:revision 31} > ok [[40 nil]]
        delete missed a value = 1 delete nil > ok nil
        delete missed a value = 1 delete nil > ok nil; 2 delete nil > ok 40; 3 delete nil > info nil
        valid = 2 delete nil > ok 40; 2 write 3; 1 delete nil; 2 write > ok 50; 1 delete > ok nil
        delete missed a value = 4 watch {:revision 31}; 1 delete nil > ok nil; 2 delete nil > info nil; 4 watch > ok [[40 nil]]
        valid = 2 delete nil; 1 delete nil > ok nil; 2 delete > ok 40
        valid = 2 delete nil > info nil; 1 write 3 > ok 40; 1 delete nil > ok nil
        valid = 2 delete nil > info nil; 1 delete nil > ok nil; 1 watch {:revision 31} > ok [[40 nil]]
        delete missed a value = 2 delete nil > info nil; 1 delete nil > ok nil; 1 write 3 > ok 40; 1 delete nil > ok nil
        delete missed a value = 1 delete nil > ok 40; 2 write 3 > info 3; 1 read-at 45 > ok 3; 1 delete nil > ok nil
        valid = 1 delete nil > ok 40; 2 write 3 > info 3; 1 delete nil > ok 50; 1 read-at 45 > ok 3; 1 delete nil > ok nil
        delete of an absent value = 1 delete nil > ok 40; 1 delete nil > ok 50
        valid = 2 write 3 > info 3; 1 delete nil > ok 40; 1 delete nil > ok 50
        read from the future = 1 write {:value 3 :read_revision 99} > ok 40
        read from the future = 1 watch {:revision 31} > ok [[40 nil]]; 1 delete nil > ok 40
        nonmonotonic revision = 2 write 3 > info 3; 1 watch {:revision 21} > ok [[25 3]]
        missed event = 1 watch {:revision 20} > ok [[30 2]]
        early progress notification = 1 watch {:revision 20} > ok [[20]]
        nonmonotonic watch = 1 watch {:revision 30} > ok [[30 2] [30 2]]
        valid = 2 write {:value 3 :read_revision 5} > ok 40; 1 read-at 40 > ok 3
        aborted read = 2 write {:value 3 :read_revision 5} > fail nil; 1 watch {:revision 31} > ok [[40 3]]
        event before the start = 1 watch {:revision 31} > ok [[30 2]]
        nonmonotonic watch = 1 watch {:revision 30} > ok [[30 2] [29]]
        conflicting revisions = 1 watch {:revision 31} > ok [[31 2]]
        conflicting revisions = 1 watch {:revision 30} > ok [[30 nil]]
        nonmonotonic revision = 1 write 3 > ok 25
        nonmonotonic revision = 1 write 3 :key 2 > ok 25 :key 2
        valid = 1 write {:value 1} > ok 40; 1 write 2 > ok 50; 1 watch {:revision 31} > ok [[40 {:value 1}] [50 2]]
        wrong historical read = 1 watch {:revision 31} > ok [[39]]; 1 read-at 35 > ok :future
        unknown = 1 watch {:revision 20} > info [[30 2] 7]
        valid = 2 delete nil > info nil; 3 write 3 > info 3; 1 delete nil > ok nil; 1 delete nil > ok 40
        delete of an absent value = 2 delete nil > info nil; 1 delete nil > ok nil; 1 delete nil > ok 40; 3 write 3 > info 3
        unknown = 1 write :future > ok 40
        delete of an absent value = 1 delete nil > ok 40; 1 delete nil > ok 50; 2 write 3 > info 3
        delete missed a value = 2 delete nil > info nil; 1 delete nil > ok nil; 1 read-at 31 > ok :future
        missed event = 1 watch {:revision 20} > info [[30 2]]
        valid = 2 write 3 > info 3; 1 write 4 > ok 50; 1 read-at 40 > ok 3
        wrong historical read = 1 read-at 20 > ok 1
        unknown = 1 read-at 0 > ok 2
        unknown = 1 watch {:revision 0} > ok [[30]]
        wrong historical read = 2 delete nil > info nil; 1 read-at 15 > ok nil
        wrong historical read = 2 write 3 > info 3; 1 read-at 30 > ok 3
        wrong historical read = 2 write 3 > info 3; 1 read-at 40 > ok 3; 1 read-at 40 > ok 2
        missed event = 2 write 3 > info 3; 1 read-at 40 > ok 3; 1 watch {:revision 31} > ok [[40]]
        missed event = 2 delete nil > info nil; 1 read-at 40 > ok nil; 1 watch {:revision 31} > ok [[40]]
        valid = 2 write 3 > info 3; 1 read-at 40 > ok 3; 1 watch {:revision 32} > ok [[40]]
        valid = 2 write 3 > info 3; 1 read-at 40 > ok 3; 1 watch {:revision 31} > ok [[39]]
        wrong historical read = 2 write 3 > info 3; 1 write 4 > ok 50; 1 read-at 40 > ok 3; 1 read-at 60 > ok 3
        wrong historical read = 2 write 3 > info 3; 1 read-at 40 > ok 3; 1 read-at 41 > ok 2
        wrong historical read = 2 write 3 > info 3; 1 read-at 25 > ok 3
        conflicting revisions = 2 delete nil; 1 delete nil > ok 40; 2 delete > ok 40
        nonmonotonic revision = 1 write 3 > ok 50; 2 delete nil > info nil; 1 watch {:revision 31} > ok [[40 nil]]
        wrong historical read = 1 read-at 5 > ok 1
        wrong historical read = 1 read-at 30 > ok nil
        wrong historical read = 1 read-at 30 > ok :future",
    );
}

#[test]
fn a_value_is_not_lost_while_a_node_refuses_the_drain() {
    assert_cases(
        Some(Property::AtLeastOnce),
        "0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 1 dequeue nil FINAL :node 1 > ok nil;",
        "unknown = 2 dequeue nil FINAL :node 2 > fail nil
        unknown = 2 dequeue nil FINAL :node 2 > info nil
        lost element = 2 dequeue nil FINAL :node 1 > info nil
        lost element = 2 dequeue nil FINAL :node 2 > ok nil",
    );
}

#[test]
fn a_watch_with_an_initial_value_is_unknown() {
    let history =
        history("1 watch {:revision 1} > ok [[1 0]]").starting_with(&checker::Value::Int(0));
    assert_eq!(
        Property::Watch.checker(&CheckSettings::default()).check(&history).verdict(),
        Verdict::Unknown
    );
}

#[test]
fn a_store_may_number_the_revisions_of_each_key_separately() {
    let key = "0 write 1 KEY > ok 1 KEY; 0 write 2 KEY > ok 2 KEY; 0 watch {:revision 2} KEY > ok [[2 2]] KEY";
    let [first, second] = [":key 1", ":key 2"].map(|name| key.replace("KEY", name));
    assert_cases(None, "", &format!("valid = {first}; {second}"));
}

#[test]
fn waiting_owners_and_refused_releases_hide_no_violation() {
    let cases = "nonmonotonic fencing token = 1 acquire B; 0 acquire A > ok 9; 0 release A > ok true; 1 acquire > ok 3
        valid = 1 acquire B; 0 acquire A > ok 9; 0 release A > ok true; 1 acquire > ok 10
        overlapping leases = 0 acquire A > ok 1; 0 release A > ok false; 1 acquire B > ok 2
        valid = 0 acquire A > ok 1; 0 release A > info nil; 2 release A > ok false; 1 acquire B > ok 2
        nonmonotonic fencing token = 0 acquire A > ok 1; 0 release A > ok true; 0 acquire A > ok 3; 0 release A > ok true; 1 acquire B > ok 2
        nonmonotonic fencing token = 2 acquire {:owner 3 :lease_ms 1}; 0 acquire A > ok 3; 0 release A > ok true; 1 acquire B > ok 1; 1 release B > ok true; 2 acquire > ok 2
        overlapping leases = 0 acquire {:owner 1 :lease_ms 25} > ok 1; 0 renew A > ok true; 1 acquire B > ok 2
        valid = 1 acquire B; 0 acquire A > ok 9; 0 release A > ok true; 1 acquire > ok 3; 1 release B > ok false
        overlapping leases = 0 acquire A > ok 1; 0 renew A > ok false; 0 release A > ok nil; 1 acquire B > ok 2
        unknown = 0 acquire A > ok 1; 1 acquire B > ok false; 1 release B > ok true
        unknown = 0 acquire A > ok 1; 1 acquire B > ok :busy
        unknown = 0 acquire A > ok {:token 1}";
    let cases = cases.replace('A', "{:owner 1 :lease_ms 5000}");
    assert_cases(None, "", &cases.replace('B', "{:owner 2 :lease_ms 5000}"));
}

#[test]
fn overlapping_leases_show_a_renewal_only_if_the_proof_needs_it() {
    let counterexample = |start: &str| {
        let text = format!("{start}; 1 acquire > ok 2; 1 renew B > ok true");
        let text =
            text.replace('A', "{:owner 1 :lease_ms 900}").replace('B', "{:owner 2 :lease_ms 5}");
        let finding = Property::Leases.checker(&CheckSettings::default()).check(&history(&text));
        finding.anomalies[0].witness.iter().map(|it| it.f.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(counterexample("0 acquire A > ok 1; 1 acquire B"), ["acquire", "acquire"]);
    assert_eq!(counterexample("1 acquire B; 0 acquire A > ok 1"), ["acquire", "acquire", "renew"]);
}

#[test]
fn the_default_property_fits_logs_brokers_and_counters() {
    let timeouts: Vec<_> =
        (1..=21).map(|at| format!("{at} add {} > info nil", 3_i64.pow(at) + 1)).collect();
    let cases = "lost record = 0 send 1 > ok 0; 1 poll 0 FINAL > ok []
        valid = 0 enqueue 1 > ok 1; 1 dequeue nil > ok 1; 1 drain nil > ok [1]
        valid = 0 enqueue 1 > ok 1; 1 dequeue nil > info nil; 2 dequeue nil > ok nil; 2 drain nil > ok [1]
        unknown = 1 dequeue nil > info nil; 0 enqueue 1 > ok 1; 2 drain nil > ok []
        valid = 0 add 5 > ok 5; 0 add 0.5 > ok 0.5; 0 read nil > ok 5.5
        lost update = 0 add 5 > ok 5; 0 read nil FINAL > ok 2.5
        lost update = 0 add 500 > ok 500; TIMEOUTS; 0 read nil FINAL > ok 3
        unknown = 0 add 5 > ok 5; 0 read nil > ok 5; 0 read nil FINAL > ok \"0\"
        unknown = 0 add 5 > ok 5; 0 read nil FINAL > ok \"0\"";
    assert_cases(None, "", &cases.replace("TIMEOUTS", &timeouts.join(";")));
}

#[test]
fn the_summary_counts_what_was_excused() {
    let summary = |property: Property, text: &str| {
        let terms = CheckSettings::default();
        property.checker(&terms).check(&history(text)).summary_with_reasons()
    };
    let queue = "5 dequeue nil > info nil; 6 dequeue nil > info nil; 0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 0 enqueue 3 > ok 3";
    let summaries = [
        summary(Property::AtLeastOnce, &format!("{queue}; 0 drain nil > ok [1 2 2]")),
        summary(Property::AtLeastOnce, &format!("{queue}; 0 drain nil > ok [3]")),
        summary(Property::Fifo, &format!("{queue}; 0 dequeue nil > ok 2; 0 dequeue nil > ok 1")),
        summary(Property::Counter, "0 add 1 > info 1; 1 read nil > ok 0; 1 read nil > ok 1"),
        summary(Property::Log, "0 send 1 > ok 0; 0 send 2 > ok 1; 0 poll 0 > ok [[0 1]]"),
        summary(
            Property::Leases,
            "0 acquire {:owner 1 :lease_ms 900} > ok 1; 0 release {:owner 1} > info nil; 1 acquire {:owner 2 :lease_ms 900} > ok 2",
        ),
        summary(
            Property::Watch,
            "0 write 1 > ok 1; 0 watch {:revision 1} > ok [[1 1]]; 0 delete nil > info nil; 1 read-at 2 > ok nil",
        ),
    ];
    assert_eq!(
        summaries.map(|summary| summary.split_once(": ").unwrap().1.to_owned()),
        [
            "all valid; redeliveries: 1; undelivered values excused by indeterminate dequeues: 1",
            "0 valid, 1 unknown (too many undelivered values excused by indeterminate dequeues: 2 of 3) [reason: too-many-indeterminate]",
            "all valid; overtaken values excused by indeterminate dequeues: 1",
            "all valid; reads excused by indeterminate adds: 1",
            "0 valid, 1 unknown (no poll reached 1 committed record) [reason: unpolled-records]",
            "all valid; early handovers excused by indeterminate releases: 1",
            "all valid; unwatched changes excused by indeterminate updates: 1",
        ]
    );
}

/// This is why such a loss is unknown, and not invalid.
#[test]
fn a_linearizable_queue_can_give_its_values_to_dequeues_that_timed_out_earlier() {
    let history = history(
        "5 dequeue nil > info nil; 6 dequeue nil > info nil; 7 dequeue nil > info nil;
         0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 0 enqueue 3 > ok 3; 0 enqueue 4 > ok 4;
         1 dequeue nil > ok 1; 1 dequeue nil FINAL > ok nil",
    );
    let terms = CheckSettings {
        model: Some(checker::model::ModelName::FifoQueue),
        ..CheckSettings::default()
    };
    let verdict = |property: Property| property.checker(&terms).check(&history).verdict();
    assert_eq!(verdict(Property::Linearizability), Verdict::Valid);
    assert_eq!(verdict(Property::AtLeastOnce), Verdict::Unknown);
}

#[test]
fn json_has_the_fields_of_kafka_events_too() {
    let text = r#"{"time":1,"process":0,"type":"invoke","f":"send","value":[["send",7,1]]}
        {"time":2,"process":0,"type":"ok","f":"send","value":[["send",7,[0,1]]]}
        {"time":3,"process":0,"type":"invoke","f":"assign","value":[7],"seek-to-beginning?":true}
        {"time":4,"process":0,"type":"ok","f":"assign","value":[7]}
        {"time":5,"process":0,"type":"invoke","f":"poll","value":[["poll"]],"final?":true}
        {"time":6,"process":0,"type":"ok","f":"poll","value":[["poll",{}]]}
        "#;
    let read = |text: &str| History::read(text.replace("  ", "").as_bytes(), &Options::default());
    let finding = Property::Log.checker(&CheckSettings::default()).check(&read(text).unwrap());
    assert_eq!(outcome(&[finding]), "lost record");
    assert!(read(&text.replace(r#""final?":true"#, r#""final?":"true""#)).is_err());
}
