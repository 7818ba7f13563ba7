//! Tests the rule for unknown initial values against simulated stores that begin with a random value.

use std::fmt::Write;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::certificate::verify;
use checker::model::ModelName;
use checker::{
    CheckSettings, Function, History, Operation, Options, Outcome, Property, Reason, Value,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use crate::stores::seeds;
use crate::support::rng;

fn read(edn: &str) -> History {
    History::read(edn.as_bytes(), &Options::default()).unwrap()
}

/// Returns the verdict with `--initial` or without, and asserts that the certificate proves no other.
fn verdict(property: Property, history: &History, initial: Option<&Value>) -> Verdict {
    let is_string = history.ledger().functions().contains(&Function::Append);
    let model = is_string.then_some(ModelName::KeyValue);
    let settings = CheckSettings { model, is_initial_unknown: initial.is_none(), ..<_>::default() };
    let history = history.clone().starting_with(initial.unwrap_or(&Value::Nil));
    let verdict = property.checker(&settings).check(&history).verdict();
    let proved = verify(&history, &property.certificate(&history, &settings).unwrap());
    assert_eq!(proved, Ok(verdict), "{property}, {initial:?}: {:?}", history.operations());
    verdict
}

/// Returns a history in EDN in which each operation, a process with a function and a value, ends before the next.
fn serial_edn(operations: &[(usize, &str, &str)]) -> String {
    let lines = operations.iter().flat_map(|(process, f, value)| {
        ["invoke", "ok"]
            .map(|it| format!("{{:process {process} :type :{it} :f :{f} :value {value}}}\n"))
    });
    lines.collect()
}

/// Returns for each counterexample whether it states the assumption about initial values.
fn assumptions(property: Property, text: &str, is_initial_unknown: bool) -> Vec<bool> {
    let settings = CheckSettings { is_initial_unknown, ..CheckSettings::default() };
    let anomalies = property.checker(&settings).check(&read(text)).anomalies;
    anomalies.iter().map(|it| it.because.contains("--initial")).collect()
}

const WITHOUT_REAL_TIME: [Property; 3] =
    [Property::Sessions, Property::Causal, Property::Sequential];

#[test]
fn a_late_read_states_the_assumption_only_if_an_initial_value_explains_it() {
    let reordered =
        serial_edn(&[(0, "write", "2"), (0, "write", "1"), (1, "read", "1"), (1, "read", "2")]);
    let seen_empty = reordered.clone() + &serial_edn(&[(2, "read", "nil")]);
    let own_write_missed = serial_edn(&[(0, "write", "1"), (0, "write", "2"), (0, "read", "1")]);
    let phase =
        r#"{"time":0,"process":"nemesis","type":"info","f":"phase","value":{"phase":"faults"}}"#;
    let mut lines = vec![phase.to_owned()];
    lines.extend(read(&reordered).events().iter().map(|it| serde_json::to_string(it).unwrap()));
    let of_a_run = lines.join("\n");
    for property in WITHOUT_REAL_TIME {
        assert_eq!(assumptions(property, &reordered, true), [true], "{property}");
        assert_eq!(assumptions(property, &reordered, false), [false], "{property}");
        for text in [&seen_empty, &own_write_missed, &of_a_run] {
            assert_eq!(assumptions(property, text, true), [false], "{property}:\n{text}");
        }
    }
    assert_eq!(assumptions(Property::Linearizability, &reordered, true), [false]);
}

#[test]
fn every_accusation_of_a_lagging_register_states_the_assumption() {
    let (values, mut accusations) = (["1", "2", "3", "4", "5", "6"], 0);
    for seed in seeds(0..20_000) {
        let mut rng = rng(seed);
        // Each process reads at its own position in one log, which is sequentially consistent.
        let (mut log, mut positions) = (vec![values[rng.random_range(0..3)]], [0; 3]);
        let operations = [0, 1, 2, 3, 4, 5].map(|index| {
            let process = if index < 2 { 0 } else { rng.random_range(0..3) };
            let is_write = index < 2 || rng.random_ratio(1, 4);
            log.extend(is_write.then(|| values[log.len() - 1]));
            let oldest = if is_write { log.len() - 1 } else { positions[process] };
            positions[process] = rng.random_range(oldest..log.len());
            (process, if is_write { "write" } else { "read" }, log[positions[process]])
        });
        for property in WITHOUT_REAL_TIME {
            let stated = assumptions(property, &serial_edn(&operations), true);
            assert!(!stated.contains(&false), "{property}: {operations:?}");
            accusations += stated.len();
        }
    }
    println!("{accusations} accusations");
    assert!(accusations > 0);
}

/// A linearizable key that holds a string, or the list of its letters.
#[derive(Clone, Copy)]
struct Strings {
    is_list: bool,
    pieces: &'static [&'static str],
    operations: u32,
    clients: usize,
    wrong_read_ratio: f64,
}

