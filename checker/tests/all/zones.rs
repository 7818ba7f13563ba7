//! Tests zones against an oracle that tries every order, on small registers with all kinds of
//! anomalies.
//!
//! The oracle shares no code with zones and does not assume unique values. It takes the operations
//! as recorded and tries every order that respects real time, with every choice of the operations
//! that may have happened.

use checker::ledger::Ledger;
use checker::model::FailedCas;
use checker::zones::{Unfit, Violation, Zoned, judge};
use checker::{Event, Function, History, Kind, Operation, Outcome, Process, Value, canonical};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use test_size::{sample, scaled};

use crate::support::rng;

/// Returns the value of a register after `operation`, or `None` if it could not have replied so.
fn step(held: &Value, operation: &Operation) -> Option<Value> {
    match (&operation.f, &operation.outcome) {
        (Function::Read, Outcome::Ok(found)) => (found == held).then(|| held.clone()),
        (Function::Read, _) => Some(held.clone()),
        (Function::Write, _) => Some(operation.argument.clone()),
        (Function::Delete, _) => Some(Value::Nil),
        (Function::Cas, _) => {
            let (from, to) = pair(&operation.argument);
            (from == *held).then_some(to)
        }
        (f, _) => panic!("the oracle does not know {f}"),
    }
}

fn pair(argument: &Value) -> (Value, Value) {
    match argument {
        Value::Set(both) => (Value::Int(both[0]), Value::Int(both[1])),
        Value::List(both) => (both[0].clone(), both[1].clone()),
        other => panic!("{other} is not a pair"),
    }
}

fn has_order(operations: &[&Operation], done: u32, held: &Value) -> bool {
    let left = |at: &usize| done & (1 << at) == 0;
    let rest: Vec<usize> = (0..operations.len()).filter(left).collect();
    if rest.iter().all(|at| !operations[*at].is_ok()) {
        return true;
    }
    let may_be_next =
        |at: usize| rest.iter().all(|other| !operations[*other].precedes(operations[at]));
    rest.iter().any(|&at| {
        may_be_next(at)
            && step(held, operations[at])
                .is_some_and(|next| has_order(operations, done | 1 << at, &next))
    })
}

/// Whether `operations` have a valid order.
fn oracle(operations: &[Operation]) -> bool {
    let happened = operations.iter().filter(|operation| operation.may_have_happened());
    let happened: Vec<&Operation> =
        happened.filter(|operation| operation.is_coordinated()).collect();
    assert!(happened.len() <= 12, "too many for the oracle: {}", happened.len());
    has_order(&happened, 0, &Value::Nil)
}

/// Parameters of a generated register. Shares are per thousand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Telling {
    operations: usize,
    clients: u32,
    cas: u32,
    info: u32,
    fail: u32,
    lies: u32,
    deletes: bool,
}

struct Open {
    process: u32,
    f: Function,
    argument: Value,
    effect: Effect,
}

/// The effect of an operation.
enum Effect {
    Pending,
    /// The compare-and-set found another value.
    Missed,
    Took(Value),
}

struct Teller<'r> {
    telling: Telling,
    rng: &'r mut ChaCha8Rng,
    events: Vec<Event>,
    held: Value,
    open: Vec<Open>,
    fresh: i64,
    has_deleted: bool,
}

