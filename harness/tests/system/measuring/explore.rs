//! Tests `schism explore` and `schism marks`.

use std::process::Stdio;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use results::explore::Exploration;
use serde_json::Value;

use super::Scratch;
use super::browser::look_at;
use crate::require;

const LATEST: &str = "runs/explore/latest";
const PATIENCE: Duration = Duration::from_mins(10);

/// With the bug `context-dropped`, every run of it has false siblings.
const SIBLINGS: &str = "
suite: siblings
cluster: { nodes: 1, keyspaces: { k: { policy: siblings, n: 1, r: 1, w: 1 } } }
workloads: [{ workload: { mv-register: { keyspace: k, checkers: [false-siblings] } }, clients: 2 }]
phases: { warm-up: 1s, faults: 1s, recovery: 0s, quiesce: 30s }
faults: [{ kill: { at: 500ms, lasting: 50ms } }]
";

fn results(scratch: &Scratch) -> Option<Exploration> {
    let text = std::fs::read(scratch.path(LATEST).join("explore.json")).ok()?;
    let mut state: Value = serde_json::from_slice(&text).unwrap();
    Some(serde_json::from_value(state["results"].take()).unwrap())
}

/// Explores until `is_done`, and sends `signal` then. Returns the exit code and the results.
fn explore_until(
    scratch: &Scratch,
    words: &str,
    signal: Signal,
    is_done: impl Fn(&Exploration) -> bool,
) -> (Option<i32>, Exploration) {
    let mut command = scratch.command(&format!("explore {words} --jobs 1 --time-limit 15m"));
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let deadline = Instant::now() + PATIENCE;
    while !results(scratch).as_ref().is_some_and(&is_done) && Instant::now() < deadline {
        assert_eq!(child.try_wait().unwrap(), None, "{:?}", results(scratch));
        std::thread::sleep(Duration::from_millis(100));
    }
    kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
    let (code, results) = (child.wait().unwrap().code(), results(scratch).unwrap());
    assert!(is_done(&results), "{results:?}");
    (code, results)
}

#[test]
#[ignore = "slow tier"]
fn a_bug_is_reported_once_and_its_command_shows_it_again() {
    let scratch = Scratch::new();
    scratch.write("mine.yaml", SIBLINGS);
    let printed =
        scratch.schism("explore mine.yaml --bug context-dropped --seed 1 --jobs 1 --fail-fast", 1);
    assert!(printed.contains("found false sibling (false-siblings, "), "{printed}");

    let is_shrunk = |it: &Exploration| it.bugs[0].smallest.is_some() && it.bugs[0].runs > 1;
    let (code, found) =
        explore_until(&scratch, &format!("--resume {LATEST}"), Signal::SIGINT, is_shrunk);
    let [bug] = &found.bugs[..] else { panic!("{:?}", found.bugs) };
    assert_eq!(code, Some(1));
    assert!(bug.repeat.ends_with("smallest.yaml"), "{bug:?}");
    let (_, plan) = bug.repeat.split_once(" replay ").unwrap();
    assert!(scratch.schism(&format!("replay {plan} --times 3"), 1).contains("false sibling"));
    assert!(!scratch.path(LATEST).join("scratch").exists());

    std::fs::rename(scratch.path(LATEST).canonicalize().unwrap(), scratch.path("moved")).unwrap();
    let printed = scratch.schism("explore --resume moved --time-limit 0s", 1);
    assert!(printed.contains(&format!("/moved/{}/smallest.yaml", bug.directory)), "{printed}");
    look_at(&scratch.path("moved/report.html"), 0);
}

#[test]
fn a_resume_changes_neither_the_tier_nor_the_plan_of_a_bug() {
    let scratch = Scratch::new();
    scratch.write("mine.yaml", SIBLINGS);
    let words =
        "mine.yaml --bug context-dropped --seed 1 --jobs 1 --fail-fast --network-mode relays";
    scratch.schism(&format!("explore {words}"), 1);
    let directory = &results(&scratch).unwrap().bugs[0].directory;
    scratch.write(&format!("{LATEST}/{directory}/smallest.yaml"), "shrunk for another anomaly");
    scratch.schism(&format!("explore --resume {LATEST} --time-limit 0s"), 1);
    let repeat = &results(&scratch).unwrap().bugs[0].repeat;
    assert!(repeat.ends_with("/plan.yaml --network-mode relays"), "{repeat}");
}

