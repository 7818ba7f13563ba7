//! Tests runs against servers other than the bundled store: the example of a server of one's own, and
//! real ones where these are installed (Debian: etcd-server, redis-server, postgresql, nats-server).

use std::fs;

use crate::require;
use crate::workspace::{Workspace, expect, project};

/// A client that answers reads with text.
const TEXT_FOR_NUMBERS: &str = r#"[python3, -c, 'import json, sys; [print(json.dumps(
  {"type": m["type"] + "_ok", "in_reply_to": m["msg_id"], "value": "7"}), flush=True)
  for m in map(json.loads, sys.stdin)]']"#;

/// Runs the example suite in `ci/examples/own-server` after `edit`.
fn own_server(edit: impl Fn(String) -> String) -> (Option<i32>, String) {
    let example = project("ci/examples/own-server");
    let workspace = Workspace::empty();
    for file in ["server.py", "client.py"] {
        fs::copy(example.join(file), workspace.path(file)).expect("the example has this file");
    }
    let suite = fs::read_to_string(example.join("suite.yaml")).expect("the example has a suite");
    workspace.write("suite.yaml", &edit(suite));
    workspace.try_schism("run suite.yaml --seed 1")
}

/// Returns `text` with `from`, which must be there, replaced by `to`.
fn replaced(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "{from} is not in {text}");
    text.replace(from, to)
}

