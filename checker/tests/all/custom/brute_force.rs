//! Compares verdicts and counterexamples with an oracle that tries every order.

use checker::{Budget, CheckResult, Counterexample, SequentialModel, TypedHistory};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::{Object, Op};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Status {
    Ok(Option<i64>),
    /// Takes effect within its interval with any result, or not at all.
    Optional,
    Failed,
}

#[derive(Clone, Copy, Debug)]
struct Span {
    op: Op,
    status: Status,
    invoked: usize,
    returned: usize,
}

impl Span {
    fn is_ok(&self) -> bool {
        matches!(self.status, Status::Ok(_))
    }
}

fn is_legal(state: &Object, spans: &[Span]) -> bool {
    let can_be_first = |index: usize| {
        let (mut rest, mut next) = (spans.to_vec(), state.clone());
        let first = rest.remove(index);
        let output = next.step(&first.op);
        let mut earlier = rest.extract_if(.., |it| it.returned < first.invoked);
        let skips_a_result = earlier.any(|it| it.is_ok());
        drop(earlier);
        [Status::Ok(output), Status::Optional].contains(&first.status)
            && !skips_a_result
            && is_legal(&next, &rest)
    };
    !spans.iter().any(Span::is_ok) || (0..spans.len()).any(can_be_first)
}

/// Records three clients of an object that sometimes returns a wrong result or loses an update.
fn record(mut object: Object, seed: u64) -> (TypedHistory<Op, Option<i64>>, Vec<Span>) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (history, mut spans) = (TypedHistory::new(), Vec::new());
    let mut clients = [None, None, None];
    for time in 0..rng.random_range(8..26) {
        let client = &mut clients[rng.random_range(0..3)];
        match client.take() {
            None => {
                let op = if rng.random() { Op::Get } else { Op::Put(rng.random_range(1..4)) };
                *client = Some((history.invoke(op), spans.len(), None));
                let status = Status::Optional;
                spans.push(Span { op, status, invoked: time, returned: usize::MAX });
            }
            Some((pending, index, None)) => {
                let output = match rng.random_range(0..16) {
                    0 => Some(rng.random_range(0..4)),
                    1..4 => object.clone().step(&spans[index].op),
                    _ => object.step(&spans[index].op),
                };
                *client = Some((pending, index, Some(output)));
            }
            Some((pending, index, Some(output))) => match rng.random_range(0..12) {
                0 => pending.indeterminate(),
                1 => {
                    pending.fail();
                    spans[index].status = Status::Failed;
                }
                _ => {
                    pending.ok(output);
                    (spans[index].status, spans[index].returned) = (Status::Ok(output), time);
                }
            },
        }
    }
    (history, spans)
}

fn assert_sound_and_minimal(model: &Object, spans: &[Span], counterexample: &Counterexample) {
    let mut successful: Vec<usize> = (0..spans.len()).filter(|it| spans[*it].is_ok()).collect();
    successful.sort_by_key(|it| spans[*it].returned);
    let (shown, candidates) =
        (counterexample.operations(), &successful[counterexample.assumed()..]);
    let mut relaxed = spans.to_vec();
    for index in candidates.iter().filter(|it| !shown.contains(it)) {
        relaxed[*index].status = Status::Optional;
    }
    assert!(!is_legal(model, &relaxed), "unsound: {counterexample}\n{spans:?}");
    for index in candidates.iter().filter(|it| shown.contains(it)) {
        let mut smaller = relaxed.clone();
        smaller[*index].status = Status::Optional;
        assert!(is_legal(model, &smaller), "not minimal: {counterexample}\n{spans:?}");
    }
}

#[test]
fn verdicts_and_counterexamples_agree_with_the_oracle() {
    use Object::{Counter, Lock, Queue, Register};
    for model in [Register(0), Counter(0), Queue(Vec::new()), Lock(None)] {
        let (mut valid, mut several, mut truncated) = (0, 0, 0);
        for seed in 0..1_000 {
            let (history, spans) = record(model.clone(), seed);
            match checker::check(&model, &history) {
                CheckResult::Valid => {
                    assert!(is_legal(&model, &spans), "{model:?}, seed {seed}");
                    valid += 1;
                }
                CheckResult::Invalid(counterexample) => {
                    assert_eq!(counterexample.assumed(), 0);
                    assert_sound_and_minimal(&model, &spans, &counterexample);
                    several += usize::from(counterexample.operations().len() > 1);
                }
                _ => assert!(!spans.iter().any(Span::is_ok), "{model:?}, seed {seed}"),
            }
            let budget = Budget { configurations: seed as usize % 100, ..Budget::default() };
            if let CheckResult::Invalid(it) = checker::check_within(&model, &history, &budget) {
                assert_sound_and_minimal(&model, &spans, &it);
                truncated += usize::from(it.assumed() > 0);
            }
        }
        assert!(valid.min(several).min(truncated) > 20, "{model:?}: {valid} {several} {truncated}");
    }
}
