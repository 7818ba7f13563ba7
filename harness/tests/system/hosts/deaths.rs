//! Harness, agent and connection die at any moment, and nothing stays cut, paused or running.
//!
//! `SCHISM_TEST_KILLS=100 cargo ci slow whoever_is_killed --nocapture` kills a hundred runs.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plan::seed::Seed;
use plan::suite::EmbeddedSuite;
use rand::RngExt;

use super::lab::{Lab, eventually};
use crate::require;

/// From the first moment on, n1 is cut off and paused, and n2 is killed again and again.
const RESTLESS: &str = "
suite: restless
cluster:
  nodes: 2
  keyspaces: { register: { policy: register, n: 2, r: 1, w: 2 } }
workloads: [{ workload: { register: { keyspace: register } }, clients: 2, rate: 20 }]
phases: { warm-up: 0s, faults: 10m, recovery: 0s, quiesce: 10s }
faults:
  - partition: { groups: [[n1], [n2]], at: 0s, lasting: 9m }
  - pause: { nodes: [n1], at: 0s, lasting: 9m }
  - kill: { nodes: [n2], every: 400ms, lasting: 100ms }
";
const KEYSPACES: &str = "keyspaces: { register: { policy: register, n: 2, r: 1, w: 2 } }";

/// The process that a test kills: the harness, or one that serves the host of n1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Victim {
    Harness,
    Agent,
    SshClient,
    SshServer,
}

impl Victim {
    const ALL: [Victim; 4] = [Victim::Harness, Victim::Agent, Victim::SshClient, Victim::SshServer];

    /// Waits until the victim exists, and returns its processes. An agent in a sandbox has three.
    fn find(self, lab: &Lab) -> Vec<Pid> {
        let is_it = |command: &str| match self {
            Victim::Harness => command.contains("schism run "),
            Victim::Agent => command.contains("schism agent --home"),
            Victim::SshClient => {
                command.starts_with("ssh ") && command.contains("ssh://10.77.0.1 ")
            }
            Victim::SshServer => command.starts_with("sshd") && command.contains("root@notty"),
        };
        eventually(|| {
            let all = [lab.control.processes(), lab.hosts[0].processes()].concat();
            let found: Vec<Pid> = all.iter().filter(|it| is_it(&it.1)).map(|it| it.0).collect();
            if found.is_empty() { Err(format!("no {self:?} among {all:#?}")) } else { Ok(found) }
        })
    }
}

/// Returns whether the host of n1 drops the packets of n2.
fn is_cut(lab: &Lab) -> bool {
    let mut list = lab.hosts[0].machine.command("nft");
    let listed = list.args(["list", "set", "ip", "schism", "leased"]).output().unwrap();
    String::from_utf8_lossy(&listed.stdout).contains("10.77.0.2 . 10.77.0.1")
}

fn await_cut(lab: &Lab, wanted: bool) {
    eventually(|| (is_cut(lab) == wanted).then_some(()).ok_or(format!("cut: {}", !wanted)));
}

#[test]
#[ignore = "slow tier"]
fn nothing_is_left_whoever_is_killed_at_any_moment() {
    let lab = Lab::with_hosts(2);
    let kills = std::env::var("SCHISM_TEST_KILLS").map_or(8, |it| it.parse().unwrap());
    require::programs(&["etcd"]);
    let suites = [RESTLESS.to_owned(), RESTLESS.replace(KEYSPACES, "target: etcd")];
    let mut rng = Seed(1).stream("moments");
    for round in 0..kills {
        let (victim, suite) = (Victim::ALL[round % 4], &suites[round / 4 % 2]);
        let run = lab.start(suite, &lab.all_by_ssh());
        // A third of the moments are counted from the start, the others from the cut.
        if round % 3 == 0 {
            victim.find(&lab);
        } else {
            await_cut(&lab, true);
        }
        let delay = Duration::from_millis(rng.random_range(0..800));
        std::thread::sleep(delay);
        let (processes, was_cut) = (victim.find(&lab), is_cut(&lab));
        kill(processes[rng.random_range(0..processes.len())], Signal::SIGKILL).unwrap();
        let (code, printed) = lab.finish(run);
        eprintln!("{round}: {victim:?} after {delay:?}, cut: {was_cut}, exit code {code:?}");
        if victim != Victim::Harness {
            assert_eq!(code, Some(255), "a lost host is no verdict: {printed}");
            assert!(printed.contains("n1 on ssh://10.77.0.1: "), "{printed}");
        }
    }
}

