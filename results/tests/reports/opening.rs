//! Tests what a page opens with: its scope, the overview, and the sentence of an anomaly.

use std::fs;

use checker::{Anomaly, Finding, History, Verdict};
use results::{Summary, markdown};

use crate::sample::{self, Run};
use crate::script::history;
use crate::whole_runs::rendered;

pub(crate) fn finding(checker: &str, verdict: Verdict, anomalies: Vec<Anomaly>) -> Finding {
    sample::finding(checker, Some("k"), verdict, "", anomalies)
}

/// Returns an anomaly whose counterexample is the whole history.
pub(crate) fn anomaly(name: &str, history: &History) -> Anomaly {
    Anomaly::named(
        name,
        Some("k:1".to_owned()),
        history.operations().to_vec(),
        "The formal argument.".to_owned(),
    )
}

#[track_caller]
pub(crate) fn assert_in_order(page: &str, parts: &[&str]) {
    let mut rest = page;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no `{part}` in {rest}")).1;
    }
}

/// Returns `report.html` and `report.md`.
fn reports(name: &str, history: History, findings: Vec<Finding>) -> [String; 2] {
    let (directory, _) = rendered(name, &Run { info: sample::info("test", 1), history, findings });
    [directory.report_html(), directory.report_md()].map(|it| fs::read_to_string(it).unwrap())
}

#[test]
fn the_scope_and_the_overview_precede_client_errors() {
    let recorded = include_bytes!("../../testdata/stale-read.invalid.jsonl");
    let findings = vec![finding("set", Verdict::Unknown, vec![])];
    let [page, _] = reports("overview", History::parse(&recorded[..]).unwrap(), findings);
    let parts = [
        "<h2>Checked",
        "set (k) could not be decided",
        "faults other than partition",
        // The partition lasts from 200 to 699 ms of 911, in its lane and behind both plots.
        r#"class="fault partition" style="left:21.95%;width:54.77%""#,
        "5 of 6 client operations succeeded",
        r#"class="band" x="219.5" y="0" width="547.7""#,
        r#"<rect class="info" x="548.8""#,
        "Latency of register",
        r#"class="band" x="219.5" y="0" width="547.7""#,
        r#"class="line p99" d="M164.7 "#,
        "Client errors",
    ];
    assert_in_order(&page, &parts);
}

#[test]
fn the_totals_of_a_page_add_up() {
    let script = "k:1 write 1 > 1; k:1 write 2 > fail 2; k:1 read nil > 1; \
                  k:1 read-replica nil > 1; k:1 read-replica nil > fail nil";
    let [page, _] = reports("totals", history(script), vec![]);
    let parts = [
        "5 operations in",
        "3 by clients (2 ok, 0 info, 1 fail) and 2 final replica reads",
        "2 of 3 client operations succeeded",
        "All operations</td><td>3</td><td>0</td><td>2</td>",
    ];
    assert_in_order(&page, &parts);
}

#[test]
fn an_operation_before_the_first_phase_is_in_the_table_of_phases() {
    let lines = br#"{"time":1,"process":0,"type":"invoke","f":"read","key":"k:1"}
{"time":2,"process":"nemesis","type":"info","f":"phase","value":{"phase":"warm-up"}}
{"time":3,"process":0,"type":"ok","f":"read","key":"k:1"}
"#;
    let [page, _] = reports("phases", History::parse(&lines[..]).unwrap(), vec![]);
    assert_in_order(&page, &["outside any phase</td><td></td><td>1</td><td>0</td>"]);
}

#[test]
fn reads_are_called_unchecked_only_if_every_checker_accepts_stale_ones() {
    for (checker, is_unchecked) in [("convergence", true), ("stale-reads", false), ("mine", false)]
    {
        let findings = ["lost-writes", checker].map(|it| finding(it, Verdict::Valid, vec![]));
        for report in reports("reads", history("k:1 read nil > 1"), findings.into()) {
            assert_eq!(report.contains("reads of k were up to date"), is_unchecked, "{checker}");
        }
    }
}

#[test]
fn a_run_without_a_workload_calls_nothing_valid() {
    let activity = Finding::unknown("activity", &checker::Reason::NoWorkload.because("idle"));
    for report in reports("idle", History::from_events(Vec::new()).unwrap(), vec![activity]) {
        assert!(report.contains("No workload ran, so no property was checked."), "{report}");
        assert!(!report.contains("Valid") && !report.contains("NaN"), "{report}");
    }
}

#[test]
fn a_sentence_names_an_update_only_if_the_read_missed_it() {
    let general = "A read returned a state that was out of date when the read began.";
    for (name, script, sentence) in [
        (
            "stale read",
            "k:1 write 1 > 1; k:1 write 2 > 2; k:1 read nil > 1",
            "A read of k:1 on n2 returned 1, although it began 1.00 ms after a write of 2 had succeeded through n1.",
        ),
        (
            "lost acknowledged write",
            "k:1 add 7 > 7; k:1 read-replica nil > #{1}",
            "A replica read of k:1 on n1 did not contain 7, although it began 1.00 ms after adding 7 had succeeded through n0.",
        ),
        ("stale read", "k:1 write 1 > 1; k:1 write 2 > fail 2; k:1 read nil > nil", general),
        ("stale read", "k:1 add 1 > 1; k:1 add 2 > 2; k:1 read nil > #{2}", general),
        ("stale read", "k:2 write 1 > 1; k:1 read nil > nil", general),
        ("mine", "k:1 write 1 > 1; k:1 read nil > nil", "A checker reported the violation “mine”."),
    ] {
        let history = history(script);
        let mut anomaly = anomaly(name, &history);
        for operation in &mut anomaly.witness {
            operation.node = Some(format!("n{}", operation.process));
        }
        let findings = [finding("any", Verdict::Invalid, vec![anomaly])];
        let text =
            markdown(&Summary::new(&sample::info("test", 1), &history, &findings), &findings);
        assert_in_order(&text.replace('\u{202f}', " "), &[sentence, "├┤", "The formal argument."]);
    }
}