impl Strings {
    fn value(self, text: &str) -> Value {
        let letters = text.chars().map(|letter| Value::Text(letter.into()));
        if self.is_list { Value::List(letters.collect()) } else { Value::Text(text.to_owned()) }
    }

    fn random_text(rng: &mut ChaCha8Rng) -> String {
        let length = rng.random_range(0..4);
        (0..length).map(|_| *["a", "b", "c", "x"].choose(rng).unwrap()).collect()
    }

    /// Each operation takes effect when it is invoked or when it completes.
    fn run(self, initial: &str, rng: &mut ChaCha8Rng) -> History {
        let (mut held, mut edn, mut open) = (initial.to_owned(), String::new(), Vec::new());
        for process in 0..self.operations {
            let f = ["read", "read", "read", "append", "append", "append", "write", "delete"];
            let f = if process == 0 { "append" } else { *f.choose(rng).unwrap() };
            let piece = *self.pieces.choose(rng).unwrap();
            let argument =
                if matches!(f, "read" | "delete") { "nil".into() } else { format!("{piece:?}") };
            writeln!(edn, "{{:process {process} :type :invoke :f :{f} :value {argument}}}")
                .unwrap();
            let outcome = *["ok", "ok", "ok", "ok", "ok", "info", "fail"].choose(rng).unwrap();
            let apply = move |held: &mut String, rng: &mut ChaCha8Rng| {
                let mut reply = argument.clone();
                match f {
                    _ if outcome == "fail" || outcome == "info" && rng.random() => {}
                    "append" => held.push_str(piece),
                    "write" => *held = piece.to_owned(),
                    "delete" => held.clear(),
                    _ => {
                        let is_wrong = rng.random_bool(self.wrong_read_ratio);
                        let text = if is_wrong { Strings::random_text(rng) } else { held.clone() };
                        reply = serde_json::to_string(&self.value(&text)).unwrap();
                    }
                }
                format!("{{:process {process} :type :{outcome} :f :{f} :value {reply}}}\n")
            };
            open.push((rng.random_bool(0.5).then(|| apply(&mut held, rng)), apply));
            let is_last = process + 1 == self.operations;
            while open.len() > if is_last { 0 } else { rng.random_range(0..self.clients) } {
                let (completion, apply) = open.swap_remove(rng.random_range(0..open.len()));
                edn += &completion.unwrap_or_else(|| apply(&mut held, rng));
            }
        }
        read(&edn)
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Text(text) => text.clone(),
        Value::List(letters) => letters.iter().map(text).collect(),
        _ => String::new(),
    }
}

/// Whether `rest` has a valid order in a string that holds `held`, by trying all.
fn has_order(rest: &[&Operation], held: &str) -> bool {
    let is_possible = |(at, next): (usize, &&Operation)| {
        let then = |held: &str| has_order(&[&rest[..at], &rest[at + 1..]].concat(), held);
        !rest.iter().any(|it| it.precedes(next))
            && match next.f {
                Function::Read => next.reply().is_some_and(|it| text(it) == held) && then(held),
                Function::Append => then(&(held.to_owned() + &text(&next.argument))),
                _ => then(&text(&next.argument)),
            }
    };
    !rest.iter().any(|it| it.is_ok()) || rest.iter().enumerate().any(is_possible)
}

