//! Tests `schism node` on a failing disk: what its clients see, and what is left after a restart.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use plan::fault::Decay;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use resp::Reply;
use sandbox::disk::{DiskFaultCounts, DiskFaultSettings, Lost, Remains, corrupt, lose_power};
use tokio::runtime::{Builder, Runtime};
use workloads::RequestError;
use workloads::connection::Connection;

use crate::workspace::Workspace;

const DEADLINE: Duration = Duration::from_mins(1);

/// A node, and its disk, which outlives the process.
struct Node {
    workspace: Workspace,
    address: SocketAddr,
    sync: &'static str,
    child: Option<Child>,
    client: Option<Connection>,
    runtime: Runtime,
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Node {
    fn start(sync: &'static str) -> Node {
        // An address of the loopback range that no other test uses, because it contains the process
        // id.
        static NODES: AtomicU8 = AtomicU8::new(1);
        let (pid, node) = (std::process::id(), NODES.fetch_add(1, Relaxed));
        let address = format!("127.{}.{}.{node}:6379", (pid >> 8) & 0xff, pid & 0xff);
        let mut node = Node {
            workspace: Workspace::empty(),
            address: address.parse().unwrap(),
            sync,
            child: None,
            client: None,
            runtime: Builder::new_current_thread().enable_all().build().unwrap(),
        };
        node.start_again();
        node
    }

    fn data(&self) -> PathBuf {
        self.workspace.path("data")
    }

    fn faults(&self) -> PathBuf {
        self.workspace.path("faults")
    }

    fn output(&self) -> String {
        self.workspace.read("said")
    }

    fn spawn(&mut self) -> &mut Child {
        let output = fs::File::create(self.workspace.path("said")).unwrap();
        let child = self
            .workspace
            .command("node --disk-faults faults --data data")
            .args(["--sync", self.sync, "--listen", &self.address.to_string()])
            .stderr(Stdio::from(output))
            .spawn()
            .expect("the binary can be started");
        self.child.insert(child)
    }

    fn start_again(&mut self) {
        self.spawn();
        assert!(self.serves(), "the node must serve clients again: {}", self.output());
    }

    /// Returns true when the node serves clients, and false if it has ended instead.
    fn serves(&mut self) -> bool {
        let deadline = Instant::now() + DEADLINE;
        loop {
            let opened = self.runtime.block_on(Connection::open(self.address, DEADLINE));
            self.client = opened.ok();
            if self.client.is_some() && self.ask(&["PING"]).is_ok() {
                return true;
            }
            if self.child.as_mut().expect("it was spawned").try_wait().unwrap().is_some() {
                return false;
            }
            assert!(Instant::now() < deadline, "no answer in {DEADLINE:?}: {}", self.output());
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    fn lose_power(&mut self) -> Lost {
        self.kill();
        lose_power(&self.data(), Remains::Nothing, &mut ChaCha8Rng::seed_from_u64(1)).unwrap().total
    }

    fn ask(&mut self, request: &[&str]) -> Result<Reply, RequestError> {
        let client = self.client.as_mut().expect("it serves");
        self.runtime.block_on(client.request(request))
    }

    fn write(&mut self, numbers: std::ops::Range<usize>) {
        for number in numbers {
            self.ask(&["SET", &format!("key{number}"), &format!("value {number}")]).unwrap();
        }
    }

    /// Returns how many of these keys exist. Asserts that each has the value that was written.
    fn count(&mut self, numbers: std::ops::Range<usize>) -> usize {
        let mut count = 0;
        for number in numbers {
            match self.ask(&["GET", &format!("key{number}")]).unwrap() {
                Reply::Bulk(value) => {
                    assert_eq!(value, format!("value {number}").as_bytes());
                    count += 1;
                }
                reply => assert_eq!(reply, Reply::Nil),
            }
        }
        count
    }
}

#[test]
fn a_node_that_syncs_always_loses_nothing_with_the_power() {
    let mut node = Node::start("always");
    node.write(0..100);
    node.lose_power();
    node.start_again();
    assert_eq!(node.count(0..100), 100);
    node.write(100..200);
    node.lose_power();
    // Two power losses in a row, the first while the node starts.
    node.spawn();
    node.lose_power();
    node.lose_power();
    node.start_again();
    assert_eq!(node.count(0..200), 200);
}

#[test]
fn a_node_that_syncs_late_loses_its_last_writes_with_the_power_and_none_when_killed() {
    let mut node = Node::start("60m");
    node.write(0..100);
    node.kill();
    node.start_again();
    assert_eq!(node.count(0..100), 100);
    node.write(100..200);
    let lost = node.lose_power();
    node.start_again();
    assert_eq!((node.count(0..100), node.count(100..200)), (100, 0), "{lost:?}");
    assert!(lost.bytes > 100 * 10, "{lost:?}");
}

#[test]
fn a_full_or_failing_disk_is_seen_by_clients_and_counted() {
    let mut node = Node::start("always");
    let full = DiskFaultSettings { full: 1.0, ..DiskFaultSettings::default() };
    let failing = DiskFaultSettings { failing_writes: 1.0, ..DiskFaultSettings::default() };
    let forgetful = DiskFaultSettings { failing_syncs: 1.0, ..DiskFaultSettings::default() };
    for (at, orders) in [full, failing, forgetful].iter().enumerate() {
        node.write(0..10);
        orders.write_to(&node.faults()).unwrap();
        let refused = node.ask(&["SET", "key0", "refused"]);
        assert!(matches!(refused, Err(RequestError::Refused(_))), "{orders:?}: {refused:?}");
        let DiskFaultCounts { failed_writes, failed_syncs, full, .. } =
            DiskFaultCounts::read(&node.faults()).unwrap();
        let hits = [full, failed_writes, failed_syncs];
        assert!(hits[at] > 0 && hits[at + 1..].iter().all(|&hits| hits == 0), "{hits:?}");
        DiskFaultSettings::default().write_to(&node.faults()).unwrap();
        // An engine that was refused a write accepts no more until it is restarted.
        node.lose_power();
        node.start_again();
        assert_eq!(node.count(0..10), 10);
    }
}

#[test]
fn a_slow_sync_is_waited_for() {
    let mut node = Node::start("always");
    let slow_syncs = Duration::from_millis(300);
    DiskFaultSettings { slow_syncs, ..DiskFaultSettings::default() }
        .write_to(&node.faults())
        .unwrap();
    let begin = Instant::now();
    node.write(0..1);
    assert!(begin.elapsed() >= slow_syncs);
    assert!(DiskFaultCounts::read(&node.faults()).unwrap().slow_syncs > 0);
}

#[test]
fn a_bit_turned_at_rest_is_found_and_not_served() {
    let mut node = Node::start("always");
    node.write(0..100);
    node.kill();
    let sound: Vec<(PathBuf, Vec<u8>)> = files(&node.data());
    let mut refused = 0;
    for seed in 0..6 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let data = node.data();
        let damage = corrupt(&data, &data, &|_| true, Decay::BitFlip.into(), &mut rng).unwrap();
        node.spawn();
        if node.serves() {
            // Only damage to the last record looks like a torn write, and is accepted by the node.
            assert!(node.count(0..100) >= 99, "{damage:?}");
        } else {
            assert!(node.output().contains("corrupt"), "{damage:?}: {}", node.output());
            refused += 1;
        }
        node.kill();
        fs::remove_dir_all(node.data()).unwrap();
        fs::create_dir(node.data()).unwrap();
        for (path, bytes) in &sound {
            fs::write(path, bytes).unwrap();
        }
    }
    assert!(refused > 0);
}

fn files(directory: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|it| (it.clone(), fs::read(it).unwrap())).collect()
}
