//! Tests `src/checkers/run/scaling.rs`.

use checker::{Checker, History, Scaling, Verdict};

/// Returns the verdict on a history with these decisions, each `(decision, fault, bit)`.
fn judged(decisions: &[(&str, u64, bool)]) -> (Verdict, String) {
    let line = |kind: &str, value: String| {
        format!(
            "{{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"{kind}\",\"value\":{value}}}\n"
        )
    };
    let lines = decisions.iter().flat_map(|(decision, fault, bit)| {
        [
            line("scale", format!("{{\"decision\":\"{decision}\",\"fault\":{fault}}}")),
            line("begin", format!("{{\"fault\":{fault},\"kind\":\"join\"}}")),
            line("end", format!("{{\"fault\":{fault},\"kind\":\"join\",\"bit\":{bit}}}")),
        ]
    });
    let history = lines.collect::<String>() + &line("scale", "{\"decision\":\"hold\"}".to_owned());
    let finding = Scaling.check(&History::parse(history.as_bytes()).expect("a history"));
    (finding.verdict(), finding.summary_with_reasons())
}

#[test]
fn changes_that_took_effect_are_counted() {
    let changes = [("grow", 3, true), ("grow", 4, true), ("shrink", 5, true), ("shrink", 6, false)];
    let told = "the cluster grew 2 times and shrank 1 time".to_owned();
    assert_eq!(judged(&changes), (Verdict::Valid, told));
}

#[test]
fn a_run_without_a_change_that_took_effect_is_unknown() {
    for changes in [&[][..], &[("grow", 3, false)]] {
        let told = "the cluster neither grew nor shrank [reason: not-exercised]".to_owned();
        assert_eq!(judged(changes), (Verdict::Unknown, told));
    }
}