#[test]
fn a_string_is_invalid_exactly_if_no_initial_value_explains_it() {
    let (seeds, mut counts) = (seeds(0..30_000), [0; 3]);
    for &seed in &seeds {
        let store = Strings {
            is_list: seed % 3 == 0,
            pieces: if seed % 3 == 1 { &["a", "b", "ab"] } else { &["a", "b", "c"] },
            operations: 3 + (seed % 5) as u32,
            clients: 3,
            wrong_read_ratio: if seed % 2 == 0 { 0.0 } else { 0.6 },
        };
        let mut rng = rng(seed);
        let initial = Strings::random_text(&mut rng);
        let history = store.run(&initial, &mut rng);
        let all = history.operations().iter().filter(|it| it.outcome != Outcome::Fail);
        let all: Vec<&Operation> = all.collect();
        if !all.iter().any(|it| it.is_ok()) {
            continue;
        }
        let check = |initial: Option<&Value>| verdict(Property::Linearizability, &history, initial);
        let (given, is_valid) = (store.value(&initial), has_order(&all, &initial));
        assert!(is_valid || store.wrong_read_ratio > 0.0, "seed {seed}: {all:?}");
        let expected = if is_valid { Valid } else { Invalid };
        assert_eq!(check(Some(&given)), expected, "seed {seed}, {initial:?}: {all:?}");

        let mut replies = all.iter().filter_map(|it| it.reply()).map(text);
        let has_excuse = replies.any(|it| (1..=it.len()).any(|end| has_order(&all, &it[..end])));
        let class = if has_order(&all, "") { 0 } else { 2 - usize::from(has_excuse) };
        assert_eq!(check(None), [Valid, Unknown, Invalid][class], "seed {seed}: {all:?}");
        counts[class] += 1;
    }
    assert!(counts.iter().all(|count| *count > seeds.len() / 10), "{counts:?}");
}

#[test]
fn a_long_history_of_a_string_is_valid_with_its_initial_value() {
    for seed in seeds(0..500) {
        let (is_list, pieces) = (seed % 2 == 0, &["a", "b", "c", "d", "e", "f", "g", "h"]);
        let store =
            Strings { is_list, pieces, operations: 150, clients: 10, wrong_read_ratio: 0.0 };
        let mut rng = rng(seed);
        let initial = "x".to_owned() + &Strings::random_text(&mut rng);
        let history = store.run(&initial, &mut rng);
        let check = |initial: Option<&Value>| verdict(Property::Linearizability, &history, initial);
        assert_eq!(check(Some(&store.value(&initial))), Valid, "seed {seed}");
        assert_ne!(check(None), Invalid, "seed {seed}");
    }
}

const APPEND_THEN_READ: &str = r#"{:process 0 :type :invoke :f :append :value "a"}
{:process 0 :type :ok :f :append :value "a"}
{:process 0 :type :invoke :f :read :value nil}
{:process 0 :type :ok :f :read :value "0a"}"#;

