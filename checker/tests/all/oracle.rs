//! Tests the search and the zones against an oracle that tries every order.
//!
//! The oracle shares no code with the crate's models, intervals, zones or reductions. It takes the
//! operations as recorded and tries all permutations that respect real time, with every choice of
//! the operations that may have happened. It is slow and obviously correct.

use std::collections::{BTreeMap, BTreeSet};

use crate::support::{Plan, Shape, history, rng};
use checker::model::{Model, Register, Set};
use checker::search::{Found, intervals, search};
use checker::{
    Budget, Checker, Event, Function, History, Kind, Linearizability, Operation, Outcome, Value,
    Verdict, canonical,
};
use test_size::{sample, scaled};

/// The state of a register or a grow-only set.
#[derive(Clone, Default)]
struct State {
    register: Option<i64>,
    set: BTreeSet<i64>,
}

fn apply(state: &State, operation: &Operation) -> Option<State> {
    let mut next = state.clone();
    match (&operation.f, &operation.argument, &operation.outcome) {
        (Function::Write, Value::Int(number), _) => next.register = Some(*number),
        (Function::Delete, ..) => next.register = None,
        (Function::Add, Value::Int(element), _) => {
            next.set.insert(*element);
        }
        (Function::Read, _, Outcome::Ok(Value::Int(number))) => {
            return (state.register == Some(*number)).then_some(next);
        }
        (Function::Read, _, Outcome::Ok(Value::Nil)) => {
            return (state.register.is_none() && state.set.is_empty()).then_some(next);
        }
        (Function::Read, _, Outcome::Ok(Value::Set(elements))) => {
            return state.set.iter().eq(elements.iter()).then_some(next);
        }
        (Function::Read, _, Outcome::Info) => {}
        other => panic!("the oracle does not know {other:?}"),
    }
    Some(next)
}

/// Whether the operations that are not in `done` have a valid order from `state` on.
fn has_order(operations: &[&Operation], done: u32, state: &State) -> bool {
    let left = |at: &usize| done & (1 << at) == 0;
    let rest: Vec<usize> = (0..operations.len()).filter(left).collect();
    if rest.iter().all(|at| operations[*at].outcome == Outcome::Info) {
        return true;
    }
    rest.iter().any(|&at| {
        let first = rest.iter().all(|&other| {
            let certain = matches!(operations[other].outcome, Outcome::Ok(_));
            !certain || operations[other].completed.unwrap() > operations[at].invoked
        });
        first
            && apply(state, operations[at])
                .is_some_and(|next| has_order(operations, done | 1 << at, &next))
    })
}

fn oracle(history: &History) -> bool {
    let happened = |operation: &&Operation| operation.outcome != Outcome::Fail;
    let operations: Vec<&Operation> = history.operations().iter().filter(happened).collect();
    assert!(operations.len() <= 10, "too many for the oracle: {}", operations.len());
    has_order(&operations, 0, &State::default())
}

fn by_search(shape: Shape, history: &History) -> bool {
    match shape {
        Shape::Register { .. } | Shape::Erased => has_found(&Register::default(), history),
        Shape::Set { .. } => has_found(&Set::default(), history),
    }
}

fn has_found<M: Model>(model: &M, history: &History) -> bool {
    let ledger = history.ledger();
    let entries: Vec<u32> = (0..ledger.entries().len() as u32).collect();
    let calls = intervals(model, ledger, &entries).unwrap();
    let (found, _) = search(model, &calls, &Budget::default());
    assert!(!matches!(found, Found::Spent(..)), "eight operations exceed no budget");
    found == Found::Order
}

fn checker_for(shape: Shape) -> Linearizability {
    match shape {
        Shape::Register { .. } | Shape::Erased => Linearizability::register("k"),
        Shape::Set { .. } => Linearizability::set("k"),
    }
}

fn plan(shape: Shape, seed: u64) -> Plan {
    let lies = [0, 150, 500][seed as usize % 3];
    let operations = 2 + seed as usize % 7;
    let clients = 2 + seed as u32 % 3;
    Plan { shape, key: "k:1", operations, clients, info: 200, fail: 100, lies }
}

