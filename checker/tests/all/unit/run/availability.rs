//! Tests `src/checkers/run/availability.rs`.

use checker::{Availability, Checker, History, Verdict};

/// Builds the lines of a history, by time in milliseconds since the run began.
#[derive(Clone, Default)]
struct Script {
    lines: Vec<(u64, String)>,
    processes: u32,
}

impl Script {
    /// A partition into `sides`, injected at 1 s, in force at 1.1 s, recalled at 4 s, healed at
    /// 4.1 s.
    fn cut(sides: &str) -> Script {
        let mut script = Script::default();
        script.fault(1, "partition", [1000, 1100, 4000, 4100], &format!(",\"sides\":{sides}"));
        script
    }

    fn fault(&mut self, number: u64, kind: &str, moments: [u64; 4], more: &str) {
        let acts = [("invoke", "begin"), ("info", "begin"), ("invoke", "end"), ("info", "end")];
        for (at, (act, f)) in moments.into_iter().zip(acts) {
            let value = format!("{{\"fault\":{number},\"kind\":\"{kind}\"{more}}}");
            self.line(at, "\"nemesis\"", act, f, &format!("\"value\":{value}"));
        }
    }

    fn line(&mut self, at: u64, process: &str, kind: &str, f: &str, more: &str) {
        let time = at * 1_000_000;
        let line = format!(
            "{{\"time\":{time},\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",{more}}}\n"
        );
        self.lines.push((at, line));
    }

    /// A write to `key` at `node`, invoked at `at`, which takes `takes` milliseconds. Its value
    /// is the number of its process.
    fn write(&mut self, at: u64, takes: u64, node: &str, key: &str, end: &str) {
        let process = self.processes.to_string();
        let more =
            format!("\"key\":\"{key}\",\"value\":{process},\"node\":\"{node}\",\"error\":\"x\"");
        self.line(at, &process, "invoke", "write", &more);
        self.line(at + takes, &process, end, "write", &more);
        self.processes += 1;
    }

    /// A read of `key` at `node` that returns nothing.
    fn look(&mut self, at: u64, node: &str, key: &str, end: &str) {
        let process = self.processes.to_string();
        let more = format!("\"key\":\"{key}\",\"node\":\"{node}\"");
        self.line(at, &process, "invoke", "read", &more);
        self.line(at + 5, &process, end, "read", &more);
        self.processes += 1;
    }

    /// Twenty writes and ten reads of `k:1` during the partition; writes end as `end`.
    fn ask(&mut self, node: &str, end: &str) {
        let looks = if end == "ok" { "ok" } else { "fail" };
        for step in 0..20 {
            self.write(1700 + 50 * step, 5, node, "k:1", end);
        }
        for step in 0..10 {
            self.look(2800 + 50 * step, node, "k:1", looks);
        }
    }

    /// A read that returns `value` after the partition has healed.
    fn read(&mut self, key: &str, value: i64) {
        let more = format!("\"key\":\"{key}\",\"node\":\"n2\"");
        self.line(8000, "500", "invoke", "read", &more);
        self.line(8001, "500", "ok", "read", &format!("{more},\"value\":{value}"));
    }

    /// Makes `nodes` the replicas of `key`. The content of the copies does not matter here.
    fn replicas(&mut self, key: &str, nodes: &[&str]) {
        for node in nodes {
            let process = self.processes.to_string();
            let more = format!("\"key\":\"{key}\",\"node\":\"{node}\"");
            self.line(9000, &process, "invoke", "read-replica", &more);
            self.line(9001, &process, "ok", "read-replica", &more);
            self.processes += 1;
        }
    }

    fn judge(&self, judge: &Availability) -> (Verdict, String, Vec<String>) {
        let mut lines = self.lines.clone();
        lines.sort_by_key(|(at, _)| *at);
        let text: String = lines.into_iter().map(|(_, line)| line).collect();
        let finding = judge.check(&History::parse(text.as_bytes()).unwrap());
        let names = finding.anomalies.iter().map(|anomaly| anomaly.name.clone()).collect();
        (finding.verdict(), finding.summary_with_reasons(), names)
    }

    fn majority(&self) -> (Verdict, String, Vec<String>) {
        self.judge(&Availability::majority("k").with_replicas(3))
    }

    fn total(&self) -> (Verdict, String, Vec<String>) {
        self.judge(&Availability::total("k").with_replicas(3))
    }
}

const ONE_OFF: &str = r#"[["n1"],["n2","n3"]]"#;
const ALL: [&str; 3] = ["n1", "n2", "n3"];

/// n1 is partitioned and refuses, n2 answers.
fn consistent() -> Script {
    let mut script = Script::cut(ONE_OFF);
    script.ask("n1", "fail");
    script.ask("n2", "ok");
    script.replicas("k:1", &ALL);
    script
}

