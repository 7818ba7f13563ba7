//! Tests linearizability of queues, sets and counters against a brute-force oracle, and that
//! ordinary histories need few steps.
//!
//! `SCHISM_TEST_SEEDS` sets the number of small histories for each object.

mod minimal;
mod oracle;
mod store;

use checker::certificate::verify;
use checker::{
    Budget, Checker, Event, Finding, Function, History, Keyspace, Kind, Linearizability, Operation,
    Process, Value, Verdict,
};
use test_size::{sample, scaled};

use self::oracle::has_order;
use self::store::Object;
use crate::simulator::Workload;

const UNORDERED: Object = Object::Unordered { drains: false };
const GROW_ONLY_SET: Object = Object::Set { removes: false, tests: 0.0 };
const SET: Object = Object::Set { removes: true, tests: 0.0 };
const TESTED_SET: Object = Object::Set { removes: true, tests: 1.0 };

const fn counter(low: i64, high: i64) -> Object {
    Object::Counter { low, high, totals: false }
}

const fn totals(low: i64, high: i64) -> Object {
    Object::Counter { low, high, totals: true }
}

fn checker(object: Object, steps: usize) -> Linearizability {
    let budget = Budget { configurations: steps, ..Budget::default() };
    Linearizability::of(object.model(), Keyspace::all()).within(budget)
}

fn check(object: Object, history: &History, steps: usize) -> Finding {
    checker(object, steps).check(history)
}

/// Returns the verdict that a certificate proves, unless certificates do not cover the history.
fn certified(object: Object, history: &History) -> Option<Verdict> {
    let is_covered = match object {
        Object::Unordered { .. } => history.operations().iter().all(Operation::is_ok),
        Object::Counter { totals, .. } => !totals,
        _ => true,
    };
    is_covered.then(|| verify(history, &checker(object, 1 << 20).certificate(history)).unwrap())
}

/// Compares the verdicts, certificates and counterexamples of small histories with the oracle.
fn agree(objects: &[Object], fault_rate: f64) {
    let seeds: Vec<u64> = match std::env::var("SCHISM_TEST_SEEDS") {
        Ok(count) => (0..count.parse().unwrap()).collect(),
        Err(_) => sample(0..5_000).collect(),
    };
    let (mut valid, mut invalid) = (0, 0);
    for &seed in &seeds {
        let object = objects[(seed / 2 % objects.len() as u64) as usize];
        let (clients, timeouts) = (2 + seed as usize % 5, [0.0, 0.1, 0.3][seed as usize % 3]);
        let workload =
            Workload { seed, operations: 6 + (seed % 7).cast_signed(), clients, timeouts };
        let history = object.history(
            workload,
            [0, 1, 2, 2, 2, 2, 2, 3, 3, 3, 4][seed as usize % 11],
            fault_rate,
        );
        let expected = has_order(object, history.operations());
        let finding = check(object, &history, 1 << 20);
        let context = || format!("{object:?}, seed {seed}: {finding:#?}");
        let has_totals = matches!(object, Object::Counter { totals: true, .. });
        if !history.operations().iter().any(Operation::is_ok)
            // Wrong totals can fit another meaning of the results.
            || has_totals && !expected && finding.verdict() != Verdict::Invalid
                && may_be_other_results(object, &history, &finding)
        {
            continue;
        }
        let verdict = if expected { Verdict::Valid } else { Verdict::Invalid };
        *(if expected { &mut valid } else { &mut invalid }) += 1;
        assert_eq!(finding.verdict(), verdict, "{}", context());
        if seed % 13 < 3 {
            // With a small budget, the search turns to relaxations at its first dead ends.
            let hurried = check(object, &history, 256).verdict();
            assert!(hurried == verdict || hurried == Verdict::Unknown, "{}", context());
            assert_eq!(certified(object, &history).unwrap_or(verdict), verdict, "{}", context());
        }
        for anomaly in finding.anomalies.iter().filter(|_| !has_totals) {
            let witness: Vec<_> =
                anomaly.witness.iter().filter(|it| it.may_have_happened()).cloned().collect();
            assert!(!has_order(object, &witness), "{}", context());
        }
    }
    println!("{objects:?}: {valid} valid, {invalid} invalid");
    assert!(valid.min(invalid) > seeds.len() / 8, "{valid} valid, {invalid} invalid");
}

