//! A counter, and oracles that try every subset or order of its adds.

use checker::{Budget, CheckSettings, Property, Verdict};

use super::Spec;
use super::orders::{final_states, only_if, subsets};
use super::simulation::{Edn, Op, Outcome, System, World, parse, simulate, to_edn};

const ALLOWED: &[&str] = &["subtracts", "has fractions"];
const DEFECTS: &[&str] = &["loses adds", "repeats adds", "rolls back timeouts"];

/// Amounts are in quarters.
#[derive(Clone, Copy)]
enum Call {
    /// The amount, and the total that it returned.
    Add(i64, Option<i64>),
    Read(i64),
}

#[derive(Default)]
struct Counter {
    applied: Vec<i64>,
    /// The sum of the adds that arrived after their timeout.
    unacked: i64,
}

impl System for Counter {
    type Call = Call;

    fn request(&mut self, world: &mut World, _: usize) -> Call {
        let sign = if world.sometimes("subtracts") { -1 } else { 1 };
        let unit = if world.sometimes("has fractions") { 1 } else { 4 };
        // Reads alone would not show that the key is a counter.
        if world.now_ms == 0 || world.chance(0.6) {
            Call::Add(sign * unit * world.between(0, 5), None)
        } else {
            Call::Read(0)
        }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        let lag = if matches!(op.call, Call::Add(..)) && world.always("returns stale totals") {
            "returns stale totals"
        } else {
            "lags"
        };
        let seen: i64 = self.applied.iter().filter(|_| op.is_final || !world.sometimes(lag)).sum();
        match &mut op.call {
            Call::Read(sum) => *sum = seen,
            Call::Add(amount, total) => {
                if world.always("returns new values") {
                    *total = Some(seen + *amount);
                } else if world.always("returns old values") {
                    *total = Some(seen);
                }
                self.applied.extend((!world.sometimes("loses adds")).then_some(*amount));
                self.applied.extend(world.sometimes("repeats adds").then_some(*amount));
                if op.outcome == Outcome::Info {
                    self.unacked += *amount;
                }
            }
        }
        true
    }

    fn restart(&mut self, world: &mut World) {
        if world.always("rolls back timeouts") {
            self.applied.push(-std::mem::take(&mut self.unacked));
        }
    }

    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        so_far.is_empty().then_some(Call::Read(0))
    }

    fn garble(call: &mut Call, world: &mut World) {
        if let Call::Read(sum) | Call::Add(_, Some(sum)) = call {
            let unit = if world.sometimes("has fractions") { 1 } else { 4 };
            *sum += unit * world.pick(&[-2, -1, 1, 2]);
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        match op.call {
            Call::Add(amount, total) => {
                let total =
                    total.map_or("nil".to_owned(), |total| (total as f64 / 4.0).to_string());
                Edn::new("add", &(amount as f64 / 4.0), &total)
            }
            Call::Read(sum) => Edn::new("read", &"nil", &(sum as f64 / 4.0)),
        }
    }
}

fn possible_sums(ops: &[Op<Call>], read: &Op<Call>) -> Vec<i64> {
    let (mut due, mut optional) = (0, Vec::new());
    for add in ops.iter().filter(|add| add.outcome != Outcome::Fail && !read.precedes(add)) {
        match add.call {
            Call::Add(amount, _) if add.precedes(read) => due += amount,
            Call::Add(amount, _) => optional.push(amount),
            Call::Read(_) => {}
        }
    }
    subsets(&optional).map(|subset| due + subset.iter().sum::<i64>()).collect()
}

fn result(op: &Op<Call>) -> Option<i64> {
    let Call::Read(sum) = op.call else { return None };
    op.is_ok().then_some(sum)
}

fn amount(op: &Op<Call>) -> i64 {
    if let Call::Add(amount, _) = op.call { amount } else { 0 }
}

/// What `earlier` returned beyond the acknowledged adds must be added to some sum that `later` can have.
fn keeps_observed_adds(ops: &[Op<Call>], earlier: &Op<Call>, later: &Op<Call>) -> bool {
    let (Some(first), Some(second)) = (result(earlier), result(later)) else { return true };
    let acked: Vec<_> = ops.iter().filter(|op| op.is_ok()).cloned().collect();
    [1, -1].iter().all(|sign| {
        let excess = possible_sums(&acked, earlier).iter().map(|sum| sign * (first - sum)).min();
        possible_sums(ops, later).iter().any(|sum| Some(sign * (second - sum)) >= excess)
    })
}

#[test]
fn counter_matches_its_oracle_and_simulator() {
    let oracle = |ops: &[Op<Call>]| {
        ops.iter().all(|read| {
            let mut earlier = ops.iter().filter(|op| op.precedes(read));
            result(read).is_none_or(|sum| possible_sums(ops, read).contains(&sum))
                && earlier.all(|earlier| keeps_observed_adds(ops, earlier, read))
        })
    };
    Spec::<Counter> { property: Property::Counter, allowed: ALLOWED, defects: DEFECTS, oracle }
        .test();
}

