//! A counter, and an oracle that tries every subset of the adds for each read.

use checker::{Budget, Promise, Terms, Verdict};

use super::Spec;
use super::orders::subsets;
use super::simulation::{Edn, Op, Outcome, System, World, parse, simulate, to_edn};

const ALLOWED: &[&str] = &["subtracts", "has fractions"];
const DEFECTS: &[&str] = &["loses adds", "repeats adds"];

/// Amounts are in quarters.
#[derive(Clone, Copy)]
enum Call {
    Add(i64),
    Read(i64),
}

#[derive(Default)]
struct Counter(i64);

impl System for Counter {
    type Call = Call;

    fn request(&mut self, world: &mut World, _: usize) -> Call {
        let sign = if world.sometimes("subtracts") { -1 } else { 1 };
        let unit = if world.sometimes("has fractions") { 1 } else { 4 };
        if world.chance(0.6) { Call::Add(sign * unit * world.between(0, 5)) } else { Call::Read(0) }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        match &mut op.call {
            Call::Add(_) if world.sometimes("loses adds") => {}
            Call::Add(amount) if world.sometimes("repeats adds") => self.0 += 2 * *amount,
            Call::Add(amount) => self.0 += *amount,
            Call::Read(sum) => *sum = self.0,
        }
        true
    }

    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        so_far.is_empty().then_some(Call::Read(0))
    }

    fn garble(call: &mut Call, world: &mut World) {
        if let Call::Read(sum) = call {
            *sum += world.pick(&[-8, -4, -1, 1, 4, 8]);
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        match op.call {
            Call::Add(amount) => Edn::new("add", &(amount as f64 / 4.0), &"nil"),
            Call::Read(sum) => Edn::new("read", &"nil", &(sum as f64 / 4.0)),
        }
    }
}

fn is_possible(ops: &[Op<Call>], read: &Op<Call>) -> bool {
    let (Call::Read(sum), Outcome::Ok) = (read.call, read.outcome) else { return true };
    let (mut due, mut optional) = (0, Vec::new());
    for add in ops.iter().filter(|add| add.outcome != Outcome::Fail && !read.precedes(add)) {
        match add.call {
            Call::Add(amount) if add.precedes(read) => due += amount,
            Call::Add(amount) => optional.push(amount),
            Call::Read(_) => {}
        }
    }
    subsets(&optional).any(|subset| due + subset.iter().sum::<i64>() == sum)
}

#[test]
fn counter_matches_its_oracle_and_simulator() {
    let oracle = |ops: &[Op<Call>]| ops.iter().all(|read| is_possible(ops, read));
    Spec::<Counter> { property: Promise::Counter, allowed: ALLOWED, defects: DEFECTS, oracle }
        .test();
}

#[test]
fn eventual_matches_its_oracle_and_simulator() {
    // Reads alone do not show that the key is a counter.
    let oracle = |ops: &[Op<Call>]| {
        ops.iter().all(|op| matches!(op.call, Call::Read(_)))
            || is_possible(ops, ops.last().unwrap())
    };
    Spec::<Counter> { property: Promise::Eventual, allowed: ALLOWED, defects: DEFECTS, oracle }
        .test();
}

fn check_without_search(history: &checker::History) -> checker::Finding {
    let terms =
        Terms { budget: Budget { configurations: 0, ..Budget::default() }, ..Terms::default() };
    checker::check_all(history, &checker::for_history(history, &terms)).pop().unwrap()
}

#[test]
fn a_counter_that_is_too_hard_to_search_gets_a_verdict_that_names_its_property() {
    for seed in test_size::sample(0..1000) {
        let ops = simulate::<Counter>(&mut World::new(seed, ALLOWED), 100);
        let finding = check_without_search(&parse(&to_edn::<Counter>(&ops[..100])));
        assert_eq!(
            (&*finding.checker, finding.verdict),
            ("counter", Verdict::Valid),
            "{finding:#?}"
        );
        assert!(finding.summary.contains("linearizability was not decided"), "{finding:#?}");
    }
}

#[test]
fn an_add_that_was_read_must_stay_even_without_a_search() {
    for text in [
        "0 add 2 > info 2; 1 read nil > ok 2; 1 add 3 > ok 3; 1 read nil > ok 3",
        "0 add 2; 1 read nil > ok 2; 1 read nil > ok 0; 0 add > ok 2",
    ] {
        assert_eq!(check_without_search(&super::history(text)).verdict, Verdict::Invalid, "{text}");
    }
}
