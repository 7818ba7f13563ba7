//! Tests registers and keys with appends whose values repeat: backjumping and windows against the
//! oracle, and long histories of many clients within a small budget.

use checker::certificate::verify;
use checker::model::{FailedCas, Register};
use checker::search::{Found, intervals, search};
use checker::test_support::Parts;
use checker::{
    Budget, Checker, Event, Finding, Function, History, Kind as Phase, Process, Value, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use test_size::{quick_or_full, sample};

use crate::models::{Kind, Tale};
use crate::search::{assert_is_order, checker_of, judged, oracle};
use crate::support::rng;

const REGISTER: Kind = Kind::Register(FailedCas::DidNotHappen);

fn parts(kind: Kind, history: &History, suspects: &[u32]) -> Parts {
    let parts = match kind {
        Kind::Register(failed_cas) => {
            let model = Register { failed_cas, ..Register::default() };
            Parts::of_register(&model, history.ledger(), suspects)
        }
        _ => Parts::of_key_value(history.ledger(), suspects),
    };
    parts.expect("the model supports the history")
}

/// Compares the checker, backjumping alone, and the windows around random operations with the
/// oracle. `SCHISM_TEST_SEEDS` sets the number of histories.
fn agree(kind: Kind) {
    let seeds = std::env::var("SCHISM_TEST_SEEDS");
    let seeds = seeds.map_or(quick_or_full(5_000, 15_000), |it| it.parse().unwrap());
    let (mut valid, mut found, mut invalid, mut refuted) = (0, 0, 0, 0);
    for seed in sample(0..seeds) {
        let rng = &mut rng(seed);
        let (clients, info) = (rng.random_range(2..8), [0, 100, 300][rng.random_range(0..3)]);
        let lies = [0, 150][rng.random_range(0..2)];
        let history = Tale { kind, operations: 12, clients, info, lies }.tell(rng);
        let first = rng.random_range(0..12);
        let suspects: Vec<u32> = (first..12).filter(|_| rng.random_bool(0.7)).collect();
        let (truth, parts) = (oracle(kind, &history), parts(kind, &history, &suspects));
        assert!(!(truth && parts.is_refuted), "{kind:?}, seed {seed}: {suspects:?}");
        if let Some(order) = &parts.order {
            assert_is_order(kind, &history, order);
        }
        judged(kind, &history, truth, seed);
        if seed % 8 == 0 && history.operations().iter().any(checker::Operation::is_ok) {
            let verdict = verify(&history, &checker_of(kind).certificate(&history));
            let expected = if truth { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(verdict, Ok(expected), "{kind:?}, seed {seed}");
        }
        *(if truth { &mut valid } else { &mut invalid }) += 1;
        found += usize::from(parts.order.is_some());
        refuted += usize::from(parts.is_refuted);
    }
    let counts = format!("{found} of {valid} orders found, {refuted} of {invalid} refuted");
    println!("{kind:?}: {counts}");
    assert!(100 * found >= 98 * valid && 4 * refuted > invalid && 20 * invalid > valid, "{counts}");
}

#[test]
fn small_registers_agree_with_the_oracle() {
    agree(REGISTER);
}

#[test]
fn small_registers_with_observing_failures_agree_with_the_oracle() {
    agree(Kind::Register(FailedCas::ObservedDifference));
}

#[test]
fn small_texts_agree_with_the_oracle() {
    agree(Kind::Texts);
}

#[test]
fn small_lists_agree_with_the_oracle() {
    agree(Kind::Lists);
}

/// The updates of a long history.
#[derive(Clone, Copy, Debug)]
enum Updates {
    /// Writes of unique values, and deletes.
    Deletes,
    /// Writes and compare-and-sets of so many values.
    Domain(i64),
    /// Puts and appends of pieces, one in a hundred of which repeats the one before.
    Appends,
}

impl Updates {
    fn kind(self) -> Kind {
        if matches!(self, Updates::Appends) { Kind::Texts } else { REGISTER }
    }

    fn request(self, id: i64, rng: &mut ChaCha8Rng) -> (Function, Value) {
        match (self, rng.random_range(0..20)) {
            (_, 10..) => (Function::Read, Value::Nil),
            (Updates::Deletes, 0..2) => (Function::Delete, Value::Nil),
            (Updates::Deletes, _) => (Function::Write, Value::Int(id)),
            (Updates::Domain(values), 0..5) => {
                let pair = [0; 2].map(|_| rng.random_range(0..values));
                (Function::Cas, Value::Set(pair.to_vec()))
            }
            (Updates::Domain(values), _) => {
                (Function::Write, Value::Int(rng.random_range(0..values)))
            }
            (Updates::Appends, lot) => {
                let piece = format!("<{}>", id - i64::from(rng.random_ratio(1, 100)));
                (if lot == 0 { Function::Write } else { Function::Append }, Value::Text(piece))
            }
        }
    }
}

/// Applies an operation to `state`, and returns its completion.
fn execute(state: &mut Value, f: &Function, argument: &Value) -> (Phase, Value) {
    *state = match (f, argument, &*state) {
        (Function::Read, ..) => return (Phase::Ok, state.clone()),
        (Function::Cas, Value::Set(pair), _) if *state == Value::Int(pair[0]) => {
            Value::Int(pair[1])
        }
        (Function::Cas, ..) => return (Phase::Fail, Value::Nil),
        (Function::Append, Value::Text(piece), Value::Text(text)) => {
            Value::Text(format!("{text}{piece}"))
        }
        _ => argument.clone(),
    };
    (Phase::Ok, argument.clone())
}

type Step = (u32, Phase, Function, Value);

const OPERATIONS: i64 = quick_or_full(1_000, 20_000);

/// Returns the steps of an atomic store; `timeouts` is a share of the updates.
fn simulate(updates: Updates, clients: u32, timeouts: f64) -> Vec<Step> {
    let (rng, mut steps, mut state) = (&mut rng(clients.into()), Vec::new(), Value::Nil);
    let mut processes: Vec<u32> = (0..clients).collect();
    let mut open: Vec<Option<Step>> = vec![None; processes.len()];
    let mut id = 0;
    while id < OPERATIONS || open.iter().any(Option::is_some) {
        let client = rng.random_range(0..open.len());
        match open[client].take() {
            None if id < OPERATIONS => {
                id += 1;
                let (f, argument) = updates.request(id, rng);
                steps.push((processes[client], Phase::Invoke, f, argument));
                open[client] = steps.last().cloned();
            }
            None => {}
            Some((process, Phase::Invoke, f, argument)) => {
                let mut completion = (Phase::Info, Value::Nil);
                if f == Function::Read || !rng.random_bool(timeouts) {
                    completion = execute(&mut state, &f, &argument);
                } else {
                    processes[client] += clients;
                    if rng.random() {
                        execute(&mut state, &f, &argument);
                    }
                }
                open[client] = Some((process, completion.0, f, completion.1));
            }
            Some(completion) => steps.push(completion),
        }
    }
    steps
}

fn record(steps: Vec<Step>) -> History {
    let event = |(time, (process, kind, f, value)): (u64, Step)| Event {
        time,
        process: Process::Client(process),
        kind,
        f,
        key: Some("k:1".to_owned()),
        value,
        node: None,
        version: None,
        error: None,
        waited: 0,
    };
    History::from_events((0..).zip(steps).map(event)).unwrap()
}

fn check_within_small_budget(kind: Kind, history: &History) -> Finding {
    let budget = Budget { configurations: 40_000 + 2 * OPERATIONS as usize, ..Budget::default() };
    checker_of(kind).within(budget).check(history)
}

#[test]
fn many_clients_need_few_steps_for_each_operation() {
    for updates in [Updates::Deletes, Updates::Domain(5), Updates::Domain(50), Updates::Appends] {
        for (clients, timeouts) in [(5, 0.2), (50, 0.0), (50, 0.02), (500, 0.2)] {
            let history = record(simulate(updates, clients, timeouts));
            let finding = check_within_small_budget(updates.kind(), &history);
            let case = format!("{updates:?}, {clients}, {timeouts}: {}", finding.summary);
            assert_eq!(finding.verdict(), Verdict::Valid, "{case}");
        }
    }
}

/// Two concurrent writes, then a read of each value: neither read alone is stale.
#[test]
fn a_violation_after_many_clients_is_shown_by_its_own_operations() {
    let cases = [
        (Updates::Deletes, [(Function::Delete, Value::Nil), (Function::Write, Value::Int(-1))]),
        (Updates::Domain(5), [1, 2].map(|it| (Function::Write, Value::Int(it)))),
        (Updates::Appends, ["<a>", "<b>"].map(|it| (Function::Write, Value::Text(it.into())))),
    ];
    for (updates, writes) in cases {
        let mut steps = simulate(updates, 100, 0.0);
        // The first write stays open, so that only the reads together rule it out.
        let [first, second] = [0, 1].map(|at| {
            let (f, value) = writes[at].clone();
            [Phase::Invoke, Phase::Ok].map(|phase| (at as u32, phase, f.clone(), value.clone()))
        });
        let read = |at: usize| {
            [(Phase::Invoke, Value::Nil), (Phase::Ok, writes[at].1.clone())]
                .map(|(phase, value)| (2, phase, Function::Read, value))
        };
        steps.extend(second.clone().into_iter().chain([first[0].clone()]).chain(read(0)));
        steps.extend(second.into_iter().chain(read(1)).chain(read(0)).chain([first[1].clone()]));
        let history = record(steps);
        let finding = check_within_small_budget(updates.kind(), &history);
        assert_eq!(finding.verdict(), Verdict::Invalid, "{updates:?}: {}", finding.summary);
        assert!(finding.anomalies[0].witness.len() <= 6, "{:#?}", finding.anomalies);
        let certificate = checker_of(updates.kind()).certificate(&history);
        assert_eq!(verify(&history, &certificate), Ok(Verdict::Invalid), "{updates:?}");
    }
}

#[test]
fn a_list_with_nil_is_not_explained_by_an_append_that_no_read_shows() {
    let reply = Value::List(vec![Value::Nil]);
    let history = record(vec![
        (0, Phase::Invoke, Function::Append, Value::Int(1)),
        (0, Phase::Ok, Function::Append, Value::Int(1)),
        (0, Phase::Invoke, Function::Read, Value::Nil),
        (0, Phase::Ok, Function::Read, reply),
    ]);
    assert_eq!(checker_of(Kind::Lists).check(&history).verdict(), Verdict::Invalid);
}

/// The write of 9 must come before the compare-and-set, which then needs the second write of 1.
#[test]
fn an_unanswered_write_of_the_current_value_can_hide_a_write_that_no_read_shows() {
    let write = |process, phase, value| (process, phase, Function::Write, Value::Int(value));
    let cas = |phase| (0, phase, Function::Cas, Value::Set(vec![1, 2]));
    let history = record(vec![
        write(0, Phase::Invoke, 1),
        write(0, Phase::Ok, 1),
        write(1, Phase::Invoke, 9),
        write(2, Phase::Invoke, 1),
        write(2, Phase::Info, 1),
        cas(Phase::Invoke),
        cas(Phase::Ok),
        write(1, Phase::Ok, 9),
        (0, Phase::Invoke, Function::Read, Value::Nil),
        (0, Phase::Ok, Function::Read, Value::Int(2)),
    ]);
    let model = Register::default();
    let calls = intervals(&model, history.ledger(), &[0, 1, 2, 3, 4]).unwrap();
    assert_eq!(search(&model, &calls, &Budget::default()).0, Found::Order);
}
