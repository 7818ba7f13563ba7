//! Tests `src/checkers/run/commands.rs`.

use checker::{Checker, Commands, Finding, History, Verdict};

/// Returns the finding on runs that ended as `ends` say.
fn judged(ends: &[&str]) -> Finding {
    let run = |(process, end): (usize, &&str)| {
        let event = |kind: &str| {
            format!(
                "{{\"time\":1,\"process\":{process},\"type\":\"{kind}\",\"f\":\"run\",\
                 \"key\":\"commands:anytime_a\",\"error\":\"exit status: 3: sum is 90\"}}\n"
            )
        };
        event("invoke") + &event(end)
    };
    let lines: String = ends.iter().enumerate().map(run).collect();
    Commands.check(&History::parse(lines.as_bytes()).unwrap())
}

#[test]
fn a_program_that_fails_is_a_violation_with_its_words() {
    let found = judged(&["ok", "fail", "info"]);
    assert_eq!(found.verdict(), Verdict::Invalid);
    assert_eq!(found.summary, "3 runs of 1 program: 1 failed");
    assert!(found.anomalies[0].because.ends_with("exit status: 3: sum is 90"));
}

#[test]
fn programs_that_never_end_prove_nothing() {
    assert_eq!(judged(&["info"]).verdict(), Verdict::Unknown);
    assert_eq!(judged(&[]).verdict(), Verdict::Unknown);
    assert_eq!(judged(&["ok", "info"]).verdict(), Verdict::Valid);
}
