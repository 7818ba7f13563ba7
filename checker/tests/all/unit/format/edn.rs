//! Tests that the fast path and the slow path of the EDN parser agree, on unusual events.

use checker::test_support::takes_edn_fast_path;
use checker::{Format, History, HistoryError, Independent, Options};
use proptest::prelude::*;
use test_size::quick_or_full;

fn read(text: &[u8], independent: Independent) -> Result<History, HistoryError> {
    let options = Options { format: Some(Format::Edn), independent, ..Options::default() };
    History::read(text, &options)
}

/// Checks that both paths return the same events or the same error. The slow path is forced by
/// adding a discarded form (`#_ 0`) to each event, which the fast path does not support.
fn agree(events: &[String], independent: Independent) -> Result<(), TestCaseError> {
    let slow: Vec<String> = events.iter().map(|event| event.replacen('{', "{#_ 0 ", 1)).collect();
    let [quick, slow] =
        [events, &slow].map(|events| read(events.join("\n").as_bytes(), independent));
    match (quick, slow) {
        (Ok(quick), Ok(slow)) => prop_assert_eq!(quick.events(), slow.events()),
        (Err(quick), Err(slow)) => prop_assert_eq!(without_column(&quick), without_column(&slow)),
        (quick, slow) => prop_assert!(false, "quickly {quick:?}\nslowly {slow:?}"),
    }
    Ok(())
}

fn without_column(error: &HistoryError) -> String {
    match error {
        HistoryError::Syntax { line, message, .. } => format!("line {line}: {message}"),
        other => other.to_string(),
    }
}

fn scalar() -> impl Strategy<Value = String> {
    let odd = [
        "nil",
        "true",
        "false",
        "nils",
        "-0",
        "-7",
        "007",
        "+3",
        "1.5",
        "12N",
        "1/2",
        "0x1f",
        ":a",
        ":",
        "::b",
        ":a#b",
        "a.B{:c 1}",
        "\\a",
        "\\]",
        "\"a\\nb\"",
        "\"a b\"",
        "\"é\"",
        "\"\"",
        "#{2 1}",
        "{:a 1}",
        "(1 2)",
        "#_ 1 2",
        "; 3\n 4",
        "999999999999999999999",
        "9223372036854775807",
        ":nemesis",
        ":ok",
        "\"r:1\"",
        "[",
        "]",
        "",
    ];
    prop_oneof![
        3 => any::<i32>().prop_map(|number| number.to_string()),
        2 => prop::sample::select(odd.map(str::to_owned).to_vec()),
        1 => "[ !#-\\[\\]-~]{0,12}".prop_map(|text| format!("\"{text}\"")),
    ]
}

fn value() -> impl Strategy<Value = String> {
    let deeper = |inner: BoxedStrategy<String>| {
        let brackets = prop::sample::select(vec![("[", "]"), ("#{", "}"), ("[", "}")]);
        let members = prop::collection::vec(inner, 0..4);
        (brackets, members)
            .prop_map(|((open, close), members)| format!("{open}{}{close}", members.join(" ")))
    };
    let number = (0..9_u8).prop_map(|number| number.to_string());
    let pair = (0..3, scalar()).prop_map(|(key, value)| format!("[{key} {value}]"));
    let set = (0..3, deeper(number.boxed())).prop_map(|(key, set)| format!("[{key} {set}]"));
    let flat = deeper(scalar().boxed()).boxed();
    prop_oneof![2 => scalar(), 2 => pair, 1 => set, 1 => flat.clone(), 1 => deeper(flat)]
}

/// A field that is usually valid, and sometimes not.
fn field(
    name: &'static str,
    usual: &'static [&'static str],
) -> impl Strategy<Value = Option<String>> {
    let usual = prop::sample::select(usual).prop_map(str::to_owned);
    prop_oneof![
        30 => usual.prop_map(move |value| Some(format!(":{name} {value}"))),
        1 => scalar().prop_map(move |value| Some(format!(":{name} {value}"))),
        1 => Just(None),
    ]
}

