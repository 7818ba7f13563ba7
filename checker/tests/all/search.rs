//! Tests the searches against an oracle that tries every order, and against each other on longer
//! histories.
//!
//! The oracle takes the operations as recorded and tries all orders that respect real time, with
//! every choice of the operations that may have happened. It is slow and obviously correct.

use std::collections::BTreeSet;

use crate::models::{Kind, State, Tale};
use crate::support::rng;
use checker::ledger::Ledger;
use checker::model::{
    Counter, FailedCas, KeyValue, Lock, Model, ModelName, Queue, Register, Set, Text,
    UnorderedQueue, register,
};
use checker::search::{
    Budget, Found, Interval, Spent, Strategy, intervals, order, search, search_by,
};
use checker::{
    Checker, Event, Function, History, Linearizability, Operation, Outcome, Process, Value,
    Verdict, canonical,
};
use test_size::{IS_FULL, quick_or_full, sample, scaled};

/// Whether the operations in `left` have a valid order from `state` on.
fn has_order(
    kind: Kind,
    left: &[&Operation],
    state: &State,
    tried: &mut BTreeSet<(Vec<usize>, State)>,
) -> bool {
    if left.iter().all(|operation| operation.outcome == Outcome::Info) {
        return true;
    }
    if !tried.insert((left.iter().map(|operation| operation.invoked).collect(), state.clone())) {
        return false;
    }
    let ended = |operation: &Operation| match operation.outcome {
        Outcome::Info => usize::MAX,
        Outcome::Ok(_) | Outcome::Fail => operation.completed.unwrap(),
    };
    let first = left.iter().map(|operation| ended(operation)).min().unwrap();
    (0..left.len()).filter(|at| left[*at].invoked < first).any(|at| {
        let mut rest = left.to_vec();
        let operation = rest.remove(at);
        let after = kind.after(state, operation);
        after.into_iter().any(|next| has_order(kind, &rest, &next, tried))
    })
}

pub(crate) fn oracle(kind: Kind, history: &History) -> bool {
    let counts = |operation: &&Operation| kind.counts(operation);
    let operations: Vec<&Operation> = history.operations().iter().filter(counts).collect();
    assert!(operations.len() <= 12, "too many for the oracle: {}", operations.len());
    has_order(kind, &operations, &State::default(), &mut BTreeSet::new())
}

/// The result of each search strategy; `None` if its budget was spent.
type Ways = [Option<bool>; 3];

/// Returns the result of each strategy, and the order found, if there is one.
pub(crate) fn by_search(kind: Kind, history: &History) -> (Ways, Option<Vec<u32>>) {
    let ledger = history.ledger();
    let entries: Vec<u32> = (0..ledger.entries().len() as u32).collect();
    match kind.model() {
        ModelName::Register => {
            let Kind::Register(failed_cas) = kind else { unreachable!() };
            ways(&Register { failed_cas, ..Register::default() }, ledger, &entries)
        }
        ModelName::KeyValue => match KeyValue::of(ledger, &entries) {
            Some(model) => ways(&model, ledger, &entries),
            None => ways(&Text::default(), ledger, &entries),
        },
        ModelName::Set => ways(&Set::of(ledger, &entries), ledger, &entries),
        ModelName::Counter => ways(&Counter::default(), ledger, &entries),
        ModelName::GrowOnlyCounter => ways(&Counter::growing(), ledger, &entries),
        ModelName::FifoQueue => ways(&Queue::of(ledger, &entries).unwrap(), ledger, &entries),
        ModelName::UnorderedQueue => {
            ways(&UnorderedQueue::of(ledger, &entries).unwrap(), ledger, &entries)
        }
        ModelName::UniqueIds => unreachable!("ids are checked without a search"),
        ModelName::Lock => ways(&Lock::of_holders(ledger, &entries), ledger, &entries),
        ModelName::Mutex => ways(&Lock::of_anyone(), ledger, &entries),
    }
}

fn ways<M: Model>(model: &M, ledger: &Ledger, entries: &[u32]) -> (Ways, Option<Vec<u32>>) {
    let calls = intervals(model, ledger, entries).unwrap();
    let budget = Budget::default();
    let is_order = |found: Found<M::State>| match found {
        Found::Order => Some(true),
        Found::None(_) => Some(false),
        Found::Spent(..) => None,
    };
    let found = [Strategy::Automatic, Strategy::Breadth, Strategy::Depth]
        .map(|strategy| is_order(search_by(strategy, model, &calls, &budget).0));
    (found, order(model, &calls, &budget))
}

/// Checks an order: it contains every operation that happened once, respects real time, and is
/// valid for the object.
pub(crate) fn assert_is_order(kind: Kind, history: &History, order: &[u32]) {
    let operations = history.operations();
    let ordered: Vec<&Operation> = order.iter().map(|n| &operations[*n as usize]).collect();
    let unique: BTreeSet<u32> = order.iter().copied().collect();
    assert_eq!(unique.len(), order.len(), "{order:?}");
    for (number, operation) in (0..).zip(operations) {
        let certain = operation.outcome != Outcome::Info && kind.counts(operation);
        assert!(!certain || unique.contains(&number), "{operation:?} is missing");
    }
    for (at, later) in ordered.iter().enumerate() {
        let turned = |early: &&&Operation| later.precedes(early);
        assert_eq!(ordered[..at].iter().find(turned), None, "{later:?} comes too late");
    }
    let mut states = BTreeSet::from([State::default()]);
    for operation in ordered {
        states = states.iter().flat_map(|state| kind.after(state, operation)).collect();
        assert!(!states.is_empty(), "{operation:?}");
    }
}

