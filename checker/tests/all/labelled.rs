//! Reads the labelled histories in `checker/tests/histories`, and checks each by the rule of its folder.
//!
//! The tests of `results` share this module, to take snapshots of the findings.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use checker::model::{FailedCas, ModelName};
use checker::{
    Causal, CheckSettings, Checker, Eventual, Finding, History, Keyspace, Linearizability, Options,
    Property, Sequential, Sessions, SetFull, Value, check_all, for_history,
};

/// A recorded history.
pub(crate) struct Recorded {
    pub(crate) folder: String,
    pub(crate) name: String,
    pub(crate) verdict: String,
    pub(crate) history: History,
}

pub(crate) fn recorded() -> Vec<Recorded> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checker/tests/histories");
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
pub(crate) fn linearizability(folder: &str) -> Option<Linearizability> {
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
fn unasked() -> CheckSettings {
    CheckSettings { is_initial_unknown: true, ..CheckSettings::default() }
}

pub(crate) fn judge(recorded: &Recorded) -> Finding {
    let all = Keyspace::all;
    if recorded.folder == "check" {
        let panel = for_history(&recorded.history, &unasked());
        let findings = check_all(&recorded.history, &panel).into_iter();
        return findings.max_by_key(Finding::verdict).expect("`Activity` always runs");
    }
    let judge: Box<dyn Checker> = match recorded.folder.as_str() {
        "set-full" => Box::new(SetFull::new(all())),
        "set-of-inserts" => Box::new(SetFull::new(all()).of_inserts()),
        "eventual" => Box::new(Eventual::new(all())),
        "sessions" => Box::new(Sessions::new(all())),
        "causal" => Box::new(Causal::new(all())),
        "sequential" => Box::new(Sequential::new(all()).of_each_key()),
        "liveness" | "bank" | "constant-sum" => {
            recorded.folder.parse::<Property>().unwrap().checker(&CheckSettings::default())
        }
        folder => Box::new(linearizability(folder).expect("a folder is a judgement")),
    };
    judge.check(&recorded.history)
}
