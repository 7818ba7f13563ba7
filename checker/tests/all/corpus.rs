//! Tests the checkers on small recorded histories, whose file names contain the fact they show and
//! their verdict.
//!
//! `tests/histories/<judgement>/<fact>.<verdict>.<format>`; the README there explains the folders.
//! The certificate of each history must prove the same verdict.

use checker::certificate::{Certificate, verify};
use checker::{
    CheckSettings, Function, History, Operation, Options, Outcome, Property, Reason,
    SessionGuarantee, write_subhistory,
};

use crate::labelled::{Recorded, judge, linearizability, recorded};

#[test]
fn every_history_of_the_corpus_is_judged_as_its_name_says() {
    let all = recorded();
    assert!(all.len() >= 250, "only {} histories", all.len());
    let wrong: Vec<String> = all
        .iter()
        .map(|recorded| (recorded, judge(recorded)))
        .filter(|(recorded, finding)| finding.verdict().to_string() != recorded.verdict)
        .map(|(it, finding)| format!("{}/{}.{}: {finding:#?}", it.folder, it.name, it.verdict))
        .collect();
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), all.len(), wrong.join("\n"));
}

#[test]
fn every_unknown_history_of_the_corpus_names_its_reason() {
    for recorded in recorded() {
        let finding = judge(&recorded);
        assert!(!finding.reasons().contains(&Reason::Unnamed), "{}: {finding:?}", recorded.name);
    }
}

#[test]
fn what_is_not_judged_is_said_by_name_with_what_would_help() {
    let named = [
        ("transactions-that-spell-out-what-they-do", "--initial 0"),
        ("balances-that-were-only-read", "-p bank"),
        ("an-account-is-overdrawn", "-p constant-sum"),
        ("written-values-read-as-a-list", "-m set"),
        ("comments-read-as-a-set", "-m set"),
        ("lists-that-were-only-read", "-m set"),
        ("two-jobs-leave-in-the-other-order", "-m unordered-queue or -m fifo-queue"),
        ("a-first-read-of-what-only-a-later-write-failed-to-leave", "--initial 0"),
    ];
    let all: Vec<Recorded> = recorded().into_iter().filter(|it| it.folder == "check").collect();
    for (name, help) in named {
        let recorded = all.iter().find(|recorded| recorded.name == name).expect(name);
        let summary = judge(recorded).summary;
        assert!(summary.contains(help), "{name}: {summary}");
    }
}

#[test]
fn a_session_anomaly_has_the_guarantee_that_its_file_name_begins_with() {
    for recorded in
        recorded().iter().filter(|it| it.folder == "sessions" && it.verdict == "invalid")
    {
        let fact = recorded.name.replace('-', " ");
        let anomaly = &judge(recorded).anomalies[0];
        for guarantee in SessionGuarantee::ALL.map(|it| it.to_string()) {
            assert!(
                !fact.starts_with(&guarantee) || anomaly.name.contains(&guarantee),
                "{fact}: {anomaly:#?}"
            );
        }
    }
}

/// Returns the certificate for a history, or `None` if it cannot be verified.
fn certificate(recorded: &Recorded) -> Option<Certificate> {
    // The moments at which a drain takes its values are not recorded, nor is the value that an
    // unanswered dequeue took.
    let is_vague = |one: &Operation| {
        one.f == Function::Drain || one.f == Function::Dequeue && one.outcome == Outcome::Info
    };
    let is_unordered = recorded.folder == "unordered-queue";
    if is_unordered && recorded.history.operations().iter().any(is_vague) {
        return None;
    }
    let promise = match recorded.folder.as_str() {
        "check" | "eventual" | "set-of-inserts" => return None,
        "set-full" => Property::Set,
        "sessions" => Property::Sessions,
        "causal" => Property::Causal,
        "sequential" => Property::Sequential,
        folder @ ("liveness" | "bank" | "constant-sum") => folder.parse().unwrap(),
        folder => {
            let judge = linearizability(folder).expect("a folder is a judgement");
            return Some(judge.certificate(&recorded.history));
        }
    };
    promise.certificate(&recorded.history, &CheckSettings::default())
}

#[test]
fn the_certificate_of_every_history_proves_its_verdict() {
    for recorded in recorded() {
        let place = format!("{}/{}", recorded.folder, recorded.name);
        let Some(certificate) = certificate(&recorded) else { continue };
        let verdict = verify(&recorded.history, &certificate)
            .unwrap_or_else(|refuted| panic!("{place}: {refuted}\n{certificate:#?}"));
        assert_eq!(verdict.to_string(), recorded.verdict, "{place}: {certificate:#?}");
    }
}

#[test]
fn an_export_of_one_key_is_judged_as_its_history_was() {
    let all = recorded();
    let folders = ["register", "initial-zero", "set", "counter", "pn-counter", "queue"];
    let more = ["unordered-queue", "unique-ids", "lock", "lock-of-holders", "eventual"];
    let is_told = |recorded: &&Recorded| {
        let folder = recorded.folder.as_str();
        folders.contains(&folder) || more.contains(&folder)
    };
    let mut exported = 0;
    for recorded in all.iter().filter(is_told) {
        let [key] = recorded.history.ledger().keys()[..] else { continue };
        let key = Some(key).filter(|key| !key.is_empty());
        let mut text = Vec::new();
        write_subhistory(&recorded.history, key, &mut text).expect("writing to memory cannot fail");
        let history = History::read(text.as_slice(), &Options::default());
        let history = history.unwrap_or_else(|error| panic!("{}: {error}", recorded.name));
        // The first operation of the export writes the initial value of the register.
        let (folder, name) = (recorded.folder.clone(), recorded.name.clone());
        let again = Recorded { folder, name, verdict: recorded.verdict.clone(), history };
        let actual = judge(&again).verdict().to_string();
        let text = String::from_utf8_lossy(&text);
        assert_eq!(actual, recorded.verdict, "{}/{}:\n{text}", recorded.folder, recorded.name);
        exported += 1;
    }
    assert!(exported > 100, "only {exported} histories of one key");
}