/// Whether `finding` can be right if adds return echoes, or the totals before them.
fn may_be_other_results(object: Object, history: &History, finding: &Finding) -> bool {
    use checker::Outcome;
    if finding.verdict() == Verdict::Unknown {
        return finding.reasons() == [checker::Reason::AmbiguousResult];
    }
    let mut adds = history.operations().iter().filter(|it| it.argument.number().is_some());
    let are_echoes = adds.all(|add| add.reply().is_none_or(|reply| *reply == add.argument));
    let mut shifted = history.operations().to_vec();
    for add in &mut shifted {
        if let (Outcome::Ok(Value::Int(total)), Some(amount)) =
            (&mut add.outcome, add.argument.number())
        {
            *total += amount;
        }
    }
    has_order(object, &shifted) || are_echoes && has_order(counter(0, 0), history.operations())
}

#[test]
fn fifo_queues_agree_with_the_oracle() {
    agree(&[Object::Fifo], 0.7);
}

#[test]
fn unordered_queues_agree_with_the_oracle() {
    agree(&[UNORDERED, Object::Unordered { drains: true }], 0.8);
}

#[test]
fn grow_only_sets_agree_with_the_oracle() {
    agree(&[GROW_ONLY_SET, Object::Set { removes: false, tests: 0.4 }], 0.3);
}

#[test]
fn sets_with_removals_agree_with_the_oracle() {
    agree(&[SET, SET, SET, TESTED_SET], 0.4);
}

#[test]
fn counters_agree_with_the_oracle() {
    agree(&[counter(1, 1), counter(0, 3), counter(-3, -1), counter(-2, 2)], 0.3);
}

