//! Tests the messages and exit codes for mistakes of a new user.

use std::process::Stdio;

use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

const SUITE: &str = include_str!("../../../../ci/suites/smoke.yaml");

#[test]
fn an_unknown_command_is_wrong_usage() {
    let text = Workspace::empty().schism("brake", 254).err;
    assert_has(&text, "unrecognized subcommand 'brake'");
}

#[test]
fn help_groups_the_commands_with_a_line_for_each() {
    let text = Workspace::empty().schism("--help", 0).out;
    assert!(text.lines().count() <= 55 && text.lines().all(|it| it.len() <= 80), "{text}");
    for word in ["run", "demo", "replay", "check", "selftest", "Exit codes", "Get started:\n  init"]
    {
        assert!(text.contains(word), "no `{word}` in:\n{text}");
    }
}

#[test]
fn help_on_checking_fits_two_screens() {
    let lines = Workspace::empty().schism("check --help", 0).out.lines().count();
    assert!((40..=110).contains(&lines), "{lines} lines");
}

#[test]
fn help_on_running_names_every_fault_in_a_column_of_its_own() {
    let text = Workspace::empty().schism("run --help", 0).out;
    let list = text.lines().skip_while(|line| !line.starts_with("Faults")).skip(1);
    let first_column =
        list.filter(|line| !line.starts_with("   ")).filter_map(|it| it.split_whitespace().next());
    let faults = plan::fault::catalogue().iter().map(|it| it.kind);
    assert!(first_column.eq(faults), "{text}");
}

#[test]
fn a_fault_is_told_with_its_evidence_and_an_unknown_one_with_those_there_are() {
    let text = Workspace::empty().schism("faults kill", 0).out;
    assert!(text.contains("evidence: the wait status") && !text.contains("partition"), "{text}");
    let text = Workspace::empty().schism("faults murder", 254).err;
    assert!(text.contains("`murder`") && text.contains("partition, impair"), "{text}");
}

#[test]
fn a_suite_that_is_not_there_is_named_with_those_there_are() {
    let text = Workspace::empty().schism("run smok", 254).err;
    assert!(text.contains("smok") && text.contains("smoke, sloppy-handoff"), "{text}");
}

#[test]
fn a_wrong_node_name_is_shown_where_it_stands() {
    let workspace = Workspace::empty();
    let text = SUITE.replacen("- kill: {", "- kill: { nodes: [n7],", 1);
    workspace.write("mine.yaml", &text);
    let text = workspace.schism("run mine.yaml", 254).err;
    assert_has(&text, "mine.yaml:28:");
    assert_has(&text, "there is no node `n7`");
    assert_has(&text, "n1, n2, n3, n4, n5");
}

#[test]
fn broken_yaml_is_shown_where_it_breaks_and_nothing_is_left() {
    let workspace = Workspace::empty();
    workspace.write("mine.yaml", "suite: [oops\n");
    let text = workspace.schism("run mine.yaml", 254).err;
    assert_has(&text, "mine.yaml:");
    assert!(!workspace.path("runs").exists(), "a run directory was made for nothing");
}

#[test]
fn a_directory_that_cannot_be_made_is_named_before_anything_starts() {
    let workspace = Workspace::empty();
    workspace.write("runs", "a file in the way");
    let text = workspace.schism("run smoke", 254).err;
    assert_has(&text, "runs");
}

#[test]
fn the_same_seed_prints_the_same_plan() {
    let workspace = Workspace::empty();
    let plan =
        |seed: &str| workspace.schism(&format!("run smoke --plan-only --seed {seed}"), 0).out;
    assert_eq!(plan("5"), plan("5"));
    assert_ne!(plan("5"), plan("6"));
}

#[test]
fn a_history_that_is_none_is_refused_with_its_line() {
    let workspace = Workspace::empty();
    let event = r#"{"time":1,"process":0,"type":"invoke","f":"read","key":"register:0"}"#;
    workspace.write("h.jsonl", &format!("{event}\n{{oops\n"));
    let text = workspace.schism("check h.jsonl", 254).err;
    assert!(text.contains("h.jsonl") && text.contains("line 2"), "{text}");
    let text = workspace.schism("check nowhere.jsonl", 254).err;
    assert_has(&text, "nowhere.jsonl");
}

