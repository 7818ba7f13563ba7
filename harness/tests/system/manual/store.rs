//! Follows the README and the manual of the bundled store, with `redis-cli` and redis-py.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Page;
use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

/// Continues the lock recipe of the manual.
const LOCK_CHECKS: &str = "
assert not r.exists('job')
first, second = (Lock(r, 'job', timeout=30, blocking=False) for _ in range(2))
assert first.acquire() and not second.acquire()
assert first.extend(100) and r.ttl('job') > 100
assert first.reacquire() and r.ttl('job') <= 30
r.pexpire('job', 0)
assert second.acquire()
for action in first.reacquire, first.release:
    try:
        action()
        raise AssertionError('a former holder has changed the lock')
    except LockNotOwnedError:
        assert second.owned()
";

/// A running `schism store up`.
struct Up {
    process: Child,
    nodes: Vec<Pid>,
}

impl Up {
    fn start(here: &Workspace, options: &str) -> Up {
        let mut command = here.command(&format!("store up {options}"));
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let lines = BufReader::new(process.stdout.take().unwrap()).lines().map(Result::unwrap);
        let table = lines.skip(1).take_while(|line| !line.is_empty());
        let nodes =
            table.map(|row| Pid::from_raw(row.split_whitespace().nth(2).unwrap().parse().unwrap()));
        Up { process, nodes: nodes.collect() }
    }

