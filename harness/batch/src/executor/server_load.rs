//! Measures the CPU and disk use of a run's servers and clients, to tell whether they may have overloaded the machine.
//!
//! A run that was starved of CPU may be retried only if other programs were to blame, that is, if its own load was
//! light. Here, a *server* is any descendant of the run's process that is not a fork of the harness. Source: proc(5).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use procfs::process::{Process, Stat};
use sandbox::process::descendants::{cpu_time, descendants};

use super::capacity::cpu_count;

const WINDOW: Duration = Duration::from_secs(1);
/// A load is light if in each `WINDOW` it uses at most `CPUS_MAX` CPUs, and at most `CPU_SHARE_MAX` of all CPUs.
const CPUS_MAX: f64 = 0.5;
const CPU_SHARE_MAX: f64 = 0.25;
/// A light load also writes at most this many bytes per second, because more can delay an fsync.
const WRITE_RATE_MAX: f64 = 20e6;

pub(super) struct ServerLoad {
    run_pid: u32,
    sampled_at: Instant,
    usage: BTreeMap<i32, Usage>,
    /// Whether every window was light. `None` until a server was seen.
    is_light: Option<bool>,
}

/// The cumulative CPU time and disk writes of a process, including the children that it has reaped.
#[derive(Clone, Copy, Default)]
struct Usage {
    cpu_ms: u64,
    written_bytes: u64,
}

impl ServerLoad {
    pub(super) fn new(run_pid: u32) -> ServerLoad {
        ServerLoad { run_pid, sampled_at: Instant::now(), usage: BTreeMap::new(), is_light: None }
    }

    /// Measures the use since the last sample, if a whole `WINDOW` has passed.
    pub(super) fn sample(&mut self) {
        if self.sampled_at.elapsed() < WINDOW {
            return;
        }
        let seconds = self.sampled_at.elapsed().as_secs_f64();
        self.sampled_at = Instant::now();
        let before = std::mem::replace(&mut self.usage, usage_by_pid(self.run_pid.cast_signed()));
        if self.usage.is_empty() {
            return;
        }
        let per_second = |counter: fn(&Usage) -> u64| {
            let added = self.usage.iter().map(|(process, now)| {
                counter(now).saturating_sub(before.get(process).map_or(0, counter))
            });
            added.sum::<u64>() as f64 / seconds
        };
        let cpus_used = per_second(|usage| usage.cpu_ms) / 1000.0;
        let is_light = cpus_used <= CPUS_MAX.min(cpu_count() as f64 * CPU_SHARE_MAX)
            && per_second(|usage| usage.written_bytes) <= WRITE_RATE_MAX;
        self.is_light = Some(is_light && self.is_light.unwrap_or(true));
    }

    pub(super) fn is_light(&self) -> bool {
        self.is_light == Some(true)
    }
}

fn usage_by_pid(run_pid: i32) -> BTreeMap<i32, Usage> {
    let cmdline = |pid| Process::new(pid).and_then(|process| process.cmdline()).ok();
    let harness = cmdline(run_pid);
    let usage = |server: &Stat| {
        let io = Process::new(server.pid).and_then(|process| process.io());
        let written_bytes = io.map_or(0, |io| io.write_bytes);
        Usage { cpu_ms: cpu_time(server).as_millis() as u64, written_bytes }
    };
    let servers = descendants(run_pid).into_iter().filter(|child| cmdline(child.pid) != harness);
    servers.map(|server| (server.pid, usage(&server))).collect()
}