impl Teller<'_> {
    fn chance(&mut self, of_thousand: u32) -> bool {
        self.rng.random_range(0..1000) < of_thousand
    }

    fn say(&mut self, process: u32, kind: Kind, f: Function, value: Value) {
        let time = self.events.len() as u64 * 1_000_000;
        let (key, node, version, error) = (Some("k:1".to_owned()), None, None, None);
        let process = Process::Client(process);
        self.events.push(Event {
            time,
            process,
            kind,
            f,
            key,
            value,
            node,
            version,
            error,
            waited: 0,
        });
    }

    /// Returns a value that some operation writes, or nil; sometimes one that no operation writes.
    fn any(&mut self) -> Value {
        match self.rng.random_range(0..self.fresh + 1) {
            0 => Value::Nil,
            value => Value::Int(value),
        }
    }

    fn ask(&mut self, process: u32) {
        let (f, argument) = if self.chance(self.telling.cas) {
            let truth = if self.chance(700) { self.held.clone() } else { self.any() };
            self.fresh += 1;
            let both = vec![truth, Value::Int(self.fresh - 1)];
            let both = match both[..] {
                [Value::Int(from), Value::Int(to)] => Value::Set(vec![from, to]),
                _ => Value::List(both),
            };
            (Function::Cas, both)
        } else if self.chance(500) {
            (Function::Read, Value::Nil)
        } else if self.telling.deletes && !self.has_deleted && self.chance(500) {
            self.has_deleted = true;
            (Function::Delete, Value::Nil)
        } else {
            self.fresh += 1;
            (Function::Write, Value::Int(self.fresh - 1))
        };
        self.say(process, Kind::Invoke, f.clone(), argument.clone());
        self.open.push(Open { process, f, argument, effect: Effect::Pending });
    }

    fn take_effect(&mut self, at: usize) {
        let open = &mut self.open[at];
        if !matches!(open.effect, Effect::Pending) {
            return;
        }
        open.effect = match open.f {
            Function::Read => Effect::Took(self.held.clone()),
            Function::Cas => {
                let (from, to) = pair(&open.argument);
                if from == self.held {
                    self.held = to;
                    Effect::Took(open.argument.clone())
                } else {
                    Effect::Missed
                }
            }
            _ => {
                self.held = open.argument.clone();
                Effect::Took(Value::Nil)
            }
        };
    }

    /// Ends the operation. Returns whether its process may continue.
    fn end(&mut self, at: usize) -> bool {
        let is_lost = self.chance(self.telling.info);
        if !is_lost
            && matches!(self.open[at].effect, Effect::Pending)
            && self.chance(self.telling.fail)
        {
            let open = self.open.swap_remove(at);
            self.say(open.process, Kind::Fail, open.f, Value::Nil);
            return true;
        }
        if !is_lost {
            self.take_effect(at);
        }
        let open = self.open.swap_remove(at);
        let is_lie = self.chance(self.telling.lies);
        let (kind, value) = match (open.effect, &open.f) {
            _ if is_lost => (Kind::Info, Value::Nil),
            (_, Function::Read) if is_lie => (Kind::Ok, self.any()),
            (Effect::Missed, Function::Cas) if is_lie => (Kind::Ok, open.argument),
            (Effect::Pending | Effect::Missed, _) => (Kind::Fail, Value::Nil),
            (Effect::Took(reply), _) => (Kind::Ok, reply),
        };
        self.say(open.process, kind, open.f, value);
        kind != Kind::Info
    }
}

/// Generates the history of a small register. Some operations may never end.
pub(crate) fn tell(telling: Telling, rng: &mut ChaCha8Rng) -> History {
    let (events, held, open) = (Vec::new(), Value::Nil, Vec::new());
    let mut teller = Teller { telling, rng, events, held, open, fresh: 1, has_deleted: false };
    let mut idle: Vec<u32> = (0..telling.clients).collect();
    let (mut processes, mut asked) = (telling.clients, 0);
    while asked < telling.operations || !teller.open.is_empty() {
        let at = teller.rng.random_range(0..teller.open.len().max(1));
        match teller.rng.random_range(0..3) {
            0 if asked < telling.operations && !idle.is_empty() => {
                asked += 1;
                let next = teller.rng.random_range(0..idle.len());
                let process = idle.swap_remove(next);
                teller.ask(process);
            }
            1 if at < teller.open.len() => teller.take_effect(at),
            2 if at < teller.open.len() => {
                let process = teller.open[at].process;
                let speaks_on = teller.end(at);
                processes += u32::from(!speaks_on);
                idle.push(if speaks_on { process } else { processes - 1 });
            }
            _ => {}
        }
        if asked == telling.operations && teller.rng.random_ratio(1, 30) {
            break;
        }
    }
    History::from_events(teller.events).expect("generated histories are well-formed")
}