/// A write, and a read that returns its value, as in the help of `schism check`.
const WRITE_AND_READ: &str = r#"{"time":120000,"process":3,"type":"invoke","f":"write","key":"x","value":42}
{"time":910000,"process":3,"type":"ok","f":"write","key":"x","value":42}
{"time":920000,"process":3,"type":"invoke","f":"read","key":"x"}
{"time":930000,"process":3,"type":"ok","f":"read","key":"x","value":42}
"#;

#[test]
fn a_directory_and_an_empty_file_are_told_from_a_history() {
    let workspace = Workspace::empty();
    let text = workspace.schism("check .", 254).err;
    assert_has(&text, "not a run directory");
    workspace.write("empty.jsonl", "");
    let text = workspace.schism("check empty.jsonl", 2).out;
    assert_has(&text, "no operations");
}

#[test]
fn a_certificate_holds_for_its_own_history_in_any_format_and_for_no_other() {
    let workspace = Workspace::empty();
    let (rest, last) = WRITE_AND_READ.split_at(WRITE_AND_READ.len() - 4);
    let other = format!("{rest}{}", last.replace('2', "1"));
    workspace.write("h.jsonl", WRITE_AND_READ);
    workspace.write("other.jsonl", &other);
    workspace.schism("check h.jsonl --certificate h.cert --export h.edn", 0);
    for (history, code) in [("h.jsonl", 0), ("h.edn", 0), ("other.jsonl", 254)] {
        workspace.schism(&format!("check {history} --verify h.cert"), code);
    }
    workspace.schism("check h.jsonl -p causal --certificate h.cert", 0);
    let output = workspace.schism("check h.jsonl --verify h.cert", 0).out;
    assert_eq!(
        output,
        "The certificate is verified: h.jsonl is valid (causal); the proof assumes that every key began empty.\n"
    );
}

/// A read that returns 0 before any write.
const READ_OF_ZERO: &str = r#"{"time":1000,"process":4,"type":"invoke","f":"read","key":"x"}
{"time":2000,"process":4,"type":"ok","f":"read","key":"x","value":0}
"#;

#[test]
fn what_a_register_began_with_is_unknown_until_it_is_said() {
    let workspace = Workspace::empty();
    let history = format!("{READ_OF_ZERO}{WRITE_AND_READ}");
    workspace.write("h.jsonl", &history);
    let check =
        |options: &str, code| workspace.schism(&format!("check h.jsonl {options}"), code).out;
    for properties in ["", "-p linearizable,sequential,causal,sessions"] {
        let text = check(properties, 2).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("possible initial value") && text.contains("--initial 0"), "{text}");
        for (initial, code) in [("0", 0), ("nil", 1), ("7", 1)] {
            check(&format!("--initial {initial} {properties}"), code);
        }
    }
    for (initial, code) in [("", 2), ("--initial 0", 0), ("--initial nil", 1)] {
        check(&format!("--certificate h.cert {initial}"), code);
        check("--verify h.cert", code);
    }
}

#[test]
fn what_keys_are_taken_for_is_said_unless_it_was_asked_for() {
    let workspace = Workspace::empty();
    workspace.write("h.jsonl", WRITE_AND_READ);
    let names_model = |options: &str| {
        let text = workspace.schism(&format!("check h.jsonl {options}"), 0).out;
        text.split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .contains("inferred model: register; override with -m")
    };
    assert_eq!([names_model(""), names_model("-m register")], [true, false]);
}

#[test]
fn an_option_that_nothing_would_look_at_is_refused() {
    let workspace = Workspace::empty();
    workspace.write("h.jsonl", WRITE_AND_READ);
    let check =
        |options: &str, code| workspace.schism(&format!("check h.jsonl {options}"), code).err;
    for (arguments, needs) in [
        ("-p sessions -m lock", "-p linearizability"),
        ("-p lost-writes --failed-cas-observes", "-p linearizability"),
        ("--quorum 3/1/1", "-p staleness"),
        ("--certificate h.cert -p causal,set", "one property"),
        ("--certificate h.cert -p lost-writes", "only for linearizability, "),
        ("--verify h.cert -m lock", "--model"),
        ("--verify h.cert --export h.edn", "--export"),
    ] {
        assert_has(&check(arguments, 254), needs);
    }
    for arguments in ["-m register", "-p linearizable -m register", "-p staleness --quorum 3/1/1"] {
        check(arguments, 0);
    }
}

