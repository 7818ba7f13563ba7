//! Tests transactions on keys that held values before the history began.

use std::collections::HashSet;
use std::fmt::Write;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::certificate::verify;
use checker::{CheckSettings, History, Level, Options, Property, Reason, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use super::{history, level};
use crate::stores::seeds;
use crate::support::rng;

/// Returns the verdict with `--initial` or without, and asserts that the certificate proves no other.
fn verdict(history: &History, initial: Option<Value>) -> Verdict {
    let settings = CheckSettings { is_initial_unknown: initial.is_none(), ..<_>::default() };
    let history = history.clone().starting_with(&initial.unwrap_or(Value::Nil));
    let property = Property::Isolation(level("strict-serializable"));
    let verdict = property.checker(&settings).check(&history).verdict();
    assert_eq!(verify(&history, &property.certificate(&history, &settings).unwrap()), Ok(verdict));
    verdict
}

#[test]
fn an_early_read_may_see_an_initial_value_that_is_also_written() {
    let cases: [(i64, &[&str]); 6] = [
        (1, &["gx1 wx1", "gx1 wx1", "gx1 wx1"]),
        (1, &["gx1 wx2", "gx2 wx1", "gx1 wx2"]),
        (1, &["wx1 gy1", "wy1 gx1", "|", "wz1", "wz1"]),
        (2, &["gx2 wx1", "gx1 wx2"]),
        (2, &["gx2 wx1", "gx1 wx2", "wy", "|", "gy"]),
        (1, &["wx1 gy1", "wy1 gx1", "gz1", "fail wz1"]),
    ];
    for (initial, transactions) in cases {
        let initials = [Some(Value::Int(initial)), None, Some(Value::Nil)];
        let verdicts = initials.map(|initial| verdict(&history(transactions), initial));
        assert_eq!(verdicts, [Valid, Unknown, Invalid], "{transactions:?}");
    }
}

#[test]
fn unique_values_and_keys_that_are_read_as_empty_are_not_doubted() {
    let cases: [&[&str]; 5] = [
        &["wx1 gy1", "wy1 gx1"],
        &["wx1", "gx1 wx2", "gx1 wx3"],
        &["gx2 wx1", "gx1 wx2", "gy"],
        &["wx1 gy1", "wy1 gx1", "gz1 gu", "fail wz1"],
        &["gx", "gx1 wx1", "gx1 wx1", "gx1 wx1"],
    ];
    for transactions in cases {
        assert_eq!(verdict(&history(transactions), None), Invalid, "{transactions:?}");
    }
}

#[test]
fn a_counterexample_states_the_assumption_only_if_an_initial_value_explains_it() {
    let cases: [(&str, &[&str], bool); 9] = [
        ("serializable", &["wx1 gy1", "wy1 gx1"], true),
        ("read-committed", &["wx2", "|", "fail wx1", "gx1"], true),
        // Both keys need an initial value.
        ("serializable", &["wx3 wy3", "|", "fail wx1 wy2", "gx1 gy2"], true),
        // Real time, or a read of nil, rules the initial value out.
        ("strict-serializable", &["wx2", "|", "fail wx1", "gx1"], false),
        ("serializable", &["wx1 gy1", "wy1 gx1", "gx gy"], false),
        // No initial value helps.
        ("serializable", &["wx1 wy1", "|", "gx1 gy", "gx"], false),
        ("serializable", &["wx1", "wx2", "|", "gx1 gx2"], false),
        ("serializable", &["wx1", "|", "wx2 gx1"], false),
        ("serializable", &["gx wy1", "gy wx1"], false),
    ];
    for (name, transactions, depends) in cases {
        for is_initial_unknown in [true, false] {
            let settings = CheckSettings { is_initial_unknown, ..CheckSettings::default() };
            let checker = Property::Isolation(level(name)).checker(&settings);
            let because = &checker.check(&history(transactions)).anomalies[0].because;
            let is_stated = because.contains("--initial");
            assert_eq!(is_stated, depends && is_initial_unknown, "{transactions:?}: {because}");
        }
    }
}

/// A strictly serializable store whose registers begin with values from the range that its clients write.
struct PreloadedStore {
    held: Vec<i64>,
    /// The key and the value of each attempted write.
    written: Vec<(usize, i64)>,
}

/// A key, and the value to write unless the step is a read.
type Step = (usize, Option<i64>);

impl PreloadedStore {
    fn has_unique_writes(&self) -> bool {
        self.written.iter().collect::<HashSet<_>>().len() == self.written.len()
    }

    fn random_steps(&mut self, rng: &mut ChaCha8Rng) -> Vec<Step> {
        let mut steps = Vec::new();
        for _ in 0..rng.random_range(1..3) {
            let (key, kind) = (rng.random_range(0..self.held.len()), rng.random_range(0..3));
            steps.extend((kind < 2).then_some((key, None)));
            steps.extend((kind > 0).then(|| (key, Some(rng.random_range(1..4)))));
        }
        self.written.extend(steps.iter().filter_map(|(key, value)| Some((*key, (*value)?))));
        steps
    }

    fn event(process: usize, kind: &str, steps: &[Step], mut held: Option<&mut [i64]>) -> String {
        let mut text = String::new();
        for &(key, value) in steps {
            let result = held.as_mut().map(|held| {
                held[key] = value.unwrap_or(held[key]);
                held[key]
            });
            let shown = value.or(result).map_or("nil".to_owned(), |it| it.to_string());
            write!(text, "[:{} {key} {shown}]", if value.is_some() { "w" } else { "r" }).unwrap();
        }
        format!("{{:process {process} :type :{kind} :f :txn :value [{text}]}}\n")
    }

    /// Runs a transaction, and returns its completion.
    fn execute(&mut self, process: usize, steps: &[Step], rng: &mut ChaCha8Rng) -> String {
        let outcome = *["ok", "ok", "ok", "ok", "ok", "info", "fail"].choose(rng).unwrap();
        let commits = outcome == "ok" || outcome == "info" && rng.random();
        let reply = Self::event(process, outcome, steps, commits.then_some(&mut self.held));
        if outcome == "ok" { reply } else { Self::event(process, outcome, steps, None) }
    }

    /// Each transaction takes effect when it is invoked or when it completes.
    fn run(&mut self, rng: &mut ChaCha8Rng) -> String {
        let (mut edn, mut open, count) = (String::new(), Vec::new(), rng.random_range(3..13));
        for process in 0..count {
            let steps = self.random_steps(rng);
            edn += &Self::event(process, "invoke", &steps, None);
            let completion = rng.random_bool(0.5).then(|| self.execute(process, &steps, rng));
            open.push((process, steps, completion));
            while open.len() > if process + 1 == count { 0 } else { rng.random_range(1..7) } {
                let (process, steps, completion) =
                    open.swap_remove(rng.random_range(0..open.len()));
                edn += &completion.unwrap_or_else(|| self.execute(process, &steps, rng));
            }
        }
        edn
    }
}

#[test]
fn a_correct_store_is_not_accused_if_values_repeat_or_no_initial_value_is_written() {
    let (seeds, mut unknown) = (seeds(0..20_000), 0);
    let settings = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    for &seed in &seeds {
        let mut rng = rng(seed);
        let initial: Vec<i64> = (0..=seed % 3).map(|_| rng.random_range(1..4)).collect();
        let mut store = PreloadedStore { held: initial.clone(), written: Vec::new() };
        let edn = store.run(&mut rng);
        if store.has_unique_writes()
            && store.written.iter().any(|(key, value)| initial[*key] == *value)
        {
            continue;
        }
        let history = History::read(edn.as_bytes(), &Options::default()).unwrap();
        let property = Property::Isolation(level("strict-serializable"));
        let finding = property.checker(&settings).check(&history);
        let is_accused = finding.levels.iter().any(|it| it.verdict == Invalid);
        assert!(!is_accused, "seed {seed}, from {initial:?}:\n{edn}");
        unknown += usize::from(finding.reasons().contains(&Reason::InitialValue));
    }
    assert!(unknown > seeds.len() / 4, "{unknown}");
}

#[test]
fn every_accusation_of_a_correct_store_states_the_assumption() {
    let (seeds, mut accusations) = (seeds(0..200_000), 0);
    let settings = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    for &seed in &seeds {
        let mut rng = rng(seed);
        let held: Vec<i64> = (0..=seed % 3).map(|_| rng.random_range(1..4)).collect();
        let mut store = PreloadedStore { held, written: Vec::new() };
        let edn = store.run(&mut rng);
        if !store.has_unique_writes() {
            continue;
        }
        let history = History::read(edn.as_bytes(), &Options::default()).unwrap();
        let wanted = Level::all().nth(seed as usize / 3 % 30).unwrap();
        for anomaly in Property::Isolation(wanted).checker(&settings).check(&history).anomalies {
            assert!(anomaly.because.contains("--initial"), "{wanted}: {}\n{edn}", anomaly.because);
            accusations += 1;
        }
    }
    println!("{accusations} accusations");
    assert!(accusations > 0);
}

#[test]
fn a_list_that_begins_with_elements_is_unknown() {
    let nine = || Some(Value::List(vec![Value::Int(9)]));
    let (kept, lost) = (["rx9", "|", "ax1", "|", "rx91"], ["rx", "|", "ax1", "|", "rx1"]);
    assert_eq!([kept, lost].map(|it| verdict(&history(&it), nine())), [Unknown; 2]);
    for initial in [Value::List(Vec::new()), Value::Int(0)] {
        let verdicts = [kept, lost].map(|it| verdict(&history(&it), Some(initial.clone())));
        assert_eq!(verdicts, [Invalid, Valid], "{initial}");
    }
}