pub(crate) fn telling(seed: u64) -> Telling {
    let pick = |of: [u32; 3], by: u64| of[(seed / by) as usize % 3];
    Telling {
        operations: 2 + seed as usize % 7,
        clients: 2 + (seed / 7) as u32 % 4,
        cas: pick([0, 300, 700], 28),
        info: pick([0, 150, 400], 84),
        fail: 150,
        lies: pick([0, 300, 600], 252),
        deletes: (seed / 756).is_multiple_of(3),
    }
}

fn numbers(ledger: &Ledger) -> Vec<u32> {
    (0..ledger.entries().len() as u32).collect()
}

/// Checks an order: it has only operations that may have happened, all that did, respects real
/// time, and a register accepts it.
fn replays(operations: &[Operation], order: &[u32]) -> bool {
    let ordered: Vec<&Operation> = order.iter().map(|at| &operations[*at as usize]).collect();
    let in_time = |at: usize| ordered[at..].iter().all(|later| !later.precedes(ordered[at]));
    let legal = ordered.iter().try_fold(Value::Nil, |held, operation| step(&held, operation));
    let missing = (0..operations.len() as u32)
        .find(|at| operations[*at as usize].is_ok() && !order.contains(at));
    let may_happen = ordered.iter().all(|operation| operation.may_have_happened());
    (0..ordered.len()).all(in_time) && legal.is_some() && missing.is_none() && may_happen
}

/// Checks that a witness is itself a history without a valid order, shows the anomaly it is given
/// for, and needs each of its reads.
fn is_guilty_alone(violation: &Violation, ledger: &Ledger, seed: u64) {
    let anomaly = violation.anomaly(ledger);
    assert!(!oracle(&anomaly.witness), "seed {seed}: {anomaly:#?}");
    let alone = canonical::replay(&anomaly.witness);
    let entries = numbers(alone.ledger());
    match judge(alone.ledger(), &entries, FailedCas::DidNotHappen) {
        Ok(Zoned::Broken(again)) => {
            assert_eq!(again.numbers(), entries, "seed {seed}: {}", anomaly.because);
            assert_eq!(
                again.kind(alone.ledger()).name(),
                anomaly.name,
                "seed {seed}: {}",
                anomaly.because
            );
        }
        other => panic!("seed {seed}: {other:?} {}", anomaly.because),
    }
    for (at, operation) in anomaly.witness.iter().enumerate() {
        if operation.f == Function::Read {
            let mut rest = anomaly.witness.clone();
            rest.remove(at);
            assert!(
                oracle(&rest) || lacks_a_source(&rest),
                "seed {seed} without {at}: {}: {}",
                anomaly.name,
                anomaly.because
            );
        }
    }
}

/// Whether some compare-and-set finds a value whose write is missing. Without that write, the
/// witness alone would show a different anomaly.
fn lacks_a_source(operations: &[Operation]) -> bool {
    let left = |operation: &Operation| match operation.f {
        Function::Cas => pair(&operation.argument).1,
        _ => operation.argument.clone(),
    };
    let updates = || operations.iter().filter(|operation| operation.f != Function::Read);
    let mut swaps = operations.iter().filter(|operation| operation.f == Function::Cas);
    swaps.any(|swap| {
        let found = pair(&swap.argument).0;
        !found.is_nil() && updates().all(|update| left(update) != found)
    })
}

