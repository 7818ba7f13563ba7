//! Measures whether the servers and clients of a run can have made the machine busy themselves.
//!
//! Those are all processes below that of the run, apart from the harness's copies of itself. Source: proc(5).

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZero;
use std::time::{Duration, Instant};

const WINDOW: Duration = Duration::from_secs(1);
/// The unit of CPU times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;
/// A light load takes at most so many CPUs in each window, and at most this share of all.
const CPUS_MAX: f64 = 0.5;
const SHARE_MAX: f64 = 0.25;
/// It also writes at most so many bytes a second, because more can delay an fsync.
const WRITES_MAX: f64 = 20e6;

/// The load of one run.
pub(super) struct ServerLoad {
    run: u32,
    sampled: Instant,
    usage: BTreeMap<u32, Usage>,
    /// Whether every window was light. `None` until a server was seen.
    is_light: Option<bool>,
}

/// What a process and the children that it has reaped have used.
#[derive(Clone, Copy, Default)]
struct Usage {
    ticks: u64,
    written_bytes: u64,
}

impl ServerLoad {
    pub(super) fn below(run: u32) -> ServerLoad {
        ServerLoad { run, sampled: Instant::now(), usage: BTreeMap::new(), is_light: None }
    }

    /// Ends the current window, if it is due.
    pub(super) fn sample(&mut self) {
        if self.sampled.elapsed() < WINDOW {
            return;
        }
        let seconds = std::mem::replace(&mut self.sampled, Instant::now()).elapsed().as_secs_f64();
        let before = std::mem::replace(&mut self.usage, servers(self.run));
        if self.usage.is_empty() {
            return;
        }
        let rate = |count: fn(&Usage) -> u64| {
            let added = self.usage.iter().map(|(process, now)| {
                count(now).saturating_sub(before.get(process).map_or(0, count))
            });
            added.sum::<u64>() as f64 / seconds
        };
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get) as f64;
        let is_light = rate(|it| it.ticks) / TICKS_PER_SECOND <= CPUS_MAX.min(cpus * SHARE_MAX)
            && rate(|it| it.written_bytes) <= WRITES_MAX;
        self.is_light = Some(is_light && self.is_light != Some(false));
    }

    pub(super) fn is_light(&self) -> bool {
        self.is_light == Some(true)
    }
}

fn servers(run: u32) -> BTreeMap<u32, Usage> {
    let read = |process: u32, name: &str| fs::read(format!("/proc/{process}/{name}")).ok();
    let text = |process, name| Some(String::from_utf8_lossy(&read(process, name)?).into_owned());
    let mut children = BTreeMap::<u32, Vec<(u32, u64)>>::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        if let Some(process) = entry.file_name().to_str().and_then(|it| it.parse().ok())
            && let Some((parent, ticks)) = text(process, "stat").as_deref().and_then(parse_stat)
        {
            children.entry(parent).or_default().push((process, ticks));
        }
    }
    let harness = read(run, "cmdline");
    let mut servers = BTreeMap::new();
    let mut open = children.remove(&run).unwrap_or_default();
    while let Some((process, ticks)) = open.pop() {
        open.extend(children.remove(&process).unwrap_or_default());
        if read(process, "cmdline") != harness {
            let io = text(process, "io").unwrap_or_default();
            let written = io.lines().find_map(|it| it.strip_prefix("write_bytes: ")?.parse().ok());
            servers.insert(process, Usage { ticks, written_bytes: written.unwrap_or(0) });
        }
    }
    servers
}

/// Returns the parent of a process, and its CPU time with that of its reaped children.
fn parse_stat(stat: &str) -> Option<(u32, u64)> {
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let ticks = fields.get(11..15)?.iter().map(|it| it.parse::<u64>().ok()).sum::<Option<u64>>()?;
    Some((fields.get(1)?.parse().ok()?, ticks))
}