#[test]
fn a_string_suggests_its_initial_value_and_does_not_accept_a_number() {
    let (history, property) = (read(APPEND_THEN_READ), Property::Linearizability);
    let settings = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let summary = property.checker(&settings).check(&history).summary;
    assert!(summary.contains(r#"pass --initial '"0"'"#), "{summary}");
    let finding = property.checker(&<_>::default()).check(&history.starting_with(&Value::Int(0)));
    assert_eq!((finding.verdict(), finding.reasons()), (Unknown, vec![Reason::InitialValue]));
}

#[test]
fn an_exported_string_keeps_its_initial_value() {
    let history = read(APPEND_THEN_READ).starting_with(&Value::Text("0".to_owned()));
    let mut exported = Vec::new();
    checker::write_subhistory(&history, None, &mut exported).unwrap();
    let exported = read(str::from_utf8(&exported).unwrap());
    assert_eq!(verdict(Property::Linearizability, &exported, Some(&Value::Nil)), Valid);
}

/// Builds the history of one process from operations such as `read [1]`.
fn serial(operations: &[&str]) -> History {
    let events = |operation: &&str| {
        let argument = if operation.starts_with("read") { "read nil" } else { operation };
        format!("0 :invoke :{argument}\n0 :ok :{operation}\n")
    };
    read(&operations.iter().map(events).collect::<Vec<_>>().concat())
}

#[test]
fn a_key_of_a_named_model_may_begin_with_a_list() {
    let cases: [(ModelName, &[&str], Verdict); 6] = [
        (ModelName::Register, &["read [7 8]", "write [1]", "read [1]"], Unknown),
        (ModelName::Register, &["read [7 8]", "read [7]", "write 1"], Invalid),
        (ModelName::Register, &["write 1", "read [7 8]"], Invalid),
        (ModelName::KeyValue, &["read [7 8]", "read [7 8]"], Unknown),
        (ModelName::KeyValue, &["read [7 8]", "read [7]"], Invalid),
        (ModelName::Set, &["read [7 8]"], Invalid),
    ];
    for (model, operations, expected) in cases {
        let (history, property) = (serial(operations), Property::Linearizability);
        let settings =
            CheckSettings { model: Some(model), is_initial_unknown: true, ..<_>::default() };
        let finding = property.checker(&settings).check(&history);
        assert_eq!(finding.verdict(), expected, "{model}: {operations:?}");
        let has_advice = finding.summary.contains("pass --initial '[7,8]'");
        assert!(has_advice || expected == Invalid, "{}", finding.summary);
        let proved = verify(&history, &property.certificate(&history, &settings).unwrap());
        assert_eq!(proved, Ok(expected), "{model}: {operations:?}");
    }
}

#[test]
fn a_certificate_states_the_initial_value_that_its_proof_assumes() {
    let string = serial(&[r#"append "a""#, r#"read "aa""#, r#"read "a""#]);
    let register = serial(&["read 5", "write 1", "read 1"]);
    let stale = serial(&["txn [[:w 1 1]]", "txn [[:w 1 2]]", "txn [[:r 1 1]]"]);
    let (empty, three) = ("assumes that every key began empty", "assumes the initial value 3");
    for (history, property, initial, expected) in [
        (&string, "linearizability", None, empty),
        (&register, "linearizability", Some(Value::Nil), empty),
        (&register, "linearizability", Some(Value::Int(3)), three),
        (&register, "causal", Some(Value::Int(3)), three),
        (&stale, "strict-serializable", None, "holds for every plausible initial value"),
        (&stale, "strict-serializable", Some(Value::Nil), empty),
        (&stale, "strict-serializable", Some(Value::Int(3)), three),
    ] {
        let settings = CheckSettings { is_initial_unknown: initial.is_none(), ..<_>::default() };
        let given = history.clone().starting_with(&initial.unwrap_or(Value::Nil));
        let certificate =
            property.parse::<Property>().unwrap().certificate(&given, &settings).unwrap();
        assert_eq!(verify(history, &certificate), Ok(Invalid), "{certificate:?}");
        assert_eq!(certificate.assumption(history), format!("the proof {expected}"));
    }
}

/// Two registers whose reads may lag, but never go back within a process. Operations do not overlap.
struct LaggingStore {
    is_transactional: bool,
    edn: String,
}

impl LaggingStore {
    fn record(&mut self, process: usize, outcome: &str, key: usize, f: &str, values: &[i64]) {
        let steps: Vec<_> = values.iter().map(|it| format!("[:{} {key} {it}]", &f[..1])).collect();
        let fields = if self.is_transactional {
            format!(":f :txn :value [{}]", steps.join(" "))
        } else {
            format!(":f :{f} :key \"{key}\" :value {}", values[values.len() - 1])
        };
        for kind in ["invoke", outcome] {
            writeln!(self.edn, "{{:process {process} :type :{kind} {fields}}}").unwrap();
        }
    }

    /// Runs a few operations. Returns whether they satisfy the assumptions of the rule.
    fn run(&mut self, initial: i64, rng: &mut ChaCha8Rng) -> bool {
        let (mut states, mut positions) = (vec![[None; 2]], [0; 3]);
        // For each key, whether a write of the initial value has been attempted, and installed.
        let (mut is_attempted, mut is_installed) = ([false; 2], [false; 2]);
        let (mut is_default, mut needs_default) = (initial == 0, false);
        for _ in 0..rng.random_range(2..9) {
            let (process, key) = (rng.random_range(0..3), rng.random_range(0..2));
            if rng.random() {
                let values = [(); 2].map(|()| rng.random_range(0..4));
                let (values, is_ok) = (&values[rng.random_range(0..2)..], rng.random_bool(0.6));
                self.record(process, if is_ok { "ok" } else { "fail" }, key, "write", values);
                is_attempted[key] |= values.contains(&initial);
                if is_ok {
                    let mut state = states[states.len() - 1];
                    state[key] = values.last().copied();
                    is_installed[key] |= state[key] == Some(initial);
                    positions[process] = states.len();
                    states.push(state);
                }
                continue;
            }
            positions[process] +=
                usize::from(positions[process] + 1 < states.len() && rng.random());
            let value = states[positions[process]][key];
            self.record(process, "ok", key, "read", &[value.unwrap_or(initial)]);
            if value.is_none() {
                if is_installed[key] {
                    return false;
                }
                is_default |= !is_attempted[key];
                needs_default |= is_attempted[key] && states.iter().any(|it| it[key].is_some());
            }
        }
        !self.is_transactional || is_default || !needs_default
    }
}

#[test]
fn an_initial_value_is_found_for_a_cycle_that_another_one_hides() {
    let mut store = LaggingStore { is_transactional: false, edn: String::new() };
    let reads = [(2, 0, "read"), (0, 0, "read"), (2, 1, "read")];
    for (process, key, f) in reads.into_iter().chain([(0, 0, "write"), (2, 1, "write")]) {
        store.record(process, "ok", key, f, &[2]);
    }
    let settings = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    assert_eq!(Property::Causal.checker(&settings).check(&read(&store.edn)).verdict(), Unknown);
}

#[test]
fn a_lagging_store_is_accused_only_of_an_aborted_read() {
    let (seeds, mut unknown) = (seeds(0..40_000), 0);
    for &seed in &seeds {
        let (mut rng, is_transactional) = (rng(seed), seed % 2 == 0);
        let names = if is_transactional {
            ["read-committed", "snapshot-isolation", "strong-session-serializable"]
        } else {
            ["sessions", "causal", "sequential"]
        };
        let property: Property = names[seed as usize % 3].parse().unwrap();
        let mut store = LaggingStore { is_transactional, edn: String::new() };
        let initial = rng.random_range(0..4);
        let is_covered = store.run(initial, &mut rng);
        store.record(0, "ok", 0, "write", &[8]);
        let check = |edn: &str, initial: Option<i64>| {
            let settings =
                CheckSettings { is_initial_unknown: initial.is_none(), ..<_>::default() };
            let history = read(edn).starting_with(&initial.map_or(Value::Nil, Value::Int));
            property.checker(&settings).check(&history).verdict()
        };
        let context = format!("seed {seed}, {property}, from {initial}:\n{}", store.edn);
        assert_eq!(check(&store.edn, Some(initial)), Valid, "{context}");
        let verdict = check(&store.edn, None);
        assert!(verdict != Invalid || !is_covered, "{context}");
        unknown += usize::from(verdict == Unknown);

        store.record(1, "fail", 0, "write", &[9]);
        store.record(0, "ok", 0, "read", &[9]);
        assert_eq!(
            [None, Some(initial)].map(|it| check(&store.edn, it)),
            [Invalid; 2],
            "{context}"
        );
    }
    assert!(unknown > seeds.len() / 4, "{unknown}");
}
