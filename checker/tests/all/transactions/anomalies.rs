//! Tests each anomaly on the smallest history that has it, beside a twin that does not.

use std::fmt::Write;

use checker::certificate::verify;
use checker::{
    Bank, CheckSettings, Checker, History, Keyspace, Level, Options, Property, Transactions, Value,
    Verdict,
};

use super::{history, judge, level};

/// The name of an anomaly, the weakest level that forbids it, a history with it, and a valid twin.
type Case = (&'static str, &'static str, &'static [&'static str], &'static [&'static str]);

#[rustfmt::skip]
const CASES: &[Case] = &[
    ("garbage read", "read-uncommitted", &["ax1", "rx12"], &["ax1", "rx1"]),
    ("duplicate elements", "read-uncommitted", &["ax1", "rx11"], &["ax1", "rx1"]),
    ("internal read", "read-uncommitted", &["ax1 rx"], &["ax1 rx1"]),
    ("internal read", "read-uncommitted", &["wx1 gx2", "wx2"], &["wx1 gx1", "wx2"]),
    ("future read", "read-uncommitted", &["rx1 ax1"], &["rx ax1"]),
    ("reordered appends", "read-uncommitted", &["ax1 ax2", "rx21"], &["ax1 ax2", "rx12"]),
    ("incompatible order", "read-uncommitted", &["ax1", "ax2", "rx12", "rx21"], &["ax1", "ax2", "rx21", "rx2"]),
    ("G0", "read-uncommitted", &["ax1 ay1", "ax2 ay2", "rx12", "ry21"], &["ax1 ay1", "ax2 ay2", "rx12", "ry12"]),
    ("G0", "read-uncommitted", &["wx1@1 wy1@2", "wx2@2 wy2@1"], &["wx1@1 wy1@1", "wx2@2 wy2@2"]),
    ("G0-process", "strong-session-read-uncommitted", &["p0 ax1", "|", "p0 ax2", "rx21"], &["ax1", "ax2", "rx21"]),
    ("G0-realtime", "strong-read-uncommitted", &["ax1", "|", "ax2", "rx2"], &["ax1", "ax2", "rx2"]),
    ("G1a (aborted read)", "read-committed", &["fail ax1", "rx1"], &["info ax1", "rx1"]),
    ("G1a (aborted read)", "read-committed", &["fail wx1", "gx1"], &["fail wx1", "wx1", "gx1"]),
    ("dirty update", "read-committed", &["fail ax1", "ax2", "rx12"], &["fail ax1", "ax2", "rx2"]),
    ("G1b (intermediate read)", "read-committed", &["ax1 ax2", "rx1"], &["ax1 ax2", "rx12"]),
    ("G1c", "read-committed", &["ax1 ry1", "ay1 rx1"], &["ax1 ry1", "ay1 rx"]),
    ("non-repeatable read", "read-atomic", &["wx1", "wx2", "gx1 gx2"], &["wx1", "wx2", "gx1 gx1"]),
    ("lost update", "cursor-stability", &["rx ax1", "rx ax2"], &["rx ax1", "rx1 ax2"]),
    ("G-single", "monotonic-atomic-view", &["ax1 ay1", "rx1 ry"], &["ax1 ay1", "rx ry"]),
    ("G-single", "monotonic-atomic-view", &["info ax1 ay1", "rx1 ry"], &["info ax1 ay1", "|", "rx ry"]),
    ("G-single", "read-atomic", &["wx1", "gx1 wx2 wy2", "gx1 gy2"], &["wx1", "wx2 wy2", "gx1 gy2"]),
    ("G-single-process", "strong-session-read-atomic", &["p0 wx1", "|", "p0 wx2", "|", "p0 gx1"], &["wx1", "wx2", "|", "gx1"]),
    ("G-single-realtime", "strong-read-atomic", &["wx1", "|", "wx2", "|", "gx1"], &["wx1", "|", "wx2", "gx1"]),
    ("G-nonadjacent (long fork)", "prefix", &["ax1", "ay1", "rx1 ry", "ry1 rx"], &["ax1", "ay1", "rx1 ry", "ry1 rx1"]),
    ("no version order", "read-atomic", &["wx1 wy1", "wx2 wy2", "gx1 gy2"], &["wx1 wy1", "wx2 wy2", "gx2 gy2"]),
    ("no version order", "parallel-snapshot-isolation", &["rx ay1 az1", "ry ax1 az2"], &["rx ay1 az1", "ry1 ax1 az2"]),
    ("G2-item (write skew)", "serializable", &["rx ay1", "ry ax1"], &["rx ay1", "ry1 ax1"]),
    ("G2-item", "serializable", &["rx ry ax1", "ay1", "rx ry1"], &["rx ry ax1", "ay1", "rx ry"]),
];