/// Checks that the history has no valid order up to the line of the violation, and has one up to
/// the line before.
fn is_earliest(violation: &Violation, history: &History, seed: u64) {
    let up_to = |line: usize| {
        let mut operations = history.operations().to_vec();
        operations.retain(|operation| operation.invoked <= line);
        for operation in &mut operations {
            // A write that fails later certainly never happened, so it stays failed here.
            if operation.is_ok() && operation.completed > Some(line) {
                (operation.outcome, operation.completed) = (Outcome::Info, None);
            }
        }
        oracle(&operations)
    };
    let line = violation.line();
    assert!(!up_to(line) && up_to(line - 1), "seed {seed}: {violation:?} {history:#?}");
}

/// Checks small registers with both. Returns how many had a valid order, how many had none, and how
/// many zones could not decide.
fn agree(seeds: std::ops::Range<u64>) -> [usize; 3] {
    let mut counts = [0; 3];
    for seed in sample(seeds) {
        let history = tell(telling(seed), &mut rng(seed));
        let (ledger, operations) = (history.ledger(), history.operations());
        let entries = numbers(ledger);
        let truth = oracle(operations);
        match judge(ledger, &entries, FailedCas::DidNotHappen) {
            Ok(Zoned::Linearizable(linearizable)) => {
                assert!(truth, "seed {seed}: {operations:#?}");
                let order = linearizable.order();
                assert!(replays(operations, &order), "seed {seed}: {order:?} {operations:#?}");
                counts[0] += 1;
            }
            Ok(Zoned::Broken(violation)) => {
                assert!(!truth, "seed {seed}: {violation:?} {operations:#?}");
                is_guilty_alone(&violation, ledger, seed);
                is_earliest(&violation, &history, seed);
                counts[1] += 1;
            }
            Err(_) => counts[2] += 1,
        }
    }
    counts
}

#[test]
fn registers_are_judged_as_by_every_order() {
    let [good, bad, unfit] = agree(0..120_000);
    assert!(
        good > scaled(80_000) && bad > scaled(20_000) && unfit < (good + bad) / 11,
        "{good} good, {bad} bad, {unfit} unfit"
    );
}

/// Parses a history in shorthand: `w1 0-2` writes 1 from line 0 to 2, `r0` reads nil, `x` deletes,
/// `c1.2` is a compare-and-set from 1 to 2; `3-` has no answer, `3!4` failed. Every operation has
/// its own process.
pub(crate) fn shorthand(text: &str) -> History {
    let words: Vec<&str> = text.split_whitespace().collect();
    let mut events = Vec::new();
    for (process, operation) in words.as_chunks::<2>().0.iter().enumerate() {
        let (f, argument, reply) = deed(operation[0]);
        let (begin, rest) = operation[1].split_at(operation[1].find(['-', '!']).expect("a span"));
        let line = |text: &str| text.parse::<u64>().expect("a line");
        let event = |at: u64, kind, value: Value| Event {
            time: at * 1_000_000,
            process: Process::Client(process as u32),
            kind,
            f: f.clone(),
            key: Some("k:1".to_owned()),
            value,
            node: None,
            version: None,
            error: None,
            waited: 0,
        };
        events.push(event(line(begin), Kind::Invoke, argument));
        if rest.len() > 1 {
            let kind = if rest.starts_with('!') { Kind::Fail } else { Kind::Ok };
            events.push(event(line(&rest[1..]), kind, reply));
        }
    }
    events.sort_by_key(|event| event.time);
    History::from_events(events).expect("shorthand is a well-formed history")
}

fn deed(word: &str) -> (Function, Value, Value) {
    let value = |text: &str| match text.parse().expect("a number") {
        0 => Value::Nil,
        number => Value::Int(number),
    };
    match word.split_at(1) {
        ("w", to) => (Function::Write, value(to), Value::Nil),
        ("r", found) => (Function::Read, Value::Nil, value(found)),
        ("x", _) => (Function::Delete, Value::Nil, Value::Nil),
        ("c", both) => {
            let (from, to) = both.split_once('.').expect("two values");
            let both = Value::List(vec![value(from), value(to)]);
            (Function::Cas, both, Value::Bool(true))
        }
        _ => (Function::Add, Value::Int(1), Value::Int(1)),
    }
}

