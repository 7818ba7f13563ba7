//! Tests version 2 of snapshots, and pins the findings of the labelled histories with it.

use std::sync::LazyLock;

use checker::{
    Anomaly, CheckSettings, DependencyKind, Event, Finding, History, Outcome, Process, Property,
    Value, Verdict,
};
use itertools::Itertools as _;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use results::Snapshot;

use crate::labelled::{Recorded, judge, recorded};
use crate::script::history;

/// Histories of the kinds that the labelled ones lack. `X`, `Y` and `Z` are opaque values, and `K` and `L` keys.
#[rustfmt::skip]
const SCRIPTS: &[(&str, &str)] = &[
    ("linearizability", "K write X > X; K cas [X Y] > [X Y]; K read nil > X"),
    ("set", "K add X > X; K add Y > Y; K add Z > Z; K read nil > #{X Y Z}; K read nil > #{Y Z}"),
    ("serializable", "- txn [[:r K nil] [:append L X]] > [[:r K nil] [:append L X]]; - txn [[:r L nil] [:append K Y]] > [[:r L nil] [:append K Y]]"),
    ("strict-serializable", "- txn [[:w K X]] > [[:w K X 17]]; - txn [[:r K nil]] > [[:r K nil]]"),
    ("read-committed", "- txn [[:append K X]] > fail [[:append K X]]; - txn [[:r K nil]] > [[:r K [X]]]"),
    ("counter", "K add 5 > 5; K add 10 > 10; K read nil > 8"),
    ("fifo", "K enqueue X > X; K enqueue Y > Y; K dequeue nil > Y; K dequeue nil > X"),
    ("leases", "K acquire {:owner X :lease_ms 2000} > 7; K acquire {:owner Y :lease_ms 2000} > 8"),
    ("log", "K send X > 10; K send Y > 20; K poll 0 > [[20 Y]]"),
    ("log", "- send [[:send K X]] > [[:send K [10 X]]]; - send [[:send K Y]] > [[:send K [20 Y]]]; - poll [[:poll]] > [[:poll {K [[10 Y]]}]]"),
    ("watch", "K write X > 4; K write Y > 7; K watch {:revision 1} > [[7 Y]]"),
];
const NAMES: [u32; 5] = [101, 102, 103, 104, 105];

static INVALID: LazyLock<Vec<(Recorded, Finding)>> = LazyLock::new(|| {
    let invalid = recorded().into_iter().filter(|it| it.verdict == "invalid");
    invalid
        .map(|it| {
            let finding = judge(&it);
            (it, finding)
        })
        .collect()
});

fn check_scripts(names: &[u32], edit: impl Fn(Event) -> Event) -> Vec<Finding> {
    let check = |(property, script): &(&str, &str)| {
        let script =
            "XYZKL".chars().zip(names).fold((*script).to_owned(), |text, (letter, name)| {
                text.replace(letter, &name.to_string())
            });
        let history =
            History::from_events(history(&script).events().iter().cloned().map(&edit)).unwrap();
        let finding = property
            .parse::<Property>()
            .unwrap()
            .checker(&CheckSettings::default())
            .check(&history);
        assert_eq!(finding.verdict(), Verdict::Invalid, "{script}: {finding:?}");
        finding
    };
    SCRIPTS.iter().map(check).collect()
}

/// Returns findings with every kind of counterexample.
pub(crate) fn all_kinds() -> Vec<Finding> {
    INVALID.iter().map(|(_, it)| it.clone()).chain(check_scripts(&NAMES, |it| it)).collect()
}

fn full(finding: &Finding) -> Snapshot {
    Snapshot::full(std::slice::from_ref(finding))
}

#[test]
fn the_labelled_histories_keep_their_counterexamples() {
    for folder in INVALID.chunk_by(|(one, _), (next, _)| one.folder == next.folder) {
        let mut sections = folder.iter().map(|(it, finding)| {
            assert!(finding.anomalies[0].because.len() > 40, "{} lacks an explanation", it.name);
            // The header and the verdict are the same for all.
            format!("# {}\n{}", it.name, full(finding).to_string().split_once("\n\n").unwrap().1)
        });
        insta::with_settings!({ snapshot_path => "snapshots/labelled", prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(folder[0].0.folder.as_str(), sections.join("\n"));
        });
    }
}