#[test]
fn each_anomaly_rules_out_its_level_and_no_weaker_one() {
    let mut told = String::new();
    for (name, weakest, broken, twin) in CASES {
        let finding = judge(&history(broken), level(weakest));
        let anomaly = finding.anomalies.iter().find(|anomaly| anomaly.name == *name);
        let anomaly = anomaly.unwrap_or_else(|| panic!("{name}: {finding:#?}"));
        for own in &finding.levels {
            let expected =
                if own.level.implies(level(weakest)) { Verdict::Invalid } else { Verdict::Valid };
            let is_comparable =
                own.level.order <= level(weakest).order || expected == Verdict::Invalid;
            let is_weaker =
                own.level.isolation <= level(weakest).isolation || expected == Verdict::Invalid;
            assert!(own.verdict == expected || !is_comparable || !is_weaker, "{name}: {own:?}");
        }
        assert_eq!(
            judge(&history(twin), Level::STRICT_SERIALIZABLE).verdict(),
            Verdict::Valid,
            "{twin:?}"
        );
        writeln!(told, "{name}: {}\n{}\n", broken.join(", "), anomaly.because).unwrap();
    }
    insta::assert_snapshot!("explanations", told);
}

#[test]
fn a_level_that_allows_the_anomalies_is_valid_and_still_names_them() {
    let finding = judge(&history(&["rx ay1", "ry ax1"]), level("strong-snapshot-isolation"));
    assert_eq!((finding.verdict(), finding.anomalies.len()), (Verdict::Valid, 0));
    let named: Vec<_> = finding.levels.iter().filter_map(|it| it.anomaly.as_deref()).collect();
    assert_eq!(named, ["G2-item (write skew)"; 3]);
}

#[test]
fn two_writers_of_one_key_are_no_write_skew() {
    let anomalies = judge(&history(&["rx ax1", "rx ax2"]), level("serializable")).anomalies;
    let names: Vec<&str> = anomalies.iter().map(|anomaly| anomaly.name.as_str()).collect();
    assert_eq!(names, ["lost update", "G2-item"]);
}

#[test]
fn a_long_list_is_shown_around_the_element_in_question() {
    let appends = "ax1 ax2 ax3 ax4 ax5 ax6 ax7 ax8 ax9";
    let anomalies =
        judge(&history(&["fail ax0", appends, "rx0123456789"]), level("read-committed")).anomalies;
    assert!(
        anomalies[0].because.contains("read [0 1 2 3 4 5 6 7 …] from"),
        "{}",
        anomalies[0].because
    );
}

#[test]
fn appends_between_two_of_one_list_are_left_out_of_the_witness() {
    let chain = history(&["ax1", "ax2", "ax3", "ax4 ay1", "rx1234", "rx ry1"]);
    let anomaly = &judge(&chain, level("serializable")).anomalies[0];
    let cycle: Vec<_> = anomaly.cycle.iter().map(|edge| (edge.from, edge.to)).collect();
    assert_eq!((cycle, anomaly.witness.len()), (vec![(0, 3), (3, 5), (5, 0)], 4));
}

