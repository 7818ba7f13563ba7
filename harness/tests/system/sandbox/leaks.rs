//! Tests that nothing is left behind, however the harness ends.
//!
//! A run with three nodes, a cut and a paused node is killed with SIGKILL at various times: while
//! it enters the sandbox, builds the network or starts nodes, and long after that. The killed
//! process is the one the user started, init, or the harness.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plan::seed::Seed;
use rand::RngExt;

use super::probe::{DEADLINE, Probe, Running, everyone};
use crate::leftovers::{Machine, await_nothing_left, processes_of};

/// The process to kill.
#[derive(Clone, Copy, Debug)]
enum Victim {
    Outer,
    Init,
    Harness,
}

const VICTIMS: [Victim; 3] = [Victim::Outer, Victim::Init, Victim::Harness];

impl Victim {
    /// Returns the process, if it exists already.
    fn find(self, probe: &Probe, running: &Running) -> Option<u32> {
        let processes = processes_of(probe.run());
        let child_of =
            |parent| processes.iter().find(|process| process.parent == parent).map(|p| p.pid);
        match self {
            Victim::Outer => Some(running.pid()),
            Victim::Init => child_of(running.pid()),
            Victim::Harness => child_of(running.pid()).and_then(child_of),
        }
    }
}

fn strike(victim: u32) {
    let victim = Pid::from_raw(i32::try_from(victim).expect("Linux keeps process ids below 2^22"));
    // The process may have ended already, which leaves even less behind.
    let _already_gone = kill(victim, Signal::SIGKILL);
}

#[test]
fn a_harness_that_is_up_leaves_nothing_whichever_part_is_killed() {
    for probe in everyone() {
        for victim in VICTIMS {
            let before = Machine::now();
            let mut running = probe.start_in_group("hang");
            running.await_line("up=true");
            let alive = processes_of(probe.run());
            assert_eq!(
                alive.len(),
                6,
                "there must be six processes (outer, init, harness and three nodes): {alive:?}"
            );
            strike(victim.find(&probe, &running).expect("it is up"));
            assert!(!running.wait().success(), "{victim:?}");
            await_nothing_left(probe.run(), &before, DEADLINE).unwrap();
        }
    }
}

#[test]
fn the_counting_sees_a_run_that_is_alive() {
    // Another run has ended before, because the kernel reuses the numbers of its namespaces.
    let another = Probe::of_this_user();
    let nothing = Machine::now();
    let mut gone = another.start_in_group("hang");
    gone.await_line("up=true");
    let before = Machine::now();
    strike(gone.pid());
    gone.wait();
    await_nothing_left(another.run(), &nothing, DEADLINE).unwrap();

    let probe = Probe::of_this_user();
    let mut running = probe.start_in_group("hang");
    running.await_line("up=true");
    let seen = await_nothing_left(probe.run(), &before, Duration::ZERO).unwrap_err();
    strike(running.pid());
    running.wait();
    for expected in ["echo 10.66.0.1:7000", "namespace net:[", "namespace pid:[", "namespace mnt:["]
    {
        assert!(seen.contains(expected), "{expected} is not in {seen}");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_harness_killed_at_any_moment_leaves_nothing() {
    let mut rng = Seed(1).stream("moments");
    for probe in everyone() {
        for victim in VICTIMS.into_iter().cycle().take(24) {
            let before = Machine::now();
            let mut running = probe.start_in_group("hang");
            // This does not wait for a condition: the time of the kill is the input of the test.
            let delay = Duration::from_micros(rng.random_range(0..60_000));
            std::thread::sleep(delay);
            strike(victim.find(&probe, &running).unwrap_or(running.pid()));
            running.wait();
            let result = await_nothing_left(probe.run(), &before, DEADLINE);
            assert_eq!(result, Ok(()), "{victim:?} killed after {delay:?}");
        }
    }
}
