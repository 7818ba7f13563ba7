//! Writes `events.jsonl` while a cluster runs.
//!
//! A thread records the lengths of the logs, and reads none of their lines. So a log flood costs it neither time nor
//! memory, and the server's own clock plays no part.

use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use nix::time::ClockId;

use super::format::{EventKind, Record, VERSION};
use crate::RunDirectory;

const POLL_INTERVAL: Duration = Duration::from_millis(8);

/// The journal of a run. Clones share it, and the default one records nothing.
#[derive(Clone, Default)]
pub struct Journal(Option<Arc<Mutex<Writer>>>);

struct Writer {
    file: File,
    start: Instant,
    nodes: Vec<NodeState>,
    /// The number of resumed processes and new leaders so far.
    epoch: u64,
    identified: Vec<String>,
    new_leaders: Vec<String>,
}

#[derive(Default)]
struct NodeState {
    name: String,
    log_path: PathBuf,
    log: Option<File>,
    log_bytes: u64,
    has_process: bool,
    /// `None` while the node is down or paused.
    running_since: Option<Instant>,
    leads: bool,
}

impl Journal {
    /// Ends the text of an exit that was the node's purpose, such as that of a job.
    pub const COMPLETED: &str = ", and has completed";

    /// Creates the file, and watches the logs of `nodes` until the last clone is dropped.
    pub fn create(run: &RunDirectory, nodes: &[String]) -> io::Result<Journal> {
        let node = |name: &String| NodeState {
            name: name.clone(),
            log_path: run.log(name),
            ..NodeState::default()
        };
        let (file, nodes) = (File::create(run.events())?, nodes.iter().map(node).collect());
        let writer = Writer {
            file,
            start: Instant::now(),
            nodes,
            epoch: 0,
            identified: Vec::new(),
            new_leaders: Vec::new(),
        };
        let directory = std::env::current_dir().unwrap_or_default();
        writer.write(
            writer.start,
            EventKind::Header,
            "",
            &directory.to_string_lossy(),
            Some(VERSION),
        );
        let shared = Arc::new(Mutex::new(writer));
        let watched = Arc::downgrade(&shared);
        thread::Builder::new().name("journal".to_owned()).spawn(move || {
            while Journal(watched.upgrade()).with(Writer::stamp_logs).is_some() {
                thread::sleep(POLL_INTERVAL);
            }
        })?;
        Ok(Journal(Some(shared)))
    }

    /// Records when the history begins, on both clocks.
    pub fn record_origin(&self, origin: Instant, wall_clock: jiff::Timestamp) {
        let monotonic = monotonic_ns(origin);
        self.with(|it| it.write(origin, EventKind::Origin, "", &wall_clock.to_string(), monotonic));
    }

    /// Records an event of `node`. A repeated exit or claim is ignored.
    pub fn record(&self, node: &str, kind: EventKind, text: &str) {
        self.with(|it| it.record(node, kind, text));
    }

    /// Records whether `node` leads, unless it was paused or down at any time since it was `asked`.
    pub fn record_role(&self, node: &str, asked: Instant, leads: bool) {
        if self.running_since(node).is_some_and(|since| since <= asked) {
            self.record(node, if leads { EventKind::Leader } else { EventKind::Follower }, "");
        }
    }

    /// Returns `None` while `node` is down or paused.
    pub fn running_since(&self, node: &str) -> Option<Instant> {
        self.with(|it| it.node(node)?.running_since)?
    }

    /// Whether the last answer of `node` was that it leads.
    pub fn leads(&self, node: &str) -> bool {
        self.with(|it| it.node(node).is_some_and(|node| node.leads)) == Some(true)
    }

    /// Returns the nodes that have begun to lead since the last call, in order.
    pub fn take_new_leaders(&self) -> Vec<String> {
        self.with(|it| std::mem::take(&mut it.new_leaders)).unwrap_or_default()
    }

    /// Returns a number that changes when a leader is likely to step down.
    pub fn epoch(&self) -> u64 {
        self.with(|it| it.epoch).unwrap_or_default()
    }

    /// Returns true once for each `server`. The caller then records its version.
    pub fn claim_server(&self, server: String) -> bool {
        self.with(|it| (!it.identified.contains(&server)).then(|| it.identified.push(server)))
            .flatten()
            .is_some()
    }

    fn with<T>(&self, work: impl FnOnce(&mut Writer) -> T) -> Option<T> {
        Some(work(&mut self.0.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

/// Returns what `CLOCK_MONOTONIC` read at `instant`. Preemption makes an estimate too low, so the highest is best.
fn monotonic_ns(instant: Instant) -> Option<u64> {
    let estimate =
        |_| Duration::from(ClockId::CLOCK_MONOTONIC.now().ok()?).checked_sub(instant.elapsed());
    (0..8).filter_map(estimate).max().map(|it| it.as_nanos() as u64)
}

impl Writer {
    fn node(&mut self, name: &str) -> Option<&mut NodeState> {
        self.nodes.iter_mut().find(|it| it.name == name)
    }

    fn record(&mut self, name: &str, kind: EventKind, text: &str) {
        let Some(node) = self.node(name) else { return };
        match kind {
            EventKind::Start => {
                (node.has_process, node.running_since) = (true, Some(Instant::now()));
            }
            EventKind::Server => {}
            _ if !node.has_process => return,
            EventKind::Exit => {
                (node.has_process, node.running_since, node.leads) = (false, None, false);
            }
            EventKind::Pause => node.running_since = None,
            EventKind::Resume => node.running_since = Some(Instant::now()),
            EventKind::Leader if !node.leads => node.leads = true,
            EventKind::Follower if node.leads => node.leads = false,
            _ => return,
        }
        self.new_leaders.extend((kind == EventKind::Leader).then(|| name.to_owned()));
        self.epoch += u64::from(matches!(kind, EventKind::Resume | EventKind::Leader));
        // The last output of a process must come before its exit or pause.
        self.stamp_logs();
        self.write(Instant::now(), kind, name, text, None);
    }

    fn stamp_logs(&mut self) {
        for index in 0..self.nodes.len() {
            if let Some(bytes) = self.nodes[index].new_log_length() {
                self.write(
                    Instant::now(),
                    EventKind::Output,
                    &self.nodes[index].name,
                    "",
                    Some(bytes),
                );
            }
        }
    }

    fn write(&self, at: Instant, kind: EventKind, node: &str, text: &str, number: Option<u64>) {
        let time = at.duration_since(self.start).as_nanos() as i64;
        let record = Record { time, kind, node: node.to_owned(), text: text.to_owned(), number };
        let line = serde_json::to_string(&record).expect("a record is plain data") + "\n";
        // No verdict depends on this file, and the history reports a full disk.
        let _ = (&self.file).write_all(line.as_bytes());
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.stamp_logs();
    }
}

impl NodeState {
    fn new_log_length(&mut self) -> Option<u64> {
        if self.log.is_none() {
            self.log = File::open(&self.log_path).ok();
        }
        let bytes = self.log.as_ref()?.metadata().ok()?.len();
        (std::mem::replace(&mut self.log_bytes, bytes) != bytes).then_some(bytes)
    }
}
