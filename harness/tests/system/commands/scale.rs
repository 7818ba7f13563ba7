//! Runs `schism scale` on a cluster of real nodes whose load rises and falls.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use resp::Reply;
use tokio::time::{sleep, timeout};
use workloads::connection::Connection;

use crate::workspace::{Workspace, assert_has};

const ANSWER: Duration = Duration::from_secs(5);
/// A change takes a few seconds, and several times as long on a busy machine.
const DEADLINE: Duration = Duration::from_mins(2);

const CONFIGURATION: &str = "cluster: scaled\nnode: NODE\ndata: DATA\ndefault: { policy: lww, n: 1, r: 1, w: 1 }\nmembers:\n";

/// A cluster that begins with the member `n1`, and can get `n2`.
struct Site {
    workspace: Workspace,
    /// Addresses that no other test uses, because they depend on the process id.
    n1: SocketAddr,
    n2: SocketAddr,
    first: Child,
}

impl Site {
    async fn start() -> Site {
        let workspace = Workspace::empty();
        let [.., high, low] = std::process::id().to_be_bytes();
        let address = |node| SocketAddr::new(IpAddr::from([127, high | 1, low, node]), 7000);
        let (n1, n2) = (address(1), address(2));
        let configuration = CONFIGURATION.replace("NODE", "n1").replace("DATA", "n1")
            + &format!("  - {{ node: n1, client: '{n1}', peer: '{}:7001' }}\n", n1.ip());
        workspace.write("n1.yaml", &configuration);
        let policy = POLICY.replace("N1", &n1.to_string()).replace("N2", &n2.to_string());
        workspace.write("policy.yaml", &policy);
        let first = schism(&["node", "--config", "n1.yaml"], &workspace);
        let site = Site { workspace, n1, n2, first };
        until("n1 serves clients", async || ask(n1, &["PING"]).await.is_some()).await;
        site
    }

    fn exists(&self, path: &str) -> bool {
        self.workspace.path(path).exists()
    }

    /// Runs `schism scale` until its log has a line with `word`, and then interrupts it.
    async fn scale_until(&self, word: &str, options: &[&str]) {
        let log = self.workspace.path("log.jsonl");
        let _ = fs::remove_file(&log);
        let arguments = [&["scale", "policy.yaml", "--log", "log.jsonl"], options].concat();
        let mut scale = schism(&arguments, &self.workspace);
        let told = || fs::read_to_string(&log).unwrap_or_default();
        until(&format!("{word} is logged"), async || told().contains(word)).await;
        let pid = Pid::from_raw(scale.id().cast_signed());
        kill(pid, Signal::SIGINT).expect("it runs");
        assert!(scale.wait().expect("it ends").success(), "Ctrl-C must end it cleanly");
        for line in told().lines() {
            let line: serde_json::Value = serde_json::from_str(line).expect("a line of JSON");
            assert!(line["time"].is_string(), "{line}");
        }
    }
}

impl Drop for Site {
    /// Ends both nodes. The second is no child of this process: its data directory names it.
    fn drop(&mut self) {
        let _ = self.first.kill();
        let _ = self.first.wait();
        let marker = self.workspace.path("schism-nodes/n2").display().to_string();
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
            let pid = entry.file_name().to_string_lossy().parse().ok();
            if let Some(pid) = pid.filter(|_| String::from_utf8_lossy(&line).contains(&marker)) {
                let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            }
        }
    }
}

const POLICY: &str = r#"
cluster: ["N1"]
scale: { min: 1, max: 2, operations: { grow: 5, shrink: 2 }, every: 200ms, for: 1s, pause: 1s }
nodes: { n2: "N2" }
target:
  files:
    node.yaml: |
      cluster: scaled
      node: {{node}}
      data: {{data}}
      join: true
      default: { policy: lww, n: 1, r: 1, w: 1 }
      members:
        - { node: {{node}}, client: "{{ip}}:{{port}}", peer: "{{ip}}:{{port + 1}}" }
        {%- for m in members %}
        - { node: {{m.node}}, client: "{{m.client}}", peer: "{{m.peer}}" }
        {%- endfor %}
"#;

fn schism(arguments: &[&str], workspace: &Workspace) -> Child {
    workspace
        .command("")
        .args(arguments)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the binary can be started")
}

async fn ask(node: SocketAddr, request: &[&str]) -> Option<Reply> {
    Connection::open(node, ANSWER).await.ok()?.request(request).await.ok()
}

async fn until(what: &str, is_so: impl AsyncFn() -> bool) {
    let seen = timeout(DEADLINE, async {
        while !is_so().await {
            sleep(Duration::from_millis(50)).await;
        }
    });
    seen.await.unwrap_or_else(|_| panic!("not within {DEADLINE:?}: {what}"));
}

/// Writes to `node` until `stop` is set, and returns how many writes were acknowledged: those of the keys
/// `k0`, `k1`, ….
async fn write(node: SocketAddr, stop: Arc<AtomicBool>) -> usize {
    let mut connection = Connection::open(node, ANSWER).await.expect("it serves clients");
    let mut written = 0;
    while !stop.load(Ordering::Relaxed) {
        let key = format!("k{written}");
        let reply = connection.request(&["SET", &key, &key]).await;
        written += usize::from(reply.is_ok());
        sleep(Duration::from_millis(20)).await;
    }
    written
}

#[test]
#[ignore = "slow tier"]
async fn a_cluster_grows_and_shrinks_with_its_load_and_keeps_what_was_written() {
    let site = Site::start().await;
    let stop = Arc::new(AtomicBool::new(false));
    let writer = tokio::spawn(write(site.n1, stop.clone()));
    site.scale_until("\"decision\":\"grow\"", &["--dry-run"]).await;
    assert!(!site.exists("schism-nodes"), "a dry run must start nothing");
    site.scale_until("has joined", &[]).await;
    let joined = async || ask(site.n2, &["GET", "k0"]).await == Some(Reply::bulk("k0"));
    until("n2 goes on without `schism scale`, and answers reads", joined).await;
    stop.store(true, Ordering::Relaxed);
    let written = writer.await.expect("the writer does not panic");
    site.scale_until("leaves", &[]).await;
    let has_ended = async || Connection::open(site.n2, ANSWER).await.is_err();
    until("n2 has handed over its keys, and ended", has_ended).await;
    assert!(written > 0, "nothing was written");
    for key in (0..written).map(|number| format!("k{number}")) {
        assert_eq!(ask(site.n1, &["GET", &key]).await, Some(Reply::bulk(&key)), "{key} is lost");
    }
}

#[test]
fn a_cluster_that_no_member_of_answers_is_named() {
    let workspace = Workspace::empty();
    let silent = "127.1.2.3:7000";
    let policy = POLICY.replace("N1", silent).replace("N2", "127.1.2.4:7000");
    workspace.write("policy.yaml", &policy);
    let error = workspace.schism("scale policy.yaml", 255).err;
    assert_has(&error, &format!("failed to reach the cluster: {silent} does not answer"));
}
