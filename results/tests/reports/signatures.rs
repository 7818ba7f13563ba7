//! Tests that failures are identified by their facts, and never by their wording.

use checker::{
    AnomalyKind, Assertions, CheckSettings, Checker as _, Crashes, Finding, History, Recovery,
    Verdict,
};
use itertools::Itertools as _;
use results::batch::{Run, Status};
use results::explore::BugSymptom;
use results::known::{KnownFailure, KnownOutcome};
use results::{Summary, Symptom};
use serde_json::{Value, json};

use crate::sample;
use crate::script::history;

const STALE: &str = "a:1 write 1 > 1; a:1 write 2 > 2; a:1 read nil > 1";
/// Words by which earlier releases decided something.
const MISLEADING: &str =
    "1 unknown (x) 1 s into the run it ended. Cause: x. Its last output was: x";

fn with_notes(notes: &[(&str, Value)]) -> (History, Vec<Finding>) {
    let line = |(time, (name, value)): (u64, &(&str, Value))| {
        json!({ "time": time, "process": "nemesis", "type": "info", "f": name, "value": value })
            .to_string()
    };
    let history =
        History::parse(((1..).zip(notes).map(line).join("\n") + "\n").as_bytes()).unwrap();
    let findings = vec![
        Crashes.check(&history),
        Assertions::default().check(&history),
        Recovery.check(&history),
    ];
    (history, findings)
}

fn crash(node: &str, cause: &str, output: &str) -> (&'static str, Value) {
    (
        "crash",
        json!({ "node": node, "status": "exited with code 101", "cause": cause, "last output": output }),
    )
}

fn restless(because: &str) -> (&'static str, Value) {
    ("quiesce", json!({ "quiescent": false, "because": because }))
}

/// Returns runs with each kind of cause, an undecided key, and the checker's examples of histories.
fn runs() -> Vec<(History, Vec<Finding>)> {
    let check = |history: History| {
        let findings = checker::check_all(
            &history,
            &checker::for_history(&history, &CheckSettings::default()),
        );
        (history, findings)
    };
    let assertion = json!({ "node": "n2", "passed": 1, "failed": { "terms grow": "it failed" } });
    let mut runs = vec![
        with_notes(&[
            crash("n1", "log.rs:7", "a"),
            crash("n2", "log.rs:9", "b"),
            restless("n1 is down"),
        ]),
        with_notes(&[("assertions", assertion)]),
        check(history(&format!("{STALE}; a:2 frobnicate 1 > 1"))),
    ];
    let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/../checker/tests/histories");
    let folders =
        std::fs::read_dir(examples).unwrap().map(|it| it.unwrap().path()).filter(|it| it.is_dir());
    let files = folders.flat_map(|it| std::fs::read_dir(it).unwrap()).map(|it| it.unwrap().path());
    let small = files.filter_map(|it| std::fs::read(it).ok()).filter(|it| it.len() < 2000);
    runs.extend(small.filter_map(|it| History::parse(&it[..]).ok()).map(check));
    runs
}

fn reworded(finding: &Finding, words: &str) -> Finding {
    let mut reworded = Finding { summary: words.to_owned(), ..finding.clone() };
    for anomaly in &mut reworded.anomalies {
        words.clone_into(&mut anomaly.because);
        anomaly.cycle.iter_mut().for_each(|it| words.clone_into(&mut it.because));
    }
    reworded
}

/// Returns all that programs act on, without known failures and with an entry for the first anomaly.
fn decisions(history: &History, findings: &[Finding]) -> Value {
    let first = findings.iter().flat_map(|it| &it.anomalies).next();
    let entries = first.map(|it| json!({ "anomaly": it.name, "reason": "bug 7" }));
    let entries: Vec<KnownFailure> =
        entries.map(|it| serde_json::from_value(it).unwrap()).into_iter().collect();
    let decide = |entries: &[KnownFailure]| {
        let mut summary = Summary::new(&sample::info("suite", 1), history, findings);
        summary.known = KnownOutcome::of_run(entries, findings, false);
        summary.anomalies = Symptom::all(findings, Some(history), summary.known.as_ref());
        let mut run = Run::new("suite", 1, summary.verdict.into(), "");
        run.explain(&summary, findings);
        run.apply_known_failures(&summary, findings);
        let bugs = BugSymptom::all("etcd", &summary.anomalies, findings)
            .into_iter()
            .map(|it| it.fingerprint);
        json!([
            run.status,
            run.fingerprint,
            run.anomalies,
            run.reasons,
            summary.known,
            bugs.collect_vec()
        ])
    };
    json!([decide(&[]), decide(&entries)])
}

#[test]
fn rewording_every_sentence_changes_no_status_signature_or_known_failure() {
    let runs = runs();
    let anomalies = runs.iter().flat_map(|it| &it.1).flat_map(|it| &it.anomalies);
    let kinds: Vec<AnomalyKind> = anomalies.map(|it| it.kind).unique().collect();
    assert!(kinds.len() >= 15, "{kinds:?}");
    for (history, findings) in &runs {
        let expected = decisions(history, findings);
        for words in ["etwas anderes", MISLEADING] {
            let other = findings.iter().map(|it| reworded(it, words)).collect_vec();
            assert_eq!(decisions(history, &other), expected, "{findings:?}");
        }
    }
}

#[test]
fn nodes_counts_and_other_output_do_not_change_a_signature_but_the_cause_does() {
    let of = |note| {
        let (history, findings) = with_notes(&[note]);
        Symptom::all(&findings, Some(&history), None).remove(0).signature
    };
    assert_eq!(of(restless("n1 has 3 hints")), of(restless("n2 has 40 hints")));
    assert_ne!(of(restless("n1 has 3 hints")), of(restless("n1 believes 3 nodes down")));
    assert_eq!(of(crash("n1", "log.rs:7", "serving")), of(crash("n2", "log.rs:7", "idle")));
    assert_eq!(of(crash("n1", "Tue Jan 5 torn", "")), of(crash("n1", "Wed Feb 3 torn", "")));
    assert_ne!(of(crash("n1", "log.rs:7", "idle")), of(crash("n1", "log.rs:9", "idle")));
    let (_, findings) = with_notes(&[crash("n1", "log.rs:7.", "idle")]);
    assert_eq!(
        Symptom::all(&findings, None, None)[0].signature,
        of(crash("n1", "log.rs:7.", "idle"))
    );
}

#[test]
fn a_run_has_its_anomalies_and_reasons_as_fields() {
    let (history, mut findings) = with_notes(&[crash("n2", "a", "b"), crash("n3", "a", "c")]);
    findings.push(Finding::unknown("mine", &checker::Reason::Unnamed.because("who knows")));
    let summary = Summary::new(&sample::info("suite", 1), &history, &findings);
    assert_eq!(summary.verdict, Verdict::Invalid);
    let mut run = Run::new("suite", 1, Status::Invalid, "");
    run.explain(&summary, &findings);
    let run = json!(run);
    let crash = &run["anomalies"][0];
    assert_eq!(
        json!([crash["anomaly"], crash["nodes"], crash["count"]]),
        json!(["node crash", ["n2"], 2])
    );
    assert_eq!(run["reasons"], json!(["interrupted", "unnamed"]));
}
