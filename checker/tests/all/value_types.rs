//! Tests that a number or a keyword is never confused with the string of the same characters.

use checker::Verdict::{Invalid, Valid};
use checker::certificate::{Certificate, verify};
use checker::{CheckSettings, History, Keys, Options, Property, Value, mixed_types, write_edn};

use crate::foreign::{certified, read, serial, verdict};

const LITERALS: [&str; 7] = ["3", "2.5", "100000000000000000000001", "1e400", "1/3", ":a", "##Inf"];

/// Returns each literal with its string, in both orders.
fn pairs() -> impl Iterator<Item = [String; 2]> {
    LITERALS
        .into_iter()
        .flat_map(|it| [[it.to_owned(), format!("{it:?}")], [format!("{it:?}"), it.to_owned()]])
}

fn fill(template: &str, a: &str, b: &str) -> String {
    template.replace('A', a).replace('B', b)
}

#[test]
fn a_value_that_changes_its_type_is_a_violation_with_a_warning() {
    for template in [
        "ok read nil; ok write A; ok read B",
        "ok read nil; ok write A; ok cas [B 7]",
        "ok read #{}; ok add A; ok read #{B}",
        "ok read []; ok append A; ok read [B]",
        "ok enqueue A; ok dequeue B",
        "ok txn [[:r 1 nil] [:w 1 A]]; ok txn [[:r 1 B]]",
        "ok txn [[:r 1 nil] [:append 1 A]]; ok txn [[:r 1 [B]]]",
    ] {
        for [a, b] in pairs() {
            assert_eq!(verdict(&serial(&fill(template, &a, &a))), Valid, "{template} {a}");
            let history = serial(&fill(template, &a, &b));
            assert_eq!(verdict(&history), Invalid, "{template} {a}");
            // `serial` repeats these replies in the invocations, where they count as written.
            if !template.contains("cas") && !template.contains("txn") {
                let warning = mixed_types(&history).expect(template);
                assert!(warning.starts_with(&format!("{a} was written and {b} read")), "{warning}");
            }
        }
    }
}

#[test]
fn certificates_and_exports_tell_the_types_apart() {
    for (template, promise, expected) in [
        ("ok write A; ok write B; ok read A", "linearizability", Invalid),
        ("ok write A; ok write B; ok read B", "linearizability", Valid),
        ("ok write A; ok write B; ok read A", "causal", Invalid),
        ("ok txn [[:w A 1]]; ok txn [[:w B 2]]; ok txn [[:r A 1]]", "strict-serializable", Valid),
    ] {
        for [a, b] in pairs() {
            let history = serial(&fill(template, &a, &b));
            assert_eq!(certified(&history, promise), expected, "{template} {a}");
            let mut export = Vec::new();
            write_edn(&history, Keys::Field, &mut export).unwrap();
            assert_eq!(certified(&read(str::from_utf8(&export).unwrap()), promise), expected);
        }
    }
}

#[test]
fn a_stored_certificate_keeps_the_type_of_the_initial_value() {
    for initial in [Value::parse_number("2.5").unwrap(), Value::Text("2.5".into())] {
        let history = serial(&format!("ok read {initial}; ok write 1")).starting_with(&initial);
        let certificate =
            Property::Linearizability.certificate(&history, &CheckSettings::default()).unwrap();
        let stored: Certificate =
            serde_json::from_str(&serde_json::to_string(&certificate).unwrap()).unwrap();
        assert_eq!(verify(&history, &stored), Ok(Valid));
    }
}

#[test]
fn keys_of_events_that_differ_only_in_type_are_refused() {
    let others = [["true", r#""true""#], ["[1]", r#"["1"]"#]].map(|it| it.map(str::to_owned));
    for [a, b] in pairs().chain(others) {
        for template in [
            "{:process B :type :invoke :f :read :key A}",
            "{:process B :type :invoke :f :read :value [A nil]}",
            "B :invoke :read [A nil]",
            r#"{"time":1,"process":B,"type":"invoke","f":"read","key":A}"#,
            r#"{"process":B,"type":"invoke","f":"read","value":[A,null]}"#,
            r#"{"process":B,"op":"read","key":A,"start":1,"end":2}"#,
        ] {
            if template.contains('"') && a.contains([':', '/', '#']) {
                continue;
            }
            // Later events take the fast path, which must agree with the slow one.
            let text = fill(template, &a, "0") + "\n" + &fill(template, &a, "1") + "\n";
            assert_eq!(read(&text).ledger().keys().len(), 1, "{text}");
            let text = text + &fill(template, &b, "2") + "\n";
            let error =
                History::read(text.as_bytes(), &Options::default()).expect_err(&text).to_string();
            assert!(
                error.starts_with("line 3")
                    && error.contains(&format!("the keys {a} and {b} differ")),
                "{error}"
            );
        }
    }
}

#[test]
fn a_completion_may_echo_its_key_as_a_string() {
    let history = read("0 :invoke :read [1 nil]\n0 :ok :read [\"1\" 7]\n");
    assert_eq!(history.operations()[0].reply(), Some(&Value::Int(7)));
}

#[test]
fn fields_of_json_objects_are_integers_only_in_their_usual_spelling() {
    let history = read(r#"{"process":0,"type":"ok","f":"read","value":{"7":1,"07":2}}"#);
    assert_eq!(history.operations()[0].reply().unwrap().to_string(), r#"[{7 1} ["07" 2]]"#);
}
