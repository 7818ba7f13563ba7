//! Tests linearizability of queues with unique values against a brute-force oracle and a simulator.

use checker::certificate::verify;
use checker::model::ModelName;
use checker::{
    Budget, Checker, Event, Function, History, Keyspace, Kind, Linearizability, Operation, Options,
    Value, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use test_size::quick_or_full;

use crate::simulator::{Counter, Queue, Request, System, Workload};

/// A queue that reorders, loses, duplicates or hides values in a share of its dequeues.
struct FaultyQueue {
    queue: Queue,
    fault_rate: f64,
}

impl System for FaultyQueue {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        self.queue.request(id, rng)
    }

    fn execute(&mut self, client: usize, request: &Request, rng: &mut ChaCha8Rng) -> Value {
        let values = &mut self.queue.0;
        if request.f == Function::Dequeue && !values.is_empty() && rng.random_bool(self.fault_rate)
        {
            match rng.random_range(0..8) {
                0 => return values[0].clone(),
                1 => return Value::Nil,
                2 | 3 => drop(values.pop_front()),
                _ => values.rotate_right(1),
            }
        }
        self.queue.execute(client, request, rng)
    }
}

/// Tries every order of the `pending` operations. A dequeue takes one of the first `reach` values.
fn has_order(pending: &[&Operation], queue: &[&Value], reach: usize) -> bool {
    let can_be_next = |index: usize| {
        let mut rest = pending.to_vec();
        let next = rest.remove(index);
        let may_return = |value: &Value| next.reply().is_none_or(|reply| reply == value);
        if rest.iter().any(|other| other.precedes(next)) {
            false
        } else if next.f == Function::Enqueue {
            has_order(&rest, &[queue, &[&next.argument]].concat(), reach)
        } else if queue.is_empty() {
            next.reply() == Some(&Value::Nil) && has_order(&rest, queue, reach)
        } else {
            let mut choices = (0..queue.len().min(reach)).filter(|at| may_return(queue[*at]));
            choices.any(|at| has_order(&rest, &[&queue[..at], &queue[at + 1..]].concat(), reach))
        }
    };
    !pending.iter().any(|it| it.is_ok()) || (0..pending.len()).any(can_be_next)
}

/// Returns a checker whose search gives up at once.
fn without_search(checker: Linearizability) -> Linearizability {
    checker.within(Budget { configurations: 0, ..Budget::default() })
}

fn fifo() -> Linearizability {
    without_search(Linearizability::of(ModelName::FifoQueue, Keyspace::all()))
}

fn inferred() -> Linearizability {
    without_search(Linearizability::guessed(Keyspace::all()))
}

fn certified(history: &History) -> Verdict {
    verify(history, &fifo().certificate(history)).unwrap()
}

/// Builds a history without concurrency: `+1` enqueues, `-1` dequeues, and `?` is a dequeue that times out.
fn sequential(script: &str) -> History {
    let lines = script.split_whitespace().enumerate().flat_map(|(process, word)| {
        let (f, argument, kind, reply) = match word.split_at(1) {
            ("+", value) => ("enqueue", value, "ok", value),
            ("-", value) => ("dequeue", "nil", "ok", value),
            _ => ("dequeue", "nil", "info", "nil"),
        };
        let line =
            |kind, value| format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}");
        [line("invoke", argument), line(kind, reply)]
    });
    History::read(lines.collect::<Vec<_>>().join("\n").as_bytes(), &Options::default()).unwrap()
}

fn long_run(seed: u64) -> Vec<Event> {
    let (clients, timeouts) = (10 + seed as usize % 40, [0.02, 0.0, 0.3][seed as usize % 3]);
    Workload { seed, operations: 1_000, clients, timeouts }.run(Queue::default())
}

#[test]
fn verdicts_and_certificates_agree_with_the_oracle() {
    let (histories, mut invalid) = (quick_or_full(400_u64, 100_000), 0);
    for seed in 0..histories {
        let (clients, timeouts) = (1 + seed as usize % 4, [0.0, 0.15, 0.3][seed as usize % 3]);
        let operations = 6 + (seed % 5).cast_signed();
        let queue = FaultyQueue { queue: Queue::default(), fault_rate: 0.7 };
        let events = Workload { seed, operations, clients, timeouts }.run(queue);
        let history = History::from_events(events).unwrap();
        let all: Vec<&Operation> = history.operations().iter().collect();
        if !all.iter().any(|it| it.is_ok()) {
            continue;
        }
        let expected = if has_order(&all, &[], 1) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(fifo().check(&history).verdict(), expected, "seed {seed}");
        assert_eq!(certified(&history), expected, "seed {seed}");
        invalid += u64::from(expected == Verdict::Invalid);
        let needs_model = expected == Verdict::Invalid && has_order(&all, &[], usize::MAX);
        let expected = if needs_model { Verdict::Unknown } else { expected };
        assert_eq!(inferred().check(&history).verdict(), expected, "seed {seed}");
    }
    assert!((histories / 5..histories * 4 / 5).contains(&invalid), "{invalid} invalid");
}

#[test]
fn a_correct_queue_with_timeouts_is_certified() {
    for seed in 0..quick_or_full(3, 300) {
        let history = History::from_events(long_run(seed)).unwrap();
        assert_eq!(inferred().check(&history).verdict(), Verdict::Valid, "seed {seed}");
        assert_eq!(certified(&history), Verdict::Valid, "seed {seed}");
    }
}

#[test]
fn a_late_delivery_among_timeouts_has_a_small_certified_counterexample() {
    let mut events = long_run(2);
    let mut deliveries = events
        .iter_mut()
        .filter(|it| it.f == Function::Dequeue && it.kind == Kind::Ok && !it.value.is_nil());
    let early = deliveries.nth(150).unwrap();
    (early.kind, deliveries.next_back().unwrap().value) = (Kind::Fail, early.value.clone());
    let history = History::from_events(events).unwrap();
    assert!(fifo().check(&history).anomalies[0].witness.len() <= 4);
    assert_eq!(certified(&history), Verdict::Invalid);
}

#[test]
fn many_missing_values_are_counted_against_the_timeouts() {
    let history = sequential("+1 +2 +3 +4 +5 +6 +7 +8 +9 ? ? ? ? ? ? ? -9 ?");
    let anomaly = fifo().check(&history).anomalies.remove(0);
    assert_eq!((anomaly.name.as_str(), anomaly.witness.len()), ("lost element", 3));
    insta::assert_snapshot!(anomaly.because.split_once("Then ").unwrap().1, @"8 values acknowledged by the end of E1 are never returned, and only 7 dequeues timed out among those invoked before Q1 ends, so one of these values is in the queue from the end of E1 until Q1 ends. However, within that time Q1 takes the value that E2 adds behind it: a contradiction.");
}

#[test]
fn a_dequeue_before_its_enqueue_is_a_read_from_the_future() {
    assert_eq!(fifo().check(&sequential("-1 +1")).anomalies[0].name, "read from the future");
}

#[test]
fn a_search_that_gives_up_names_a_weaker_property() {
    let summary = inferred().check(&sequential("+1 +1 -1 -1")).summary;
    assert!(summary.contains("-p at-least-once,fifo"), "{summary}");
    let adds =
        Workload { seed: 1, operations: 20, clients: 3, timeouts: 0.1 }.run(Counter::default());
    let summary = inferred().check(&History::from_events(adds).unwrap()).summary;
    assert!(summary.contains("-p counter"), "{summary}");
}
