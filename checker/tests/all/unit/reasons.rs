//! Tests how findings name their reasons, and the rule that derives verdicts from them.

use checker::{
    Anomaly, CheckSettings, Finding, Gap, History, Reason, Ruling, Verdict, Waiver, WaiverSyntax,
    check_all, for_history,
};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

/// Reads a finding of a release that named its reasons in the summary.
fn stored(verdict: &str, summary: &str) -> Finding {
    serde_json::from_value(json!({ "checker": "own", "verdict": verdict, "summary": summary }))
        .unwrap()
}

#[test]
fn every_reason_is_read_back_from_a_file() {
    for &reason in Reason::ALL {
        assert!(reason.name().chars().all(|it| it.is_ascii_lowercase() || it == '-'), "{reason}");
        let finding = Finding::unknown("own", &reason.because("a read returned [1 2]"));
        assert_eq!(stored("unknown", &finding.summary_with_reasons()), finding);
        assert_eq!(serde_json::from_value::<Finding>(json!(finding)).unwrap(), finding);
    }
}

#[test]
fn a_stored_violation_keeps_its_verdict_and_its_reasons() {
    let invalid = stored("invalid", "2 keys [reason: time-budget]; 9 reads [reason: starved]");
    assert_eq!(invalid.summary_with_reasons(), "2 keys; 9 reads [reason: starved, time-budget]");
    assert_eq!(invalid.verdict(), Verdict::Invalid);
}

#[test]
fn an_unknown_finding_of_another_crate_or_release_is_unnamed() {
    for summary in ["no idea", "no idea [reason: of-a-later-release]", "cut [reason: starv"] {
        assert_eq!(
            stored("unknown", summary),
            Finding::unknown("own", &Reason::Unnamed.because(summary))
        );
        assert_eq!(stored("invalid", summary).reasons(), []);
    }
}

const REASONS: &[Reason] =
    &[Reason::Starved, Reason::SilentNode, Reason::NoLocalReads, Reason::Interrupted];

fn gap() -> impl Strategy<Value = Gap> {
    let undecided = (select(REASONS), select(&[None, Some("n1"), Some("n2")][..])).prop_map(
        |(reason, node)| node.into_iter().fold(reason.because("so"), checker::Undecided::on).into(),
    );
    prop_oneof![3 => undecided, 1 => Just(Gap::scope("other faults"))]
}

fn waivers() -> impl Strategy<Value = Vec<Waiver>> {
    let waiver = (select(REASONS), select(&["", "@n1", "@n1,n2"][..]));
    prop::collection::vec(waiver, 0..4).prop_map(|all| {
        all.iter()
            .filter_map(|(gap, nodes)| format!("{gap}{nodes}=by design").parse().ok())
            .collect()
    })
}

proptest! {
    #[test]
    fn adding_a_gap_never_improves_a_result(
        is_violated: bool, gaps in prop::collection::vec(gap(), 0..4), added in gap(), waivers in waivers(),
    ) {
        let before = Ruling::of(is_violated, gaps.clone(), &waivers).verdict();
        let is_open = matches!(&added, Gap::Undecided(it) if !waivers.iter().any(|waiver| waiver.covers(it)));
        let after = Ruling::of(is_violated, gaps.into_iter().chain([added]), &waivers).verdict();
        prop_assert_eq!(after, if is_open { before.max(Verdict::Unknown) } else { before });
    }

    #[test]
    fn a_waiver_never_clears_a_violation_or_hides_a_gap(gaps in prop::collection::vec(gap(), 0..4), waivers in waivers()) {
        let ruling = Ruling::of(true, gaps.clone(), &waivers);
        prop_assert_eq!(ruling.verdict(), Verdict::Invalid);
        prop_assert_eq!(ruling.undecided.len() + ruling.waived.len() + ruling.not_checked.len(), gaps.len());
        prop_assert!(ruling.waived.iter().all(|it| it.gap.reason != Reason::Interrupted));

        let anomaly = Anomaly::named("lost", None, Vec::new(), String::new());
        let undecided = Ruling::of(true, gaps, &[]).undecided;
        let mut finding = Finding::new("own", "").with_anomalies(vec![anomaly]).with_undecided(undecided);
        finding.waive(&waivers);
        prop_assert_eq!(finding.verdict(), Verdict::Invalid);
    }

    #[test]
    fn the_suggested_waivers_accept_all_gaps_that_can_be_waived(gaps in prop::collection::vec(gap(), 0..5)) {
        let undecided = Ruling::of(false, gaps.clone(), &[]).undecided;
        let options = undecided.iter().filter_map(|it| Waiver::suggest(it.reason, &undecided, WaiverSyntax::Option));
        let waivers: Vec<Waiver> = options.map(|it| it.split('\'').nth(1).unwrap().parse().unwrap()).collect();
        let left = Ruling::of(false, gaps, &waivers).undecided;
        prop_assert_eq!(left, undecided.into_iter().filter(|it| it.reason == Reason::Interrupted).collect::<Vec<_>>());
    }
}

#[test]
fn a_waiver_for_one_node_accepts_no_other() {
    let waiver: Waiver = "silent-node@n1=a spare".parse().unwrap();
    let silent = || Reason::SilentNode.because("so");
    let others = [silent().on("n2"), silent(), Reason::Starved.because("so").on("n1")];
    assert!(waiver.covers(&silent().on("n1")) && !others.iter().any(|it| waiver.covers(it)));
}

#[test]
fn a_waiver_needs_a_known_gap_and_a_reason() {
    for (text, error) in [
        ("starved", "expected GAP=REASON"),
        ("starved= ", "say why `starved` is acceptable"),
        ("starving=so", "there is no gap `starving`"),
        ("interrupted=so", "`interrupted` cannot be waived"),
    ] {
        assert!(text.parse::<Waiver>().unwrap_err().to_string().starts_with(error), "{text}");
    }
}

#[test]
fn the_reason_of_a_key_that_the_summary_omits_is_still_named() {
    let operation = |key: usize, f: &str| {
        ["invoke", "ok"]
            .map(|kind| {
                format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":"set:{key}","value":1}}"#)
                    + "\n"
            })
            .concat()
    };
    let text = (1..=4).map(|key| operation(key, "add")).collect::<String>() + &operation(4, "spin");
    let history = History::parse(text.as_bytes()).unwrap();
    let findings = check_all(&history, &for_history(&history, &CheckSettings::default()));
    let set = findings.iter().find(|it| it.checker == "set").unwrap();
    assert!(!set.summary.contains("set:4"), "{}", set.summary);
    assert_eq!(set.reasons(), [Reason::NothingSucceeded, Reason::UnsupportedOperation]);
}
