//! Tests that a certificate is accepted only if it proves its claims.

use crate::models::{Kind as Made, Tale};
use crate::stores::{Draw, deeds, history_of};
use crate::support::{Plan, Shape, Story, rng};
use checker::certificate::{Certificate, Claim, Kind, OfKey, Refuted, verify};
use checker::model::FailedCas;
use checker::{
    CheckSettings, Checker, History, Keyspace, Linearizability, Property, Value, Verdict,
};
use test_size::{sample, scaled};

/// Parses a history: `0 write 1` invokes an operation of process 0, `0 ok 1` completes it.
fn history(lines: &str) -> History {
    let mut asked = std::collections::BTreeMap::new();
    let mut text = String::new();
    for (time, line) in lines.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        let mut words = line.splitn(3, ' ');
        let (process, said, value) = (words.next().unwrap(), words.next().unwrap(), words.next());
        let (kind, f) = match said {
            "ok" | "fail" | "info" => (said, asked[process]),
            f => ("invoke", *asked.entry(process).insert_entry(f).get()),
        };
        let value = value.unwrap_or("null");
        let event = format!(
            r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#
        );
        text.extend([event.as_str(), "\n"]);
    }
    History::parse(text.as_bytes()).unwrap()
}

fn certificate(history: &History, model: Kind, claim: Claim) -> Certificate {
    let keys = vec![OfKey { key: None, model: Some(model), initial: Value::Nil, claim }];
    let property = Property::Linearizability;
    Certificate { property, operations: history.operations().len(), keys, ..Certificate::default() }
}

fn ordered(history: &History, model: Kind, order: &[usize]) -> Result<Verdict, Refuted> {
    verify(history, &certificate(history, model, Claim::Valid { order: order.to_vec() }))
}

fn broken(history: &History, model: Kind, witness: &[usize]) -> Result<Verdict, Refuted> {
    let (anomaly, witness) = ("stale read".to_owned(), witness.to_vec());
    verify(history, &certificate(history, model, Claim::Invalid { anomaly, witness }))
}

fn why(refuted: Result<Verdict, Refuted>) -> String {
    refuted.expect_err("this certificate proves nothing").why
}

const OVERLAP: &str = "0 write 1
    0 ok 1
    1 write 2
    2 read
    2 ok 1
    1 ok 2
    3 write 3
    3 info";

#[test]
fn an_order_is_believed_when_every_step_of_it_is() {
    let history = history(OVERLAP);
    assert_eq!(ordered(&history, Kind::Register, &[1, 4, 3]), Ok(Verdict::Valid));
    assert_eq!(ordered(&history, Kind::Register, &[1, 4, 3, 7]), Ok(Verdict::Valid));
}