#[test]
#[ignore = "slow tier"]
fn a_violation_counts_although_the_run_fails_later() {
    require::target(&["python3"]);
    let (code, said) = own_server(|suite| {
        let breaking = r#"[sh, -c, "python3 client.py | sed -u '400a stray line'"]"#;
        replaced(&replaced(&suite, "[python3, client.py]", breaking), "warm-up: 3s", "warm-up: 2m")
    });
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("the run did not complete") && said.contains("stray line"), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn a_race_in_a_server_of_ones_own_is_found_and_gone_once_it_is_mended() {
    require::target(&["python3"]);
    let (code, said) = own_server(|suite| suite);
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("stale read of register:"), "{said}");
    let address = "\"{{ip}}:{{port}}\"";
    let mended = |suite: String| replaced(&suite, address, &format!("{address}, --fixed"));
    let (code, said) = own_server(mended);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn the_timeline_waits_for_clients_that_start_slowly() {
    require::target(&["python3"]);
    let slow = r#"[sh, -c, "sleep 3; exec python3 client.py"]"#;
    let (code, said) = own_server(|suite| {
        assert!(suite.contains("warm-up: 3s"), "the client must sleep through the warm-up");
        replaced(&suite, "[python3, client.py]", slow)
    });
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("stale read of register:"), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn a_test_template_finds_the_same_race_and_passes_once_it_is_mended() {
    require::target(&["python3"]);
    let example = project("ci/examples/own-server");
    let text = fs::read_to_string(example.join("template.yaml")).expect("the example has a suite");
    let directory = example.join("template");
    let text =
        replaced(&text, "directory: template", &format!("directory: '{}'", directory.display()));
    let address = "\"{{ip}}:{{port}}\"";
    let mended = replaced(&text, address, &format!("{address}, --fixed"));
    let (code, said) = own_server(|_| text.clone());
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("failed test command of parallel_driver_read_your_writes.py"), "{said}");
    assert!(said.contains(", and read "), "{said}");
    let (code, said) = own_server(|_| mended.clone());
    assert_eq!(code, Some(0), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn a_server_or_client_that_fails_is_no_outcome_of_the_store() {
    require::target(&["python3"]);
    let start = "[python3, server.py, \"{{ip}}:{{port}}\"]";
    let client = "[python3, client.py]";
    for (from, to, told) in [
        (start, "[sh, -c, 'echo no licence >&2; exit 3']", "no licence"),
        (start, "[no-such-server]", "there is no program no-such-server"),
        (client, "[sh, -c, 'echo hello; sleep 60']", "wrote \"hello\", where a reply was expected"),
        (client, "[sh, -c, 'exit 4']", "has exited"),
        (client, TEXT_FOR_NUMBERS, "the value \"7\", where a number"),
        (client, "[no-such-client]", "cannot be started"),
    ] {
        let (code, said) = own_server(|suite| replaced(&suite, from, to));
        assert_eq!(code, Some(255), "{to}: {said}");
        assert!(said.contains(told), "{to}: {said}");
    }
}

#[test]
fn a_target_that_cannot_be_is_refused_with_its_line() {
    for (from, to, told) in [
        ("{{port}}", "{{prot}}", "suite.yaml:11"),
        ("    start:", "    begin:", "unknown field `begin`"),
        ("register: { keyspace: register }", "pipeline: {}", "`pipeline` on registers"),
        ("phases:", "bug: ack-one-short\nphases:", "needs a target with planted bugs"),
    ] {
        let (code, said) = own_server(|suite| replaced(&suite, from, to));
        assert_eq!(code, Some(254), "{to}: {said}");
        assert!(said.contains(told), "{to}: {said}");
    }
}

/// A server that keeps its values in a log, which it syncs only when asked to.
const WITH_LOG: &str = r#"
import os, socketserver, sys, threading
address, path = sys.argv[1:3]
values, lock, log = {}, threading.Lock(), open(path, "ab+")
log.seek(0)
lines = log.read().decode().split("\0")[0].split("\n")[:-1]  # the last one may be torn, or zeros
log.truncate(sum(len(line) + 1 for line in lines))
values.update(line.split() for line in lines)

class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            command, key, *value = line.decode().split()
            with lock:
                if command == "SET":
                    log.write(f"{key} {value[0]}\n".encode())
                    log.flush()
                    if "--sync" in sys.argv:
                        os.fsync(log.fileno())
                    values[key] = value[0]
                self.wfile.write(f"{values.get(key, '-')}\n".encode())

ip, port = address.split(":")
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((ip, int(port)), Connection).serve_forever()
"#;

/// A suite with one server of one's own, which is started by `start`, and with these faults.
fn alone(start: &str, faults: &str) -> String {
    format!(
        "suite: alone\ncluster:\n  nodes: 1\n  target:\n    start: {start}\n    client: {{ command: \
         [python3, client.py] }}\nworkloads:\n  - workload: {{ register: {{ keyspace: register }} }}\n    \
         clients: 4\n    rate: 200\nphases: {{ warm-up: 500ms, faults: 4s, recovery: 500ms, quiesce: 5s }}\n\
         faults:\n{faults}"
    )
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_does_not_sync_loses_writes_with_its_power() {
    require::fuse();
    require::target(&["python3"]);
    let faults = "  - power-loss: { every: 1200ms, lasting: 200ms }\n";
    let start = |more: &str| {
        let script =
            format!("cat > log.py <<'END'\n{WITH_LOG}\nEND\nexec python3 log.py $0 $1 {more}");
        let words = ["sh".to_owned(), "-c".to_owned(), script, "{{ip}}:{{port}}".to_owned()];
        serde_json::to_string(&[&words[..], &["{{data}}/log".to_owned()]].concat()).expect("words")
    };
    let (code, said) = own_server(|_| alone(&start(""), faults));
    assert_eq!(code, Some(1), "{said}");
    let (code, said) = own_server(|_| alone(&start("--sync"), faults));
    assert_eq!(code, Some(0), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn a_server_is_no_root_and_its_children_die_with_it() {
    require::target(&["python3"]);
    // One child has left the server's session, and holds a lock until it is dead. Another is dead
    // soon, and nobody waits for it.
    let script = "test $(id -u) != 0 || exit 3; exec 9> lock; flock -n 9 || exit 4; setsid sleep 1000 & \
                  sleep 0 9>&- & exec python3 server.py $0 --fixed 9>&-";
    let start = serde_json::to_string(&["sh", "-c", script, "{{ip}}:{{port}}"]).expect("words");
    let (code, said) =
        own_server(|_| alone(&start, "  - pause: { every: 800ms, lasting: 200ms }\n"));
    assert_eq!(code, Some(0), "{said}");
    // It keeps its values in memory, so a kill loses them; what counts is that it starts again.
    let (code, said) =
        own_server(|_| alone(&start, "  - kill: { every: 800ms, lasting: 200ms }\n"));
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("no unplanned crashes"), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn a_server_under_sudo_can_use_the_private_home_but_not_that_of_another_user() {
    require::root();
    require::target(&["python3"]);
    let home = Workspace::empty();
    let prepare = "cp \"$0\"/*.py .; mkdir other; chown -R 1000:1000 .; chown 1001:1001 other; chmod -R go= .";
    expect(home.program("sh").args(["-ec", prepare]).arg(project("ci/examples/own-server")), 0);
    let script = "test $(id -u) != 0 && find server.py -readable | grep . && touch new && ! ls other && \
                  ! ls /dev/shm/.machine && exec python3 server.py $0 --fixed";
    let start = serde_json::to_string(&["sh", "-c", script, "{{ip}}:{{port}}"]).expect("words");
    let suite = alone(&start, "  - pause: { every: 800ms, lasting: 200ms }\n");
    let mut suite: serde_json::Value = serde_yaml::from_str(&suite).unwrap();
    suite["cluster"]["target"]["private-tmp"] = true.into();
    home.run_suite(&suite.to_string(), "--seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_does_not_end_when_asked_to_does_not_keep_the_disks_of_others_mounted() {
    require::fuse();
    require::target(&["python3"]);
    let script = "{% if number == 2 %}trap '' TERM; {% endif %}exec python3 server.py $0 --fixed";
    let start = serde_json::to_string(&["sh", "-c", script, "{{ip}}:{{port}}"]).expect("words");
    let suite = alone(&start, "  - power-loss: { nodes: [n1], at: 1s, lasting: 200ms }\n");
    let (code, said) = own_server(|_| replaced(&suite, "nodes: 1", "nodes: 2"));
    // Neither node knows what the other has.
    assert_eq!(code, Some(1), "{said}");
}

/// Runs an embedded suite after `edit`, and returns the exit code and the output.
fn embedded(name: &str, edit: impl Fn(String) -> String) -> (Option<i32>, String) {
    let workspace = Workspace::empty();
    workspace.write("suite.yaml", &edit(workspace.schism(&format!("suites {name}"), 0).out));
    workspace.try_schism("run suite.yaml --seed 1")
}

#[test]
#[ignore = "slow tier"]
fn healthy_replicas_of_postgres_show_long_forks_and_its_primary_alone_does_not() {
    require::target(&["postgres", "psql"]);
    let run =
        |seed| Workspace::empty().try_schism(&format!("run postgres-long-fork --seed {seed}"));
    let mut runs = (1..=7).map(run);
    let (code, output) = runs.find(|(code, _)| *code != Some(0)).expect("a run finds the race");
    assert_eq!(code, Some(1), "{output}");
    assert!(output.contains("(long fork)"), "{output}");
    let (code, output) =
        embedded("postgres-long-fork", |suite| replaced(&suite, ", replica-reads: true", ""));
    assert_eq!(code, Some(0), "{output}");
}

#[test]
#[ignore = "slow tier"]
fn postgres_shows_write_skew_at_repeatable_read_and_none_at_serializable() {
    require::target(&["postgres"]);
    let (code, said) = embedded("postgres-write-skew", |suite| suite);
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("(write skew)"), "{said}");
    let stronger = |suite: String| replaced(&suite, "repeatable-read", "serializable");
    let (code, said) = embedded("postgres-write-skew", stronger);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn a_server_without_transactions_is_refused_before_it_starts() {
    for target in ["schism", "nats", "redis-cluster"] {
        let other =
            |suite: String| replaced(&suite, "target: postgres", &format!("target: {target}"));
        let (code, said) = embedded("postgres-write-skew", other);
        assert_eq!(code, Some(254), "{said}");
        assert!(said.contains(&format!("{target}: `write-skew` needs `txn`")), "{said}");
    }
}

#[test]
#[ignore = "slow tier"]
fn etcd_keeps_its_promises_whatever_the_faults_are() {
    require::fuse();
    require::target(&["etcd"]);
    let workspace = Workspace::empty();
    let run = |seed: u32| {
        let (found, said) = workspace.try_schism(&format!("run etcd-swarm --seed {seed}"));
        // A fault may have found nothing to strike; then not everything could be judged.
        assert!(matches!(found, Some(0 | 2)), "seed {seed}: {said}");
        found == Some(0)
    };
    // They mostly wait.
    let are_valid = std::thread::scope(|scope| {
        [1, 2, 3, 4, 5].map(|seed| scope.spawn(move || run(seed))).map(|it| it.join().unwrap())
    });
    // On a busy machine, five clusters can starve each other.
    assert!(are_valid.contains(&true) || (1..=5).any(run), "every run is unknown");
}

#[test]
#[ignore = "slow tier"]
fn redis_loses_what_a_primary_acknowledged_while_it_was_cut_off() {
    let report = assert_invalid_after_failover("redis-server", "redis");
    assert!(report.contains("lost acknowledged write of register:"), "{report}");
}

/// Asserts the exit code of an embedded suite whose target needs `program`.
fn assert_verdict(program: &str, suite: &str, expected: i32) {
    assert_conclusive_run(program, suite, expected, |_| true);
}

/// Asserts that a run in which a replica was promoted is invalid, and returns its report. No
/// partition is long enough to guarantee a promotion: Sentinels can split their votes repeatedly, and
/// do nothing for 30 s after a stall of 2 s.
fn assert_invalid_after_failover(program: &str, suite: &str) -> String {
    const PROMOTED: [&str; 3] =
        ["+promoted-slave", "Failover election won", "selected new timeline"];
    assert_conclusive_run(program, suite, 1, |log| PROMOTED.iter().any(|line| log.contains(line)))
}

/// Asserts the exit code of the first conclusive run of three, and returns its report. A run is
/// inconclusive if it is unknown, or valid although no node's log `shows_scenario`.
fn assert_conclusive_run(
    program: &str,
    suite: &str,
    expected: i32,
    shows_scenario: impl Fn(&str) -> bool,
) -> String {
    require::target(&[program]);
    for _ in 0..3 {
        let workspace = Workspace::empty();
        // Other tests take their share of the machine.
        let (code, report) =
            workspace.try_schism(&format!("run {suite} --seed 1 --waive low-load=shared"));
        let nodes = fs::read_dir(workspace.path(&format!("runs/{suite}/latest/nodes")));
        let nodes = nodes.into_iter().flatten().flatten();
        let mut logs = nodes.flat_map(|node| fs::read(node.path().join("node.log")));
        let is_reached = logs.any(|log| shows_scenario(&String::from_utf8_lossy(&log)));
        if code != Some(2) && (code != Some(0) || is_reached) {
            assert_eq!(code, Some(expected), "{report}");
            return report;
        }
        eprintln!("inconclusive: {report}");
    }
    panic!("no run of {suite} was conclusive");
}

#[test]
#[ignore = "slow tier"]
fn postgres_with_asynchronous_replicas_is_invalid() {
    assert_invalid_after_failover("postgres", "postgres");
}

#[test]
#[ignore = "slow tier"]
fn postgres_with_synchronous_replicas_is_valid() {
    assert_verdict("postgres", "postgres-sync", 0);
}

#[test]
#[ignore = "slow tier"]
fn postgres_is_invalid_if_clients_cancel_their_commits() {
    assert_invalid_after_failover("postgres", "postgres-impatient");
}

#[test]
#[ignore = "slow tier"]
fn postgres_transactions_keep_their_isolation() {
    assert_verdict("postgres", "postgres-isolation", 0);
}

#[test]
#[ignore = "slow tier"]
fn redis_is_invalid_despite_wait() {
    assert_invalid_after_failover("redis-server", "redis-wait");
}

#[test]
#[ignore = "slow tier"]
fn compare_and_set_is_linearizable_on_etcd() {
    assert_verdict("etcd", "etcd-cas", 0);
}

#[test]
#[ignore = "slow tier"]
fn locks_and_plain_watches_are_valid_on_etcd() {
    require::target(&["etcd"]);
    let here = Workspace::new();
    let suite = "suite: objects
cluster: { nodes: 1, target: etcd }
workloads:
  - { workload: { lock: { abandon-ratio: 0, lease-ms: 5000 } }, clients: 3, rate: 50, timeout: 10s }
  - { workload: { watch: { keys: 1, progress-ratio: 0, compact-ratio: 0 } }, clients: 6, rate: 50, timeout: 10s }
phases: { warm-up: 6s, faults: 0s, recovery: 0s, quiesce: 30s }
";
    here.write("suite.yaml", suite);
    here.schism("run suite.yaml --seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_nats_stream_is_a_valid_log() {
    require::target(&["nats-server"]);
    let here = Workspace::new();
    let suite = "suite: log
cluster: { nodes: 3, target: nats }
workloads: [{ workload: { log: {} }, clients: 3, rate: 100, timeout: 10s }]
phases: { warm-up: 4s, faults: 0s, recovery: 0s, quiesce: 30s }
";
    here.write("suite.yaml", suite);
    here.schism("run suite.yaml --seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn compare_and_set_is_not_linearizable_on_redis_with_sentinel() {
    assert_invalid_after_failover("redis-server", "redis-cas");
}

#[test]
#[ignore = "slow tier"]
fn redis_cluster_is_invalid() {
    assert_invalid_after_failover("redis-server", "redis-cluster");
}

#[test]
#[ignore = "slow tier"]
fn redis_loses_transactions_in_a_failover() {
    assert_invalid_after_failover("redis-server", "redis-append");
}

#[test]
#[ignore = "slow tier"]
fn nats_is_invalid_after_a_power_loss() {
    require::fuse();
    assert_verdict("nats-server", "nats", 1);
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid() {
    assert_verdict("etcd", "etcd", 0);
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_invalid_with_serializable_reads() {
    assert_verdict("etcd", "etcd-serializable", 1);
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_under_disk_faults() {
    assert_verdict("etcd", "etcd-disks", 0);
}

#[test]
#[ignore = "slow tier"]
fn etcd_transactions_keep_their_isolation() {
    assert_verdict("etcd", "etcd-isolation", 0);
}

#[test]
#[ignore = "slow tier"]
fn predicate_reads_in_postgres_violate_only_stronger_levels() {
    require::target(&["postgres"]);
    let (code, said) = embedded("postgres-phantom", |suite| suite);
    assert_eq!(code, Some(1), "{said}");
    let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("keys: phantom") && words.contains("predicate write skew"), "{said}");
    let (code, said) = embedded("postgres-phantom", |suite| {
        let suite = replaced(&suite, "[snapshot-isolation]", "[read-committed]");
        replaced(&replaced(&suite, "[serializable]", "[snapshot-isolation]"), "found-by", "# ")
    });
    assert_eq!(code, Some(0), "{said}");
}