/// Whether some adds took effect, of which the final read has all and each other read some.
fn converges(ops: &[Op<Call>]) -> bool {
    let adds = |outcome| ops.iter().filter(move |op| op.outcome == outcome && amount(op) != 0);
    subsets(&adds(Outcome::Info).collect::<Vec<_>>()).any(|mut applied| {
        applied.extend(adds(Outcome::Ok));
        ops.iter().filter(|op| result(op).is_some()).all(|read| {
            let begun = applied.iter().filter(|add| !read.precedes(add));
            subsets(&begun.map(|add| amount(add)).collect::<Vec<_>>()).any(|seen| {
                (!read.is_final || seen.len() == applied.len())
                    && result(read) == Some(seen.iter().sum())
            })
        })
    })
}

#[test]
fn eventual_matches_its_oracle_and_simulator() {
    let allowed = &["subtracts", "has fractions", "lags"];
    Spec::<Counter> { property: Property::Eventual, allowed, defects: DEFECTS, oracle: converges }
        .test();
}

/// Whether results vary, and one of the first four or a majority is within the counter's bounds.
fn resembles_totals(ops: &[Op<Call>], own: i64) -> bool {
    let mut results = Vec::new();
    for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.is_ok()) {
        let Call::Add(amount, Some(total)) = op.call else { continue };
        let sums = possible_sums(&[&ops[..index], &ops[index + 1..]].concat(), op);
        let found = total - own * amount;
        results.push((
            total,
            sums.iter().any(|sum| *sum <= found) && sums.iter().any(|sum| *sum >= found),
        ));
    }
    let fitting = |first| results.iter().take(first).filter(|(_, fits)| *fits).count();
    (results.len() < 3 || results.iter().any(|(total, _)| *total != results[0].0))
        && (fitting(4) > 0 || 2 * fitting(results.len()) > results.len())
}

/// Totals may all be new values or all old ones. Echoes and a constant 0 or 1 prove nothing.
fn is_linearizable(ops: &[Op<Call>]) -> bool {
    let total = |op: &Op<Call>| match op.call {
        Call::Add(amount, total) if op.is_ok() => total.filter(|total| *total != amount),
        _ => None,
    };
    let is_status = [0, 4].iter().any(|code| ops.iter().filter_map(total).all(|it| it == *code))
        || ![0, 1].iter().any(|own| resembles_totals(ops, *own));
    [0, 1].iter().any(|own| {
        let step = |sum: i64, op: &Op<Call>| {
            let fits = is_status || total(op).is_none_or(|total| total == sum + own * amount(op));
            only_if(fits && result(op).is_none_or(|read| read == sum), sum + amount(op))
        };
        !final_states(ops, &step).is_empty()
    })
}

#[test]
fn the_totals_of_adds_match_their_oracle_and_simulator() {
    Spec::<Counter> {
        property: Property::Linearizability,
        allowed: &["subtracts", "returns new values", "returns old values"],
        defects: &["loses adds", "returns stale totals"],
        oracle: is_linearizable,
    }
    .test();
}

#[test]
fn correct_totals_satisfy_the_weaker_properties() {
    for (property, extra) in [(Property::Counter, "has fractions"), (Property::Eventual, "lags")] {
        for seed in test_size::sample(0..1000) {
            let allowed = ["subtracts", "returns new values", "returns old values", extra];
            let ops = simulate::<Counter>(&mut World::new(seed, &allowed), 40);
            let finding =
                property.checker(&CheckSettings::default()).check(&parse(&to_edn::<Counter>(&ops)));
            assert_eq!(finding.verdict(), Verdict::Valid, "seed {seed}: {finding:#?}");
        }
    }
}

fn check_without_search(history: &checker::History) -> checker::Finding {
    let terms = CheckSettings {
        budget: Budget { configurations: 0, ..Budget::default() },
        ..CheckSettings::default()
    };
    checker::check_all(history, &checker::for_history(history, &terms)).pop().unwrap()
}

#[test]
fn a_counter_that_is_too_hard_to_search_gets_a_verdict_that_names_its_property() {
    for seed in test_size::sample(0..1000) {
        let ops = simulate::<Counter>(&mut World::new(seed, ALLOWED), 100);
        let finding = check_without_search(&parse(&to_edn::<Counter>(&ops[..100])));
        assert_eq!(
            (&*finding.checker, finding.verdict()),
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
        "0 add 2; 1 read nil > ok 2; 1 read nil > ok 0; 0 add > ok 2; 0 add -1 > ok -1",
    ] {
        assert_eq!(
            check_without_search(&super::history(text)).verdict(),
            Verdict::Invalid,
            "{text}"
        );
    }
}
