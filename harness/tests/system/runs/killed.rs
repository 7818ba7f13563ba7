//! Kills whole runs at different times, and checks that nothing is left but the run directory.
//!
//! SIGKILL is sent to the process that the user started, to init, or to the harness; for runs by
//! root and by an ordinary user; and while faults of every kind are in force, different ones in
//! each run. Afterwards the tests look for leftover processes, namespaces, mounts, links, packet
//! filters, and files outside `runs/`. Runs on relays have no init, and no namespace that would end
//! with their nodes, and are killed as well. To kill two hundred runs, and print which faults were
//! in force:
//!
//! ```text
//! SCHISM_TEST_KILLS=100 cargo ci slow runs::killed --nocapture
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getuid};
use plan::fault::catalogue;
use serde_json::Value;

use crate::leftovers::{Machine, await_nothing_left, processes_of};
use crate::require;
use crate::users::{NOBODY, install};
use crate::workspace::SCHISM;

const DEADLINE: Duration = Duration::from_secs(30);
/// Environment variable with the number of kills for each user.
const KILLS_VARIABLE: &str = "SCHISM_TEST_KILLS";
const KILLS: u64 = 15;
/// Number of kills of runs on relays.
const RELAY_KILLS: u64 = 12;
/// Period over which the kills are spread. It covers the start of a run, and faults of every kind.
const LIFE: Duration = Duration::from_millis(2500);

/// Faults from the very beginning, so that some are in force at any time. Each run draws a random
/// subset, and how fast they come.
const RESTLESS: &str = "
suite: restless
cluster:
  nodes: 5
  spares: 1
  sync: always
  datacentres: { east: [n1], west: [n2], north: [n3, n4, n5] }
  wan: { delay: 1ms }
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: QUORUM }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
    rate: 100
phases: { warm-up: 0s, faults: 20s, recovery: 0s, quiesce: 10s }
swarm: true
faults:
  - partition: { shapes: [halves, one-way], every: 200ms, lasting: 1s }
  - impair: { how: { delay: 10ms, loss: 0.1 }, every: 200ms, lasting: 1s }
  - clock: { skews: [{ offset: { by: -2s } }], every: 200ms, lasting: 1s }
  - kill: { every: 400ms, lasting: 600ms }
  - restart: { every: 400ms, lasting: 600ms }
  - pause: { every: 400ms, lasting: 600ms }
  - crash-loop: { every: 400ms, lasting: 600ms }
  - slow-start: { every: 400ms, lasting: 600ms }
  - power-loss: { every: 400ms, lasting: 600ms }
  - disk: { error: { failing-syncs: 0.1 }, every: 400ms, lasting: 600ms }
  - crash-at: { points: [log-written, log-synced], every: 400ms, lasting: 600ms }
  - out-of-files: { every: 400ms, lasting: 600ms }
  - corruption: { every: 200ms, lasting: 600ms }
  - wipe: { every: 200ms, lasting: 600ms }
  - reconfigure: { keyspaces: { register: { r: 3 } }, every: 400ms, lasting: 600ms }
  - swap-disks: { every: 400ms, lasting: 600ms }
  - lose-datacentre: { every: 400ms, lasting: 600ms }
  - join: { every: 400ms, lasting: 600ms }
  - leave: { every: 400ms, lasting: 600ms }
  - remove: { every: 400ms, lasting: 600ms }
  - replace: { every: 400ms, lasting: 600ms }
  - reweigh: { every: 400ms, lasting: 600ms }
  - rollback: { every: 200ms, lasting: 600ms }
  - command: { run: [sleep, '1'], every: 200ms, lasting: 600ms }
";

/// A suite whose runs soon reach quiescence, final reads and checkers.
const HASTY: &str = "
suite: hasty
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
phases: { warm-up: 0s, faults: 300ms, recovery: 0s, quiesce: 10s }
faults:
  - pause: { every: 50ms, lasting: 100ms }
";

/// A directory for a run, and the user who runs it.
struct Place {
    home: tempfile::TempDir,
    user: Option<u32>,
    run: String,
    tier: &'static str,
}

