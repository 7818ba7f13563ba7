//! Tests how runs find the ready-made clients, and runs Consul, Garage and MinIO. `.ci/old-releases`
//! runs the others.

use serde_json::json;

use super::{Workspace, assert_has, prepare, require, shell, suite, yaml};
use crate::workspace::expect;

/// Keeps registers in its own process, so it passes only if that serves all connections. The process of the final
/// reads starts from its log.
const CLIENT: &str = "
import adapter, json
log = open('values.log', 'a+', buffering=1)
log.seek(0)
values = dict(map(json.loads, log))
class Memory(adapter.Client):
    writes = 0
    def is_connected(self): return False
    def write(self, request):
        self.writes += 1
        if self.writes > 2: raise adapter.Definite(f'write {self.writes} is refused')
        values[request['key']] = request['value']
        log.write(json.dumps([request['key'], request['value']]) + chr(10))
    def read(self, request): return {'value': values.get(request['key'])}
adapter.serve(lambda host, port, timeout: Memory())
";

#[test]
#[ignore = "slow tier"]
fn clients_and_commands_find_the_shared_protocol_loop() {
    require::target(&["python3"]);
    let mut suite = suite(1, "test -e {{clients|quote}}/mysql_client.py", "");
    suite["cluster"]["target"]["client"] =
        json!({ "command": shell("PYTHONPATH={{clients|quote}} exec python3 memory.py") });
    suite["workloads"] = yaml(
        "[{ workload: { register: { checkers: [linearizability] } }, clients: 3, rate: 60, timeout: 10s }]",
    );
    suite["phases"]["warm-up"] = json!("2s");
    let here = prepare(&suite);
    here.write("memory.py", CLIENT);
    expect(here.command("run suite.yaml --seed 1 --runs").arg("my runs"), 0);
    let history = here.read("my runs/test/latest/history.jsonl");
    assert_has(&history, "write 3 is refused");
    assert!(!history.contains("write 4 is refused"), "a lost connection must be replaced");
}

/// Isolates a follower, so that the others acknowledge writes without waiting for an election.
const CONSUL_SUITE: &str = "
suite: test
cluster:
  nodes: 3
  target: { like: consul, client: { command: [python3, '{{clients}}/consul_client.py', --reads=MODE] } }
workloads:
  - { workload: { register: { keys: 1, read-ratio: 0.8, delete-ratio: 0.1 } }, clients: 9, placement: per-node, rate: 90 }
  - { workload: { cas-register: { keys: 1 } }, clients: 2, rate: 30 }
  - { workload: { set: {} }, clients: 2, rate: 10 }
  - { workload: { counter: {} }, clients: 2, rate: 10 }
phases: { warm-up: 1s, faults: 5s, recovery: 1s, quiesce: 1m }
timeouts: { startup: 2m }
faults:
  - partition: { groups: [[follower], [leader, others]], at: 0s, lasting: 5s }
";

#[test]
#[ignore = "slow tier"]
fn an_isolated_consul_follower_serves_old_values_only_in_stale_mode() {
    require::target(&["python3", "bash", "consul"]);
    let here = Workspace::new();
    here.write("consistent.yaml", &CONSUL_SUITE.replace("MODE", "consistent"));
    here.schism("run consistent.yaml --seed 1", 0);
    here.write("stale.yaml", &CONSUL_SUITE.replace("MODE", "stale"));
    assert_has(&here.schism("run stale.yaml --seed 1", 1).out, "stale read");
}

#[test]
fn a_missing_driver_is_named_before_a_server_starts() {
    let here = Workspace::new();
    let without_python =
        |line, code| expect(here.command(line).env("PATH", here.path("none")), code);
    assert_has(&without_python("run mysql-serializable", 255).err, "pip install 'pymysql[rsa]'");
    assert_has(&without_python("targets", 0).out, "its client needs: pip install kazoo");
    assert_has(&without_python("targets mysql_client.py", 0).out, "import pymysql");
}

