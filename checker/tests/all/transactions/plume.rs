//! Tests the reader of Plume's text format.

use checker::certificate::verify;
use checker::{CheckSettings, History, HistoryError, Options, Property, Verdict};

use super::level;

fn read(steps: &str) -> Result<History, HistoryError> {
    History::read(steps.replace(' ', "\r\n").as_bytes(), &Options::default())
}

fn verdict(steps: &str, name: &str) -> Verdict {
    let (history, promise) = (read(steps).unwrap(), Property::Isolation(level(name)));
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let verdict = promise.checker(&terms).check(&history).verdict();
    assert_eq!(verify(&history, &promise.certificate(&history, &terms).unwrap()), Ok(verdict));
    verdict
}

#[test]
fn only_the_lines_of_one_session_are_ordered() {
    let backwards = "r(1,5,0,0) w(1,5,1,1) r(1,0,2,2)";
    assert_eq!(verdict(backwards, "strong-session-serializable"), Verdict::Valid);
    assert_eq!(verdict(backwards, "strict-serializable"), Verdict::Unknown);
    assert_eq!(
        checker::usual_property(&read(backwards).unwrap()).name(),
        "strong-session-serializable"
    );
    assert_eq!(verdict("w(1,5,-7,9) r(1,0,-7,2)", "strict-serializable"), Verdict::Invalid);
}

#[test]
fn the_steps_of_a_transaction_need_not_be_adjacent() {
    assert_eq!(
        verdict("w(1,5,0,0) r(1,5,1,1) w(3,1,0,-1) w(2,5,0,0) r(2,0,1,1)", "read-atomic"),
        Verdict::Invalid
    );
}

#[test]
fn registers_begin_as_zero_and_aborted_writes_are_not_read() {
    let after_abort = |value| verdict(&format!("w(1,5,0,-1) r(1,{value},1,1) "), "read-committed");
    assert_eq!([0, 5, 6].map(after_abort), [Verdict::Valid, Verdict::Invalid, Verdict::Invalid]);
}

#[test]
fn every_transaction_of_a_long_file_has_its_steps() {
    let steps: Vec<String> =
        (0..300).map(|it| format!("w({it},1,0,{it}) r(-1,0,0,{it})")).collect();
    for (at, operation) in read(&steps.join(" ")).unwrap().operations().iter().enumerate() {
        let steps = serde_json::to_string(&operation.argument).unwrap();
        assert_eq!(steps, format!(r#"[["w",{at},1],["r",-1,0]]"#));
    }
}

#[test]
fn a_malformed_line_is_refused_with_its_number() {
    for third in [
        "r(1,2,3)",
        "r(1,2,3,4",
        "x(1,2,3,4)",
        "r(1,,3,4)",
        "r(1,2,3,4))",
        "r(1,99999999999999999999,3,4)",
        "r(1,1,0,0)",
    ] {
        let error = read(&format!("w(1,1,0,0) w(1,2,0,1) {third}")).unwrap_err().to_string();
        assert!(error.starts_with("line 3"), "{error}");
    }
}
