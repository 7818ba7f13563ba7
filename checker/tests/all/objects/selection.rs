//! Tests which checks a history gets if the user names no property.

use checker::selection::unchecked_results;
use checker::{CheckSettings, Finding, History, Keys, Property, Verdict};

use super::cases::{assert_cases, history, outcome};
use super::simulation::parse;

fn check(history: &History) -> Vec<Finding> {
    checker::check_all(history, &checker::for_history(history, &CheckSettings::default()))
}

#[test]
fn notes_of_the_harness_are_read_only_in_its_own_histories() {
    let note = |f: &str, value: &str| {
        format!(r#"{{"time":0,"process":"nemesis","type":"info","f":"{f}","value":{value}}}"#)
            + "\n"
    };
    let read = r#"{"time":1,"process":0,"type":"invoke","f":"read","node":"n1"}
        {"time":2,"process":0,"type":"ok","f":"read"}"#;
    let as_edn = |history: &History| {
        let mut edn = Vec::new();
        checker::write_edn(history, Keys::Field, &mut edn).unwrap();
        parse(&String::from_utf8(edn).unwrap())
    };
    for f in ["crash", "assertions", "quiesce", "reaped", "scale", "starved", "phase", "end", "add"]
    {
        for value in ["null", r#"{"node":"n2","phase":"recovery"}"#] {
            let foreign = parse(&(note(f, value) + read));
            for history in [as_edn(&foreign), foreign] {
                assert_eq!(check(&history), check(&parse(read)), "{f} {value}");
                assert!(history.phases().is_empty());
            }
        }
    }
    let early_crash = note("crash", r#"{"node":"n2","status":"exited","last output":""}"#);
    let later_crash = note("phase", r#"{"phase":"warm-up"}"#) + &note("crash", r#"{"node":"n2"}"#);
    for notes in [early_crash, later_crash] {
        let own = parse(&(notes + read));
        assert_eq!(outcome(&check(&own)), "node crash");
        assert_eq!(outcome(&check(&as_edn(&own))), "node crash");
    }
    let jepsen = r#"valid = :nemesis phase > info {:phase "warm-up"}; :nemesis crash > info {"n2" :killed}; 0 read nil > ok nil"#;
    assert_cases(None, "", jepsen);
}

#[test]
fn final_reads_allow_only_what_a_converging_counter_can_do() {
    assert_cases(
        None,
        "0 add 1 > ok 1; 2 add 5 > info 5;",
        "valid = 1 read nil > ok 5; 1 read nil > ok 0; 1 read nil FINAL > ok 6
        valid = 1 read nil > ok 0; 1 read nil FINAL > ok 1
        impossible sum = 1 read nil > ok 3; 0 add 2 > ok 2; 1 read nil FINAL > ok 3
        impossible sum = 1 read nil > ok 9; 1 read nil FINAL > fail nil
        impossible sum = 1 read nil :key 2 > ok 9 :key 2; 1 read nil FINAL > ok 1
        lost update = 1 read nil > ok 6; 1 read nil FINAL > ok 1
        lost update = 3 add 7 > info 7; 1 read nil > ok 6; 1 read nil FINAL > ok 8
        lost update = 3 add -3 > info -3; 1 read nil > ok -2; 1 read nil FINAL > ok 1
        valid = 0 add 1 > ok 2; 1 add 1 > ok 2; 1 read nil FINAL > ok 3
        impossible sum = 0 add 1 > ok 99; 1 read nil FINAL > ok 2
        unknown = 1 read nil FINAL > ok 1; 0 add 2 > ok 2; 1 read nil > ok 1",
    );
    let timeouts: Vec<_> = (1..=30).map(|process| format!("{process} add 1 > info 1;")).collect();
    assert_cases(
        None,
        &timeouts.concat(),
        "lost update = 0 read nil > ok 9; 0 read nil FINAL > ok 8",
    );
}

#[test]
fn the_totals_of_adds_are_checked_by_every_property() {
    let cases = "valid = 0 add 1 > ok 1; 1 add 2 > ok 3; 0 add -1 > ok 2
        valid = 0 add 1 > ok 0; 1 add 2 > ok 1; 0 read nil > ok 3
        valid = 0 add 1 > ok 1; 1 add 1 > ok 1; 0 read nil > ok 2
        unknown = 0 add 5 > ok 1; 1 add 3 > ok 1; 0 read nil > ok 8
        unknown = 0 add 1 > ok 1; 1 add 1 > ok 1; 0 add 1 > ok 3
        unknown = 0 add 3 > ok 200; 1 add 2 > ok 200; 0 read nil > ok 5
        unknown = 0 add 150 > ok 200; 1 add 50 > ok 200; 1 add 2 > ok 200
        unknown = 0 add 1 > ok 101; 0 add 1 > ok 104; 0 read nil > ok 2
        TWICE = 0 add 9 > ok 9; 1 add 5; 0 add 5 > ok 14; 1 add > ok 14; 0 add -1 > ok 18
        TWICE = 0 add -1 > ok -1; 1 add 5; 0 add 5 > ok 4; 1 add > ok 4
        valid = 0 add 9 > ok 9; 1 add 5; 0 add 5 > ok 14; 0 add -5 > ok 9; 1 add > ok 14
        valid = 0 add 9 > ok 9; 2 add -5 > info -5; 0 add 5 > ok 14; 1 add 5 > ok 14
        STALE = 0 add 1 > ok 1; 1 add 1 > ok 2; 0 add 1 > ok 2; 0 read nil > ok 3
        TWICE = 0 add 1 > ok 1; 1 add 1; 0 add 1 > ok 2; 1 add > ok 2; 0 read nil > ok 3
        TWICE = 0 add -1 > ok -1; 1 add -1; 0 add -1 > ok -2; 1 add > ok -2";
    let named = |stale, twice| cases.replace("STALE", stale).replace("TWICE", twice);
    assert_cases(None, "", &named("not linearizable", "not linearizable"));
    assert_cases(Some(Property::Counter), "", &named("counter below its adds", "lost update"));
}

#[test]
fn a_drained_queue_must_deliver_at_least_once() {
    assert_cases(
        None,
        "0 enqueue 1 > ok 1; 0 enqueue 2 > ok 2; 1 dequeue nil > ok nil;",
        "valid = 1 dequeue nil > ok 2; 1 dequeue nil > ok 1; 1 dequeue nil FINAL > ok nil
        valid = 0 enqueue 1 > ok 1; 1 drain nil > ok [1 2 1]
        lost element = 0 enqueue 1 > ok 1; 1 drain nil > ok [1 2]
        lost element = 2 dequeue nil > info 1; 1 drain nil > ok [1]
        unknown = 2 dequeue nil > info 99; 1 drain nil > ok [1]
        unknown = 0 enqueue 3 > fail 3; 2 dequeue nil > info 3; 1 drain nil > ok [1 2]
        valid = 2 dequeue nil > info 2; 1 drain nil > ok [1]
        valid = 2 dequeue nil > info :timeout; 1 drain nil > ok [1]",
    );
}

#[test]
fn final_reads_and_replica_reads_add_to_the_checks_of_a_set() {
    let prefix = "0 add 1 > ok 1; 2 add 2 > info 2;";
    assert_cases(
        None,
        prefix,
        "valid = 1 read nil > ok []; 1 read nil FINAL > ok [1]
        lost element = 1 read nil FINAL > ok []; 0 read nil FINAL > ok [1]
        duplicated element = 1 read nil > ok [1 1]; 1 read-replica nil :node 1 > ok [1]",
    );
    assert_cases(
        Some(Property::Eventual),
        prefix,
        "lost element = 1 read nil > ok [2]; 1 read nil FINAL > ok [1]
        read of a value never written = 1 read nil > ok [3]; 1 read nil FINAL > ok [1]",
    );
}

#[test]
fn the_summary_names_the_other_properties_of_the_datatype() {
    for (text, expected) in [
        ("0 add 1 > ok 1; 1 read nil FINAL > ok 1", "; satisfied: counter, linearizability"),
        (
            "0 add 1 > ok 1; 1 read nil > ok 0; 1 read nil FINAL > ok 1",
            "; violated but not required: counter (counter below its adds), linearizability (",
        ),
        (
            "0 enqueue 1 > ok 1; 1 dequeue nil > ok 1; 1 drain nil > ok [1]",
            "; satisfied: fifo; violated but not required: at-most-once (double dequeue)",
        ),
        ("0 write 1 > ok 1; 1 read nil > ok nil", "; satisfied: sequential, causal, sessions"),
        ("0 acquire {:owner 1 :lease_ms 90} > ok true", "; satisfied: mutual-exclusion"),
    ] {
        let summary = &check(&history(text))[1].summary;
        assert!(summary.contains(expected), "{text}: {summary}");
    }
}

#[test]
fn tokens_need_no_lease() {
    let cases = "valid = 0 acquire A > ok 5; 0 release A > ok true; 1 acquire B > ok 6
        nonmonotonic fencing token = 0 acquire A > ok 5; 0 release A > ok true; 1 acquire B > ok 2
        duplicate fencing token = 0 lock A > ok 5; 0 unlock A > ok nil; 0 lock A > ok 5
        lock held twice = 0 lock A > ok 5; 1 lock B > ok 6
        unknown = 0 lock A > ok 5; 0 lock A > ok 5; 0 unlock A > ok nil; 0 lock A > ok 5
        unknown = 0 acquire A > ok 1; 0 release A > ok true; 1 acquire B > ok 1";
    for [first, second] in [["nil", "nil"], ["{:owner 1}", "{:owner 2}"]] {
        assert_cases(None, "", &cases.replace('A', first).replace('B', second));
    }
}

#[test]
fn synonyms_are_translated_where_their_meaning_is_clear() {
    assert_cases(
        None,
        "",
        "valid = 0 increment nil > ok nil; 0 increment 4 > ok 4; 0 decrement 2 > ok 2; 0 read nil > ok 3
        valid = 0 incr 4 > ok 4; 0 decr 2 > ok 2; 0 decr nil > ok nil; 0 read nil > ok 1
        valid = 0 incr nil > ok 1; 0 incr nil > ok 2; 0 decr 1 > ok 1
        lost update = 0 increment [:k 4] > ok [:k 4]; 0 read [:k nil] FINAL > ok [:k 0]
        unknown = 0 incr nil > ok 1; 0 incr nil > ok 1; 0 read nil > ok 2
        not linearizable = 0 incr nil > ok 1; 0 incr nil > ok 1; 0 incr nil > ok 3
        unknown = 0 inc 3 > ok 1; 0 inc 4 > ok 1; 0 inc 3 > ok 2
        unknown = 0 inc 1 > ok 1; 0 inc 4 > ok 1; 0 inc 1 > ok 2
        unknown = 0 inc 7 > ok {7 1}; 0 read nil > ok {7 1}
        valid = 0 lock [:a nil] > ok [:a nil]; 1 lock [:b nil] > ok [:b nil]
        unknown = 0 lock :a > ok :a; 1 lock :b > ok :b",
    );
}

#[test]
fn a_result_that_no_checker_reads_is_unknown_unless_it_is_ignored() {
    for text in [
        "0 write 1 > ok RESULT; 0 read nil > ok 1",
        "0 add 1 > ok RESULT; 0 read nil > ok [1]",
        "0 enqueue 1 > ok RESULT; 0 drain nil > ok [1]",
        "0 acquire 1 > ok 1; 0 release 1 > ok RESULT",
    ] {
        for result in ["nil", "1", "true", "\"OK\""] {
            assert_eq!(
                outcome(&check(&history(&text.replace("RESULT", result)))),
                "valid",
                "{text}"
            );
        }
        for result in ["7", ":full", "[1 17]", "{:revision 3}"] {
            let history = history(&text.replace("RESULT", result));
            assert_eq!(outcome(&check(&history)), "unknown", "{text}");
            let finding = unchecked_results(&history, &[Property::Linearizability]);
            assert_eq!(finding.unwrap().verdict(), Verdict::Unknown);
            assert_eq!(outcome(&check(&history.without_update_results())), "valid", "{text}");
        }
    }
    assert_cases(None, "", "stale read = 0 write 1 > ok {:revision 3}; 0 read nil > ok nil");
    let token = history("0 acquire nil > ok 5");
    assert_eq!(unchecked_results(&token, &[Property::Fencing]), None);
    assert_eq!(unchecked_results(&token, &[Property::Leases]).unwrap().verdict(), Verdict::Valid);
}

#[test]
fn values_that_no_drain_follows_may_stay_in_the_queue() {
    assert_cases(None, "",
        "valid = 0 enqueue [1 1] > ok [1 1]; 0 enqueue [2 5] > ok [2 5]; 0 drain [2 nil] > ok [2 [5]]
        valid = 0 enqueue 1 > ok 1; 0 drain nil > ok [1]; 0 enqueue 2 > ok 2; 0 enqueue 3 > ok 3; 0 dequeue nil > ok 2
        lost element = 0 enqueue 1 > ok 1; 0 drain nil > ok []; 0 enqueue 2 > ok 2
        unknown = 0 enqueue 1 > ok 1; 0 drain nil > ok [1]; 0 enqueue 2 > ok 2; 0 drain nil > info nil
        unknown = 0 enqueue 1 > ok 1; 0 dequeue nil > ok 1; 0 dequeue nil > info 99",
    );
}

#[test]
fn echoes_are_recognized_per_key() {
    assert_cases(
        None,
        "0 write 1 > ok 1;",
        "valid = 0 cas [1 2] > ok 1; 0 cas [2 3] > ok 2; 0 read nil > ok 3
        valid = 0 cas [1 2] > ok 2; 0 cas [2 3] > ok 3; 0 read nil > ok 3
        unknown = 0 cas [1 2] > ok 2; 0 cas [2 3] > ok 2; 0 read nil > ok 3",
    );
    assert_cases(
        None,
        "",
        "valid = 0 acquire 1 > ok 1; 0 release 1 > ok 1; 0 acquire 1 > ok 3
        valid = 0 acquire 2 > ok 2; 0 release 2 > ok 2; 1 acquire 1 > ok 1
        unknown = 0 acquire 1 > ok 1; 0 release 1 > ok 1; 1 acquire 2 > ok 1
        nonmonotonic fencing token = 0 acquire 1 > ok 5; 0 release 1 > ok 1; 1 acquire 2 > ok 2",
    );
}

#[test]
fn a_new_process_may_continue_the_session_of_one_that_timed_out() {
    assert_cases(
        None,
        "1 acquire nil > fail nil; 0 acquire nil > ok 5; 0 release nil > info nil;",
        "unknown = 5 acquire nil > ok 5; 5 release nil > ok nil; 1 acquire nil > ok 6
        unknown = 5 acquire nil > ok 5; 5 release nil > info nil; 10 acquire nil > ok 5
        duplicate fencing token = 1 acquire nil > ok 5
        nonmonotonic fencing token = 5 acquire nil > ok 4",
    );
}