impl Place {
    fn new(user: Option<u32>, run: String) -> Place {
        let home = tempfile::tempdir().unwrap();
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).unwrap();
        install(SCHISM.as_ref(), &home.path().join("schism"));
        for directory in [home.path().join("work"), home.path().join("tmp")] {
            fs::create_dir(&directory).unwrap();
            std::os::unix::fs::chown(&directory, user, user).unwrap();
        }
        fs::write(home.path().join("restless.yaml"), RESTLESS).unwrap();
        fs::write(home.path().join("hasty.yaml"), HASTY).unwrap();
        Place { home, user, run, tier: "auto" }
    }

    fn work(&self) -> PathBuf {
        self.home.path().join("work")
    }

    fn start(&self, suite: &str, seed: u64) -> Child {
        let mut command = Command::new(self.home.path().join("schism"));
        command
            .args(["run", &format!("../{suite}.yaml"), "--seed", &seed.to_string()])
            .args(["--network-mode", self.tier])
            .current_dir(self.work())
            .env("SCHISM_RUN", &self.run)
            .env("TMPDIR", self.home.path().join("tmp"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(self.home.path().join("said")).unwrap());
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command.spawn().unwrap()
    }

    /// Returns what the run has written to standard error.
    fn said(&self) -> String {
        fs::read_to_string(self.home.path().join("said")).unwrap_or_default()
    }

    /// Waits until the run has written `word` to standard error.
    fn await_word(&self, word: &str) {
        let deadline = Instant::now() + DEADLINE;
        while !self.said().contains(word) {
            assert!(Instant::now() < deadline, "no {word} in {DEADLINE:?}: {}", self.said());
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Asserts that no part of the run is left, and that everything it wrote is in its run
    /// directory.
    fn assert_nothing_left(&self, before: &Machine) {
        await_nothing_left(&self.run, before, DEADLINE).unwrap();
        assert_eq!(names(&self.home.path().join("tmp")), Vec::<String>::new());
        let beside: Vec<String> = names(&self.work()).into_iter().filter(|n| n != "runs").collect();
        assert_eq!(beside, Vec::<String>::new());
    }
}

fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned()).collect()
}

/// Returns the outermost process of a run, its child, and its grandchild, as far as they exist.
fn family(place: &Place, outer: u32) -> Vec<u32> {
    let processes = processes_of(&place.run);
    let child_of = |parent| processes.iter().find(|process| process.parent == parent);
    let mut family = vec![outer];
    while let Some(next) = child_of(family[family.len() - 1]).filter(|_| family.len() < 3) {
        family.push(next.pid);
    }
    family
}