/// Later adds change no verdict, but make a history long enough for the check of falling reads.
#[test]
fn counters_with_later_adds_agree_with_the_oracle() {
    let (seeds, mut falls) = (crate::stores::seeds(0..20_000), 0);
    for &seed in &seeds {
        let object = [counter(1, 1), counter(0, 3), counter(-1, 3)][seed as usize % 3];
        let workload =
            Workload { seed, operations: 12, clients: 2 + seed as usize % 2, timeouts: 0.4 };
        let short = object.history(workload, 0, 0.3);
        let mut events = short.events().to_vec();
        for kind in [[Kind::Invoke, Kind::Ok]; 50].concat() {
            let (process, f, value) = (Process::Client(1_000), Function::Add, Value::Int(1));
            events.push(Event { kind, process, f, value, ..events[events.len() - 1].clone() });
        }
        let finding = check(object, &History::from_events(events).unwrap(), 1 << 20);
        let is_valid = has_order(object, short.operations());
        let verdict = if is_valid { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(finding.verdict(), verdict, "seed {seed}: {finding:#?}");
        for fall in finding.anomalies.iter().filter(|it| it.name == "new-old inversion") {
            assert!(fall.witness.len() == 2 && !has_order(object, &fall.witness), "seed {seed}");
            falls += 1;
        }
    }
    assert!(falls > seeds.len() / 200, "{falls} falls");
}

#[test]
fn counters_with_totals_agree_with_the_oracle() {
    agree(&[totals(1, 3), totals(-2, 2)], 0.1);
}

/// These histories are long enough to be relaxed and shrunk, and the verifier is their oracle.
#[test]
fn longer_histories_have_certificates_that_verify() {
    let objects =
        [Object::Fifo, UNORDERED, GROW_ONLY_SET, SET, TESTED_SET, counter(1, 3), counter(-2, 2)];
    let mut invalid = 0;
    for seed in sample(0..500_u64) {
        let object = objects[seed as usize % objects.len()];
        let timeouts = [0.0, 0.03][seed as usize % 2];
        let workload = Workload { seed, operations: 80, clients: 3, timeouts };
        let values = [2, 4, 12][seed as usize % 3];
        let correct = object.history(workload, values, 0.0);
        assert_ne!(check(object, &correct, 512).verdict(), Verdict::Invalid, "seed {seed}");
        let history = object.history(workload, values, 0.05);
        let verdict = check(object, &history, 1 << 20).verdict();
        assert_ne!(verdict, Verdict::Unknown, "seed {seed}");
        assert_eq!(certified(object, &history).unwrap_or(verdict), verdict, "seed {seed}");
        invalid += usize::from(verdict == Verdict::Invalid);
    }
    assert!(invalid >= scaled(140), "{invalid} invalid");
}

#[test]
fn an_empty_dequeue_is_placed_before_a_more_urgent_one_that_begins_later() {
    let events = "0 invoke enqueue 1; 1 invoke dequeue nil; 0 ok enqueue 1; 2 invoke dequeue nil; \
        0 invoke enqueue 2; 0 ok enqueue 2; 0 invoke enqueue 1; 0 ok enqueue 1; \
        0 invoke dequeue nil; 0 ok dequeue 2; 1 ok dequeue 1; 2 ok dequeue nil";
    let lines = events.split(';').map(|event| {
        let words: Vec<&str> = event.split_whitespace().collect();
        format!(
            "{{:process {} :type :{} :f :{} :value {}}}",
            words[0], words[1], words[2], words[3]
        )
    });
    let text = lines.collect::<Vec<_>>().join("\n");
    let history = History::read(text.as_bytes(), &checker::Options::default()).unwrap();
    assert!(has_order(UNORDERED, history.operations()));
    assert_eq!(check(UNORDERED, &history, 1_000).verdict(), Verdict::Valid);
}

#[test]
fn unique_values_and_grow_only_sets_need_no_search() {
    for (object, values) in [(UNORDERED, 0), (GROW_ONLY_SET, 0), (GROW_ONLY_SET, 30)] {
        for (fault_rate, timeouts, verdict) in
            [(0.0, 0.2, Verdict::Valid), (0.2, 0.0, Verdict::Invalid)]
        {
            let workload = Workload { seed: 1, operations: 600, clients: 50, timeouts };
            let finding = check(object, &object.history(workload, values, fault_rate), 0);
            assert_eq!(finding.verdict(), verdict, "{object:?}: {}", finding.summary);
        }
    }
}

#[test]
fn ordinary_histories_take_few_steps_for_each_operation() {
    let operations = 600;
    for (object, values, clients) in [
        (Object::Fifo, 3, 5),
        (Object::Fifo, 3, 50),
        (Object::Fifo, 100, 50),
        (UNORDERED, 10, 50),
        (SET, 20, 10),
        (TESTED_SET, 5, 50),
        (counter(1, 1), 0, 200),
        (counter(1, 5), 0, 10),
        (counter(-1, 1), 0, 20),
        (totals(1, 5), 0, 50),
    ] {
        for timeouts in [0.02, 0.2] {
            let history =
                object.history(Workload { seed: 2, operations, clients, timeouts }, values, 0.0);
            let finding = check(object, &history, 50 * operations as usize);
            assert_eq!(
                finding.verdict(),
                Verdict::Valid,
                "{object:?}, {timeouts}: {}",
                finding.summary
            );
        }
    }
}

#[test]
fn a_long_counter_with_decrements_does_not_run_out_of_indeterminate_adds() {
    let workload = Workload { seed: 1, operations: 5_000, clients: 5, timeouts: 0.2 };
    let object = counter(-5, 5);
    let finding = check(object, &object.history(workload, 0, 0.0), 250_000);
    assert_eq!(finding.verdict(), Verdict::Valid, "{}", finding.summary);
}

#[test]
fn a_wrong_read_among_many_clients_has_a_short_counterexample() {
    let workload = Workload { seed: 3, operations: 1_000, clients: 20, timeouts: 0.0 };
    for (object, values) in [(SET, 50), (Object::Fifo, 200)] {
        let finding = check(object, &object.history(workload, values, 0.02), 100_000);
        assert_eq!(finding.verdict(), Verdict::Invalid, "{object:?}: {}", finding.summary);
        assert!(finding.anomalies[0].witness.len() <= 12, "{finding:#?}");
    }
}