#[test]
fn a_long_cycle_gives_way_to_a_short_one_that_needs_real_time() {
    let keys: Vec<char> = ('a'..='o').collect();
    let chain: Vec<String> =
        keys.windows(2).map(|pair| format!("r{}1 a{}1", pair[0], pair[1])).collect();
    let chain = chain.iter().map(String::as_str);
    let stale =
        history(&["aa1"].into_iter().chain(chain).chain(["|", "ro1 ra"]).collect::<Vec<_>>());
    let lengths = |name| {
        let anomalies = judge(&stale, level(name)).anomalies;
        anomalies.iter().map(|anomaly| anomaly.cycle.len()).collect::<Vec<_>>()
    };
    assert_eq!([lengths("serializable"), lengths("strict-serializable")], [[16], [2]]);
}

#[test]
fn the_witness_is_the_shortest_cycle() {
    let long = [
        "ra ab1",
        "rb ac1",
        "rc ad1",
        "rd ae1",
        "re af1 rg",
        "rf ah1",
        "rh aa1",
        "ag1 ri",
        "ai1 rf",
    ];
    let anomalies = judge(&history(&long), level("serializable")).anomalies;
    let cycle: Vec<_> = anomalies[0].cycle.iter().map(|edge| (edge.from, edge.to)).collect();
    assert_eq!(cycle, [(4, 7), (7, 8), (8, 4)]);
}

#[test]
fn transactions_between_two_of_a_process_are_left_out_of_the_witness() {
    let stale = history(&["p0 ax1", "|", "p0 ay1", "|", "p0 az1", "|", "p0 rx"]);
    let anomalies = judge(&stale, Level::STRICT_SERIALIZABLE).anomalies;
    assert_eq!((anomalies.len(), anomalies[0].witness.len()), (1, 2));
}

#[test]
fn many_readers_of_one_version_precede_all_later_writers_but_themselves() {
    let mut all = vec!["rx"; 6];
    all.extend(["ax1", "ax2", "ax3", "ax4", "ax5", "ax6 ay1", "rx ax7"]);
    assert_eq!(judge(&history(&all), Level::STRICT_SERIALIZABLE).verdict(), Verdict::Valid);
    for (reader, name) in [("rx ry1", "G-single"), ("rx ry1 ax8", "lost update")] {
        all[3] = reader;
        assert_eq!(judge(&history(&all), level("snapshot-isolation")).anomalies[0].name, name);
    }
    all[3] = "rx az1";
    all[12] = "rx rz ax7";
    assert_eq!(
        judge(&history(&all), level("serializable")).anomalies[0].name,
        "G2-item (write skew)"
    );
}

#[test]
fn what_reads_cannot_tell_apart_is_unknown_with_the_reason() {
    for (transactions, reason) in [
        (&["ax1", "wx2"][..], "both appended to and overwritten"),
        (&["ax1", "gx1"], "it is a list, and a read returned 1"),
        (&["info ax1", "fail ax2"], "no transaction was acknowledged"),
    ] {
        let finding = judge(&history(transactions), Level::STRICT_SERIALIZABLE);
        assert_eq!(finding.verdict(), Verdict::Unknown, "{transactions:?}");
        assert!(finding.summary.contains(reason), "{}", finding.summary);
    }
    let elsewhere = history(&["az1", "az1", "rx ay1", "ry ax1"]);
    assert_eq!(judge(&elsewhere, level("serializable")).verdict(), Verdict::Invalid);
}

