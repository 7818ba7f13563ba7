//! Tests what the verifier of transactions says about claims that were made by hand.

use checker::certificate::{Certificate, Claim, Kind, OfKey, verify};
use checker::{History, Level, Property, Value, Verdict};

use super::{history, level};

pub(super) fn invalid(witness: &[usize]) -> Claim {
    Claim::Invalid { anomaly: String::new(), witness: witness.to_vec() }
}

pub(super) fn verified(history: &History, level: Level, claim: Claim) -> Result<Verdict, String> {
    let keys = vec![OfKey { key: None, model: Some(Kind::Register), initial: Value::Nil, claim }];
    let (property, operations) = (Property::Isolation(level), history.operations().len());
    verify(history, &Certificate { property, operations, keys, ..Certificate::default() })
        .map_err(|refuted| refuted.why)
}

#[test]
fn a_write_skew_runs_under_snapshots_only_if_the_transactions_overlap() {
    let skew = history(&["rx ay1", "ry ax1"]);
    let run = |order: &[usize]| {
        verified(&skew, level("snapshot-isolation"), Claim::Valid { order: order.to_vec() })
    };
    assert_eq!(run(&[1, 2, 1, 2]), Ok(Verdict::Valid));
    assert_eq!(
        run(&[1, 1, 2, 2]).unwrap_err(),
        "line 2 returned a value that it cannot read at its place in the order"
    );
    assert!(run(&[1, 2, 1]).unwrap_err().contains("leaves out line 2"));
    assert_eq!(run(&[1, 2, 1, 2, 2]).unwrap_err(), "line 2 failed, or appears twice in the order");
}

#[test]
fn a_witness_without_a_writer_proves_nothing() {
    let fork = history(&["ax1", "ay1", "rx1 ry", "ry1 rx"]);
    let proves = |witness: &[usize]| verified(&fork, level("snapshot-isolation"), invalid(witness));
    assert_eq!(proves(&[1, 2, 3, 4]), Ok(Verdict::Invalid));
    assert_eq!(
        proves(&[2, 3, 4]).unwrap_err(),
        "the transactions of the counterexample have an execution"
    );
}

#[test]
fn a_value_that_two_transactions_write_proves_nothing() {
    let twice = history(&["wx1", "|", "wx2", "|", "wx1", "|", "gx1"]);
    assert!(verified(&twice, Level::STRICT_SERIALIZABLE, invalid(&[1, 3, 7])).is_err());
    assert!(verified(&twice, Level::STRICT_SERIALIZABLE, invalid(&[1, 3, 5, 7])).is_err());
    let read_between = history(&["wx1", "|", "gx1", "|", "wx1"]);
    assert!(verified(&read_between, Level::STRICT_SERIALIZABLE, invalid(&[3, 5])).is_err());
    let deleted = history(&["wx1", "|", "wx", "|", "gx"]);
    assert!(verified(&deleted, Level::STRICT_SERIALIZABLE, invalid(&[1, 5])).is_err());
}

#[test]
fn a_certificate_names_its_level_in_json() {
    let property = Property::Isolation(level("strong-session-snapshot-isolation"));
    let text = serde_json::to_string(&property).unwrap();
    assert_eq!(text, "\"strong-session-snapshot-isolation\"");
    assert_eq!(serde_json::from_str::<Property>(&text).unwrap(), property);
}
