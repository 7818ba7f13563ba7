//! Tests which histories have the evidence that Valid needs.

use checker::Verdict;
use plan::suite::Suite;
use serde_json::json;

use super::*;

const SUITE: &str = "suite: evidence
cluster: { nodes: 1, keyspaces: { register: { policy: register, n: 1, r: 1, w: 1 } } }
workloads: [{ workload: { register: {} }, clients: 1 }]
faults: [kill: { at: 0s, lasting: 1s }]
phases: { warm-up: 1s, faults: 2s, recovery: 1s, quiesce: 1s }
";

/// Returns a history in which `write` succeeds, `write!` fails, `cas?` answers false, `read@n2` goes to
/// n2, `[` and `]` enclose a fault, and `probe` is the final probe of an update.
pub(crate) fn history_of(steps: &str) -> History {
    let nemesis = |f, value| json!({"process": "nemesis", "type": "info", "f": f, "value": value});
    let events = steps.split(' ').flat_map(|step| {
        let (step, node) = step.split_once('@').unwrap_or((step, "n1"));
        let f = step.trim_end_matches(['!', '?']);
        let error = step.ends_with('!').then_some("disk is gone");
        let client = |kind, value, error: Option<&str>| {
            json!({"process": 0, "type": kind, "f": f, "key": "register:0", "node": node, "value": value, "error": error})
        };
        let argument = if f == "cas" { json!([1, 2]) } else { json!(1) };
        let reply = if step.ends_with('?') { json!(false) } else { argument.clone() };
        match f {
            "[" => vec![nemesis("begin", json!({"fault": 1}))],
            "]" => vec![nemesis("end", json!({"fault": 1})), nemesis("quiesce", json!({"quiescent": true}))],
            "probe" => {
                vec![nemesis(f, json!({"keyspace": "register", "operation": "update", "error": error}))]
            }
            _ => vec![client("invoke", argument, None), client(error.map_or("ok", |_| "fail"), reply, error)],
        }
    });
    let mut lines = events.zip(1..).map(|(mut event, time)| {
        event["time"] = json!(time);
        event
    });
    History::parse(lines.join("\n").as_bytes()).unwrap()
}

fn assess_steps(suite: &str, steps: &str) -> Finding {
    let history = history_of(steps);
    let plan = Plan::resolve(Suite::parse("suite.yaml", suite).unwrap(), 1);
    check_evidence(&plan, &history).into_iter().find(|it| it.checker == "evidence").unwrap()
}

#[test]
fn an_update_before_the_faults_and_service_after_them_are_enough() {
    for steps in [
        "write [ write! read! ] read write",
        "write [ ] read write! probe",
        "read [ ] read",
        "generate [ ] generate",
        "fetch increment [ rare ] fetch increment",
    ] {
        let finding = assess_steps(SUITE, steps);
        assert_eq!(finding.verdict(), Verdict::Valid, "{steps}: {}", finding.summary);
    }
}

#[test]
fn missing_evidence_is_named_with_the_error_of_the_server() {
    for (steps, expected) in [
        ("read write! [ write ] read write", "nothing to lose (n1: disk is gone)"),
        ("delete [ ] read write", "no update succeeded before"),
        ("cas? [ ] read write", "nothing to lose (n1: it changed nothing)"),
        ("read [ ] read probe", "no update succeeded before"),
        ("fetch increment! [ ] fetch increment", "no `increment` succeeded before"),
        (
            "write [ write ] read write!",
            "no update succeeded after the last fault (n1: disk is gone)",
        ),
        ("write [ ] read cas?", "no update succeeded after"),
        ("write [ ] read write probe!", "no update succeeded after the last fault (disk is gone)"),
        (
            "write read [ ] write read-replica",
            "no read succeeded after the last fault (none was sent)",
        ),
        ("increment [ ] increment!", "no `increment` succeeded after"),
    ] {
        let finding = assess_steps(SUITE, steps);
        let (verdict, summary) = (finding.verdict(), finding.summary);
        assert_eq!(verdict, Verdict::Unknown, "{steps}: {summary}");
        assert!(summary.contains(expected), "{steps}: {summary}");
    }
}

#[test]
fn a_suite_can_waive_each_kind_of_evidence_separately() {
    let verdicts =
        |suite: &str| ["[ ] write", "write [ ] write!"].map(|it| assess_steps(suite, it).verdict());
    let at_start_up = SUITE.replace("warm-up: 1s", "warm-up: 0s");
    assert_eq!(verdicts(&at_start_up), [Verdict::Valid, Verdict::Unknown]);
    let no_recovery = format!("{SUITE}expect-recovery: false\n");
    assert_eq!(verdicts(&no_recovery), [Verdict::Unknown, Verdict::Valid]);
    let error = Suite::parse("suite.yaml", &(no_recovery + "must-recover: true")).unwrap_err();
    assert!(error.to_string().contains("contradicts `must-recover: true`"), "{error}");
}

#[test]
fn a_recorded_gap_keeps_its_reason_and_one_of_an_earlier_release_is_unnamed() {
    let plan = Plan::resolve(Suite::parse("suite.yaml", SUITE).unwrap(), 1);
    for (value, reason) in [
        (json!({"no evidence": "why", "reason": "node-keeps-exiting"}), Reason::NodeKeepsExiting),
        (json!({"no evidence": "why"}), Reason::Unnamed),
    ] {
        let note = json!({"process": "nemesis", "type": "info", "f": "limits", "value": value});
        let history = History::parse(note.to_string().as_bytes()).unwrap();
        let expected = Finding::unknown("activity", &reason.because("why"));
        assert!(check_evidence(&plan, &history).contains(&expected), "{reason}");
    }
}

#[test]
fn a_fault_of_client_links_must_be_at_a_node_that_a_workload_uses() {
    let suite = SUITE.replace("nodes: 1", "nodes: 2").replace("kill: {", "reset: { clients: true,");
    let plan = Plan::resolve(Suite::parse("suite.yaml", &suite).unwrap(), 1);
    let is_missed = |node: &str| {
        let fault =
            json!({"fault": 1, "kind": "reset", "entry": 0, "nodes": [node], "took effect": true});
        let events = [
            json!({"time": 1, "process": 0, "type": "invoke", "f": "read", "key": "register:0", "node": "n1"}),
            json!({"time": 2, "process": "nemesis", "type": "info", "f": "end", "value": fault}),
        ];
        find_fault_that_missed_clients(
            &plan,
            &History::parse(events.iter().join("\n").as_bytes()).unwrap(),
        )
        .is_some()
    };
    assert_eq!(["n1", "n2"].map(is_missed), [false, true]);
}