fn tale(kind: Kind, seed: u64) -> Tale {
    let lies = [0, 150, 400][seed as usize % 3];
    let (operations, clients) = (2 + seed as usize % 7, 2 + seed as u32 % 3);
    Tale { kind, operations, clients, info: 200, lies }
}

pub(crate) fn checker_of(kind: Kind) -> Linearizability {
    let checker = Linearizability::of(kind.model(), "k");
    match kind {
        Kind::Register(failed_cas) => checker.where_failed_cas(failed_cas),
        _ => checker,
    }
}

/// Checks many small histories with all strategies, and that there are enough of both verdicts.
fn agree(kind: Kind, seeds: u64) {
    let (mut good, mut bad) = (0_u64, 0_u64);
    for seed in sample(0..seeds) {
        let history = tale(kind, seed).tell(&mut rng(seed));
        let truth = oracle(kind, &history);
        let (found, order) = by_search(kind, &history);
        assert_eq!(found, [Some(truth); 3], "{kind:?}, seed {seed}: {:#?}", history.operations());
        assert_eq!(order.is_some(), truth, "{kind:?}, seed {seed}");
        if let Some(order) = order {
            assert_is_order(kind, &history, &order);
        }
        if truth {
            good += 1;
        } else {
            bad += 1;
        }
        if seed % 4 == 0 || !truth {
            judged(kind, &history, truth, seed);
        }
    }
    assert!(
        good > scaled(seeds / 5) && bad > scaled(seeds / 20),
        "{kind:?}: {good} linearizable, {bad} not"
    );
}