/// Checks thousands of small histories with both, and returns how many were linearizable and how
/// many were not.
fn agree(shape: Shape, seeds: std::ops::Range<u64>) -> (usize, usize) {
    let checker = checker_for(shape);
    let (mut good, mut bad) = (0, 0);
    for seed in sample(seeds) {
        let history = history(plan(shape, seed), &mut rng(seed));
        let truth = oracle(&history);
        assert_eq!(by_search(shape, &history), truth, "search, seed {seed}: {history:#?}");
        let finding = checker.check(&history);
        if history.operations().iter().any(|operation| matches!(operation.outcome, Outcome::Ok(_)))
        {
            let verdict = if truth { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(
                finding.verdict(),
                verdict,
                "checker, seed {seed}: {finding:#?} {history:#?}"
            );
        }
        if truth {
            good += 1;
        } else {
            bad += 1;
            witness_is_guilty_alone(&checker, &finding.anomalies[0], seed);
        }
    }
    (good, bad)
}

/// Checks that a witness is itself a history without a valid order, shows the anomaly it is given
/// for, and needs each of its reads.
fn witness_is_guilty_alone(checker: &Linearizability, anomaly: &checker::Anomaly, seed: u64) {
    // The replies in a minimal witness of a set are reduced to the elements that matter. The
    // recorded replies are replayed here, and their other elements have no adds in the witness, so
    // they would be reported as values that no operation wrote.
    let alone = canonical::replay(&anomaly.witness);
    assert!(!oracle(&alone), "seed {seed}: {anomaly:#?}");
    let registers = anomaly.witness.iter().all(|operation| operation.f != Function::Add);
    if !registers || anomaly.witness.iter().any(|o| matches!(o.reply(), Some(Value::Set(_)))) {
        return;
    }
    let again = checker.check(&alone);
    assert_eq!(again.anomalies[0].name, anomaly.name, "seed {seed}: {anomaly:#?}");
    for (at, operation) in anomaly.witness.iter().enumerate() {
        if operation.f == Function::Read {
            let mut rest = anomaly.witness.clone();
            rest.remove(at);
            assert!(oracle(&canonical::replay(&rest)), "seed {seed}: {anomaly:#?} without {at}");
        }
    }
}

#[test]
fn registers_of_unique_values_are_judged_as_by_every_order() {
    let (good, bad) = agree(Shape::Register { unique: true }, 0..40_000);
    assert!(good > scaled(10_000) && bad > scaled(7_000), "{good} linearizable, {bad} not");
}

#[test]
fn registers_of_repeated_values_are_judged_as_by_every_order() {
    let (good, bad) = agree(Shape::Register { unique: false }, 100_000..140_000);
    assert!(good > scaled(10_000) && bad > scaled(7_000), "{good} linearizable, {bad} not");
}

#[test]
fn registers_deleted_now_and_then_are_judged_as_by_every_order() {
    let (good, bad) = agree(Shape::Erased, 400_000..440_000);
    assert!(good > scaled(10_000) && bad > scaled(7_000), "{good} linearizable, {bad} not");
}

/// Exchanges nil and 1 in `history`, so that its registers begin with 1.
fn with_one_for_nil(history: &History) -> History {
    let exchanged = |value: Value| match value {
        Value::Nil => Value::Int(1),
        Value::Int(1) => Value::Nil,
        other => other,
    };
    let event = |event: &Event| {
        let is_asked = event.kind == Kind::Invoke;
        let (f, value) = match (&event.f, exchanged(event.value.clone())) {
            (Function::Read, _) if event.kind != Kind::Ok => (Function::Read, Value::Nil),
            (Function::Read, value) => (Function::Read, value),
            // A delete becomes a write of 1, in its invocation and in its completion.
            (Function::Write, _) if event.value == Value::Int(1) => (Function::Delete, Value::Nil),
            (Function::Delete, _) => {
                (Function::Write, if is_asked { Value::Int(1) } else { Value::Nil })
            }
            (f, _) => (f.clone(), event.value.clone()),
        };
        Event { f, value, ..event.clone() }
    };
    let mut asked = BTreeMap::new();
    let events = history.events().iter().map(event).map(|mut event| {
        // A completion without a value has the function of its invocation.
        if event.kind == Kind::Invoke {
            asked.insert(event.process, event.f.clone());
        }
        event.f = asked[&event.process].clone();
        event
    });
    let begun = History::from_events(events).expect("the same events in other words");
    begun.starting_with(&Value::Int(1))
}

#[test]
fn registers_that_began_with_a_value_are_judged_as_by_every_order() {
    let shapes =
        [Shape::Register { unique: true }, Shape::Register { unique: false }, Shape::Erased];
    for shape in shapes {
        let mut seen = [0, 0];
        for seed in sample(0..20_000) {
            let history = history(plan(shape, seed), &mut rng(seed));
            if !history.operations().iter().any(Operation::is_ok) {
                continue;
            }
            let truth = oracle(&history);
            let begun = with_one_for_nil(&history);
            let finding = checker_for(shape).check(&begun);
            let verdict = if truth { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(
                finding.verdict(),
                verdict,
                "{shape:?}, seed {seed}: {finding:#?} {begun:#?}"
            );
            seen[usize::from(truth)] += 1;
        }
        assert!(seen.iter().all(|count| *count > scaled(3_000)), "{shape:?}: {seen:?}");
    }
}

#[test]
fn sets_of_unique_elements_are_judged_as_by_every_order() {
    let (good, bad) = agree(Shape::Set { unique: true }, 200_000..240_000);
    assert!(good > scaled(10_000) && bad > scaled(7_000), "{good} linearizable, {bad} not");
}

#[test]
fn sets_of_repeated_elements_are_judged_as_by_every_order() {
    let (good, bad) = agree(Shape::Set { unique: false }, 300_000..340_000);
    assert!(good > scaled(10_000) && bad > scaled(7_000), "{good} linearizable, {bad} not");
}
