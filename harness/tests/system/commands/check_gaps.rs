//! Tests that `schism check` is valid only with evidence, takes waivers, and agrees with a run's plan.

use crate::workspace::{Workspace, assert_has, expect, project};

/// Returns the events of operations on one register, each given as process, function, value and time.
fn events(operations: &[(u32, &str, &str, u32)]) -> String {
    let operation = |&(process, f, value, time): &(u32, &str, &str, u32)| {
        let argument = if f == "read" { "null" } else { value };
        [("invoke", argument, time), ("ok", value, time + 1)].map(|(kind, value, time)| {
            format!(
                r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#
            ) + "\n"
        })
    };
    operations.iter().flat_map(operation).collect()
}

#[test]
fn every_report_of_an_unknown_history_has_the_remedy_and_then_the_waiver() {
    let here = Workspace::empty();
    here.write("h.jsonl", &events(&[(0, "write", "1", 10)]));
    let mut texts =
        ["--results out", "--json", "--normalized", "--certificate proof", "--verify proof"]
            .map(|options| here.schism(&format!("check h.jsonl {options}"), 2).both())
            .to_vec();
    texts.extend(["out/junit.xml", "out/report.md"].map(|it| here.read(it)));
    for text in texts {
        let (_, rest) = text.split_once("after the updates.").unwrap_or_else(|| panic!("{text}"));
        assert_has(rest, "no-reads=WHY");
    }
}

#[test]
fn every_report_shows_its_waivers() {
    let here = Workspace::empty();
    here.write("h.jsonl", &events(&[(0, "write", "1", 10)]));
    let check = |options: &str| {
        here.schism(&format!("check h.jsonl --waive no-reads=loading {options}"), 0).both()
    };
    let snapshot = ["--snapshot h.snap --update-snapshot", "--snapshot h.snap"];
    let others = [
        "--results out",
        "--json",
        "--output json",
        "--normalized",
        "--certificate proof",
        "--verify proof",
    ];
    let mut texts: Vec<_> = snapshot.into_iter().chain(others).map(check).collect();
    texts.extend(["out/junit.xml", "out/report.md"].map(|it| here.read(it)));
    for text in &texts {
        assert_has(text, "loading");
    }
    assert_has(&here.read("h.snap"), "activity: valid, with a waiver for no-reads");
}

#[test]
fn a_waiver_clears_neither_a_violation_nor_another_gap() {
    let here = Workspace::empty();
    here.write(
        "stale.jsonl",
        &(events(&[(0, "write", "1", 10), (1, "read", "null", 20)]) + "{\"ti"),
    );
    here.write("blind.jsonl", &(events(&[(0, "write", "1", 10)]) + "{\"ti"));
    here.schism("check stale.jsonl --waive incomplete-history=killed", 1);
    here.schism("check blind.jsonl --waive incomplete-history=killed", 2);
    here.schism("check blind.jsonl --waive incomplete-history=killed --waive no-reads=loading", 0);
    here.schism("check blind.jsonl --waive no-reads", 254);
}

#[test]
fn joined_logs_are_valid_only_in_the_order_of_their_times() {
    let here = Workspace::empty();
    let (write, read) = ((0, "write", "1", 10), (1, "read", "1", 20));
    here.write("fresh.jsonl", &events(&[read, write]));
    here.write("stale.jsonl", &events(&[(1, "read", "null", 20), write]));
    here.write("skewed.jsonl", &events(&[write, (1, "read", "1", 1), (0, "read", "1", 30)]));
    here.schism("check fresh.jsonl --initial nil", 0);
    here.schism("check skewed.jsonl --initial nil", 0);
    assert_has(&here.schism("check stale.jsonl --initial nil", 2).out, "ambiguous-order");
}

#[test]
fn a_violation_is_not_reported_while_an_ignored_field_may_explain_it() {
    let here = Workspace::empty();
    for (field, code, text) in
        [("code", 254, "its field `code` (first on line 2)"), ("node", 1, "ignored: `node`")]
    {
        let lines = format!(
            r#"{{"op":"write","value":1,"start":10,"end":20}}
            {{"op":"write","value":2,"start":30,"end":40,"{field}":503}}
            {{"op":"read","output":1,"start":50,"end":60}}"#
        );
        here.write("h.jsonl", &lines);
        assert_has(&here.schism("check h.jsonl", code).err, text);
    }
}

#[test]
fn a_field_that_reports_a_failure_is_found_late_in_a_long_history() {
    let here = Workspace::empty();
    let mut operations: Vec<_> = (0..1500).map(|it| (0, "write", "1", it * 2)).collect();
    operations.extend([(0, "write", "2", 4000), (0, "read", "1", 4002)]);
    let write = r#""ok","f":"write","value":2"#;
    here.write(
        "h.jsonl",
        &events(&operations).replace(write, &format!(r#"{write},"error":"timeout""#)),
    );
    assert_has(&here.schism("check h.jsonl", 254).err, "its field `error` (first on line 3002)");
}

/// Returns a recorded run with a stale read.
fn recorded_run() -> Workspace {
    let here = Workspace::empty();
    expect(
        here.program("cp").arg("-r").arg(project("harness/tests/compat/4289224/run")).arg("run"),
        0,
    );
    here
}

#[test]
fn a_property_of_a_run_has_the_finding_that_its_plan_gives() {
    let here = recorded_run();
    let findings = |options: &str, code| {
        let printed = here.schism(&format!("check run --json {options}"), code).out;
        let all: serde_json::Value = serde_json::from_str(&printed).unwrap();
        all[0]["findings"].as_array().unwrap().clone()
    };
    let (all, selected) = (findings("", 1), findings("-p stale-reads", 1));
    assert!(selected.iter().all(|it| all.contains(it)), "{selected:?}");
    for (checker, is_kept) in [("stale-reads", true), ("crashes", true), ("linearizability", false)]
    {
        assert!(all.iter().any(|it| it["checker"] == checker), "{checker}");
        assert_eq!(selected.iter().any(|it| it["checker"] == checker), is_kept, "{checker}");
    }
    let measured = here.schism("check run -p staleness --quorum 3/1/1", 0).out;
    assert_has(&measured, "Not checked: stale-reads (register), which -p leaves out");
}

#[test]
fn only_the_history_of_a_run_can_be_checked_against_its_plan() {
    let here = recorded_run();
    for options in ["-p sessions", "--initial 0", "--ignore-results", "-p linearizability -m lock"]
    {
        assert_has(
            &here.schism(&format!("check run {options}"), 254).err,
            "name its history.jsonl",
        );
    }
    assert_has(&here.try_schism("check run/history.jsonl -p sessions").1, "session guarantees");
}

#[test]
fn a_run_is_checked_with_the_waivers_of_its_plan() {
    let here = recorded_run();
    here.write("run/history.jsonl", &(here.read("run/history.jsonl") + "{\"ti"));
    here.schism("check run -p staleness", 2);
    let mut plan: serde_json::Value = serde_yaml::from_str(&here.read("run/plan.yaml")).unwrap();
    plan["suite"]["waive"] =
        serde_json::json!([{ "gap": "incomplete-history", "reason": "killed" }]);
    here.write("run/plan.yaml", &plan.to_string());
    assert_has(
        &here.schism("check run -p staleness", 0).out,
        "Waived: incomplete-history (killed)",
    );
    here.schism("check run", 1);
}