#[test]
fn a_recorded_history_is_judged_and_the_worst_verdict_counts() {
    let histories = project("checker/testdata");
    let named = |ending: &str| {
        let mut names: Vec<String> = std::fs::read_dir(&histories)
            .expect("the checker's recorded histories")
            .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
            .filter(|name| name.ends_with(ending))
            .collect();
        names.sort();
        names.into_iter().next().expect("one of each verdict")
    };
    let (valid, invalid) = (named(".valid.jsonl"), named(".invalid.jsonl"));
    let check = |files: &[&str], code| {
        expect(Workspace::empty().command("check").args(files).current_dir(&histories), code)
    };
    check(&[&valid], 0);
    check(&[&invalid], 1);
    check(&["empty.unknown.jsonl"], 2);
    check(&["register-unknown-function.unknown.jsonl", &valid], 2);
    check(&[&invalid, "empty.unknown.jsonl"], 1);
}

#[test]
fn findings_of_several_histories_are_one_json_document() {
    let histories = project("checker/testdata");
    let (valid, invalid) = ("register-in-order.valid.jsonl", "register-stale-read.invalid.jsonl");
    let mut command = Workspace::empty().command(&format!("check --json {valid} {invalid}"));
    let json = expect(command.current_dir(histories), 1).out;
    let all: serde_json::Value = serde_json::from_str(&json).expect("one document");
    let told = |at: usize| (&all[at]["history"], &all[at]["verdict"]);
    assert_eq!(told(0), (&valid.into(), &"valid".into()));
    assert_eq!(told(1), (&invalid.into(), &"invalid".into()));
}

/// Returns a history that is hard to judge: clients concurrently swap each of seven values for each
/// other, beginning with 0, and a final read finds 1. Each value is left as often as it is reached,
/// so the last one must be 0. A search that proves this by trying orders would take far too long.
fn hard_to_judge() -> String {
    let event = |time: usize, process: usize, kind: &str, f: &str, value: &str| {
        format!(
            "{{\"time\":{time},\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"k\",\"value\":{value}}}\n"
        )
    };
    let values = 0..7;
    let pairs = values.clone().flat_map(|from| values.clone().map(move |to| (from, to)));
    let swaps: Vec<String> =
        pairs.filter(|(from, to)| from != to).map(|(from, to)| format!("[{from},{to}]")).collect();
    let mut text = event(0, 90, "invoke", "write", "0") + &event(1, 90, "ok", "write", "0");
    for (kind, time) in [("invoke", 2), ("ok", 100)] {
        for (process, swap) in swaps.iter().enumerate() {
            text += &event(time + process, process, kind, "cas", swap);
        }
    }
    text + &event(300, 91, "invoke", "read", "null") + &event(301, 91, "ok", "read", "1")
}

#[test]
fn a_search_that_takes_too_long_ends_as_unknown_and_says_that_its_time_was_up() {
    let workspace = Workspace::empty();
    workspace.write("hard.jsonl", &hard_to_judge());
    for budget in ["0s", "30ms"] {
        let text = workspace.schism(&format!("check hard.jsonl --time-budget {budget}"), 2).out;
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("the search gave up at its time limit"), "{budget}: {text}");
    }
    let text = workspace.schism("check hard.jsonl --time-budget soon", 254).err;
    assert_has(&text, "such as 500ms");
}

#[test]
fn a_reader_who_has_seen_enough_is_no_failure_but_a_full_disk_is() {
    let error =
        |stdout: Stdio, code| expect(Workspace::empty().command("suites").stdout(stdout), code).err;
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    assert_eq!(error(writer.into(), 0), "");
    let full = std::fs::File::options().write(true).open("/dev/full").expect("Linux has one");
    let text = error(full.into(), 255);
    assert_has(&text, "failed to write to standard output");
}

#[test]
fn a_plan_edited_into_nonsense_is_refused_where_it_stands() {
    let workspace = Workspace::empty();
    let plan = workspace.schism("run smoke --plan-only --seed 5", 0).out;
    let edited = plan.replacen("kill:\n    - n", "kill:\n    - n9", 1);
    assert_ne!(plan, edited);
    workspace.write("plan.yaml", &edited);
    let text = workspace.schism("replay plan.yaml", 254).err;
    assert!(text.contains("there is no node `n9") && text.contains("plan.yaml:"), "{text}");
    assert!(!workspace.path("runs").exists(), "a run directory was made for nothing");
}