/// Prints each statement. Like PyMySQL without `cryptography`, it cannot send a password.
const FAKE_PYMYSQL: &str = "
import sys
from unittest.mock import MagicMock
constants, Error = MagicMock(), OSError
def connect(password, **_):
    if password: raise RuntimeError(\"'cryptography' package is required\")
    connection = MagicMock()
    connection.cursor().execute = lambda statement, *_: print(statement, file=sys.stderr) or 1
    return connection
";

/// Returns a workspace with the MySQL client, a fake driver, and no `cryptography`.
fn with_fake_pymysql() -> Workspace {
    require::target(&["python3"]);
    let here = Workspace::empty();
    here.write("pymysql.py", FAKE_PYMYSQL);
    here.write("cryptography.py", "raise ImportError");
    for file in ["adapter.py", "mysql_client.py"] {
        here.write(file, &here.schism(&format!("targets {file}"), 0).out);
    }
    here
}

#[test]
#[ignore = "slow tier"]
fn mysql_with_a_password_needs_rsa_before_a_server_starts_but_mariadb_does_not() {
    let here = with_fake_pymysql();
    for (program, needs_rsa) in [("mysqld", true), ("mariadbd", false)] {
        here.script(program, "exit 1");
        let target = json!({ "like": "mysql", "program": here.path(program), "login": { "password": "made-up" } });
        here.write(
            "suite.yaml",
            &json!({ "suite": "test", "cluster": { "nodes": 1, "target": target } }).to_string(),
        );
        let error =
            expect(here.command("up suite.yaml -- true").env("PYTHONPATH", here.path("")), 255).err;
        assert_eq!(error.contains("pip install 'pymysql[rsa]'"), needs_rsa, "{error}");
    }
}

#[test]
#[ignore = "slow tier"]
fn the_mysql_client_exits_instead_of_blaming_the_server_for_a_missing_module() {
    let here = with_fake_pymysql();
    let script = "import adapter, mysql_client, queue
requests = queue.SimpleQueue()
requests.put({'type': 'init', 'msg_id': 0, 'node': 'db:1', 'timeout_ms': 1, 'login': {'password': 'made-up'}})
adapter.serve_connection(mysql_client.connect, requests)";
    let output = expect(here.program("python3").args(["-c", script]), 1);
    assert_has(&output.err, "pip install 'pymysql[rsa]'");
    assert_eq!(output.out, "");
}

#[test]
#[ignore = "slow tier"]
fn the_mysql_client_is_serializable_only_in_transactional_workloads() {
    let here = with_fake_pymysql();
    for (kind, level) in [("add", "repeatable read"), ("txn", "serializable")] {
        let script = format!(
            "import mysql_client as it; it.connect('db', 1, 1).{kind}({{'type': '{kind}', 'key': 'k', 'value': 1, 'txn': []}})"
        );
        assert_has(&expect(here.program("python3").args(["-c", &script]), 0).err, level);
    }
}

/// The isolated node gets many clients, because each write there blocks one.
const GARAGE_SUITE: &str = r#"
suite: test
cluster:
  nodes: 3
  target: { like: garage, files: { more.toml: 'consistency_mode = "MODE"' } }
workloads:
  - workload: { register: { keys: 1, read-ratio: 0.7, checkers: [stale-reads] } }
    clients: 45
    placement: per-node
    rate: 45
    timeout: 3s
phases: { warm-up: 1s, faults: 5s, recovery: 1s, quiesce: 10s }
timeouts: { startup: 2m, setup: 2m, connect: 20s, recovery: 3m, final-reads: 2m }
faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 5s }
"#;

#[test]
#[ignore = "slow tier"]
fn an_isolated_garage_node_serves_old_values_only_in_degraded_mode() {
    require::target(&["garage"]);
    let here = Workspace::new();
    here.write("consistent.yaml", &GARAGE_SUITE.replace("MODE", "consistent"));
    assert_has(&here.schism("run consistent.yaml --seed 1", 0).out, "no local reads");
    here.write("degraded.yaml", &GARAGE_SUITE.replace("MODE", "degraded"));
    assert_has(&here.schism("run degraded.yaml --seed 1", 1).out, "stale read");
}

/// Uses every request of the S3 client.
const S3_SUITE: &str = "
suite: test
cluster: { nodes: 1, target: TARGET }
workloads:
  - { workload: { cas-register: { keys: 1, read-ratio: 0.2, cas-ratio: 0.9 } }, clients: 1, rate: 40, timeout: 1m }
  - { workload: { register: { delete-ratio: 0.3, long-values: true } }, clients: 1, rate: 20, timeout: 1m }
  - { workload: { set: {} }, clients: 1, rate: 20, timeout: 1m }
phases: { warm-up: 4s, faults: 0s, recovery: 0s, quiesce: 1m }
timeouts: { startup: 2m, setup: 2m }
";

#[test]
#[ignore = "slow tier"]
fn minio_serves_every_workload_of_the_s3_client() {
    require::target(&["minio"]);
    let here = Workspace::new();
    here.write("suite.yaml", &S3_SUITE.replace("TARGET", "minio"));
    here.schism("run suite.yaml --seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn compare_and_set_on_garage_is_refused_rather_than_invalid() {
    require::target(&["garage"]);
    let here = Workspace::new();
    here.write("declared.yaml", &S3_SUITE.replace("TARGET", "garage"));
    assert_has(&here.schism("run declared.yaml", 254).err, "needs `cas`");
    // A target that names its client does not inherit `operations`.
    here.write("probed.yaml", &S3_SUITE.replace("TARGET", "{ like: garage, client: s3 }"));
    assert_has(&here.schism("run probed.yaml", 255).err, "ignores If-Match");
}