fn wait(child: &mut Child) -> std::process::ExitStatus {
    let deadline = Instant::now() + DEADLINE;
    loop {
        if let Some(status) = child.try_wait().unwrap() {
            return status;
        }
        assert!(Instant::now() < deadline, "process {} does not end", child.id());
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn signal(process: u32, signal: Signal) {
    kill(Pid::from_raw(i32::try_from(process).unwrap()), signal).unwrap();
}

fn strike_at_moments_spread_over_a_run(user: Option<u32>) {
    require::namespaces();
    let kills = std::env::var(KILLS_VARIABLE).map_or(KILLS, |kills| kills.parse().unwrap());
    let mut met = BTreeMap::<String, u64>::new();
    for number in 0..kills {
        let run = format!("killed-{}-{user:?}-{number}", std::process::id());
        let place = Place::new(user, run);
        let before = Machine::now();
        let mut outer = place.start("restless", number);
        // This does not wait for a condition: the time of the kill is the input of the test.
        std::thread::sleep(LIFE.mul_f64(number as f64 / kills as f64));
        // Before a run has begun, its children only probe the machine, and it survives them.
        let has_begun = latest(&place).join("history.jsonl").exists();
        let family = if has_begun { family(&place, outer.id()) } else { vec![outer.id()] };
        // This signal misses only if the run has already ended by itself.
        signal(family[number as usize % family.len()], Signal::SIGKILL);
        let status = wait(&mut outer);
        assert!(!status.success(), "{status}: {}", place.said());
        assert!(!place.said().starts_with("error"), "no run began: {}", place.said());
        place.assert_nothing_left(&before);
        for kind in in_force(&place) {
            *met.entry(kind).or_default() += 1;
        }
    }
    eprintln!("{kills} kills left nothing; in force were {met:?}");
}

/// Returns the kinds of faults that were in force when the run was killed.
fn in_force(place: &Place) -> BTreeSet<String> {
    // A run that was killed early has no history, and others may have an incomplete last line.
    let history = fs::read_to_string(latest(place).join("history.jsonl")).unwrap_or_default();
    let events = history.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let mut open = BTreeMap::new();
    for event in events.filter(|event| event["type"] == "info") {
        let (fault, kind) = (event["value"]["fault"].as_u64(), event["value"]["kind"].as_str());
        match event["f"].as_str() {
            Some("begin") => drop(open.insert(fault, kind.unwrap_or_default().to_owned())),
            Some("end") => drop(open.remove(&fault)),
            _ => {}
        }
    }
    open.into_values().collect()
}

#[test]
fn runs_are_killed_under_every_fault_there_is() {
    // These use the resources of `rollback`, which excludes the first, and of `partition`, which also suits relays.
    // The bundled store has no `crash-point`.
    let covered = ["file-corruption", "client-partition", "crash-point"];
    // These use those of `wipe` and `partition`.
    let covered = [&covered[..], &["foreign-disk", "leftover-node"]].concat();
    // These use the resources of `impair`, and those of their steps.
    let covered = [&covered[..], &["hold", "scenario"]].concat();
    // These use those of `pause`, and a filter that ends with a node's namespace. Relays have neither fault.
    let covered = [&covered[..], &["reset", "port-partition"]].concat();
    for entry in catalogue().iter().filter(|it| !covered.contains(&it.kind)) {
        assert!(RESTLESS.contains(&format!("- {}:", entry.kind)), "{} is missing", entry.kind);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_run_killed_at_any_moment_leaves_nothing() {
    strike_at_moments_spread_over_a_run(None);
}

#[test]
#[ignore = "slow tier"]
fn a_run_of_an_ordinary_user_killed_at_any_moment_leaves_nothing() {
    require::root();
    require::namespaces_for(NOBODY);
    strike_at_moments_spread_over_a_run(Some(NOBODY));
}

/// Works for any user, because nothing here needs privileges.
#[test]
fn a_run_on_relays_killed_at_any_moment_leaves_nothing() {
    let users = if getuid().is_root() { vec![None, Some(NOBODY)] } else { vec![None] };
    for (number, user) in (0..RELAY_KILLS).zip(users.into_iter().cycle()) {
        let run = format!("killed-{}-relays-{number}", std::process::id());
        let place = Place { tier: "relays", ..Place::new(user, run) };
        let before = Machine::now();
        let mut harness = place.start("restless", number);
        // This does not wait for a condition: the time of the kill is the input of the test.
        std::thread::sleep(LIFE.mul_f64((number + 1) as f64 / RELAY_KILLS as f64));
        if number + 1 == RELAY_KILLS {
            // Some faults stop all nodes for a moment.
            let deadline = Instant::now() + DEADLINE;
            while processes_of(&place.run).len() < 2 {
                let said = || place.said();
                assert!(Instant::now() < deadline, "no node runs that could be left: {}", said());
                std::thread::sleep(Duration::from_millis(10));
            }
        }
        signal(harness.id(), Signal::SIGKILL);
        assert!(!wait(&mut harness).success(), "{}", place.said());
        place.assert_nothing_left(&before);
    }
}

#[test]
fn an_ordinary_user_runs_on_relays_to_the_end() {
    let user = getuid().is_root().then_some(NOBODY);
    let run = format!("whole-{}-relays", std::process::id());
    let place = Place { tier: "relays", ..Place::new(user, run) };
    let before = Machine::now();
    let status = wait(&mut place.start("hasty", 1));
    assert!(status.success(), "{status}: {}", place.said());
    place.assert_nothing_left(&before);
}

/// The kills above all happen while clients work. This test waits for the later phases.
#[test]
#[ignore = "slow tier"]
fn a_run_killed_after_its_work_leaves_nothing() {
    require::namespaces();
    for phase in ["quiesce", "final reads", "stopping", "checking"] {
        for victim in 0..3 {
            let run = format!("killed-{}-{phase}-{victim}", std::process::id());
            let place = Place::new(None, run);
            let before = Machine::now();
            let mut outer = place.start("hasty", victim);
            place.await_word(phase);
            let family = family(&place, outer.id());
            let victim = family[victim as usize % family.len()];
            // The process may have ended already, which leaves even less behind.
            let _already_gone =
                kill(Pid::from_raw(i32::try_from(victim).unwrap()), Signal::SIGKILL);
            wait(&mut outer);
            place.assert_nothing_left(&before);
        }
    }
}

#[test]
fn an_interrupted_run_says_so_and_leaves_nothing_but_its_history() {
    for asked in [Signal::SIGINT, Signal::SIGTERM] {
        let place = Place::new(None, format!("interrupted-{}-{asked}", std::process::id()));
        let before = Machine::now();
        let mut outer = place.start("restless", 1);
        place.await_word("faults  ");
        signal(outer.id(), asked);
        let status = wait(&mut outer);
        assert_eq!((status.code(), status.signal()), (Some(255), None), "{}", place.said());
        assert!(place.said().contains("no verdict on the whole run"), "{}", place.said());
        place.assert_nothing_left(&before);
        assert!(latest(&place).join("plan.yaml").exists());
    }
}

fn latest(place: &Place) -> PathBuf {
    place.work().join("runs/restless/latest")
}
