//! Tests verdicts on what other recorders write: decimals, sets, idle clients, banks, unknown initial values.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::certificate::verify;
use checker::{CheckSettings, History, Options, Property, Value, check_all, for_history};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

pub(crate) fn read(text: &str) -> History {
    History::read(text.as_bytes(), &Options::default()).unwrap()
}

/// Returns a sequential history of operations such as `ok write 1; fail read nil`.
pub(crate) fn serial(operations: &str) -> History {
    let events = operations.split("; ").map(|operation| {
        let [kind, f, value] = operation.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!("{operation}") };
        let argument = if matches!(f, "read" | "dequeue") { "nil" } else { value };
        format!("{{:process 0 :type :invoke :f :{f} :value {argument}}} {{:process 0 :type :{kind} :f :{f} :value {value}}}")
    });
    read(&events.collect::<Vec<_>>().join("\n"))
}

fn terms() -> CheckSettings {
    CheckSettings { is_initial_unknown: true, ..CheckSettings::default() }
}

pub(crate) fn verdict(history: &History) -> Verdict {
    Verdict::worst(
        check_all(history, &for_history(history, &terms())).iter().map(checker::Finding::verdict),
    )
}

/// Returns the verdict on `promise`, which its certificate must prove.
pub(crate) fn certified(history: &History, promise: &str) -> Verdict {
    let promise: Property = promise.parse().unwrap();
    let finding = promise.checker(&terms()).check(history);
    let certificate = promise.certificate(history, &terms()).unwrap();
    assert_eq!(verify(history, &certificate), Ok(finding.verdict()), "{finding:?} {certificate:?}");
    finding.verdict()
}