/// Returns the verdict of zones on a history in shorthand: the anomaly and the size of its witness.
fn says(text: &str) -> String {
    let history = shorthand(text);
    let entries = numbers(history.ledger());
    match judge(history.ledger(), &entries, FailedCas::DidNotHappen) {
        Ok(Zoned::Linearizable(_)) => "valid".to_owned(),
        Ok(Zoned::Broken(violation)) => {
            format!("{} of {}", violation.kind(history.ledger()).name(), violation.numbers().len())
        }
        Err(unfit) => unfit.to_string(),
    }
}

#[test]
fn a_backward_zone_within_a_forward_one_is_a_stale_read() {
    assert_eq!(says("w1 0-1 w2 2-3 r1 4-5"), "stale read of 3");
    assert_eq!(says("w1 0-1 w2 2-5 r1 4-6"), "valid");
    assert_eq!(says("w1 0-4 w2 2-3 r1 5-6"), "valid");
    assert_eq!(says("w1 0-6 r1 1-2 w2 3-4 r1 5-7"), "stale read of 4");
}

#[test]
fn two_forward_zones_that_overlap_are_a_new_old_inversion() {
    assert_eq!(says("w1 0-10 w2 1-11 r1 2-3 r2 4-5 r1 6-7"), "new-old inversion of 5");

    assert_eq!(says("w1 0-10 w2 1-11 r1 2-3 r2 4-5"), "valid");
    assert_eq!(says("w1 0- r1 1-2 r0 3-4"), "new-old inversion of 3");
}

#[test]
fn what_is_found_must_have_been_written_by_then() {
    assert_eq!(says("w1 0-1 r2 2-3"), "read of a value never written of 1");
    assert_eq!(says("w1 0-1 c2.3 2-3"), "cas of a value never written of 1");
    assert_eq!(says("w1 0!1 r1 2-3"), "aborted read of 2");
    assert_eq!(says("w1 0!1 w1 2-3 r1 4-5"), "valid");
    assert_eq!(says("r1 0-1 w1 2-3"), "read from the future of 2");
    assert_eq!(says("r1 0-2 w1 1-3"), "valid");
    assert_eq!(says("c1.2 0- r2 1-2 w1 3-4"), "read from the future of 3");
}

#[test]
fn one_value_is_swapped_once() {
    assert_eq!(says("w1 0-1 c1.2 2-4 c1.3 3-5"), "lost update of 3");
    assert_eq!(says("w1 0-1 c1.2 2-4 c1.3 3!5"), "valid");
    assert_eq!(says("w1 0-1 c1.2 2- c1.3 3-"), "valid");
    assert_eq!(says("w1 0-1 c1.2 2- c1.3 3- r2 4-5"), "valid");
    assert_eq!(says("w1 0-1 c1.2 2- c1.3 3- r2 4-5 r3 6-7"), "lost update of 5");
    assert_eq!(says("c0.1 0-1 c0.2 2-3"), "lost update of 2");
    assert_eq!(says("c1.2 0-3 c2.1 1-4"), "cycle of 2");
    assert_eq!(says("c1.1 0-3 r0 4-5"), "cas of a value never written of 1");
    assert_eq!(says("w1 0-1 c1.1 2-3 c1.2 4-5 r2 6-7"), "valid");
}

#[test]
fn nothing_fits_into_a_chain() {
    assert_eq!(says("w1 0-1 w5 2-3 c1.2 4-5"), "lost update of 3");
    assert_eq!(says("w1 0-1 c1.2 2- w5 3-4 r2 5-6"), "stale read of 4");
    assert_eq!(says("w1 0-1 c1.2 2- w5 3-5 r2 4-6"), "valid");
    assert_eq!(says("w1 0-1 c1.2 2-3 r1 4-5"), "stale read of 3");
    assert_eq!(says("w1 0-1 c1.2 2-4 r1 3-5"), "valid");
    assert_eq!(says("w1 0-1 c1.2 2- r2 3-4 r1 5-6"), "new-old inversion of 4");
    assert_eq!(says("w1 3-4 w5 0- c5.6 1- r5 2-6 r6 5-9 r1 7-8"), "new-old inversion of 6");
}

