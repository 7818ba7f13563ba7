//! Tests the checkers on small recorded histories, whose file names contain the fact they show and
//! their verdict.
//!
//! `tests/histories/<judgement>/<fact>.<verdict>.<format>`; the README there explains the folders.
//! The certificate of each history must prove the same verdict.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use checker::certificate::{Certificate, verify};
use checker::model::{FailedCas, ModelName};
use checker::{
    Causal, Checker, Eventual, Finding, Function, History, Keyspace, Linearizability, Operation,
    Options, Outcome, Promise, Sequential, SessionPromise, Sessions, SetFull, Terms, Value,
    check_all, for_history, write_subhistory,
};

/// A recorded history.
struct Recorded {
    folder: String,
    name: String,
    verdict: String,
    history: History,
}

fn recorded() -> Vec<Recorded> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/histories");
    let mut files: Vec<PathBuf> = Vec::new();
    for folder in std::fs::read_dir(root).unwrap().map(|entry| entry.unwrap().path()) {
        if folder.is_dir() {
            files.extend(std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()));
        }
    }
    files.sort();
    files.iter().map(|path| load(path)).collect()
}

fn load(path: &Path) -> Recorded {
    let name = path.file_name().unwrap().to_str().unwrap();
    let words: Vec<&str> = name.split('.').collect();
    let [fact, verdict, _] = words[..] else { panic!("<fact>.<verdict>.<format>, not {name}") };
    let options = Options { name: Some(name), ..Options::default() };
    let file = BufReader::new(File::open(path).unwrap());
    let history = History::read(file, &options).unwrap_or_else(|error| panic!("{name}: {error}"));
    let folder = path.parent().unwrap().file_name().unwrap().to_str().unwrap().to_owned();
    let history =
        if folder == "initial-zero" { history.starting_with(&Value::Int(0)) } else { history };
    Recorded { folder, name: fact.to_owned(), verdict: verdict.to_owned(), history }
}

/// Returns the linearizability checker for the histories in this folder.
fn linearizability(folder: &str) -> Option<Linearizability> {
    let of = |model| Some(Linearizability::of(model, Keyspace::all()));
    match folder {
        "register" | "initial-zero" => of(ModelName::Register),
        "register-observed" => {
            of(ModelName::Register).map(|it| it.where_failed_cas(FailedCas::ObservedDifference))
        }
        "kv" => of(ModelName::KeyValue),
        "set" => of(ModelName::Set),
        "counter" => of(ModelName::GrowOnlyCounter),
        "pn-counter" => of(ModelName::Counter),
        "queue" => of(ModelName::FifoQueue),
        "unordered-queue" => of(ModelName::UnorderedQueue),
        "unique-ids" => of(ModelName::UniqueIds),
        "lock" => of(ModelName::Mutex),
        "lock-of-holders" => of(ModelName::Lock),
        "guessed" => Some(Linearizability::guessed(Keyspace::all())),
        _ => None,
    }
}

/// The options that `schism check` uses by default: even the initial values of registers are
/// unknown.
fn unasked() -> Terms {
    Terms { is_initial_unknown: true, ..Terms::default() }
}

fn judge(recorded: &Recorded) -> Finding {
    let all = Keyspace::all;
    if recorded.folder == "check" {
        let panel = for_history(&recorded.history, &unasked());
        let findings = check_all(&recorded.history, &panel).into_iter();
        return findings.max_by_key(|finding| finding.verdict).expect("`Activity` always runs");
    }
    let judge: Box<dyn Checker> = match recorded.folder.as_str() {
        "set-full" => Box::new(SetFull::new(all())),
        "set-of-inserts" => Box::new(SetFull::new(all()).of_inserts()),
        "eventual" => Box::new(Eventual::new(all())),
        "sessions" => Box::new(Sessions::new(all())),
        "causal" => Box::new(Causal::new(all())),
        "sequential" => Box::new(Sequential::new(all()).of_each_key()),
        "live" | "bank" | "constant-sum" => {
            recorded.folder.parse::<Promise>().unwrap().checker(&Terms::default())
        }
        folder => Box::new(linearizability(folder).expect("a folder is a judgement")),
    };
    judge.check(&recorded.history)
}

#[test]
fn every_history_of_the_corpus_is_judged_as_its_name_says() {
    let all = recorded();
    assert!(all.len() >= 250, "only {} histories", all.len());
    let wrong: Vec<String> = all
        .iter()
        .map(|recorded| (recorded, judge(recorded)))
        .filter(|(recorded, finding)| finding.verdict.to_string() != recorded.verdict)
        .map(|(it, finding)| format!("{}/{}.{}: {finding:#?}", it.folder, it.name, it.verdict))
        .collect();
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), all.len(), wrong.join("\n"));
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
fn what_is_broken_has_a_name_a_witness_and_a_reason() {
    for recorded in recorded().iter().filter(|recorded| recorded.verdict == "invalid") {
        let finding = judge(recorded);
        let place = format!("{}/{}", recorded.folder, recorded.name);
        let anomaly = finding.anomalies.first().unwrap_or_else(|| panic!("{place}: none named"));
        assert!(!anomaly.name.is_empty() && anomaly.because.len() > 40, "{place}: {anomaly:#?}");
        assert!(!anomaly.witness.is_empty(), "{place}: {anomaly:#?}");
        // In the folder `sessions`, the file name begins with the broken guarantee.
        let told = recorded.name.replace('-', " ");
        let promise = SessionPromise::ALL.map(|it| it.to_string());
        let promise = promise.iter().find(|promise| told.starts_with(promise.as_str()));
        if let Some(promise) = promise.filter(|_| recorded.folder == "sessions") {
            assert!(anomaly.name.contains(promise.as_str()), "{place}: {anomaly:#?}");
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
        "set-full" => Promise::Set,
        "sessions" => Promise::Sessions,
        "causal" => Promise::Causal,
        "sequential" => Promise::Sequential,
        folder @ ("live" | "bank" | "constant-sum") => folder.parse().unwrap(),
        folder => {
            let judge = linearizability(folder).expect("a folder is a judgement");
            return Some(judge.certificate(&recorded.history));
        }
    };
    promise.certificate(&recorded.history, &Terms::default())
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
        let told = judge(&again).verdict.to_string();
        let text = String::from_utf8_lossy(&text);
        assert_eq!(told, recorded.verdict, "{}/{}:\n{text}", recorded.folder, recorded.name);
        exported += 1;
    }
    assert!(exported > 100, "only {exported} histories of one key");
}
