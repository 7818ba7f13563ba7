//! Tests that histories, findings and certificates with former names are read.

use checker::certificate::Certificate;
use checker::notes::Crash;
use checker::{Anomaly, Checker, History, Property, Recovery, Signature};
use serde_json::{Value, json};

fn history(notes: &[(&str, &str, Value)]) -> History {
    let lines = notes.iter().zip(1..).map(|((kind, f, value), time)| {
        let event =
            json!({"time": time, "process": "nemesis", "type": kind, "f": f, "value": value});
        format!("{event}\n")
    });
    History::parse(lines.collect::<String>().as_bytes()).unwrap()
}

#[test]
fn former_notes_give_todays_faults_and_anomalies() {
    let fault = json!({"fault": 1, "kind": "storm"});
    let cancelled =
        json!({"fault": 2, "kind": "damage", "evidence": {"called off": "why", "damaged": "log"}});
    let history = history(&[
        ("invoke", "begin", fault.clone()),
        ("info", "begin", fault),
        ("info", "end", json!({"fault": 1, "bit": true})),
        ("info", "end", cancelled),
        ("info", "crash", json!({"node": "n1", "status": "exited", "last words": "oops"})),
        ("info", "quiesce", json!({"at rest": false})),
    ]);
    let [first, second] = &history.faults()[..] else { panic!("{:?}", history.faults()) };
    assert_eq!((&*first.kind, first.took_effect), ("crash-loop", true));
    assert_eq!((&*second.kind, second.cancellation()), ("corruption", Some("why")));
    assert_eq!(second.evidence["corrupted"], "log");
    assert_eq!(history.notes_of::<Crash>().next().unwrap().last_output, "oops");
    assert_eq!(Recovery.check(&history).anomalies[0].name, "convergence timeout");
}

#[test]
fn a_former_anomaly_is_written_with_todays_names() {
    let former = json!({"name": "never at rest", "witness": [], "because": "b"});
    let anomaly: Anomaly = serde_json::from_value(former).unwrap();
    let current = json!({"name": "convergence timeout", "counterexample": [], "because": "b"});
    assert_eq!(json!(anomaly), current);
}

#[test]
fn a_renamed_anomaly_keeps_its_fingerprint() {
    let former = json!({"checker": "recovery", "anomaly": "lasting refusal"});
    let signature: Signature = serde_json::from_value(former).unwrap();
    assert_eq!(signature, Signature::new("recovery", "post-recovery outage"));
    let hash = xxhash_rust::xxh3::xxh3_64(b"etcd lasting refusal (recovery) ") >> 32;
    assert_eq!(signature.fingerprint("etcd"), format!("{hash:08x}"));
}

#[test]
fn a_former_certificate_is_read() {
    let claim = json!({"verdict": "invalid", "anomaly": "a", "witness": [1]});
    let former = json!({"promise": "live", "operations": 1, "keys": [claim]});
    let certificate: Certificate = serde_json::from_value(former).unwrap();
    assert_eq!(certificate.property, Property::Liveness);
    assert_eq!(json!(certificate)["keys"][0]["counterexample"], json!([1]));
}