#[test]
#[ignore = "slow tier"]
fn printed_commands_keep_their_tier_and_paths_with_spaces() {
    let scratch = Scratch::new();
    // With one client and no fault, the shrunk plan does not depend on a race.
    let (suite, _) = SIBLINGS.rsplit_once("faults: [").unwrap();
    let suite = suite.replace("clients: 2", "clients: 1");
    scratch.write("my suite.yaml", &format!("{suite}bug: context-dropped\n"));
    // Calls `schism`, and returns the arguments of the command that it prints after `label`.
    let follow = |words: &[String], label: &str, code: i32| {
        let output = scratch.command("").args(words).env_remove("CARGO").output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{words:?}: {output:?}");
        let printed = String::from_utf8(output.stdout).unwrap();
        let command =
            printed.lines().rev().find_map(|line| line.strip_prefix(label)).expect(&printed);
        assert!(command.ends_with(" --network-mode relays"), "{command}");
        shlex::split(command).unwrap().split_off(1)
    };
    let run = shlex::split("run 'my suite.yaml' --seed 1 --runs 'my runs' --network-mode relays")
        .unwrap();
    assert_eq!(follow(&run, "Repeat  ", 1), run);
    let shrink = follow(&run, "Shrink  ", 1);
    let replay = follow(&shrink, "Repeat  ", 0);
    let again = follow(&replay, "Repeat  ", 1);
    assert!(again[1].contains("/my runs/") && again[1].ends_with("/smallest.yaml"), "{again:?}");
}

#[test]
#[ignore = "slow tier"]
fn an_exploration_stays_the_latest_when_its_bug_is_replayed() {
    let scratch = Scratch::new();
    scratch.schism("explore --bug context-dropped --nodes 1 --seed 2 --jobs 1 --fail-fast", 1);
    let found = results(&scratch).unwrap();
    let (_, plan) = found.bugs[0].repeat.split_once(" replay ").unwrap();
    // A random plan need not show its bug each time, so the verdict is left open.
    let replayed = scratch.command(&format!("replay {plan}")).output().unwrap();
    assert_eq!(results(&scratch), Some(found));
    assert!(scratch.path("runs/drawn/latest/summary.json").exists(), "{replayed:?}");
}