#[test]
fn numbers_are_equal_exactly_if_their_values_are() {
    let classes = [
        "2.5 2.50 25e-1 2.500000000000000000000 2.5M 10/4",
        "2.500000000000000000001",
        "-2.5 -0.25E+1",
        "20 20.0 2e1 20M 20N 0x14 40/2",
        "0 -0.0 0e99",
        "0.05 5e-2",
        "1/3 2/6",
        "9007199254740993 9007199254740993.0",
        "100000000000000000000000 1e23",
        "100000000000000000000001",
        "1e300 10e299",
        "1e400 10e399",
        "1e-400",
        r#""2.5""#,
        r#""1e400""#,
        r#""100000000000000000000001""#,
    ];
    let all = || classes.iter().flat_map(|class| class.split(' ').map(move |it| (class, it)));
    for ((class, a), (other, b)) in all().flat_map(|a| all().map(move |b| (a, b))) {
        let mut histories = vec![serial(&format!("ok write {a}; ok read {b}"))];
        if !format!("{a}{b}").contains(['M', 'N', '/', 'x']) {
            let event = |kind, f, value| {
                format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#)
            };
            histories.push(read(
                &[
                    event("invoke", "write", a),
                    event("ok", "write", a),
                    event("invoke", "read", "null"),
                    event("ok", "read", b),
                ]
                .join("\n"),
            ));
            let span =
                |f, value, at| format!(r#"{{"op":"{f}","value":{value},"start":{at},"end":{at}}}"#);
            histories.push(read(&(span("write", a, 1) + &span("read", b, 2))));
        }
        for history in histories {
            let [write, read] = history.ledger().entries() else { panic!("{history:?}") };
            assert_eq!(write.argument == read.reply, class == other, "{a} and {b}");
        }
    }
    assert_eq!(verdict(&serial("ok txn [[:w 1.0 2.5]]; ok txn [[:r 1 2.50]]")), Valid);
}

#[test]
fn a_history_is_unknown_if_all_its_reads_or_all_its_updates_failed() {
    for (operations, expected) in [
        ("fail txn [[:append 1 1]]; ok txn [[:r 1 nil]]", Unknown),
        ("fail txn [[:r 1 nil] [:w 1 1]]; ok txn [[:r 1 nil]]; ok txn []", Unknown),
        ("ok init nil; fail txn [[:w 1 1]]; ok txn [[:r 1 nil]]", Unknown),
        ("ok txn [[:w 1 1]]; fail txn [[:r 1 nil]]", Unknown),
        ("fail enqueue 1; ok dequeue nil", Unknown),
        ("fail txn [[:w 1 1]]; ok txn [[:r 1 nil] [:w 1 2]]", Valid),
        ("fail txn [[:append 1 1]]; ok txn [[:r 1 [1]]]", Invalid),
    ] {
        assert_eq!(verdict(&serial(operations)), expected, "{operations}");
    }
}

#[test]
fn an_indeterminate_transaction_without_steps_may_have_written_anything() {
    for (kind, steps, expected) in
        [("info", "nil", Unknown), ("info", "[]", Unknown), ("fail", "[]", Invalid)]
    {
        for (write, seen) in [("w", "2"), ("append", "[1 2]")] {
            let history = read(&format!(
                "0 :invoke :txn [[:{write} 1 1]]\n0 :ok :txn [[:{write} 1 1]]\n\
                 0 :invoke :txn [[:r 2 nil]]\n0 :ok :txn [[:r 2 nil]]\n\
                 1 :invoke :txn {steps}\n1 :{kind} :txn {steps}\n\
                 0 :invoke :txn [[:r 1 nil]]\n0 :ok :txn [[:r 1 {seen}]]\n"
            ));
            assert_eq!(verdict(&history), expected, "{kind} {steps} {write}");
        }
    }
}

#[test]
fn a_file_of_completions_may_begin_with_its_setup() {
    // Without steps, the setup may have written the values that were read.
    for (setup, expected) in [("nil", Unknown), ("[[:w 1 0] [:w 2 0]]", Invalid)] {
        let history = read(&format!(
            "{{:process 0 :type :ok :f :init :value {setup}}}
             {{:process 1 :type :ok :f :txn :value [[:w 1 1] [:r 2 2]]}}
             {{:process 2 :type :ok :f :txn :value [[:w 2 2] [:r 1 1]]}}"
        ));
        assert_eq!(verdict(&history), expected, "{setup}");
    }
}

#[test]
fn a_bank_needs_the_right_accounts_and_an_exact_total() {
    for (before, after, expected) in [
        ("{0 5, 1 5}", "{0 4, nil 6}", Invalid),
        ("{0 5, 1 5}", "{0 nil, 1 10}", Invalid),
        ("[5 5]", "[nil 10]", Invalid),
        ("{0 5, 1 5}", "[[0 4] [0 6]]", Invalid),
        ("{0 5, 1 5}", "{0 4, 7 6}", Invalid),
        ("{0 10}", "{0 9, 1 1, 7 0}", Valid),
        ("{:a 10}", "{:a 9, :b 1}", Valid),
        ("{}", "{}", Unknown),
        ("{0 0, 1 0}", "{0 0, 1 0}", Unknown),
        ("{0 20M, 1 20M}", "{0 17M, 1 20M}", Invalid),
        ("{0 1.1, 1 0.2}", "{0 0.10M, 1 \"1.20\"}", Valid),
        ("[1.1 0.2]", "[0.1 1.19]", Invalid),
        ("[0.5 0.5]", "[-0.5 1.5]", Invalid),
        ("[1.1 0.2]", "[0.10000000000000009 1.2]", Unknown),
        ("[1 1]", "[1e20 1e20]", Unknown),
    ] {
        let history = serial(&format!(
            "ok read {before}; ok transfer {{:from 0 :to 1 :amount 1}}; ok read {after}"
        ));
        assert_eq!(certified(&history, "bank"), expected, "{before} {after}");
    }
}

#[test]
fn a_long_event_within_the_limit_is_read_whole() {
    let text = "a".repeat(5 << 20);
    let history = serial(&format!("ok read [{{}} \"{text}\"]; ok read 1"));
    assert_eq!(history.ledger().entries().len(), 2);
    assert!(history.ledger().words().find(&text).is_some());
}

/// Returns a log of six overlapping operations on a register, with random values below 4.
fn random_register(seed: u64) -> String {
    let (mut rng, mut events) = (ChaCha8Rng::seed_from_u64(seed), Vec::new());
    for process in 0..6 {
        let [a, b, begin, length] = [4, 4, 12, 8].map(|bound| rng.random_range(0..bound));
        let operation = match rng.random_range(0..10) {
            0..4 => format!(":read {a}"),
            4..8 => format!(":write {a}"),
            8 => format!(":cas [{a} {b}]"),
            _ => ":read nil".to_owned(),
        };
        let kind = ["fail", "info", "ok"][rng.random_range(0..8_usize).min(2)];
        events.push((begin, format!("{process} :invoke {operation}\n")));
        events.push((begin + length + 1, format!("{process} :{kind} {operation}\n")));
    }
    events.sort();
    events.into_iter().map(|(_, line)| line).collect()
}

#[test]
fn a_register_is_invalid_exactly_if_no_initial_value_explains_it() {
    for log in test_size::sample(0..5_000).map(random_register) {
        let history = read(&log);
        let is_invalid = |history: &History, terms: &CheckSettings| {
            Property::Linearizability.checker(terms).check(history).verdict() == Invalid
        };
        let mut values = (0..4).map(Value::Int).chain([Value::Nil]);
        let always = values
            .all(|it| is_invalid(&history.clone().starting_with(&it), &CheckSettings::default()));
        assert_eq!(is_invalid(&history, &terms()), always, "{log}");
    }
}

#[test]
fn a_list_that_is_read_as_a_set_shows_no_order() {
    let history = |a, b, read| {
        serial(&format!(
            "ok txn [[:append 9 {b}]]; ok txn [[:append 9 {a}]]; ok txn [[:r 9 {read}]]"
        ))
    };
    for (a, b, read, expected) in [
        ("1", "2", "#{1 2}", Unknown),
        (":a", ":b", "#{:b :a}", Unknown),
        ("1", "2", "#{2}", Invalid),
    ] {
        assert_eq!(certified(&history(a, b, read), "strict-serializable"), expected, "{read}");
    }
    let promise: Property = "strict-serializable".parse().unwrap();
    let of_list = promise.certificate(&history("1", "2", "[1 2]"), &terms()).unwrap();
    assert!(verify(&history("1", "2", "#{1 2}"), &of_list).is_err());
    assert_eq!(verdict(&serial("ok append 2; ok append 1; ok read #{1 2}")), Unknown);
    assert_eq!(verdict(&serial("ok txn [[:w 9 #{1 2}]]; ok txn [[:r 9 #{2 1}]]")), Valid);
}

#[test]
fn completions_alone_are_checked_without_real_time() {
    let line = |process, steps| {
        format!(
            "{{\"time\":1,\"process\":{process},\"type\":\"ok\",\"f\":\"txn\",\"value\":{steps}}}\n"
        )
    };
    let first = line(1, r#"[["r",1,null],["w",2,1]]"#);
    let skew = read(&(first.clone() + &line(2, r#"[["r",2,null],["w",1,1]]"#)));
    assert_eq!(
        ["snapshot-isolation", "serializable"].map(|it| certified(&skew, it)),
        [Valid, Invalid]
    );

    let stale = |process| read(&(first.clone() + &line(process, r#"[["r",2,null]]"#)));
    assert_eq!([1, 2].map(|it| certified(&stale(it), "strict-serializable")), [Invalid, Unknown]);
    let mut exported = Vec::new();
    checker::write_subhistory(&stale(2), None, &mut exported).unwrap();
    assert_eq!(verdict(&read(str::from_utf8(&exported).unwrap())), Valid);

    assert_eq!(
        certified(&read("0 :ok :read {0 1, 1 1}\n1 :ok :read {0 1, 1 2}\n"), "bank"),
        Invalid
    );
    let headless = first.clone() + &first.replace("ok", "invoke");
    assert!(History::read(headless.as_bytes(), &Options::default()).is_err());
}