#[test]
fn a_suite_taken_for_a_plan_and_the_reverse_are_answered_with_the_right_command() {
    let workspace = Workspace::empty();
    workspace.write("suite.yaml", SUITE);
    let plan = workspace.schism("run smoke --seed 7 --plan-only", 0);
    workspace.write("plan.yaml", &plan.out);
    let told = [
        ("replay suite.yaml", "`schism run suite.yaml`"),
        ("replay smoke", "`schism run smoke`"),
        ("run plan.yaml", "`schism replay plan.yaml`"),
        ("run .", "`schism replay .`"),
    ];
    for (arguments, command) in told {
        assert_has(&workspace.schism(arguments, 254).err, command);
    }
}

#[test]
fn man_pages_keep_the_lines_of_their_examples() {
    let workspace = Workspace::empty();
    workspace.schism("man pages", 0);
    let page = workspace.read("pages/schism-check.1");
    let notes = page.split_once(".SH NOTES\n.nf\n").expect("notes that are not filled").1;
    assert_has(notes, "\n  schism check history.edn");
    assert_has(notes, "\n.fi\n");
}

#[test]
fn a_port_in_use_is_named() {
    let workspace = Workspace::empty();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("bound").to_string();
    let text = workspace.schism(&format!("node --listen {address}"), 255).err;
    assert!(text.contains(&address) && text.contains("in use"), "{text}");
    let free = free_address();
    let text =
        workspace.schism(&format!("node --listen {free} --metrics {address} --data none"), 255).err;
    assert!(text.contains(&format!("for `metrics` at {address}")), "{text}");
    assert!(!workspace.path("none").exists(), "data were made for nothing");
}

#[test]
fn a_node_whose_data_directory_is_a_file_says_so() {
    let workspace = Workspace::empty();
    workspace.write("data", "a file in the way");
    let free = free_address();
    let text = workspace.schism(&format!("node --listen {free} --data data"), 255).err;
    assert_has(&text, "data");
}

/// Returns an address where no process listens: it was bound and released just now.
fn free_address() -> String {
    let free = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    free.local_addr().expect("bound").to_string()
}

/// Runs `schism` where network namespaces are not allowed: in a user namespace whose limit for them
/// is 0, created with a tool that every Debian has. Asserts `code`, and returns both output streams.
fn without_namespaces(workspace: &Workspace, line: &str, code: i32) -> String {
    require::user_namespaces();
    let limited = "echo 0 > /proc/sys/user/max_net_namespaces && exec \"$0\" \"$@\"";
    let mut unshare = workspace.program("unshare");
    unshare.args(["--user", "--map-root-user", "sh", "-c", limited, &workspace.local_schism()]);
    expect(unshare.args(line.split(' ')), code).both()
}

#[test]
fn a_machine_without_namespaces_is_told_the_remedy() {
    let workspace = Workspace::empty();
    let text = without_namespaces(&workspace, "run smoke --seed 1 --network-mode namespaces", 255);
    assert!(text.contains("namespace") && text.contains("schism doctor"), "{text}");
    let text = without_namespaces(&workspace, "doctor", 0);
    assert_has(&text, "remedy: a limit of namespaces is reached");
    assert_has(&text, "failed  /dev/fuse");
    let tier = text.lines().last().unwrap_or_default();
    assert!(
        tier.starts_with("ok      network mode") && tier.contains("relays (loopback)"),
        "{text}"
    );
}

/// A suite that runs for a second.
const SHORT: &str = "
suite: short
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 200
phases: { warm-up: 100ms, faults: 1s, recovery: 100ms, quiesce: 60s }
faults:
  - partition: { shapes: [isolate], every: 100ms, lasting: 500ms }
";

#[test]
fn a_machine_without_namespaces_runs_suites_on_relays_and_says_so_in_a_line() {
    let workspace = Workspace::empty();
    workspace.write("short.yaml", SHORT);
    let text = without_namespaces(&workspace, "run short.yaml --seed 1", 0);
    let told: Vec<&str> = text.lines().filter(|line| line.starts_with("network ")).collect();
    let [told] = told[..] else { panic!("{text}") };
    assert!(told.contains("relays") && told.contains("schism doctor"), "{told}");
    assert_has(&text, "seed 1 · relays (loopback)");
}