#[test]
fn a_value_from_before_the_history_is_unknown_until_it_is_given() {
    let unsure =
        Transactions::new(Keyspace::all(), level("serializable")).where_initial_is_unknown(true);
    let verdict = |transactions| unsure.check(&history(transactions)).verdict();
    assert_eq!([verdict(&["gx0 wx1"]), verdict(&["ax1", "rx01"])], [Verdict::Unknown; 2]);
    let impossible: [&[&str]; 4] =
        [&["gx0", "gx5"], &["gx0", "gx"], &["gx0 wx1", "gx0 wx2"], &["ax1", "rx10"]];
    assert_eq!(impossible.map(verdict), [Verdict::Invalid; 4]);
    let whatever_it_held: [&[&str]; 4] =
        [&["rx", "rx9"], &["ax1", "rx011"], &["ax1", "rx019"], &["fail ax1", "rx01"]];
    assert_eq!(whatever_it_held.map(verdict), [Verdict::Invalid; 4]);
    let once_empty = unsure.check(&history(&["gx0", "gx"]));
    assert_eq!(once_empty.anomalies[0].witness[0].line(), 1, "the value is garbage, not the nil");
    let given = history(&["gx0 wx1"]).starting_with(&Value::Int(0));
    assert_eq!(judge(&given, level("serializable")).verdict(), Verdict::Valid);
}

#[test]
fn an_unanswered_append_that_was_read_is_part_of_the_execution_at_every_level() {
    let history = history(&["info ax1", "rx1"]);
    for name in ["read-uncommitted", "read-committed", "snapshot-isolation", "serializable"] {
        let certificate =
            Property::Isolation(level(name)).certificate(&history, &CheckSettings::default());
        assert_eq!(verify(&history, &certificate.unwrap()), Ok(Verdict::Valid), "{name}");
    }
}

fn edn(text: &str) -> History {
    History::read(text.as_bytes(), &Options::default()).unwrap()
}

#[test]
fn equal_keys_of_independent_databases_are_different() {
    let of = |second: u8| {
        let pair = |value: &str| {
            format!(
                "{{:process 0 :type :invoke :f :txn :value {value}}} {{:process 0 :type :ok :f :txn :value {value}}}"
            )
        };
        let history =
            edn(&(pair("[1 [[:append :x 1]]]") + &pair(&format!("[{second} [[:r :x nil]]]"))));
        judge(&history, Level::STRICT_SERIALIZABLE).verdict()
    };
    assert_eq!([of(1), of(2)], [Verdict::Invalid, Verdict::Valid]);
}

#[test]
fn a_step_of_another_kind_leaves_all_unjudged() {
    let history = edn(
        "{:type :invoke :value [[:r 1 nil]]} {:type :ok :value [[:r 1 5]]} {:type :invoke :value [[:incr 1 5]]}",
    );
    let finding = judge(&history, Level::STRICT_SERIALIZABLE);
    assert_eq!(finding.verdict(), Verdict::Unknown);
    assert!(
        finding.summary.contains("the txn of line 3 is not a list of steps"),
        "{}",
        finding.summary
    );
}

#[test]
fn a_bank_whose_reads_agree_is_broken_if_it_began_with_another_total() {
    let history = edn(
        "{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value {0 4, 1 5}}",
    );
    let verdict = |total| Bank::new(Keyspace::all()).with_total(total).check(&history).verdict();
    assert_eq!([verdict(9), verdict(10)], [Verdict::Valid, Verdict::Invalid]);
}

#[test]
fn a_wrong_total_is_blamed_on_a_transfer_only_if_no_account_is_missing() {
    let because = |second: &str| {
        let read = "{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value";
        let history = edn(&format!("{read} {{0 4, 1 5}}}} {read} {second}}}"));
        Bank::new(Keyspace::all()).check(&history).anomalies.remove(0).because
    };
    assert!(because("{0 4}").contains("R2 has 1 account, and R1 has 2"), "{}", because("{0 4}"));
    assert!(because("{0 4, 1 6}").contains("seen or applied in part"));
}

