//! Tests `src/compat.rs`.

#![expect(deprecated, reason = "tests the deprecated names")]

use checker::model::ModelName;
use checker::{Checker, Event, Finding, History, Promise, Terms};

#[test]
fn a_renamed_variant_is_the_one_that_its_former_name_parses_to() {
    assert!(matches!("linearizable".parse(), Ok(Promise::Linearizable)));
    assert!(matches!("durable".parse(), Ok(Promise::Durable)));
    assert!(matches!("deleted".parse(), Ok(Promise::Deleted)));
    assert!(matches!("convergent".parse(), Ok(Promise::Convergent)));
    assert!(matches!("live".parse(), Ok(Promise::Live)));
    assert!(matches!("queue".parse(), Ok(ModelName::Queue)));
}

#[test]
fn every_former_property_keeps_its_description_and_certificate() {
    for promise in Promise::ALL {
        assert_ne!(promise.about(), promise.name());
        assert_eq!(Promise::CERTIFIED.contains(&promise), promise.is_certified());
    }
}

/// Returns the model inferred from successful operations, each a function and a JSON value.
fn infer(operations: &[(&str, &str)]) -> ModelName {
    let steps = operations.iter().flat_map(|it| [("invoke", it), ("ok", it)]);
    let events = steps.enumerate().map(|(index, (kind, (f, value)))| {
        let head = format!(r#""time":{index},"process":0,"key":"k""#);
        let line = format!(r#"{{{head},"type":"{kind}","f":"{f}","value":{value}}}"#);
        serde_json::from_str::<Event>(&line).unwrap()
    });
    let entries: Vec<u32> = (0..).take(operations.len()).collect();
    ModelName::of(History::from_events(events).unwrap().ledger(), &entries)
}

#[test]
fn the_model_follows_from_functions_and_replies() {
    assert_eq!(infer(&[("write", "1")]), ModelName::Register);
    assert_eq!(infer(&[("enqueue", "1")]), ModelName::Queue);
    assert_eq!(infer(&[("add", "1"), ("read", "1")]), ModelName::Counter);
    assert_eq!(infer(&[("add", "1"), ("read", "[1]")]), ModelName::Set);
}

/// A wrapper that implements only the required methods.
struct Wrapper(Box<dyn Checker>);

impl Checker for Wrapper {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn check(&self, history: &History) -> Finding {
        self.0.check(history)
    }
}

#[test]
fn a_minimal_wrapper_gets_the_final_reads_of_the_built_in_checker() {
    for (property, anomaly, is_missing_data) in [
        (Promise::AtLeastOnce, "lost element", true),
        (Promise::AtLeastOnce, "read of a value never written", false),
        (Promise::Log, "lost record", true),
        (Promise::Log, "duplicate record", false),
        (Promise::LostWrites, "lost acknowledged write", true),
        (Promise::Convergence, "divergent replicas", false),
        (Promise::Linearizability, "lost update", false),
    ] {
        let finding = serde_json::json!({
            "checker": property, "verdict": "invalid", "summary": "",
            "anomalies": [{"name": anomaly, "witness": [], "because": ""}],
        });
        let finding: Finding = serde_json::from_str(&finding.to_string()).unwrap();
        let wrapper = Wrapper(property.checker(&Terms::default()));
        assert_eq!(wrapper.awaited_data(), wrapper.0.awaited_data(), "{property}");
        assert_eq!(wrapper.needs_all_replicas(), wrapper.0.needs_all_replicas(), "{property}");
        assert_eq!(wrapper.is_missing_data(&finding), is_missing_data, "{anomaly}");
        assert_eq!(wrapper.0.is_missing_data(&finding), is_missing_data, "{anomaly}");
    }
}
