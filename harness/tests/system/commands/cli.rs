//! Tests the messages and exit codes for mistakes of a new user.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::require;

fn schism(arguments: &[&str], directory: &Path) -> Output {
    Command::new(env!("CARGO_BIN_EXE_schism"))
        .args(arguments)
        .current_dir(directory)
        .env_remove("CARGO")
        .env("SCHISM_RUN", "cli-test")
        .output()
        .expect("the binary can be started")
}

/// Runs `schism`, and returns the exit code and standard error.
fn refused(arguments: &[&str], directory: &Path) -> (Option<i32>, String) {
    let output = schism(arguments, directory);
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn scratch() -> tempfile::TempDir {
    tempfile::tempdir().expect("a scratch directory")
}

const SUITE: &str = include_str!("../../../../ci/suites/smoke.yaml");

#[test]
fn an_unknown_command_is_wrong_usage() {
    let (code, text) = refused(&["brake"], scratch().path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("unrecognized subcommand 'brake'"), "{text}");
}

#[test]
fn help_groups_the_commands_on_one_screen() {
    let output = schism(&["--help"], scratch().path());
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(0));
    assert!(text.lines().count() <= 40 && text.lines().all(|it| it.len() <= 80), "{text}");
    for word in ["run", "demo", "replay", "check", "selftest", "Exit codes", "Get started:\n  init"]
    {
        assert!(text.contains(word), "no `{word}` in:\n{text}");
    }
}

#[test]
fn help_on_checking_fits_two_screens() {
    let output = schism(&["check", "--help"], scratch().path());
    let lines = String::from_utf8_lossy(&output.stdout).lines().count();
    assert!((40..=90).contains(&lines), "{lines} lines");
}

#[test]
fn help_on_running_names_every_fault_in_a_column_of_its_own() {
    let output = schism(&["run", "--help"], scratch().path());
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let list = text.lines().skip_while(|line| !line.starts_with("Faults")).skip(1);
    let first_column =
        list.filter(|line| !line.starts_with("   ")).filter_map(|it| it.split_whitespace().next());
    let faults =
        harness::plan::fault::catalogue().iter().map(|it| checker::display_name::fault(it.kind));
    assert!(first_column.eq(faults), "{text}");
}

#[test]
fn a_fault_is_told_with_its_evidence_and_an_unknown_one_with_those_there_are() {
    let output = schism(&["faults", "kill"], scratch().path());
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(0));
    assert!(text.contains("evidence: the wait status") && !text.contains("partition"), "{text}");
    let (code, text) = refused(&["faults", "murder"], scratch().path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("`murder`") && text.contains("partition, impair"), "{text}");
}

#[test]
fn a_suite_that_is_not_there_is_named_with_those_there_are() {
    let (code, text) = refused(&["run", "smok"], scratch().path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("smok") && text.contains("smoke, sloppy-handoff"), "{text}");
}