#[test]
fn a_killed_exploration_resumes_with_all_that_it_had() {
    let scratch = Scratch::new();
    scratch.write("mine.yaml", SIBLINGS);
    let (_, first) =
        explore_until(&scratch, "mine.yaml --seed 1", Signal::SIGKILL, |it| it.valid > 0);
    std::fs::remove_file(scratch.path("mine.yaml")).unwrap();
    let printed = scratch.schism(&format!("explore --resume {LATEST} --time-limit 1s"), 0);
    assert!(printed.contains("No bug found") && printed.contains("hint-replayed"), "{printed}");
    assert!(printed.contains("no run has finished in this invocation"), "{printed}");
    let second = results(&scratch).unwrap();
    assert!(second.duration_ms > first.duration_ms && second.valid == first.valid, "{second:?}");
    assert_eq!(second.overlaps["kill"]["kill"], second.runs());
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_never_starts_ends_the_exploration_with_the_cause() {
    require::namespaces();
    let scratch = Scratch::new();
    let etcd = scratch.schism("suites etcd", 0);
    scratch.write("mine.yaml", &etcd.replace("like: etcd", "like: etcd, program: ./none"));
    let printed = scratch.schism("explore mine.yaml", 255);
    assert!(printed.contains("gave up") && printed.contains("./none"), "{printed}");
    let printed = scratch.schism(&format!("explore --resume {LATEST}"), 255);
    assert!(printed.contains("gave up") && !printed.contains("no run has finished"), "{printed}");
    assert!(scratch.schism("explore --resume .", 254).contains("no exploration to resume"));
}

#[test]
#[ignore = "slow tier"]
fn marks_add_up_over_runs_and_show_what_was_never_reached() {
    let scratch = Scratch::new();
    let runs_of_shards = |mark: &str| {
        let table = scratch.schism("marks", 0);
        let row = table.lines().find(|row| row.starts_with(&format!("{mark} "))).expect(&table);
        row.rsplit_once('.').unwrap().1.split_whitespace().next().unwrap().to_owned()
    };
    scratch.schism("run single-node --seed 1", 0);
    assert_eq!(["local-batch", "merge", "hint-replayed"].map(runs_of_shards), ["1", "1", "never"]);
    scratch.schism("run fallback-replicas --seed 1", 0);
    assert_eq!(["local-batch", "hint-replayed"].map(runs_of_shards), ["1", "1"]);
    assert!(scratch.read("runs/fallback-replicas/latest/report.html").contains("hint-replayed"));
}

#[test]
#[ignore = "slow tier"]
fn marks_of_another_server_come_from_its_log_and_its_metrics() {
    let scratch = Scratch::new();
    let suite = |pattern: &str| {
        format!(
            "
suite: marked
cluster:
  nodes: 1
  target:
    like: etcd
    environment: {{ ETCD_NO_SUCH_SETTING: a }}
    marks: {{ own: {{ log: '{pattern}' }} }}
workloads: [{{ workload: {{ register: {{}} }}, clients: 2, rate: 50 }}]
phases: {{ warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 30s }}
"
        )
    };
    scratch.write("mine.yaml", &suite("("));
    assert!(scratch.schism("run mine.yaml", 254).contains("`own` is not a regular expression"));
    require::target(&["etcd"]);
    scratch.write("mine.yaml", &suite("NO_SUCH_[A-Z]+"));
    scratch.schism("run mine.yaml", 0);
    let summary = scratch.read("runs/marked/latest/summary.json");
    let marks = serde_json::from_str::<results::Summary>(&summary).unwrap().marks;
    let reached = ["own", "leader-seen", "snapshot-saved"].map(|it| marks[it].hits > 0);
    assert_eq!(reached, [true, true, false], "{marks:?}");
}

/// Executes the run of an exploration of `catch_up.py` that crashes at the second rare file operation.
fn crash_during_catch_up(mode: &str, code: i32) -> Exploration {
    require::target(&["python3"]);
    require::fuse();
    let suite = r#"
suite: catch-up
cluster:
  nodes: 3
  target:
    start: [python3, -S, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", MODE]
    leader: { command: [test, "{{node}}", "=", n1] }
    client: { command: [python3, -S, client.py] }
workloads: [{ workload: { register: { checkers: [linearizability] } }, clients: 3, rate: 120, timeout: 5s }]
phases: { warm-up: 4s, faults: 5s, recovery: 1s, quiesce: 3s }
timeouts: { recovery: 3s }
faults: [{ partition: { shapes: [isolate], every: 1s, lasting: 1s } }, { kill: { every: 1s, lasting: 1s } }]
"#;
    let scratch = Scratch::new();
    scratch.write("mine.yaml", &suite.replace("MODE", mode));
    scratch.write("server.py", include_str!("catch_up.py"));
    scratch.write("client.py", include_str!("../../../../ci/calibration/client.py"));
    let notes = scratch.schism("explore mine.yaml --time-limit 0s", 2);
    let scenarios = notes.lines().find(|it| it.starts_with("first ")).expect(&notes);
    let number = scenarios.split(',').count() + 1;
    let words = format!("explore mine.yaml --seeds {number}..{number} --fail-fast --seed");
    // A stall of the machine leaves a run unknown.
    let decided = (1..=3).find_map(|seed| {
        let output = scratch.command(&format!("{words} {seed}")).output().unwrap();
        Some((output, results(&scratch).filter(|it| it.undecided.is_empty())?))
    });
    let (output, found) = decided.unwrap_or_else(|| panic!("{:?}", results(&scratch)));
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    assert_eq!(found.overlaps["crash-point"]["crash-point"], 1);
    found
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_never_serves_after_a_crash_during_catch_up_is_a_bug() {
    let bug = crash_during_catch_up("in-place", 1).bugs.remove(0);
    assert!(bug.checker == "recovery" && bug.because.contains("not a member"), "{bug:?}");
}

#[test]
#[ignore = "slow tier"]
fn an_atomic_snapshot_survives_a_crash_during_catch_up() {
    assert_eq!(crash_during_catch_up("atomic", 0).valid, 1);
}
