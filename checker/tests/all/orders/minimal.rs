//! Tests that counterexamples of causal consistency and of the session guarantees show their anomaly
//! alone, and not without any one of their operations. `SCHISM_TEST_SEEDS` sets the number of histories.

use checker::{AnomalyKind, Causal, Checker, Operation, Sessions, canonical};

use crate::stores::{Draw, deeds, history_of, seeds};
use crate::support::rng;

fn assert_minimal(checker: &impl Checker) {
    let check = |operations: &[Operation]| checker.check(&canonical::replay(operations)).anomalies;
    let (seeds, mut count) = (seeds(0..20_000), 0);
    for &seed in &seeds {
        let draw = Draw {
            operations: 8 + seed as usize % 17,
            sessions: 2 + seed as u32 % 7,
            keys: 1 + seed as u32 % 3,
            cas: [0, 200][seed as usize % 2],
            crashed: [0, 0, 0, 100, 100][seed as usize % 5],
            is_unique: true,
        };
        let anomalies = checker.check(&history_of(&deeds(draw, &mut rng(seed)))).anomalies;
        for anomaly in anomalies.iter().filter(|it| it.kind != AnomalyKind::ThinAirRead) {
            let mut alone = check(&anomaly.witness).into_iter();
            assert!(
                alone.any(|it| it.kind != AnomalyKind::ThinAirRead),
                "seed {seed}: {anomaly:#?}"
            );
            for at in 0..anomaly.witness.len() {
                let mut rest = anomaly.witness.clone();
                rest.remove(at);
                // Violating some of several guarantees violates them all together.
                let is_same = |name: &str| name.split(" + ").all(|it| anomaly.name.contains(it));
                let shorter = check(&rest).into_iter().find(|it| is_same(&it.name));
                assert_eq!(shorter.map(|it| it.because), None, "seed {seed}: {}", anomaly.because);
            }
            count += 1;
        }
    }
    assert!(count > seeds.len() / 2, "{count} counterexamples");
}

#[test]
fn counterexamples_of_causal_consistency_are_minimal() {
    assert_minimal(&Causal::new("k").convergent());
}

#[test]
fn counterexamples_of_session_guarantees_are_minimal() {
    assert_minimal(&Sessions::new("k"));
}

#[test]
fn counterexamples_of_session_guarantees_in_real_time_are_minimal() {
    assert_minimal(&Sessions::new("k").in_real_time());
}