/// n1 is partitioned and answers, and so does n2.
fn available() -> Script {
    let mut script = Script::cut(ONE_OFF);
    script.ask("n1", "ok");
    script.ask("n2", "ok");
    script.replicas("k:1", &ALL);
    script
}

#[test]
fn who_answers_only_where_a_majority_is_keeps_the_one_promise_and_not_the_other() {
    let (verdict, summary, names) = consistent().majority();
    assert_eq!((verdict, names), (Verdict::Valid, vec![]), "{summary}");
    assert_eq!(
        summary,
        "1 of 1 complete partition with enough requests on every side; where availability is \
         required, 30 of 30 operations answered, elsewhere 0 of 30 (30 definitely failed)"
    );
    let (verdict, _, names) = consistent().total();
    assert_eq!(verdict, Verdict::Invalid);
    assert_eq!(names, ["availability violation"]);
}

#[test]
fn a_store_that_answers_on_every_side_is_totally_available() {
    assert_eq!(available().total().0, Verdict::Valid);
    let (verdict, _, names) = available().majority();
    assert_eq!(verdict, Verdict::Invalid);
    assert_eq!(names, ["answer without a majority"]);
}

#[test]
fn a_single_answer_without_a_majority_is_one_too_many() {
    let mut script = consistent();
    script.write(3000, 5, "n1", "k:1", "ok");
    assert_eq!(script.majority().2, ["answer without a majority"]);
}

#[test]
fn a_majority_that_refuses_too_owes_its_clients_an_answer() {
    let mut script = Script::cut(ONE_OFF);
    for node in ALL {
        script.ask(node, "fail");
    }
    script.replicas("k:1", &ALL);
    let (verdict, _, names) = script.majority();
    assert_eq!((verdict, names), (Verdict::Invalid, vec!["availability violation".into()]));
}

#[test]
fn a_timeout_now_and_then_is_no_refusal_but_a_key_that_is_always_refused_is() {
    let mut script = available();
    (0..3).for_each(|step| script.write(2000 + step, 100, "n1", "k:1", "info"));
    assert_eq!(script.total().0, Verdict::Valid);
    let mut script = available();
    script.ask("n1", "ok");
    script.ask("n1", "ok");
    (0..5).for_each(|step| script.write(2000 + step, 5, "n1", "k:2", "fail"));
    assert_eq!(script.total().2, ["availability violation"]);
}

/// Records that an fsync took `ms` milliseconds.
fn slow_disk(mut script: Script, ms: u64) -> Script {
    let calm = r#""of ms":1000,"nodes":{"n1":{"waited ms":90,"at a stretch ms":9}}"#;
    let value = format!("\"value\":{{{calm},\"slowest sync ms\":{ms}}}");
    script.line(5000, "\"nemesis\"", "info", "starved", &value);
    script
}

#[test]
fn what_a_starved_machine_left_unanswered_tells_nothing_and_what_was_answered_does() {
    let mut script = available();
    (0..6).for_each(|step| script.write(2000 + step, 100, "n1", "k:1", "info"));
    assert_eq!(script.total().2, ["availability violation"]);
    assert_eq!(slow_disk(script.clone(), 12).total().2, ["availability violation"]);
    let script = slow_disk(script, 700);
    let (verdict, summary, names) = script.total();
    assert_eq!((verdict, names), (Verdict::Unknown, vec![]), "{summary}");
    let told = "only 30 of 36 operations were answered while fault 1 partitioned n1 from n2 \
                n3, but an fsync took 700 ms [reason: starved]";
    assert!(summary.ends_with(told), "{summary}");
    assert_eq!(script.majority().2, ["answer without a majority"]);
}

#[test]
fn a_starved_machine_spoils_no_run_in_which_all_answered() {
    assert_eq!(slow_disk(available(), 700).total().0, Verdict::Valid);
    assert_eq!(slow_disk(consistent(), 700).majority().0, Verdict::Valid);
}

#[test]
fn what_a_starved_machine_left_unanswered_of_one_key_is_named() {
    let mut script = available();
    script.replicas("k:2", &ALL);
    (0..6).for_each(|step| script.write(2000 + step, 5, "n1", "k:2", "info"));
    let (verdict, summary, _) = slow_disk(script, 700).total();
    assert_eq!(verdict, Verdict::Unknown);
    assert!(summary.contains("; only 0 of 6 updates of k:2 were answered while"), "{summary}");
}

#[test]
fn what_was_refused_for_certain_and_is_seen_was_not_refused() {
    let mut script = consistent();
    script.read("k:1", 19);
    let (verdict, _, names) = script.majority();
    assert_eq!((verdict, names), (Verdict::Invalid, vec!["aborted read".to_owned()]));
}