#[test]
fn a_wrong_node_name_is_shown_where_it_stands() {
    let scratch = scratch();
    let text = SUITE.replacen("- kill: {", "- kill: { nodes: [n7],", 1);
    std::fs::write(scratch.path().join("mine.yaml"), text).expect("a suite");
    let (code, text) = refused(&["run", "mine.yaml"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("mine.yaml:28:"), "{text}");
    assert!(text.contains("there is no node `n7`"), "{text}");
    assert!(text.contains("n1, n2, n3, n4, n5"), "{text}");
}

#[test]
fn broken_yaml_is_shown_where_it_breaks_and_nothing_is_left() {
    let scratch = scratch();
    std::fs::write(scratch.path().join("mine.yaml"), "suite: [oops\n").expect("a suite");
    let (code, text) = refused(&["run", "mine.yaml"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("mine.yaml:"), "{text}");
    assert!(!scratch.path().join("runs").exists(), "a run directory was made for nothing");
}

#[test]
fn a_directory_that_cannot_be_made_is_named_before_anything_starts() {
    let scratch = scratch();
    std::fs::write(scratch.path().join("runs"), "a file in the way").expect("a file");
    let (code, text) = refused(&["run", "smoke"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("runs"), "{text}");
}

#[test]
fn the_same_seed_prints_the_same_plan() {
    let scratch = scratch();
    let plan = |seed: &str| {
        schism(&["run", "smoke", "--plan-only", "--seed", seed], scratch.path()).stdout
    };
    assert_eq!(plan("5"), plan("5"));
    assert_ne!(plan("5"), plan("6"));
}

#[test]
fn a_history_that_is_none_is_refused_with_its_line() {
    let scratch = scratch();
    let event = r#"{"time":1,"process":0,"type":"invoke","f":"read","key":"register:0"}"#;
    std::fs::write(scratch.path().join("h.jsonl"), format!("{event}\n{{oops\n")).expect("a file");
    let (code, text) = refused(&["check", "h.jsonl"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("h.jsonl") && text.contains("line 2"), "{text}");
    let (code, text) = refused(&["check", "nowhere.jsonl"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("nowhere.jsonl"), "{text}");
}

/// A write, and a read that returns its value, as in the help of `schism check`.
const WRITE_AND_READ: &str = r#"{"time":120000,"process":3,"type":"invoke","f":"write","key":"x","value":42}
{"time":910000,"process":3,"type":"ok","f":"write","key":"x","value":42}
{"time":920000,"process":3,"type":"invoke","f":"read","key":"x"}
{"time":930000,"process":3,"type":"ok","f":"read","key":"x","value":42}
"#;

#[test]
fn a_directory_and_an_empty_file_are_told_from_a_history() {
    let scratch = scratch();
    let (code, text) = refused(&["check", "."], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("not a run directory"), "{text}");
    std::fs::write(scratch.path().join("empty.jsonl"), "").expect("a file");
    let output = schism(&["check", "empty.jsonl"], scratch.path());
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert!(text.contains("no operations"), "{text}");
}

#[test]
fn a_certificate_holds_for_its_own_history_in_any_format_and_for_no_other() {
    let scratch = scratch();
    let (rest, last) = WRITE_AND_READ.split_at(WRITE_AND_READ.len() - 4);
    let other = format!("{rest}{}", last.replace('2', "1"));
    std::fs::write(scratch.path().join("h.jsonl"), WRITE_AND_READ).expect("a file");
    std::fs::write(scratch.path().join("other.jsonl"), other).expect("a file");
    let keep = ["check", "h.jsonl", "--certificate", "h.cert", "--export", "h.edn"];
    assert_eq!(schism(&keep, scratch.path()).status.code(), Some(0));
    for (history, code) in [("h.jsonl", 0), ("h.edn", 0), ("other.jsonl", 254)] {
        let (found, text) = refused(&["check", history, "--verify", "h.cert"], scratch.path());
        assert_eq!(found, Some(code), "{history}: {text}");
    }
    let causal = ["check", "h.jsonl", "-p", "causal", "--certificate", "h.cert"];
    assert_eq!(schism(&causal, scratch.path()).status.code(), Some(0));
    let verified = schism(&["check", "h.jsonl", "--verify", "h.cert"], scratch.path());
    let said = String::from_utf8_lossy(&verified.stdout).into_owned();
    assert_eq!(said, "The certificate is verified: h.jsonl is valid (causal).\n");
}

/// A read that returns 0 before any write.
const READ_OF_ZERO: &str = r#"{"time":1000,"process":4,"type":"invoke","f":"read","key":"x"}
{"time":2000,"process":4,"type":"ok","f":"read","key":"x","value":0}
"#;

#[test]
fn what_a_register_began_with_is_unknown_until_it_is_said() {
    let scratch = scratch();
    let history = format!("{READ_OF_ZERO}{WRITE_AND_READ}");
    std::fs::write(scratch.path().join("h.jsonl"), history).expect("a file");
    let check = |arguments: &[&str]| {
        let output = schism(&[&["check", "h.jsonl"], arguments].concat(), scratch.path());
        let text = String::from_utf8_lossy(&output.stdout);
        (output.status.code(), text.split_whitespace().collect::<Vec<_>>().join(" "))
    };
    for promises in [&[][..], &["-p", "linearizable,sequential,causal,sessions"]] {
        let (code, text) = check(promises);
        assert_eq!(code, Some(2), "{text}");
        assert!(text.contains("possible initial value") && text.contains("--initial 0"), "{text}");
        for (initial, expected) in [("0", 0), ("nil", 1), ("7", 1)] {
            let (code, text) = check(&[&["--initial", initial], promises].concat());
            assert_eq!(code, Some(expected), "{initial}: {text}");
        }
    }
    for (initial, verdict) in [(&[][..], 2), (&["--initial", "0"], 0), (&["--initial", "nil"], 1)] {
        check(&[&["--certificate", "h.cert"], initial].concat());
        let (code, text) = check(&["--verify", "h.cert"]);
        assert_eq!(code, Some(verdict), "{initial:?}: {text}");
    }
}

#[test]
fn what_keys_are_taken_for_is_said_unless_it_was_asked_for() {
    let scratch = scratch();
    std::fs::write(scratch.path().join("h.jsonl"), WRITE_AND_READ).expect("a file");
    let told = |arguments: &[&str]| {
        let output = schism(&[&["check", "h.jsonl"], arguments].concat(), scratch.path());
        let text = String::from_utf8_lossy(&output.stdout);
        text.split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .contains("inferred model: register; override with -m")
    };
    assert_eq!([told(&[]), told(&["-m", "register"])], [true, false]);
}

#[test]
fn an_option_that_nothing_would_look_at_is_refused() {
    let scratch = scratch();
    std::fs::write(scratch.path().join("h.jsonl"), WRITE_AND_READ).expect("a file");
    let check = |arguments: &str| {
        let arguments: Vec<&str> = arguments.split(' ').collect();
        refused(&[&["check", "h.jsonl"], &arguments[..]].concat(), scratch.path())
    };
    for (arguments, needs) in [
        ("-p sessions -m lock", "-p linearizability"),
        ("-p durable --failed-cas-observes", "-p linearizability"),
        ("--quorum 3/1/1", "-p staleness"),
        ("--certificate h.cert -p causal,set", "one property"),
        ("--certificate h.cert -p durable", "linearizability, sequential, causal"),
        ("--verify h.cert -m lock", "--model"),
        ("--verify h.cert --export h.edn", "--export"),
    ] {
        let (code, text) = check(arguments);
        assert_eq!(code, Some(254), "{arguments}: {text}");
        assert!(text.contains(needs), "{arguments}: {text}");
    }
    for arguments in ["-m register", "-p linearizable -m register", "-p staleness --quorum 3/1/1"] {
        assert_eq!(check(arguments).0, Some(0), "{arguments}");
    }
}

#[test]
fn a_recorded_history_is_judged_and_the_worst_verdict_counts() {
    let histories = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checker/testdata");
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
    let code = |arguments: &[&str]| schism(arguments, &histories).status.code();
    assert_eq!(code(&["check", &valid]), Some(0), "{valid}");
    assert_eq!(code(&["check", &invalid]), Some(1), "{invalid}");
    assert_eq!(
        code(&["check", "empty.unknown.jsonl"]),
        Some(2),
        "an empty history must be unknown"
    );
    assert_eq!(code(&["check", "register-unknown-function.unknown.jsonl", &valid]), Some(2));
    assert_eq!(
        code(&["check", &invalid, "empty.unknown.jsonl"]),
        Some(1),
        "the worst verdict must count"
    );
}

#[test]
fn findings_of_several_histories_are_one_json_document() {
    let histories = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checker/testdata");
    let (valid, invalid) = ("register-in-order.valid.jsonl", "register-stale-read.invalid.jsonl");
    let output = schism(&["check", "--json", valid, invalid], &histories);
    let all: serde_json::Value = serde_json::from_slice(&output.stdout).expect("one document");
    let told = |at: usize| (&all[at]["history"], &all[at]["verdict"]);
    assert_eq!(told(0), (&valid.into(), &"valid".into()));
    assert_eq!(told(1), (&invalid.into(), &"invalid".into()));
    assert_eq!(output.status.code(), Some(1));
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
    let scratch = scratch();
    std::fs::write(scratch.path().join("hard.jsonl"), hard_to_judge()).expect("a file");
    for budget in ["0s", "30ms"] {
        let judged = schism(&["check", "hard.jsonl", "--time-budget", budget], scratch.path());
        let text = String::from_utf8_lossy(&judged.stdout);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(judged.status.code(), Some(2), "{budget}: {text}");
        assert!(text.contains("the search gave up at its time limit"), "{budget}: {text}");
    }
    let (code, text) = refused(&["check", "hard.jsonl", "--time-budget", "soon"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("such as 500ms"), "{text}");
}

#[test]
fn a_reader_who_has_seen_enough_is_no_failure_but_a_full_disk_is() {
    let code = |stdout: Stdio| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_schism"));
        let output = command.arg("suites").stdout(stdout).stderr(Stdio::piped()).output();
        let output = output.expect("the binary can be started");
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    assert_eq!(code(writer.into()), (Some(0), String::new()));
    let full = std::fs::File::options().write(true).open("/dev/full").expect("Linux has one");
    let (code, text) = code(full.into());
    assert_eq!(code, Some(255), "{text}");
    assert!(text.contains("failed to write to standard output"), "{text}");
}

#[test]
fn a_plan_edited_into_nonsense_is_refused_where_it_stands() {
    let scratch = scratch();
    let plan = schism(&["run", "smoke", "--plan-only", "--seed", "5"], scratch.path()).stdout;
    let plan = String::from_utf8(plan).expect("a plan is text");
    let edited = plan.replacen("kill:\n    - n", "kill:\n    - n9", 1);
    assert_ne!(plan, edited);
    std::fs::write(scratch.path().join("plan.yaml"), edited).expect("a plan");
    let (code, text) = refused(&["replay", "plan.yaml"], scratch.path());
    assert_eq!(code, Some(254), "{text}");
    assert!(text.contains("there is no node `n9") && text.contains("plan.yaml:"), "{text}");
    assert!(!scratch.path().join("runs").exists(), "a run directory was made for nothing");
}

#[test]
fn a_suite_taken_for_a_plan_and_the_reverse_are_answered_with_the_right_command() {
    let directory = scratch();
    std::fs::write(directory.path().join("suite.yaml"), SUITE).unwrap();
    let plan = schism(&["run", "smoke", "--seed", "7", "--plan-only"], directory.path());
    std::fs::write(directory.path().join("plan.yaml"), plan.stdout).unwrap();
    let told = [
        (["replay", "suite.yaml"], "`schism run suite.yaml`"),
        (["replay", "smoke"], "`schism run smoke`"),
        (["run", "plan.yaml"], "`schism replay plan.yaml`"),
        (["run", "."], "`schism replay .`"),
    ];
    for (arguments, command) in told {
        let (code, text) = refused(&arguments, directory.path());
        assert_eq!(code, Some(254), "{arguments:?}: {text}");
        assert!(text.contains(command), "{arguments:?}: {text}");
    }
}

#[test]
fn man_pages_keep_the_lines_of_their_examples() {
    let directory = scratch();
    assert!(schism(&["man", "pages"], directory.path()).status.success());
    let page = std::fs::read_to_string(directory.path().join("pages/schism-check.1")).unwrap();
    let notes = page.split_once(".SH NOTES\n.nf\n").expect("notes that are not filled").1;
    assert!(notes.contains("\n  schism check history.edn"), "{notes}");
    assert!(notes.contains("\n.fi\n"), "{notes}");
}

#[test]
fn a_port_in_use_is_named() {
    let scratch = scratch();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("bound").to_string();
    let (code, text) = refused(&["node", "--listen", &address], scratch.path());
    assert_eq!(code, Some(255), "{text}");
    assert!(text.contains(&address) && text.contains("in use"), "{text}");
    let (code, text) = refused(
        &["node", "--listen", &free_address(), "--metrics", &address, "--data", "none"],
        scratch.path(),
    );
    assert_eq!(code, Some(255), "{text}");
    assert!(text.contains(&format!("for `metrics` at {address}")), "{text}");
    assert!(!scratch.path().join("none").exists(), "data were made for nothing");
}

#[test]
fn a_node_whose_data_directory_is_a_file_says_so() {
    let scratch = scratch();
    std::fs::write(scratch.path().join("data"), "a file in the way").expect("a file");
    let (code, text) =
        refused(&["node", "--listen", &free_address(), "--data", "data"], scratch.path());
    assert_eq!(code, Some(255), "{text}");
    assert!(text.contains("data"), "{text}");
}

/// Returns an address where no process listens: it was bound and released just now.
fn free_address() -> String {
    let free = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    free.local_addr().expect("bound").to_string()
}

/// Runs `schism` where network namespaces are not allowed: in a user namespace whose limit for them
/// is 0, created with a tool that every Debian has. Returns the exit code, and both output streams.
fn without_namespaces(arguments: &[&str], directory: &Path) -> (Option<i32>, String) {
    require::user_namespaces();
    let limited = "echo 0 > /proc/sys/user/max_net_namespaces && exec \"$0\" \"$@\"";
    let output = Command::new("unshare")
        .args(["--user", "--map-root-user", "sh", "-c", limited, env!("CARGO_BIN_EXE_schism")])
        .args(arguments)
        .env("SCHISM_RUN", "cli-test")
        .current_dir(directory)
        .output()
        .expect("unshare of util-linux can be started");
    let text = [output.stderr, output.stdout].concat();
    (output.status.code(), String::from_utf8_lossy(&text).into_owned())
}

#[test]
fn a_machine_without_namespaces_is_told_the_remedy() {
    let scratch = scratch();
    let insists = ["run", "smoke", "--seed", "1", "--tier", "namespaces"];
    let (code, text) = without_namespaces(&insists, scratch.path());
    assert_eq!(code, Some(255), "{text}");
    assert!(text.contains("namespace") && text.contains("schism doctor"), "{text}");
    let (code, text) = without_namespaces(&["doctor"], scratch.path());
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("remedy: a limit of namespaces is reached"), "{text}");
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
    let scratch = scratch();
    std::fs::write(scratch.path().join("short.yaml"), SHORT).expect("a suite");
    let run = ["run", "short.yaml", "--seed", "1"];
    let (code, text) = without_namespaces(&run, scratch.path());
    assert_eq!(code, Some(0), "{text}");
    let told: Vec<&str> = text.lines().filter(|line| line.starts_with("network ")).collect();
    let [told] = told[..] else { panic!("{text}") };
    assert!(told.contains("relays") && told.contains("schism doctor"), "{told}");
    assert!(text.contains("seed 1 · relays (loopback)"), "{text}");
}