#[test]
#[ignore = "slow tier"]
fn a_violation_from_before_the_loss_of_a_host_stays_one() {
    let lab = Lab::with_hosts(3);
    let suite =
        EmbeddedSuite::named("stale-reads").unwrap().text.replace("faults: 4s", "faults: 10m");
    let run = lab.start(&suite, &lab.all_by_ssh());
    eventually(|| {
        let history = std::fs::read_to_string(lab.path("runs/stale-reads/latest/history.jsonl"));
        let lines = history.unwrap_or_default().lines().count();
        if lines > 3000 { Ok(()) } else { Err(format!("the history has {lines} lines")) }
    });
    kill(Victim::SshClient.find(&lab)[0], Signal::SIGKILL).unwrap();
    let (code, printed) = lab.finish(run);
    assert_eq!(code, Some(1), "{printed}");
    assert!(printed.contains("did not complete") && printed.contains("stale read"), "{printed}");
}

#[test]
#[ignore = "slow tier"]
fn a_host_whose_connection_falls_silent_cleans_up_by_itself() {
    let lab = Lab::with_hosts(2);
    let run = lab.start(RESTLESS, &lab.all_by_ssh());
    await_cut(&lab, true);
    lab.control.ip("link set cable1 down");
    let (code, printed) = lab.finish(run);
    assert_eq!(code, Some(255), "{printed}");
    assert!(printed.contains("n1 on ssh://10.77.0.1: lost the agent: it was silent"), "{printed}");
}

#[test]
#[ignore = "slow tier"]
fn a_cut_lasts_while_its_agent_works_and_expires_when_it_hangs() {
    let lab = Lab::with_hosts(2);
    let run = lab.start(RESTLESS, &lab.all_by_ssh());
    await_cut(&lab, true);
    // The time left of the lease rises only by a renewal.
    let mut least = f64::MAX;
    eventually(|| {
        let listed = lab.hosts[0].machine.run(&["nft", "list", "set", "ip", "schism", "leased"]);
        let left =
            listed.split_once("expires ").and_then(|(_, rest)| rest.split([' ', ',']).next());
        let left = left.and_then(|it| it.parse::<jiff::SignedDuration>().ok()).ok_or(&listed)?;
        least = least.min(left.as_secs_f64());
        if left.as_secs_f64() > least { Ok(()) } else { Err(listed) }
    });
    let agent = Victim::Agent.find(&lab)[0];
    kill(agent, Signal::SIGSTOP).unwrap();
    await_cut(&lab, false);
    assert!(lab.hosts[0].machine.run(&["nft", "list", "tables"]).contains("schism"));
    kill(agent, Signal::SIGCONT).unwrap();
    assert_eq!(lab.finish(run).0, Some(255));
}

#[test]
#[ignore = "slow tier"]
fn an_interrupted_run_leaves_its_report_and_nothing_else() {
    let lab = Lab::with_hosts(2);
    let run = lab.start(RESTLESS, &lab.all_by_ssh());
    await_cut(&lab, true);
    kill(Victim::Harness.find(&lab)[0], Signal::SIGINT).unwrap();
    let (code, printed) = lab.finish(run);
    assert_eq!(code, Some(255), "{printed}");
    assert!(lab.path("runs/restless/latest/report.html").exists(), "{printed}");
}
