//! Runs on hosts reach the verdicts of runs on one machine.

use std::fs;
use std::io::BufReader;
use std::os::unix::fs::MetadataExt;

use checker::History;
use plan::suite::EmbeddedSuite;

use super::lab::{BUILD, Lab, SCHISM, entries, eventually};
use crate::require;

/// One node, and no faults.
pub(crate) const SHORT: &str = "
suite: short
cluster:
  nodes: 1
  keyspaces: { register: { policy: register, n: 1, r: 1, w: 1 } }
workloads: [{ workload: { register: { keyspace: register } }, clients: 2, rate: 100 }]
phases: { warm-up: 300ms, faults: 0s, recovery: 0s, quiesce: 30s }
";

/// A fault for each kind of request to an agent.
const FAULTS: &str = "
suite: faults
cluster:
  nodes: 3
  keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } }
workloads: [{ workload: { register: { keyspace: register, keys: 20 } }, clients: 6, rate: 150 }]
phases: { warm-up: 500ms, faults: 13s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
  - clock: { nodes: [n1], skews: [{ offset: { by: -2h } }], at: 1s, lasting: 1s }
  - pause: { nodes: [n3], at: 2s, lasting: 500ms }
  - disk: { nodes: [n2], error: { slow-syncs: 10ms }, at: 3s, lasting: 1s }
  - out-of-files: { nodes: [n1], at: 4s, lasting: 500ms }
  - power-loss: { at-once: all, at: 5s, lasting: 200ms }
  - wipe: { nodes: [n2], at: 8s, lasting: 200ms }
  - reconfigure: { weights: { n1: 2 }, at: 11s, lasting: 300ms }
";

const ETCD: &str = "
suite: etcd
cluster:
  nodes: 3
  target: etcd
workloads: [{ workload: { register: { keyspace: register } }, clients: 4, rate: 100 }]
phases: { warm-up: 1s, faults: 6s, recovery: 2s, quiesce: 60s }
faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
  - pause: { nodes: [n1], at: 2s, lasting: 500ms }
  - kill: { nodes: [n2], at: 4s, lasting: 500ms }
";

#[test]
#[ignore = "slow tier"]
fn stale_reads_are_found_on_hosts_of_which_one_is_the_jump_host_of_another() {
    let lab = Lab::with_hosts(3);
    let own_table =
        "add table ip mine; add chain ip mine input { type filter hook input priority 0; }";
    lab.hosts[0].machine.run(&["nft", own_table]);
    let rules = || lab.hosts[0].machine.run(&["nft", "list", "ruleset"]);
    let (before, mut hosts) = (rules(), lab.all_by_ssh());
    // The suite cuts n1 off from n2. Were SSH cut too, n2 could never be told to heal.
    hosts[1] = lab.via_ssh(2, "-J, 10.77.0.1");
    let (code, printed) = lab.run(EmbeddedSuite::named("stale-reads").unwrap().text, &hosts);
    assert_eq!(code, Some(1), "{printed}");
    for expected in ["host    n1 on ssh://10.77.0.1\n", "blocks  all IPv4 traffic", "stale read"] {
        assert!(printed.contains(expected), "{expected} is not in {printed}");
    }
    assert_eq!(rules(), before);
    for file in ["node.log", "node.yaml", "marks", "store-events", "exit"] {
        let text = fs::read_to_string(lab.path("runs/stale-reads/latest/nodes/n2").join(file));
        assert!(text.is_ok_and(|text| !text.is_empty()), "{file} is not in the run directory");
    }
}

#[test]
#[ignore = "slow tier"]
fn faults_of_processes_clocks_and_disks_take_effect_on_hosts() {
    let lab = Lab::with_hosts(3);
    let (code, printed) = lab.run(FAULTS, &lab.all_by_ssh());
    // A fault without evidence would make the verdict unknown.
    assert_eq!(code, Some(0), "{printed}");
    let file = fs::File::open(lab.path("runs/faults/latest/history.jsonl")).unwrap();
    assert_eq!(History::parse(BufReader::new(file)).unwrap().faults().len(), 8, "{printed}");
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_on_hosts_and_changes_none_of_their_settings() {
    require::programs(&["etcd"]);
    let lab = Lab::with_hosts(3);
    let low_ports = ["cat", "/proc/sys/net/ipv4/ip_unprivileged_port_start"];
    let before = lab.hosts[0].machine.run(&low_ports);
    let (code, printed) = lab.run(ETCD, &lab.all_by_ssh());
    assert_eq!(code, Some(0), "{printed}");
    assert_eq!(lab.hosts[0].machine.run(&low_ports), before);
}

#[test]
#[ignore = "slow tier"]
fn the_program_is_copied_once_also_past_a_login_shell_that_prints() {
    let lab = Lab::with_hosts(1);
    let cache = &lab.hosts[0].cache;
    fs::remove_dir_all(cache).unwrap();
    fs::write(lab.path("host's home 1/.bashrc"), "printf 'Welcome\\nno line break'").unwrap();
    let copy = cache.join(&*BUILD).join("schism");
    let copies = [(); 2].map(|()| {
        let (code, printed) = lab.run(SHORT, &lab.all_by_ssh());
        assert_eq!(code, Some(0), "{printed}");
        fs::metadata(&copy).map(|it| (it.ino(), it.len())).unwrap()
    });
    assert_eq!(copies[0].1, fs::metadata(SCHISM).unwrap().len());
    assert_eq!(copies[0], copies[1]);
    assert_eq!(entries(&cache.join(&*BUILD)), [copy]);
}

#[test]
#[ignore = "slow tier"]
fn runs_of_one_machine_take_turns_on_a_host() {
    let lab = Lab::with_hosts(1);
    let mut first = lab.start(&SHORT.replace("300ms", "10m"), &lab.all_by_ssh());
    await_printed(&lab, "warm-up");
    let second = lab.start(SHORT, &lab.all_by_ssh());
    await_printed(&lab, "waiting for another run on ssh://10.77.0.1");
    first.kill().and_then(|()| first.wait()).unwrap();
    let (code, printed) = lab.finish(second);
    assert_eq!(code, Some(0), "{printed}");
}

/// Nodes stop at the same time, so that answers of some hosts arrive while the harness waits for others.
#[test]
#[ignore = "slow tier"]
fn runs_of_several_hosts_come_to_their_end() {
    let lab = Lab::with_hosts(3);
    // On a busy machine, the clients may complete no read in a shorter run.
    let suite = SHORT.replace("nodes: 1", "nodes: 3").replace("300ms", "1500ms");
    for _ in 0..4 {
        let (code, printed) = lab.run(&suite, &lab.all_by_ssh());
        assert_eq!(code, Some(0), "{printed}");
    }
}

fn await_printed(lab: &Lab, text: &str) {
    eventually(|| lab.printed().contains(text).then_some(()).ok_or_else(|| lab.printed()));
}