#[test]
fn an_update_without_an_answer_counts_once_it_was_seen() {
    assert_eq!(says("w1 0-1 w2 2- r1 3-4"), "valid");
    assert_eq!(says("w1 0-1 w2 2- r2 3-4 r1 5-6"), "new-old inversion of 4");
    assert_eq!(says("w2 0- w1 1-2 r2 3-4"), "valid");
    assert_eq!(says("w1 0- c1.2 1- c2.3 2- r3 3-4 r1 5-6"), "new-old inversion of 5");
}

#[test]
fn one_delete_is_told_from_the_beginning() {
    assert_eq!(says("w1 0-1 r0 2-3"), "stale read of 2");
    assert_eq!(says("w1 0-1 x 2-3 r0 4-5"), "valid");
    assert_eq!(says("r0 0-1 w1 2-3 x 4-5 r0 6-7"), "valid");
    assert_eq!(says("x 0-1 w1 2-3 r0 4-5"), "stale read of 3");
    assert_eq!(says("w1 0-1 x 2- r0 3-4"), "valid");
    assert_eq!(says("w1 0-1 x 2- r0 3-4 r1 5-6"), "new-old inversion of 4");
    assert_eq!(says("w1 0-1 x 2-3 r1 4-5"), "stale read of 3");
    assert_eq!(says("w1 0-1 r0 2-3 x 4-5"), "stale read of 2");
}

#[test]
fn what_zones_cannot_tell_is_said() {
    assert_eq!(says("w1 0-1 w1 2-3"), "line 3: 1 is written a second time");
    assert_eq!(says("x 0-1 x 2-3"), "line 3: nil is written a second time");
    assert_eq!(says("x 0-1 c0.1 2-3"), "line 3: nil is both written and expected by a cas");
    assert_eq!(says("w1 0-1 a 2-3"), "line 3: add is not a register operation");
    let history = shorthand("w1 0-1 c2.3 2!3");
    let observed = judge(history.ledger(), &[0, 1], FailedCas::ObservedDifference);
    assert_eq!(
        observed.expect_err("a difference").to_string(),
        Unfit::Difference { line: 3 }.to_string()
    );
    assert_eq!(says("w1 0-1 c2.3 2!3"), "valid");
}

#[test]
fn what_is_said_of_a_violation_is_worth_reading() {
    let told = [
        "w1 0-1 w2 2-3 r1 4-5",
        "w1 0- r1 1-2 r0 3-4",
        "w1 0-10 w2 1-11 r1 2-3 r2 4-5 r1 6-7",
        "w1 0!1 c1.2 2-3",
        "c1.2 0- r2 1-2 w1 3-4",
        "w1 0-1 c1.2 2-4 c1.3 3-5",
        "w1 0-1 c1.2 2- r2 3-4 r1 5-6",
        "w1 0-1 w5 2-3 c1.2 4-5",
        "w1 3-4 w5 0- c5.6 1- r5 2-6 r6 5-9 r1 7-8",
        "c0.1 0-1 w5 2-3 r1 4-5",
        "c1.2 0-3 c2.1 1-4",
    ]
    .map(|text| {
        let history = shorthand(text);
        let entries = numbers(history.ledger());
        match judge(history.ledger(), &entries, FailedCas::DidNotHappen) {
            Ok(Zoned::Broken(violation)) => {
                let anomaly = violation.anomaly(history.ledger());
                format!("{text}\n  {}: {}", anomaly.name, anomaly.because)
            }
            other => panic!("{text}: {other:?}"),
        }
    });
    insta::assert_snapshot!(told.join("\n"));
}
