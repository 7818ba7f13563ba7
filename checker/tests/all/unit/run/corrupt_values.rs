//! Tests which errors count as reports of a corrupt value.

use checker::{CheckSettings, CorruptValues, History, check_all, for_history};

fn failed_read(error: &str) -> History {
    let lines = format!(
        r#"{{"time":1,"process":0,"type":"invoke","f":"read","key":"a:1","value":null}}
        {{"time":2,"process":0,"type":"fail","f":"read","key":"a:1","value":null,"error":"{error}"}}"#
    );
    History::parse(lines.as_bytes()).unwrap()
}

#[test]
fn a_reported_value_is_a_violation_and_an_error_of_the_server_is_none() {
    let history = failed_read("CORRUPT_VALUE #junk");
    let finding = CorruptValues::violation(&history).unwrap();
    assert_eq!(finding.anomalies[0].witness, history.operations());
    assert!(finding.anomalies[0].because.ends_with("written: #junk"));
    assert!(
        check_all(&history, &for_history(&history, &CheckSettings::default())).contains(&finding)
    );
    assert_eq!(CorruptValues::violation(&failed_read("error 13: CORRUPT_VALUE in page 7")), None);
}