#[test]
fn an_order_that_lies_is_found_out() {
    let history = history(OVERLAP);
    let refused =
        [&[1, 3, 4][..], &[1, 3], &[4, 1, 3], &[1, 4, 4, 3], &[1, 4, 3, 8], &[1, 7, 4, 3]];
    let why: Vec<String> =
        refused.iter().map(|order| why(ordered(&history, Kind::Register, order))).collect();
    insta::assert_snapshot!(why.join("\n"), @"
    line 4 has a result that the model forbids at its place in the order
    the order leaves out line 4
    line 4 has a result that the model forbids at its place in the order
    line 4 is listed twice, or is not an invocation on this key
    line 8 is listed twice, or is not an invocation on this key
    line 4 completed before an operation that is ordered before it began
    ");
}

#[test]
fn what_failed_stands_in_no_order() {
    let history = history("0 write 1\n 0 fail\n 0 read\n 0 ok null");
    assert_eq!(
        why(ordered(&history, Kind::Register, &[1, 3])),
        "line 1 is in the order, but had no effect"
    );
}

const STALE: &str = "0 write 1
    0 ok 1
    0 write 2
    0 ok 2
    1 write 1
    1 info
    0 read
    0 ok 1";

#[test]
fn a_witness_may_leave_out_nothing_that_could_have_helped() {
    let history = history(STALE);
    assert_eq!(
        why(broken(&history, Kind::Register, &[1, 3, 7])),
        "the counterexample leaves out line 5"
    );
    assert_eq!(
        why(broken(&history, Kind::Register, &[1, 3, 5, 7])),
        "the counterexample has a valid order"
    );
    let alone = self::history(&STALE.replace("1 write 1\n    1 info\n", ""));
    assert_eq!(broken(&alone, Kind::Register, &[1, 3, 5]), Ok(Verdict::Invalid));
}

#[test]
fn nothing_is_proven_of_what_no_model_knows() {
    let history =
        history("0 write 1\n 0 ok\n 0 write 2\n 0 ok\n 1 restore 1\n 1 ok\n 0 read\n 0 ok 1");
    let refuted = broken(&history, Kind::Register, &[1, 3, 7]);
    assert_eq!(why(refuted), "line 5 is not an operation of the key's model");
}

#[test]
fn whatever_made_a_compare_and_set_fail_is_not_left_out() {
    for end in ["fail", "ok false"] {
        let lines = format!("0 write 1\n 0 ok\n 0 write 2\n 0 ok\n 0 cas [1, 9]\n 0 {end}");
        let refuted = broken(&history(&lines), Kind::RegisterObserved, &[1, 5]);
        assert_eq!(why(refuted), "the counterexample leaves out line 3", "{end}");
    }
}

#[test]
fn elements_of_which_an_update_is_left_out_are_overlooked() {
    let lines = "0 add 1\n 0 ok\n 0 add 2\n 0 ok\n 0 read\n 0 ok [2, 3]";
    let history = history(lines);
    assert_eq!(broken(&history, Kind::Set, &[1, 5]), Ok(Verdict::Invalid));
    let lost = self::history(&lines.replace("[2, 3]", "[1]"));
    assert_eq!(why(broken(&lost, Kind::Set, &[1, 5])), "the counterexample has a valid order");
    assert_eq!(broken(&lost, Kind::Set, &[3, 5]), Ok(Verdict::Invalid));
}

#[test]
fn pieces_of_which_an_update_is_left_out_are_cut_out_of_replies() {
    let lines = r#"0 append "a"
        0 ok
        0 append "b"
        0 ok
        0 append "c"
        0 ok
        0 read
        0 ok "ba""#;
    let swapped = history(lines);
    assert_eq!(why(broken(&swapped, Kind::Kv, &[3, 7])), "the counterexample has a valid order");
    assert_eq!(broken(&swapped, Kind::Kv, &[1, 3, 7]), Ok(Verdict::Invalid));
    assert_eq!(broken(&swapped, Kind::Kv, &[5, 7]), Ok(Verdict::Invalid));
    // "ba" may be two appends or one, so the verifier cannot know what to remove.
    let blurred = history(&lines.replace("\"c\"", "\"ba\""));
    assert_eq!(why(broken(&blurred, Kind::Kv, &[1, 7])), "the counterexample leaves out line 3");
}

#[test]
fn what_was_long_replaced_is_no_part_of_a_witness() {
    let writes = "0 write 1\n0 ok\n0 write 2\n0 ok\n".repeat(700);
    let history = history(&format!("{writes}0 read\n0 ok 1"));
    let certificate = judge(Made::Register(FailedCas::DidNotHappen)).certificate(&history);
    let Claim::Invalid { witness, .. } = &certificate.keys[0].claim else { panic!("a stale read") };
    assert_eq!(witness[..], [2797, 2799, 2801]);
    assert_eq!(verify(&history, &certificate), Ok(Verdict::Invalid));
}

#[test]
fn a_witness_that_nobody_would_try_is_not_claimed() {
    let adds = "0 add 1\n0 ok\n".repeat(2_000);
    let history = history(&format!("{adds}0 read\n0 ok 7"));
    let certificate = judge(Made::Counter).certificate(&history);
    let Claim::Unknown { why } = &certificate.keys[0].claim else { panic!("{certificate:#?}") };
    assert!(why.starts_with("the counterexample "), "{why}");
    assert_eq!(verify(&history, &certificate), Ok(Verdict::Unknown));
}

#[test]
fn no_part_of_a_good_history_proves_it_bad() {
    for seed in 0..400_u64 {
        let failed_cas =
            [FailedCas::DidNotHappen, FailedCas::ObservedDifference][seed as usize % 2];
        let kind = Made::Register(failed_cas);
        let tale = Tale { kind, operations: 8, clients: 3, info: 100, lies: 0 };
        let history = tale.tell(&mut rng(seed));
        let model = [Kind::Register, Kind::RegisterObserved][seed as usize % 2];
        for part in 1..1_u32 << 8 {
            let lines = history.operations().iter().map(|operation| operation.invoked + 1);
            let lines = lines.enumerate().filter(|(at, _)| part >> at & 1 == 1);
            let witness: Vec<usize> = lines.map(|(_, line)| line).collect();
            let claim = Claim::Invalid { anomaly: "a lie".to_owned(), witness };
            let keys = vec![OfKey {
                key: Some("k:1".to_owned()),
                model: Some(model),
                initial: Value::Nil,
                claim,
            }];
            let certificate = Certificate {
                property: Property::Linearizability,
                operations: 8,
                keys,
                ..Certificate::default()
            };
            let proven = verify(&history, &certificate);
            assert!(proven.is_err(), "seed {seed}: {certificate:#?}\n{history:#?}");
        }
    }
}

#[test]
fn a_delete_that_may_have_made_room_is_not_left_out() {
    let lines = r#"0 append "a"
        0 ok
        1 delete
        1 info
        0 append "b"
        0 ok
        0 read
        0 ok "b""#;
    let history = history(lines);
    assert_eq!(why(broken(&history, Kind::Kv, &[1, 5, 7])), "the counterexample leaves out line 3");
    let failed = self::history(&lines.replace("1 info", "1 fail"));
    assert_eq!(broken(&failed, Kind::Kv, &[1, 5, 7]), Ok(Verdict::Invalid));
}

#[test]
fn a_dequeue_without_an_answer_may_have_taken_anything() {
    let lines = "0 enqueue 1\n 0 ok\n 0 enqueue 2\n 0 ok\n 1 dequeue\n 1 info\n 0 dequeue\n 0 ok 2";
    let history = history(lines);
    assert_eq!(
        why(broken(&history, Kind::Queue, &[1, 3, 7])),
        "the counterexample leaves out line 5"
    );
    let answered = self::history(&lines.replace("1 info", "1 fail"));
    assert_eq!(broken(&answered, Kind::Queue, &[1, 3, 7]), Ok(Verdict::Invalid));
    assert_eq!(
        broken(&answered, Kind::Queue, &[3, 7]).map_err(|r| r.why),
        Err("the counterexample has a valid order".to_owned())
    );
}

#[test]
fn a_certificate_of_another_history_is_refused() {
    let (one, other) = (history(OVERLAP), history(STALE));
    let claim = Claim::Valid { order: vec![1, 4, 3] };
    let refuted = verify(&other, &certificate(&one, Kind::Register, claim));
    assert_eq!(why(refuted), "line 4 is listed twice, or is not an invocation on this key");
    let short = Certificate { operations: 3, ..Certificate::default() };
    assert_eq!(why(verify(&other, &short)), "it was made for a different history");
    let silent = Certificate { operations: 4, ..Certificate::default() };
    assert_eq!(why(verify(&other, &silent)), "the certificate has no entry for this key");
}

#[test]
fn a_key_of_which_only_replicas_were_asked_needs_no_word() {
    let history = history("0 read-replica\n0 ok 1");
    let certificate = Linearizability::guessed(Keyspace::all()).certificate(&history);
    assert_eq!(verify(&history, &certificate), Ok(Verdict::worst([])));
}

/// Every kind of object for which histories are generated.
const KINDS: [Made; 10] = [
    Made::Register(FailedCas::DidNotHappen),
    Made::Register(FailedCas::ObservedDifference),
    Made::Texts,
    Made::Lists,
    Made::Set,
    Made::Counter,
    Made::Growing,
    Made::Queue,
    Made::Lock,
    Made::Mutex,
];

fn judge(kind: Made) -> Linearizability {
    let judge = Linearizability::of(kind.model(), Keyspace::all());
    match kind {
        Made::Register(failed_cas) => judge.where_failed_cas(failed_cas),
        _ => judge,
    }
}

#[test]
fn every_verdict_on_made_up_histories_is_proven() {
    for kind in KINDS {
        let (mut valid, mut invalid) = (0, 0);
        for seed in sample(0..1_500_u64) {
            let lies = [0, 150, 400][seed as usize % 3];
            let (operations, clients) = (2 + seed as usize % 9, 2 + seed as u32 % 3);
            let history = Tale { kind, operations, clients, info: 150, lies }.tell(&mut rng(seed));
            let judge = judge(kind);
            let certificate = judge.certificate(&history);
            let proven = verify(&history, &certificate).unwrap_or_else(|refuted| {
                panic!("{kind:?}, seed {seed}: {refuted}\n{certificate:#?}\n{history:#?}")
            });
            assert_eq!(proven, judge.check(&history).verdict(), "{kind:?}, seed {seed}");
            valid += usize::from(proven == Verdict::Valid);
            invalid += usize::from(proven == Verdict::Invalid);
        }
        assert!(
            valid > scaled(200) && invalid > scaled(100),
            "{kind:?}: {valid} valid, {invalid} not"
        );
    }
}

#[test]
fn a_verdict_turned_round_is_never_proven() {
    for seed in 0..600_u64 {
        let kind = KINDS[seed as usize % KINDS.len()];
        let lies = [0, 300][seed as usize % 2];
        let tale = Tale { kind, operations: 7, clients: 3, info: 100, lies };
        let history = tale.tell(&mut rng(seed));
        let mut certificate = judge(kind).certificate(&history);
        if let Some(of) = certificate.keys.first_mut() {
            let all = history.operations().iter().map(|operation| operation.invoked + 1);
            of.claim = match &of.claim {
                Claim::Valid { order } => {
                    Claim::Invalid { anomaly: "a lie".to_owned(), witness: order.clone() }
                }
                _ => Claim::Valid { order: all.collect() },
            };
            let proven = verify(&history, &certificate);
            assert!(proven.is_err(), "{kind:?}, seed {seed}: {certificate:#?}\n{history:#?}");
        }
    }
}

#[test]
fn a_certificate_speaks_of_what_was_judged_and_of_nothing_else() {
    let terms = CheckSettings::default();
    let zero = history("0 read\n0 ok 0");
    let claim = Claim::Valid { order: vec![1] };
    let counter =
        Certificate { property: Property::Sequential, ..certificate(&zero, Kind::Counter, claim) };
    assert_eq!(why(verify(&zero, &counter)), "only registers can be checked against session order");

    let failed = history("0 write 1\n0 fail\n0 write 2\n0 info");
    for order in [vec![], vec![1], vec![3]] {
        let keys = vec![OfKey {
            key: None,
            model: None,
            initial: Value::Nil,
            claim: Claim::Valid { order },
        }];
        let idle = Certificate {
            property: Property::Causal,
            operations: 2,
            keys,
            ..Certificate::default()
        };
        assert_eq!(why(verify(&failed, &idle)), "nothing happened");
    }

    // A correct verdict that cannot be verified is not claimed.
    let lists = history("0 write [2, 1]\n0 ok\n0 read\n0 ok [2, 1]");
    for property in [Property::Sequential, Property::Causal, Property::Sessions] {
        let certificate = property.certificate(&lists, &terms).unwrap();
        assert_eq!(verify(&lists, &certificate), Ok(Verdict::Unknown), "{property}");
    }
}

#[test]
fn an_order_of_causes_holds_each_behind_its_own() {
    let history = history("0 write 1\n0 ok\n0 write 2\n0 ok\n1 read\n1 ok 2");
    let ordered = |order: &[usize]| {
        let claim = Claim::Valid { order: order.to_vec() };
        let keys = vec![OfKey { key: None, model: None, initial: Value::Nil, claim }];
        verify(
            &history,
            &Certificate {
                property: Property::Causal,
                operations: 3,
                keys,
                ..Certificate::default()
            },
        )
    };
    assert_eq!(ordered(&[1, 3, 5]), Ok(Verdict::Valid));
    assert_eq!(why(ordered(&[3, 1, 5])), "line 1 is ordered before one of its causes");
    assert_eq!(why(ordered(&[1, 5, 3])), "line 5 is ordered before one of its causes");
    assert_eq!(why(ordered(&[1, 3])), "the order leaves out line 5");
}

/// Returns the verdict on `property`, after checking that its certificate is accepted and one with
/// the opposite claim is not.
fn proven(property: Property, history: &History, seed: u64) -> Verdict {
    let terms = CheckSettings::default();
    let mut certificate = property.certificate(history, &terms).unwrap();
    let verdict = property.checker(&terms).check(history).verdict();
    let proven = verify(history, &certificate);
    assert_eq!(proven, Ok(verdict), "{property}, seed {seed}: {certificate:#?}\n{history:#?}");
    let lines = history.operations().iter().map(checker::Operation::line);
    for of in &mut certificate.keys {
        of.claim = match &of.claim {
            Claim::Valid { order } if order.is_empty() => {
                Claim::Invalid { anomaly: "a lie".to_owned(), witness: lines.clone().collect() }
            }
            Claim::Valid { order } => {
                Claim::Invalid { anomaly: "a lie".to_owned(), witness: order.clone() }
            }
            Claim::Invalid { .. } => Claim::Valid { order: lines.clone().collect() },
            Claim::Unknown { .. } => continue,
        };
    }
    if verdict != Verdict::Unknown {
        let proven = verify(history, &certificate);
        assert!(proven.is_err(), "{property}, seed {seed}: {certificate:#?}\n{history:#?}");
    }
    verdict
}

#[test]
fn what_is_said_of_stores_of_registers_is_proven() {
    for property in [Property::Sequential, Property::Causal, Property::Sessions] {
        let (mut valid, mut invalid) = (0, 0);
        for seed in sample(0..4_000_u64) {
            let operations = 3 + seed as usize % 7;
            let (cas, crashed) = ([0, 200][seed as usize % 2], [0, 150][seed as usize / 2 % 2]);
            let draw =
                Draw { operations, sessions: 3, keys: 2, cas, crashed, is_unique: seed % 9 > 0 };
            let history = history_of(&deeds(draw, &mut rng(seed)));
            match proven(property, &history, seed) {
                Verdict::Valid => valid += 1,
                Verdict::Invalid => invalid += 1,
                Verdict::Unknown => {}
            }
        }
        assert!(
            valid > scaled(500) && invalid > scaled(500),
            "{property}: {valid} valid, {invalid} not"
        );
    }
}

#[test]
fn what_is_said_of_the_elements_of_a_set_is_proven() {
    let (mut valid, mut invalid) = (0, 0);
    for seed in sample(0..4_000_u64) {
        let (operations, lies) = (4 + seed as usize % 12, [0, 60, 200][seed as usize % 3]);
        let shape = Shape::Set { unique: seed % 2 == 0 };
        let plan = Plan { shape, key: "s:1", operations, clients: 3, info: 100, fail: 50, lies };
        let events = Story::new(plan, &mut rng(seed)).tell();
        match proven(Property::Set, &History::from_events(events).unwrap(), seed) {
            Verdict::Valid => valid += 1,
            Verdict::Invalid => invalid += 1,
            Verdict::Unknown => {}
        }
    }
    assert!(valid > scaled(500) && invalid > scaled(500), "{valid} valid, {invalid} not");
}