/// An event with its fields in any order; sometimes a field is repeated or missing.
fn event() -> impl Strategy<Value = String> {
    let names = ["other", "debug", "type", "process", "f", "time", "value", "key"];
    let again = (prop::sample::select(names.to_vec()), scalar())
        .prop_map(|(name, value)| format!(":{name} {value}"));
    let fields = (
        field("type", &[":invoke", ":ok", ":fail", ":info", ":invoke", ":ok"]),
        field("process", &["0", "1", "2", "3"]),
        field("f", &[":read", ":write", ":cas", "\"add\""]),
        field("time", &["1", "2", "3", "120000"]),
        field("index", &["0", "12"]),
        prop::option::of(value()).prop_map(|value| value.map(|value| format!(":value {value}"))),
        prop::option::weighted(0.3, scalar()).prop_map(|key| key.map(|key| format!(":key {key}"))),
        prop::option::weighted(0.2, scalar())
            .prop_map(|node| node.map(|node| format!(":node {node}"))),
        prop::option::weighted(0.2, scalar())
            .prop_map(|why| why.map(|why| format!(":error {why}"))),
        prop::option::weighted(0.1, again),
    );
    let fields = fields.prop_map(|(a, b, c, d, e, f, g, h, i, j)| {
        [a, b, c, d, e, f, g, h, i, j].into_iter().flatten().collect::<Vec<String>>()
    });
    let parted = prop::sample::select(vec![", ", " ", ",", "  ", ",\n", ",  "]);
    // Replaces the space after the name of one field.
    let gap = (0..6_usize, prop::sample::select(vec![" ", " ", "\n", "  ", ", "]));
    let opened = prop::sample::select(vec!["{", "{", "#jepsen.history.Op{", "{ ", "x.Y{"]);
    (fields.prop_shuffle(), parted, gap, opened).prop_map(|(mut fields, parted, gap, opened)| {
        if let Some(field) = fields.get_mut(gap.0) {
            *field = field.replacen(' ', gap.1, 1);
        }
        format!("{opened}{}}}", fields.join(parted))
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(quick_or_full(400, 4_000)))]

    #[test]
    fn odd_events_are_read_alike(events in prop::collection::vec(event(), 1..4), choice in 0..3_usize) {
        agree(&events, [Independent::Auto, Independent::Yes, Independent::No][choice])?;
    }

    #[test]
    fn what_is_asked_and_answered_is_read_alike(
        asked in value(), answered in value(), kind in prop::sample::select(vec!["ok", "fail", "info"]),
        choice in 0..2_usize,
    ) {
        let event = |time: u32, kind: &str, value: &str| {
            format!("{{:type :{kind}, :process 1, :f :read, :time {time}, :value {value}}}")
        };
        let first = "{:type :invoke, :process 0, :f :read, :time 1, :value [1 nil]}".to_owned();
        let events = [first, event(2, "invoke", &asked), event(3, kind, &answered)];
        agree(&events, [Independent::Auto, Independent::No][choice])?;
    }
}

#[test]
fn usual_events_are_read_quickly() {
    let usual = [
        "{:index 0, :time 120000, :type :invoke, :process 3, :f :write, :value 42}",
        "#jepsen.history.Op{:index 0, :time 1, :type :invoke, :process 4, :f :read, :value [\"a\" [1 nil]]}",
        "\n{:type :ok, :f :write, :value [-4 #{7 5}], :process 3, :time 23, :index 4}",
        "{:process 4, :type :info, :f :read, :value [\"a\" nil], :error :no-quorum, :debug [1 [:a 2]]}",
    ];
    for independent in [Independent::Yes, Independent::No] {
        let value = if independent == Independent::Yes { "[-4 1]" } else { "42" };
        let events = usual.map(|text| text.replace("42", value));
        assert!(takes_edn_fast_path(&events, independent), "{events:#?}");
    }
}

#[test]
fn a_field_that_comes_again_hides_no_mistake() {
    let text = b"{:f :read, :value \"\xff\", :time 1, :type :invoke, :process 0, :value 1}";
    let refused = read(text, Independent::No).expect_err("it is not UTF-8");
    let refused = refused.to_string();
    assert!(refused.starts_with("line 1, column 20: bytes that are not UTF-8"), "{refused}");
}