/// Checks that the checker agrees with the oracle, and that its witness alone has no valid order
/// either.
pub(crate) fn judged(kind: Kind, history: &History, truth: bool, seed: u64) {
    let finding = checker_of(kind).check(history);
    if !history.operations().iter().any(Operation::is_ok) {
        return;
    }
    let verdict = if truth { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(finding.verdict(), verdict, "{kind:?}, seed {seed}: {finding:#?}");
    for anomaly in &finding.anomalies {
        let alone = canonical::replay(&anomaly.witness);
        assert!(!oracle(kind, &alone), "{kind:?}, seed {seed}: {anomaly:#?}");
        for (at, operation) in anomaly.witness.iter().enumerate() {
            // A reply that shows more than the violation needs can cause further anomalies in the
            // witness alone, and so can a compare-and-set.
            let swaps = anomaly.witness.iter().any(|operation| operation.f == Function::Cas);
            let plain = matches!(kind, Kind::Register(FailedCas::DidNotHappen) | Kind::Counter);
            let plain = plain && !swaps;
            if plain && operation.f == Function::Read {
                let mut rest = anomaly.witness.clone();
                rest.remove(at);
                let rest = canonical::replay(&rest);
                assert!(oracle(kind, &rest), "{kind:?}, seed {seed}: {anomaly:#?} without {at}");
            }
        }
    }
}

const SMALL: u64 = 100_000;

#[test]
fn registers_are_judged_as_by_every_order() {
    agree(Kind::Register(FailedCas::DidNotHappen), SMALL);
}

#[test]
fn registers_whose_failed_swaps_observed_something_are_judged_as_by_every_order() {
    agree(Kind::Register(FailedCas::ObservedDifference), SMALL);
}

#[test]
fn texts_are_judged_as_by_every_order() {
    agree(Kind::Texts, SMALL);
}

#[test]
fn lists_are_judged_as_by_every_order() {
    agree(Kind::Lists, SMALL);
}

#[test]
fn sets_with_removals_are_judged_as_by_every_order() {
    agree(Kind::Set, SMALL);
}

#[test]
fn counters_are_judged_as_by_every_order() {
    agree(Kind::Counter, SMALL);
}

#[test]
fn growing_counters_are_judged_as_by_every_order() {
    agree(Kind::Growing, SMALL);
}

#[test]
fn queues_are_judged_as_by_every_order() {
    agree(Kind::Queue, SMALL);
}

#[test]
fn queues_without_order_are_judged_as_by_every_order() {
    agree(Kind::Unordered, SMALL);
}

#[test]
fn locks_are_judged_as_by_every_order() {
    agree(Kind::Lock, SMALL);
}

#[test]
fn mutexes_are_judged_as_by_every_order() {
    agree(Kind::Mutex, SMALL);
}

/// Eighty operations are too many for the oracle, but most searches finish.
#[test]
fn the_searches_agree_on_longer_histories() {
    let kinds = [
        Kind::Register(FailedCas::DidNotHappen),
        Kind::Register(FailedCas::ObservedDifference),
        Kind::Texts,
        Kind::Lists,
        Kind::Set,
        Kind::Growing,
        Kind::Queue,
        Kind::Unordered,
        Kind::Lock,
        Kind::Mutex,
    ];
    for kind in kinds {
        let (mut good, mut bad, mut undecided) = (0, 0, 0);
        for seed in 0..40 {
            // A quick run ends as soon as it has also seen a violation.
            if !IS_FULL && seed >= 6 && bad >= 1 {
                break;
            }
            let lies = [0, 8][seed as usize % 2];
            let tale = Tale { kind, operations: 80, clients: 4, info: 4, lies };
            let history = tale.tell(&mut rng(seed));
            let (found, order) = by_search(kind, &history);
            let decided: BTreeSet<bool> = found.into_iter().flatten().collect();
            assert!(decided.len() <= 1, "{kind:?}, seed {seed}: {found:?}");
            undecided += usize::from(found[0].is_none());
            assert!(lies > 0 || found[0] != Some(false), "{kind:?}, {seed}: all replies are true");
            assert_eq!(order.is_some(), found[0] == Some(true), "{kind:?}, seed {seed}");
            if let Some(order) = order {
                assert_is_order(kind, &history, &order);
                good += 1;
            } else {
                bad += usize::from(found[0] == Some(false));
            }
        }
        let plenty = good >= quick_or_full(3, 20) && bad >= 1 && undecided <= 4;
        assert!(plenty, "{kind:?}: {good} linearizable, {bad} not, {undecided} undecided");
    }
}

fn calls(history: &History) -> Vec<Interval<register::Call>> {
    let entries: Vec<u32> = (0..history.ledger().entries().len() as u32).collect();
    intervals(&Register::default(), history.ledger(), &entries).unwrap()
}

#[test]
fn a_long_history_is_searched_depth_first_within_its_memory() {
    let kind = Kind::Register(FailedCas::DidNotHappen);
    let tale = Tale { kind, operations: 5_000, clients: 4, info: 0, lies: 0 };
    let good = tale.tell(&mut rng(1));
    let search = |history: &History, bytes| {
        let budget = Budget { bytes, ..Budget::default() };
        search_by(Strategy::Depth, &Register::default(), &calls(history), &budget)
    };
    let (found, whole) = search(&good, Budget::default().bytes);
    assert_eq!(found, Found::Order);
    let less = whole.bytes / 3;
    let (found, effort) = search(&good, less);
    assert_eq!(found, Found::Order, "{effort:?}, where {less} bytes were allowed");
    assert!(effort.bytes < less + 1_000, "{effort:?}, where {less} bytes were allowed");
    // Two contradictory reads at the end make the history invalid. After dropping part of its
    // memory the search cannot know this, because a dropped alternative might have been valid.
    let event = |at: u64, kind| Event {
        time: u64::MAX - 4 + at,
        process: Process::Client(1_000_000),
        kind,
        f: Function::Read,
        key: Some("k:1".to_owned()),
        value: if kind == checker::Kind::Ok {
            Value::Int(1 + i64::from(at > 1))
        } else {
            Value::Nil
        },
        node: None,
        version: None,
        error: None,
        waited: 0,
    };
    let reads =
        (0..4).map(|at| event(at, [checker::Kind::Invoke, checker::Kind::Ok][at as usize % 2]));
    let bad = History::from_events(good.events().iter().cloned().chain(reads)).unwrap();
    assert!(matches!(search(&bad, Budget::default().bytes).0, Found::None(_)));
    assert!(matches!(search(&bad, less).0, Found::Spent(Spent::Bytes(_), _)));
}

/// A table of the calls that are open at each return would take eighty gigabytes here.
#[test]
fn what_two_hundred_thousand_clients_ask_at_once_is_no_reason_to_exceed_the_budget() {
    let event = |time: u32, kind: checker::Kind| Event {
        time: time.into(),
        process: Process::Client(time % 200_000),
        kind,
        f: if time.is_multiple_of(200_000) { Function::Read } else { Function::Write },
        key: Some("k:1".to_owned()),
        value: Value::Int(i64::from(time % 2)),
        node: None,
        version: None,
        error: None,
        waited: 0,
    };
    let asked = (0..200_000).map(|time| event(time, checker::Kind::Invoke));
    let told = (200_000..400_000).map(|time| event(time, checker::Kind::Ok));
    let calls = calls(&History::from_events(asked.chain(told)).unwrap());
    let (found, _) = search(&Register::default(), &calls, &Budget::default());
    assert_eq!(found, Found::Spent(Spent::Bytes(Budget::default().bytes), 0));
}

#[test]
fn no_verdict_depends_on_the_names_of_processes_and_values() {
    for kind in [Kind::Register(FailedCas::DidNotHappen), Kind::Set, Kind::Queue, Kind::Lock] {
        for seed in sample(0..2_000) {
            let history = tale(kind, seed).tell(&mut rng(seed));
            let renamed = canonical::rename(&history);
            assert_eq!(by_search(kind, &history).0, by_search(kind, &renamed).0, "{kind:?} {seed}");
        }
    }
}