#[test]
fn amounts_offsets_revisions_and_tokens_stay() {
    insta::assert_snapshot!(Snapshot::full(&check_scripts(&NAMES, |it| it)));
}

#[test]
fn reading_another_of_the_same_values_changes_a_snapshot() {
    let mut finding = check_scripts(&NAMES, |it| it).remove(0);
    let snapshots = [101, 102, 103].map(|value| {
        finding.anomalies[0].witness.last_mut().unwrap().outcome = Outcome::Ok(Value::Int(value));
        full(&finding).to_string()
    });
    assert!(snapshots.iter().all_unique(), "{snapshots:#?}");
}

/// Each returns `None` if it does not apply, and otherwise changes the counterexample at this operation.
const CHANGES: [fn(&mut Anomaly, usize) -> Option<()>; 6] = [
    |it, at| {
        it.witness.remove(at);
        Some(())
    },
    |it, at| it.witness[at].is_ok().then(|| it.witness[at].outcome = Outcome::Info),
    |it, at| {
        it.witness[at]
            .is_ok()
            .then(|| it.witness[at].outcome = Outcome::Ok(Value::Set(vec![-7; 3])))
    },
    |it, at| {
        let next = it.witness.get(at + 1)?.process;
        it.witness[at].process = if it.witness[at].process == next { u32::MAX } else { next };
        Some(())
    },
    |it, at| {
        it.witness[at]
            .precedes(it.witness.last()?)
            .then(|| it.witness[at].completed = Some(usize::MAX))
    },
    |it, at| {
        it.cycle.get_mut(at).filter(|it| it.kind != DependencyKind::Process)?.kind =
            DependencyKind::Process;
        Some(())
    },
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 6, max_shrink_iters: 0, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn shifting_times_and_renaming_processes_leaves_a_snapshot_unchanged(
        shift in 1..1_u64 << 50,
        mask in 1..1_u32 << 20,
        names in Just((200..300).collect_vec()).prop_shuffle(),
    ) {
        let edit = |event: Event| {
            let process = match event.process {
                Process::Client(number) => Process::Client(number ^ mask),
                Process::Nemesis => Process::Nemesis,
            };
            Event { time: event.time + shift, process, ..event }
        };
        let scripts = check_scripts(&NAMES, |it| it);
        prop_assert_eq!(Snapshot::full(&scripts), Snapshot::full(&check_scripts(&names, edit)));
        for (recorded, _) in &*INVALID {
            let events = || recorded.history.events().iter().cloned();
            prop_assert_eq!(recheck(recorded, events()), recheck(recorded, events().map(edit)), "{}", recorded.name);
        }
    }

    #[test]
    fn the_position_in_the_history_leaves_a_snapshot_unchanged(gap in 2..100_usize, mask: u32) {
        for mut finding in all_kinds() {
            let before = full(&finding);
            finding.anomalies.reverse();
            finding.anomalies.iter_mut().for_each(|it| spread(it, gap, mask));
            prop_assert_eq!(full(&finding), before);
        }
    }

    #[test]
    fn a_different_counterexample_changes_a_snapshot(index: prop::sample::Index) {
        for finding in all_kinds() {
            let before = full(&finding);
            let at = index.index(finding.anomalies[0].witness.len());
            for (number, change) in CHANGES.iter().enumerate() {
                let mut other = finding.clone();
                if change(&mut other.anomalies[0], at).is_some() {
                    prop_assert_ne!(&full(&other), &before, "change {}", number);
                }
            }
        }
    }
}

/// Checks `events` by the rule of `like`.
fn recheck(like: &Recorded, events: impl Iterator<Item = Event>) -> Snapshot {
    let history = History::from_events(events).unwrap();
    full(&judge(&Recorded {
        folder: like.folder.clone(),
        name: String::new(),
        verdict: String::new(),
        history,
    }))
}

/// Moves the events apart, as if others lay between them, and renames processes and nodes.
fn spread(anomaly: &mut Anomaly, gap: usize, mask: u32) {
    for operation in &mut anomaly.witness {
        operation.invoked *= gap;
        operation.completed = operation.completed.map(|it| it * gap);
        operation.began += gap as u64;
        operation.process ^= mask;
        operation.node.iter_mut().for_each(|it| it.push('x'));
    }
    for edge in &mut anomaly.cycle {
        edge.from *= gap;
        edge.to *= gap;
    }
}