#[test]
fn what_may_have_happened_and_is_seen_breaks_nothing() {
    let mut script = Script::cut(ONE_OFF);
    script.ask("n1", "info");
    script.ask("n2", "ok");
    script.replicas("k:1", &ALL);
    script.read("k:1", 19);
    let (verdict, summary, _) = script.majority();
    assert_eq!(verdict, Verdict::Valid);
    assert!(summary.ends_with("elsewhere 0 of 30 (10 definitely failed)"), "{summary}");
}

#[test]
fn operations_under_way_when_a_cut_begins_or_ends_do_not_count() {
    let mut script = consistent();
    script.write(900, 5, "n1", "k:1", "ok");
    script.write(1050, 900, "n1", "k:1", "ok");
    script.write(1300, 5, "n1", "k:1", "ok");
    script.write(3900, 150, "n1", "k:1", "ok");
    script.write(4050, 5, "n1", "k:1", "ok");
    let (verdict, summary, _) = script.majority();
    assert_eq!(verdict, Verdict::Valid, "{summary}");
    assert!(summary.contains("elsewhere 0 of 30"), "{summary}");
}

#[test]
fn what_another_fault_may_have_touched_does_not_count() {
    let mut script = available();
    script.fault(2, "kill", [1500, 1600, 4500, 4600], "");
    let (verdict, summary, _) = script.majority();
    assert_eq!(verdict, Verdict::Unknown);
    assert!(summary.starts_with("0 of 1 complete partition"), "{summary}");
}

#[test]
fn a_majority_is_not_known_of_a_cut_before_nodes_were_given_other_keys() {
    let mut script = consistent();
    script.fault(2, "reconfigure", [5000, 5100, 6000, 6100], "");
    assert_eq!(script.majority().0, Verdict::Unknown);
    let mut script = available();
    script.fault(2, "reconfigure", [5000, 5100, 6000, 6100], "");
    assert_eq!(
        script.total().0,
        Verdict::Valid,
        "every side owes an answer, whoever holds the key"
    );
    let mut script = consistent();
    script.fault(2, "reconfigure", [100, 200, 300, 400], "");
    assert_eq!(script.majority().0, Verdict::Valid);
}

#[test]
fn sides_that_nobody_asked_prove_nothing() {
    let mut script = Script::cut(ONE_OFF);
    script.ask("n2", "ok");
    script.replicas("k:1", &ALL);
    assert_eq!(script.majority().0, Verdict::Unknown);
    assert_eq!(script.total().0, Verdict::Unknown);
    (0..20).for_each(|step| script.write(2000 + step, 5, "n1", "k:1", "fail"));
    (0..4).for_each(|step| script.look(2100 + step, "n1", "k:1", "fail"));
    assert_eq!(script.majority().0, Verdict::Unknown, "four reads are too few");
    script.look(2500, "n1", "k:1", "fail");
    assert_eq!(script.majority().0, Verdict::Valid);
}

#[test]
fn without_a_clean_cut_or_without_knowing_the_replicas_nothing_is_judged() {
    let mut script = Script::cut(r#"[["n1"],["n3"]]"#);
    script.ask("n1", "ok");
    script.ask("n2", "ok");
    script.replicas("k:1", &ALL);
    assert_eq!(script.majority().0, Verdict::Unknown, "n2 is on no side");
    let mut script = Script::cut(ONE_OFF);
    script.ask("n1", "ok");
    script.ask("n2", "ok");
    script.replicas("k:1", &["n1", "n3"]);
    assert_eq!(script.majority().0, Verdict::Unknown, "one of three replicas is unknown");
}

#[test]
fn the_majority_that_counts_is_that_of_the_keys_own_replicas() {
    let mut script = Script::cut(r#"[["n1","n2"],["n3","n4","n5"]]"#);
    script.ask("n1", "ok");
    script.ask("n4", "fail");
    script.replicas("k:1", &ALL);
    assert_eq!(script.majority().0, Verdict::Valid, "n1 and n2 are two of three");
}

#[test]
fn abandoned_writes_do_not_count_as_unanswered() {
    let mut script = available();
    for step in 0..200 {
        script.write(1700 + 10 * step, 1, "n1", "k:1", "info");
    }
    assert_eq!(script.total().0, Verdict::Invalid);
    for (_, line) in script.lines.iter_mut().filter(|(_, line)| line.contains("\"info\"")) {
        *line = line.replace("\"x\"", &format!("{:?}", checker::Operation::ABANDONED));
    }
    assert_eq!(script.total().0, Verdict::Valid);
}
