//! Tests that a verdict rests neither on what a history lacks, nor on what its parser ignores.

use checker::Verdict::{Invalid, Unknown, Valid};
use checker::model::FailedCas;
use checker::selection::inactivity;
use checker::{
    CheckSettings, Finding, Function, History, Operation, Options, Outcome, Property, Reason,
    Ruling, Value, Verdict, canonical, check_all, for_history,
};
use rand::RngExt;

use crate::stores::seeds;
use crate::support::rng;

fn read(text: &str) -> History {
    History::read(text.as_bytes(), &Options::default()).unwrap()
}

/// Parses acknowledged operations that follow each other: `write 1; read nil > 1`.
fn serial(operations: &str) -> History {
    let events = operations.split(';').map(|operation| {
        let (request, reply) = operation.split_once('>').unwrap_or((operation, ""));
        let (f, argument) = request.trim().split_once(' ').unwrap();
        let reply = if reply.is_empty() { argument } else { reply };
        [("invoke", argument), ("ok", reply)]
            .map(|(kind, value)| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n"))
            .concat()
    });
    read(&events.collect::<String>())
}

fn terms() -> CheckSettings {
    CheckSettings { is_initial_unknown: true, ..CheckSettings::default() }
}

fn findings(history: &History) -> Vec<Finding> {
    check_all(history, &for_history(history, &terms()))
}

fn verdict(history: &History) -> Verdict {
    Ruling::of_findings(&findings(history)).verdict()
}

#[test]
fn an_unwritten_value_is_no_violation_where_it_may_be_the_initial_one() {
    let check = |property: Property, write_outcome: &str, process: u32, f: &str| {
        let history = read(&format!(
            "{{:process 0 :type :invoke :f :write :value 3}}
             {{:process 0 :type :{write_outcome} :f :write :value 3}}
             {{:process {process} :type :invoke :f :{f} :value nil :node \"n1\"}}
             {{:process {process} :type :ok :f :{f} :value 1 :node \"n1\"}}"
        ));
        property.checker(&terms()).check(&history).verdict()
    };
    for property in [Property::Causal, Property::Sessions, Property::Sequential] {
        assert_eq!(check(property, "ok", 1, "read"), Unknown, "{property}");
        assert_eq!(check(property, "ok", 0, "read"), Invalid, "{property}");
    }
    assert_eq!(check(Property::Linearizability, "ok", 1, "read"), Invalid);
    assert_eq!(check(Property::LostWrites, "info", 1, "read-replica"), Unknown);
    assert_eq!(check(Property::LostWrites, "ok", 1, "read-replica"), Invalid);
}

fn observing_mismatches() -> CheckSettings {
    CheckSettings { failed_cas: FailedCas::ObservedDifference, ..terms() }
}

#[test]
fn a_mismatch_with_nil_may_have_found_the_initial_value() {
    let (property, terms) = (Property::Linearizability, observing_mismatches());
    let history = serial("cas [nil 2] > false; write 3; read nil > 3");
    let finding = property.checker(&terms).check(&history);
    assert_eq!((finding.verdict(), finding.reasons()), (Unknown, vec![Reason::InitialValue]));
    let message = "process 0 found a value other than nil (line 1) before any update was \
                   acknowledged: if it is the initial value, pass it with --initial,";
    assert!(finding.summary.contains(message), "{}", finding.summary);
    let certificate = property.certificate(&history, &terms).unwrap();
    assert_eq!(checker::certificate::verify(&history, &certificate), Ok(Unknown));
}

/// Returns a few concurrent operations on a register, with random results.
fn random_register(seed: u64) -> History {
    let (mut rng, mut lines, mut open) = (rng(seed), Vec::new(), Vec::new());
    for process in 0..2 + seed % 5 {
        let [a, b] = [(); 2].map(|()| ["nil", "nil", "0", "1", "2"][rng.random_range(0..5)]);
        let (pair, kind) =
            (format!("[{a} {b}]"), ["ok", "ok", "info", "fail"][rng.random_range(0..4)]);
        let (f, argument, kind, reply) = match rng.random_range(0..4) {
            0 if a != "nil" => ("write", a, kind, a),
            1 => ("cas", &*pair, kind, &*pair),
            2 => ("read", "nil", "ok", a),
            _ => ("cas", &*pair, "ok", "false"),
        };
        let line =
            |kind, value| format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n");
        lines.push(line("invoke", argument));
        open.push(line(kind, reply));
        while !open.is_empty() && rng.random_ratio(2, 3) {
            lines.push(open.swap_remove(rng.random_range(0..open.len())));
        }
    }
    read(&[lines, open].concat().concat())
}

/// Whether `rest` has a valid order in a register that holds `held`, by trying all.
fn has_order(rest: &[Operation], held: &Value) -> bool {
    rest.iter().all(|it| it.outcome == Outcome::Info)
        || rest.iter().enumerate().any(|(at, next)| {
            let is_declined =
                matches!(next.outcome, Outcome::Fail | Outcome::Ok(Value::Bool(false)));
            let pair = match &next.argument {
                Value::Set(pair) => pair.iter().copied().map(Value::Int).collect(),
                Value::List(pair) => pair.clone(),
                _ => Vec::new(),
            };
            let left = match (&next.f, &next.argument) {
                (Function::Cas, _) if is_declined => (pair[0] != *held).then_some(held),
                (Function::Cas, _) => (pair[0] == *held).then_some(&pair[1]),
                (Function::Write, value) => Some(if is_declined { held } else { value }),
                _ => (next.reply() == Some(held)).then_some(held),
            };
            let is_earlier =
                |it: &Operation| it.outcome != Outcome::Info && it.completed < Some(next.invoked);
            !rest.iter().any(is_earlier)
                && left
                    .is_some_and(|left| has_order(&[&rest[..at], &rest[at + 1..]].concat(), left))
        })
}

#[test]
fn mismatches_are_invalid_exactly_if_no_initial_value_explains_them() {
    let checker = Property::Linearizability.checker(&observing_mismatches());
    let has_excuse = |all: &[Operation]| (0..4).any(|value| has_order(all, &Value::Int(value)));
    let (seeds, mut counts) = (seeds(0..100_000), [0; 3]);
    for &seed in &seeds {
        let history = random_register(seed);
        let (all, finding) = (history.operations(), checker.check(&history));
        if !all.iter().any(Operation::is_ok) {
            continue;
        }
        let class = if has_order(all, &Value::Nil) { 0 } else { 2 - usize::from(has_excuse(all)) };
        assert_eq!(finding.verdict(), [Valid, Unknown, Invalid][class], "seed {seed}: {all:?}");
        counts[class] += 1;
        for witness in finding.anomalies.iter().map(|it| &it.witness) {
            let is_excused = has_order(witness, &Value::Nil) || has_excuse(witness);
            assert!(!is_excused, "seed {seed}: {all:?} {finding:?}");
        }
    }
    assert!(counts.iter().all(|count| *count > seeds.len() / 10), "{counts:?}");
}

#[test]
fn a_certificate_makes_no_claim_that_its_verifier_cannot_follow() {
    let history = serial("add 4611686018427387904; read nil > 4611686018427387904");
    let certificate = terms().linearizability(checker::Keyspace::all()).certificate(&history);
    assert_eq!(checker::certificate::verify(&history, &certificate), Ok(Unknown));
}

#[test]
fn updates_that_nothing_reads_are_unknown() {
    for (operations, is_blind) in [
        ("write 1; write 2", true),
        ("init nil; write 1; delete nil", true),
        ("write 1; cas [3 4] > false", true),
        ("add 1; add 2", true),
        ("enqueue 1", true),
        ("txn [[:append 1 1]]; txn [[:append 1 2]]", true),
        ("write 1; read nil > 1", false),
        ("write 1; cas [1 2]", false),
        ("add 1 > 1; add 2 > 3", false),
        ("acquire nil; release nil", false),
        ("generate nil > 1; generate nil > 2", false),
        ("txn [[:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 [1]]]", false),
    ] {
        let ruling = Ruling::of_findings(&findings(&serial(operations)));
        let has_gap = ruling.undecided.iter().any(|it| it.reason == Reason::NoReads);
        let expected = if is_blind { Unknown } else { Valid };
        assert_eq!((has_gap, ruling.verdict()), (is_blind, expected), "{operations}");
    }
}

#[test]
fn replica_reads_count_only_for_properties_that_use_them() {
    let history = serial("write 1; read-replica nil > 1");
    let gaps = |property| inactivity(&history, &[property], FailedCas::DidNotHappen).len();
    assert_eq!([Property::Linearizability, Property::LostWrites].map(gaps), [1, 0]);
}

#[test]
fn mismatches_count_only_if_they_are_checked() {
    let history = serial("write 1; cas [3 4] > false");
    let gaps = |failed_cas| inactivity(&history, &[Property::Linearizability], failed_cas).len();
    assert_eq!([FailedCas::DidNotHappen, FailedCas::ObservedDifference].map(gaps), [1, 0]);
}

#[test]
fn a_reply_must_repeat_the_steps_of_its_transaction() {
    for (transaction, expected) in [
        ("[[:w 1 2]] > [[:w 1 2]]", Invalid),
        ("[[:w 1 nil]] > [[:w 1 2]]", Invalid),
        ("[[:w nil 2]] > [[:w 2 2]]", Valid),
        ("[[:w 2 2]] > [[:r 1 1] [:w 2 2]]", Valid),
        ("[[:w 1 2]] > [[:w 3 2]]", Unknown),
        ("[[:w 1 2]] > [[:w 1 1]]", Unknown),
        ("[[:w 1 2]] > [[:r 1 1]]", Unknown),
        ("[[:r 2 nil]] > [[:w 2 5]]", Unknown),
        ("[[:r 2 nil] [:r 3 nil]] > [[:r 2 nil] [:r 2 nil]]", Unknown),
    ] {
        let history =
            serial(&format!("txn [[:w 1 1]]; txn {transaction}; txn [[:r 1 nil]] > [[:r 1 1]]"));
        assert_eq!(verdict(&history), expected, "{transaction}");
    }
    for (reply, expected) in [("[:send 1 [0 7]]", Valid), ("[:send 2 [0 7]]", Unknown)] {
        let poll = format!("poll [[:poll]] > [[:poll {{{} [[0 7]]}}]]", &reply[7..8]);
        assert_eq!(verdict(&serial(&format!("send [[:send 1 7]] > [{reply}]; {poll}"))), expected);
    }
}

#[test]
fn a_counterexample_rules_out_every_initial_value() {
    for (operations, name, lines) in [
        ("cas [0 1]; cas [0 2]", "lost update", vec![1, 3]),
        ("write 1; read nil > 1; read nil > 7", "read of a value never written", vec![1, 5]),
        ("read nil > nil; read nil > 7", "read of a value never written", vec![1, 3]),
        ("read nil > 5; read nil > 7", "read of a value never written", vec![1, 3]),
    ] {
        let finding = Property::Linearizability.checker(&terms()).check(&serial(operations));
        let anomaly = &finding.anomalies[0];
        let shown: Vec<_> = anomaly.witness.iter().map(Operation::line).collect();
        assert_eq!((&*anomaly.name, shown), (name, lines), "{operations}: {}", anomaly.because);
        assert_eq!(anomaly.because.matches("Let ").count(), 1, "{}", anomaly.because);
    }
}

#[test]
fn every_counterexample_of_a_register_is_a_violation_by_itself() {
    use Property::{Causal, Linearizability, Sequential, Sessions, StaleReads};
    for property in [Linearizability, StaleReads, Sequential, Causal, Sessions] {
        assert_counterexamples_suffice(property);
    }
}

fn assert_counterexamples_suffice(property: Property) {
    let checker = property.checker(&terms());
    let mut counterexamples = 0;
    for seed in 0..600 {
        let mut rng = rng(seed);
        let operation = |_| {
            let [a, b] = [(); 2].map(|()| ["nil", "1", "2", "3"][rng.random_range(0..4)]);
            match rng.random_range(0..4) {
                0 if a != "nil" => format!("write {a}"),
                1 if a != b && b != "nil" => format!("cas [{a} {b}]"),
                _ => format!("read nil > {a}"),
            }
        };
        let operations = (0..2 + seed % 4).map(operation).collect::<Vec<_>>().join(";");
        for anomaly in checker.check(&serial(&operations)).anomalies {
            let alone = checker.check(&canonical::replay(&anomaly.witness));
            assert_eq!(alone.verdict(), Invalid, "{property}, {operations}: {}", anomaly.because);
            counterexamples += 1;
        }
    }
    assert!(counterexamples > 90, "{property}: {counterexamples}");
}

/// Returns two writes and a read in one line each, with these further fields in the last two.
fn spans(write: &str, result: &str) -> History {
    read(&format!(
        r#"{{"op":"write","key":"x","value":1,"start":10,"end":20}}
        {{"op":"write","key":"x","value":2,"start":30,{write}}}
        {{"op":"read","key":"x","start":50,"end":60,{result}}}"#
    ))
}

fn ambiguous_fields(history: &History) -> Vec<&str> {
    let fields = history.input().ignored_fields.iter();
    fields.filter(|it| it.is_ambiguous).map(|it| it.name.as_str()).collect()
}

#[test]
fn a_write_that_reports_an_error_may_or_may_not_have_happened() {
    for fields in [
        r#""end":40,"error":"timeout""#,
        r#""end":40,"err":{"code":5}"#,
        r#""end":40,"ok":false"#,
        r#""end":40,"success":false"#,
        r#""end":40,"status":false"#,
        r#""end":40,"result":false"#,
        r#""end":-1"#,
    ] {
        for result in [r#""output":1"#, r#""response":2"#] {
            assert_eq!(verdict(&spans(fields, result)), Valid, "{fields}, {result}");
        }
        assert_eq!(verdict(&spans(fields, r#""output":null"#)), Invalid, "{fields}");
    }
}

#[test]
fn a_field_is_ambiguous_only_if_it_may_explain_a_violation() {
    for (write, result, expected) in [
        (r#""code":500"#, r#""output":1"#, vec!["code"]),
        (r#""status":503"#, r#""output":1"#, vec!["status"]),
        (r#""error_id":14"#, r#""output":1"#, vec!["error_id"]),
        (r#""failed_node":"n1""#, r#""output":1"#, vec!["failed_node"]),
        (r#""result":"busy""#, r#""output":1"#, vec!["output"]),
        (r#""note":"timed out""#, r#""output":1"#, vec!["note"]),
        (r#""outcome":"ok","error":"lost""#, r#""output":1"#, vec!["error"]),
        (r#""outcome":"ok""#, r#""outcome":"ok","got":2"#, vec!["got"]),
        (r#""outcome":"ok""#, r#""output":"TimeoutError""#, vec!["output"]),
        (r#""error":null,"ok":true,"result":"OK""#, r#""output":1,"error":"""#, vec![]),
        (r#""node":"n2","requestId":7"#, r#""output":1,"consistency":"one""#, vec![]),
        (r#""outcome":"ok","code":200"#, r#""output":1"#, vec![]),
    ] {
        let history = spans(&format!(r#""end":40,{write}"#), result);
        assert_eq!((verdict(&history), ambiguous_fields(&history)), (Invalid, expected), "{write}");
    }
}

#[test]
fn an_ok_event_may_have_ambiguous_fields_too() {
    for (write, result, expected) in [
        (r#""error":"timeout""#, r#""value":null"#, vec!["error"]),
        (r#""status":503"#, r#""value":null"#, vec!["status"]),
        (r#""status":200"#, r#""value":null"#, vec![]),
        (r#""index":1"#, r#""result":1"#, vec!["result"]),
        (r#""index":1,"error":null"#, r#""value":null,"latency_ms":3"#, vec![]),
    ] {
        let history = read(&format!(
            r#"{{"process":0,"type":"invoke","f":"write","value":1}}
            {{"process":0,"type":"ok","f":"write","value":1,{write}}}
            {{"process":0,"type":"invoke","f":"read"}}
            {{"process":0,"type":"ok","f":"read",{result}}}"#
        ));
        assert_eq!((verdict(&history), ambiguous_fields(&history)), (Invalid, expected), "{write}");
    }
}

#[test]
fn a_read_counts_only_after_an_update_of_its_key() {
    for (operations, expected) in [
        ("read nil; write 1; write 2", Unknown),
        ("read nil; write 1; read nil > 1; write 2", Valid),
        ("read nil > 0; add 1; add 1", Unknown),
        ("dequeue nil; enqueue 1", Unknown),
        ("write [1 5]; read [2 nil]", Unknown),
        ("write [1 5]; read [2 nil]; read [1 nil] > [1 5]", Valid),
        ("txn [[:append 1 5]]; txn [[:r 2 nil]]", Unknown),
        ("txn [[:append 1 5] [:r 1 nil]] > [[:append 1 5] [:r 1 [5]]]", Valid),
    ] {
        assert_eq!(verdict(&serial(operations)), expected, "{operations}");
    }
}

#[test]
fn a_read_counts_only_if_it_is_answered_and_some_update_may_have_worked() {
    let with = |events: &[(u32, &str, &str)]| {
        let lines = events.iter().map(|(process, kind, f)| {
            let value = if *f == "write" { "1" } else { "nil" };
            format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
        });
        verdict(&read(&lines.collect::<String>()))
    };
    let write = |process, kind| [(process, "invoke", "write"), (process, kind, "write")];
    let get = |kind| [(0, "invoke", "read"), (0, kind, "read")];
    assert_eq!(with(&[get("ok"), write(1, "ok"), get("fail")].concat()), Unknown);
    assert_eq!(with(&[write(1, "info"), write(2, "info"), get("ok")].concat()), Unknown);
    let [begin, end] = get("ok");
    assert_eq!(with(&[&[begin][..], &write(1, "ok"), &[end]].concat()), Valid);
}