    fn interrupt(mut self) {
        kill(Pid::from_raw(self.process.id().cast_signed()), Signal::SIGINT).unwrap();
        assert!(self.process.wait().unwrap().success());
        assert!(self.nodes.iter().all(|node| kill(*node, None).is_err()), "a node still runs");
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn are_free(port: u16) -> bool {
    [0, 1, 2, 100, 101, 102]
        .iter()
        .all(|offset| TcpListener::bind(("127.0.0.1", port + offset)).is_ok())
}

/// Returns the first port of a cluster. Each test has its own `start`, below the ephemeral ports.
fn free_ports(start: u16) -> u16 {
    (start..start + 800).step_by(3).find(|port| are_free(*port)).unwrap()
}

fn block(page: &str, label: &str, part: &str) -> String {
    Page::read(project(page)).blocks(label).find(|it| it.contains(part)).unwrap().to_owned()
}

/// Runs the lines `redis-cli -p 7001 COMMAND # REPLY` of a script.
fn play(here: &Workspace, port: u16, script: &str) {
    let lines: Vec<_> = script
        .lines()
        .filter_map(|it| it.strip_prefix("redis-cli -p 7001 ")?.split_once("# "))
        .collect();
    assert!(!lines.is_empty(), "{script}");
    for (command, reply) in lines {
        let mut client = here.program(require::program("redis-cli"));
        client.args(["-p", &port.to_string()]).args(command.split_whitespace());
        assert_eq!(expect(&mut client, 0).out.trim(), reply, "{command}");
    }
}

#[test]
#[ignore = "slow tier"]
fn the_cluster_of_the_readme_works_without_one_node_and_keeps_its_data() {
    let (here, port) = (Workspace::new(), free_ports(24_000));
    let up = Up::start(&here, &format!("--port {port}"));
    kill(up.nodes[2], Signal::SIGKILL).unwrap();
    kill(up.nodes[1], Signal::SIGHUP).unwrap();
    play(&here, port, &block("README.md", "sh", "redis-cli"));
    assert_has(&here.schism("store up", 254).err, "running already");
    up.interrupt();
    assert_has(&here.read("schism-cluster/n2.log"), "SIGHUP is ignored");
    assert_has(&here.schism("store up --policy lww", 254).err, "other settings: --nodes 3");

    let up = Up::start(&here, "");
    play(&here, port + 2, "redis-cli -p 7001 incr visits # 2\nredis-cli -p 7001 exists lock # 0");
    // After SIGKILL, too, no node stays.
    drop(up);
    let start = Instant::now();
    while !are_free(port) {
        assert!(start.elapsed() < Duration::from_secs(30), "a node still listens");
        std::thread::sleep(Duration::from_millis(20));
    }
    expect(here.program("cp").args(["-r", "schism-cluster", "copy"]), 0);
    assert_has(&here.schism("store up --dir copy", 254).err, "If the cluster was moved");
}

#[test]
#[ignore = "slow tier"]
fn the_cluster_and_the_lock_of_the_manual_work_without_one_node() {
    let (here, port) = (Workspace::new(), free_ports(25_000));
    let with_ports = |text: String| {
        let offsets = [0, 1, 2, 100, 101, 102].into_iter();
        offsets.fold(text, |text, offset| {
            text.replace(&(7001 + offset).to_string(), &(port + offset).to_string())
        })
    };
    let file = with_ports(block("docs/store/server.md", "yaml node", "members"));
    for node in ["n1", "n2", "n3"] {
        here.write(&format!("{node}.yaml"), &file.replace("n1\n", &format!("{node}\n")));
    }
    let up = Up::start(&here, "--dir .");
    kill(up.nodes[1], Signal::SIGKILL).unwrap();
    play(&here, port, &block("README.md", "sh", "redis-cli"));

    let recipe = with_ports(block("docs/store/commands.md", "python", "Lock"));
    let mut python = here.program(require::program("python3-with-redis"));
    expect(python.args(["-c", &(recipe + LOCK_CHECKS)]), 0);
    up.interrupt();
}

#[test]
#[ignore = "slow tier"]
fn options_are_compared_with_the_settings_after_an_online_change() {
    let here = Workspace::new();
    let port = free_ports(27_000);
    let up = Up::start(&here, &format!("--port {port} --policy lww -r 2 -w 2"));
    here.schism(&format!("store keyspace alter 127.0.0.1:{port} default -r 1 -w 1"), 0);
    // The settings are compared before the ports are tried.
    assert_has(&here.schism("store up -r 2 -w 2", 254).err, "--policy lww -n 3 -r 1 -w 1");
    assert_has(&here.schism("store up -r 1 -w 1", 254).err, "running already");
    up.interrupt();
}

/// Starts a cluster on a full disk, and again with free space, which then runs out.
const FULL_DISK: &str = r#"
mkdir disk && mount -t tmpfs -o size=32m none disk
fill() { cat /dev/zero >>disk/filler 2>/dev/null; }
await() { for _ in $(seq 600); do grep -q "$1" output && break; $2; sleep 0.1; done; }
fill
"$0" store up --dir disk --port "$1"
rm disk/filler
"$0" store up --dir disk --port "$1" >output 2>&1 &
await Ctrl-C true
fill
await "engine has failed" "redis-cli -p $1 -r 20 set key $(printf %09000d 0)" >/dev/null
kill $! && wait
cat output
"#;

#[test]
#[ignore = "slow tier"]
fn a_full_disk_is_reported_and_blocks_no_later_start() {
    require::target(&["redis-cli", "unshare"]);
    let here = Workspace::new();
    let mut script = here.program("unshare");
    script.args(["-rm", "sh", "-c", FULL_DISK, &here.local_schism()]);
    let output = expect(script.arg(free_ports(28_000).to_string()), 0);
    assert_has(&output.err, "failed to write disk/n1.yaml: No space left");
    assert_has(&output.out, "Connect to any node");
    assert_has(&output.out, ": this node's storage engine has failed");
}

#[test]
fn a_port_in_use_or_invalid_quorums_start_nothing_and_write_nothing() {
    let (here, port) = (Workspace::new(), free_ports(26_000));
    let _taken = TcpListener::bind(("127.0.0.1", port + 101)).unwrap();
    let error = here.schism(&format!("store up --port {port}"), 254).err;
    assert_has(&error, &format!("n2 cannot listen on 127.0.0.1:{}: Address", port + 101));
    assert_has(&error, "--port");
    assert_has(&here.schism("store up --nodes 2 -n 3", 254).err, "do not fit together");
    assert!(!here.path("schism-cluster").exists());
}

#[test]
fn a_password_in_an_address_is_not_printed() {
    let error =
        Workspace::new().schism("store members redis://default:hunter2@127.0.0.1:1", 254).err;
    assert!(error.contains("--password-file") && !error.contains("hunter2"), "{error}");
}