#[test]
fn a_bank_is_unknown_if_a_transfer_may_be_a_deposit() {
    let verdict = |transfer: &str| {
        let history = edn(&format!(
            "{{:process 0 :type :invoke :f :transfer :value {transfer}}} {{:process 0 :type :ok :f :transfer}}
             {{:process 0 :type :invoke :f :read}} {{:process 0 :type :ok :f :read :value {{0 4, 1 6}}}}"
        ));
        Bank::new(Keyspace::all()).with_total(9).check(&history).verdict()
    };
    assert_eq!(verdict("{:to 1 :amount 1}"), Verdict::Unknown);
    assert_eq!(verdict("{:from 0 :to 1 :amount 1}"), Verdict::Invalid);
}

#[test]
fn a_reply_that_leaves_out_a_write_accuses_nobody() {
    let history =
        edn("{:type :invoke :value [[:append 1 5] [:r 2 nil]]} {:type :ok :value [[:r 2 nil]]}
        {:type :invoke :value [[:r 1 nil]]} {:type :ok :value [[:r 1 [5]]]}");
    assert_eq!(judge(&history, Level::STRICT_SERIALIZABLE).verdict(), Verdict::Unknown);
}

#[test]
fn transactions_and_a_bank_in_one_history_are_judged_apart() {
    let pair = |fields: &str, reply: &str| {
        format!("{{:process 0 :type :invoke {fields}}} {{:process 0 :type :ok {fields} {reply}}}")
    };
    let history = edn(&[
        pair(":key \"t\" :f :txn :value [[:append 1 5]]", ""),
        pair(":key \"t\" :f :txn :value [[:r 1 nil]]", ""),
        pair(":key \"b\" :f :read", ":value {0 4, 1 5}"),
    ]
    .concat());
    for (promise, verdict) in [("strict-serializable", Verdict::Invalid), ("bank", Verdict::Valid)]
    {
        let certificate =
            promise.parse::<Property>().unwrap().certificate(&history, &CheckSettings::default());
        assert_eq!(verify(&history, &certificate.unwrap()), Ok(verdict), "{promise}");
    }
}

#[test]
fn an_export_names_steps_by_keywords() {
    let mut text = Vec::new();
    checker::write_subhistory(&history(&["ax1 rx1"]), None, &mut text).unwrap();
    let text = String::from_utf8(text).unwrap();
    assert!(text.contains("[[:append :x 1] [:r :x [1]]]"), "{text}");
}

#[test]
fn an_element_that_comes_back_as_a_text_is_named() {
    let history = edn(
        "{:type :invoke :value [[:append 1 5] [:r 1 nil]]} {:type :ok :value [[:append 1 5] [:r 1 [\"5\"]]]}",
    );
    assert!(checker::mixed_types(&history).unwrap().starts_with("5 was written and \"5\" read"));
}

#[test]
fn a_plain_read_beside_transactions_is_never_passed_unchecked() {
    let verdict = |key: &str, end: &str| {
        let events = [
            r#""type":"invoke","f":"txn","key":"t:db","value":[["w","x",3]]"#.to_owned(),
            r#""type":"ok","f":"txn","key":"t:db","value":[["w","x",3]]"#.to_owned(),
            format!(r#""type":"invoke","f":"read","key":"{key}""#),
            format!(r#""type":"{end}","f":"read","key":"{key}","value":4"#),
        ];
        let lines = events.map(|event| format!(r#"{{"time":1,"process":0,{event}}}"#));
        let history = History::parse(lines.join("\n").as_bytes()).unwrap();
        let checkers = checker::for_history(&history, &CheckSettings::default());
        let promises = checkers.iter().filter(|it| it.name() != "activity");
        Verdict::worst(promises.map(|it| it.check(&history).verdict()))
    };
    assert_eq!(verdict("t:x", "ok"), Verdict::Unknown);
    assert_eq!(verdict("t:x", "fail"), Verdict::Valid);
    assert_eq!(verdict("other:x", "ok"), Verdict::Invalid);
}
