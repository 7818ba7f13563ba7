//! Everything that happened in a run, on the clock of its history.
//!
//! ```text
//! events.jsonl + nodes/*/node.log + history ─► RunEvents ─► text, JSON, a trace, the lanes of a report
//! ```

pub(crate) mod counterexample;
mod format;
mod journal;
mod log;
mod output;
mod selection;
mod spans;
mod store;

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use checker::{FaultWindow, History};
use logs::LogReader;
use serde::Serialize;

pub use self::format::EventKind;
use self::format::{Record, VERSION};
pub use self::journal::Journal;
pub use self::log::message_shape;
use self::log::{NodeLog, Stamp};
pub use self::output::OutputFormat;
pub use self::selection::Filter;
pub(crate) use self::selection::moments;
pub(crate) use self::spans::{Span, Track};
pub(crate) use self::store::{KeyPlacement, Mechanism, RequestTrace, Responder, StoreEvent};
use self::store::{Origin, TraceCache};
pub use self::store::{STORE_EVENTS_FILE, STORE_TRACES_FILE};
use crate::RunDirectory;
use crate::faults::evidence::Evidence;
use crate::faults::kind_class;
use crate::faults::windows::true_end;
use crate::text::plain::shorten;
use crate::text::quantity;

const SECOND: i64 = 1_000_000_000;
/// How much of all logs is read to learn which lines are usual, and for the excerpt of a counterexample.
const SAMPLE_BYTES: u64 = 2 << 20;
const SAMPLE_LINE_CHARS: usize = 2000;
/// An unusual line appears in at most this many different seconds.
const UNUSUAL_SECONDS_MAX: usize = 2;
/// It also appears at most this often.
const UNUSUAL_LINES_MAX: usize = 50;

/// One event. Its time is in nanoseconds since the history began, and negative while the cluster starts.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Event {
    pub(crate) time: i64,
    /// Several nodes of a fault are separated by commas.
    pub(crate) node: String,
    pub(crate) kind: EventKind,
    pub(crate) text: String,
    #[serde(rename = "unusual")]
    pub(crate) is_unusual: bool,
    #[serde(flatten)]
    pub(crate) store: Option<Box<StoreEvent>>,
}

impl Event {
    fn new(time: i64, node: &str, kind: EventKind, text: String) -> Event {
        Event { time, node: node.to_owned(), kind, text, is_unusual: false, store: None }
    }
}

/// A period of a run, with both ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(crate) from: i64,
    pub(crate) to: i64,
}

impl Window {
    const ALL: Window = Window { from: i64::MIN, to: i64::MAX };

    pub(crate) fn contains(self, time: i64) -> bool {
        self.from <= time && time <= self.to
    }
}

/// The events of a run. One without a journal has only those of its history.
pub struct RunEvents<'h> {
    history: &'h History,
    faults: Vec<FaultWindow>,
    /// Changes of processes, leaders, faults and phases, by time.
    changes: Vec<Event>,
    logs: Vec<NodeLog>,
    /// The version and checksums of each different server.
    pub(crate) servers: Vec<String>,
    pub(crate) working_directory: Option<PathBuf>,
    /// For each shape of log line, the seconds of its first appearances.
    shapes: OnceCell<BTreeMap<String, Vec<i64>>>,
    origin: Option<Origin>,
    store_events: OnceCell<Vec<StoreEvent>>,
    traces: TraceCache,
}

impl<'h> RunEvents<'h> {
    /// Reads the journal of `run`, if it has one. Damaged lines are skipped, because a killed run may leave one.
    pub fn load(run: &RunDirectory, history: &'h History) -> io::Result<RunEvents<'h>> {
        let mut records: Vec<Record> = Vec::new();
        for line in LogReader::open(&run.events())?.into_iter().flatten() {
            records.extend(serde_json::from_str(&line?.text).ok());
        }
        let header = records.first().filter(|it| it.kind == EventKind::Header);
        if let Some(version) = header.and_then(|it| it.number).filter(|it| *it != VERSION) {
            return Err(io::Error::other(format!(
                "it has version {version}, and this release reads {VERSION}"
            )));
        }
        let origin = records.iter().find(|it| it.kind == EventKind::Origin).map_or(0, |it| it.time);
        let mut faults = history.faults();
        for record in &mut records {
            record.time = record.time.saturating_sub(origin);
            if record.kind == EventKind::Exit {
                begin_at_exit(&mut faults, record);
            }
        }
        let mut events = RunEvents::with_faults(history, faults);
        let end = records.iter().map(|it| it.time).max().unwrap_or(0);
        for record in records {
            events.add(run, record);
        }
        events.logs.iter_mut().for_each(|it| it.check_length(end));
        sort(&mut events.changes);
        Ok(events)
    }

    pub(crate) fn without_journal(history: &'h History) -> RunEvents<'h> {
        RunEvents::with_faults(history, history.faults())
    }

    fn with_faults(history: &'h History, faults: Vec<FaultWindow>) -> RunEvents<'h> {
        let mut changes = Vec::new();
        for (name, time, _) in history.phases() {
            changes.push(Event::new(
                time.cast_signed(),
                "",
                EventKind::Phase,
                format!("phase {name}"),
            ));
        }
        for fault in &faults {
            let Some(begin) = fault.begin else { continue };
            let (nodes, name) = (fault.nodes.join(","), fault_name(fault));
            let mut add = |time: u64, text| {
                changes.push(Event::new(time.cast_signed(), &nodes, EventKind::Fault, text));
            };
            add(begin, format!("fault {} begins: {name}", fault.name()));
            if let Some(end) = true_end(fault) {
                add(
                    end,
                    format!(
                        "fault {} ends: {name}; {}",
                        fault.name(),
                        Evidence::of(&fault.evidence).head
                    ),
                );
            }
        }
        sort(&mut changes);
        let (logs, servers, working_directory, shapes) = Default::default();
        RunEvents {
            history,
            faults,
            changes,
            logs,
            servers,
            working_directory,
            shapes,
            origin: None,
            store_events: OnceCell::new(),
            traces: TraceCache::default(),
        }
    }

    /// Whether the run has recorded its processes and the times of its logs.
    pub fn has_log_times(&self) -> bool {
        !self.logs.is_empty()
    }

    /// Returns the nodes that were started.
    pub fn nodes(&self) -> Vec<&str> {
        self.logs.iter().map(|it| it.node.as_str()).collect()
    }

    /// Returns the logs whose length differs from the journal's, so that the times of their lines may be wrong.
    pub fn changed_logs(&self) -> Vec<&Path> {
        self.logs.iter().filter(|it| it.has_changed).map(|it| it.path.as_path()).collect()
    }

    fn add(&mut self, run: &RunDirectory, Record { time, kind, node, text, number }: Record) {
        let text = match kind {
            EventKind::Header => return self.working_directory = Some(text.into()),
            EventKind::Origin => return self.origin = Origin::parse(&text, number),
            EventKind::Server if !self.servers.contains(&text) => return self.servers.push(text),
            EventKind::Output => {
                return self.log_of(run, &node).push(Stamp { time, bytes: number.unwrap_or(0) });
            }
            EventKind::Start => {
                self.log_of(run, &node);
                "is started".to_owned()
            }
            EventKind::Exit => text,
            EventKind::Pause => "is paused".to_owned(),
            EventKind::Resume => "is resumed".to_owned(),
            EventKind::Leader => "reports that it is the leader".to_owned(),
            EventKind::Follower => "reports that it is no longer the leader".to_owned(),
            _ => return,
        };
        self.changes.push(Event::new(time, &node, kind, text));
    }

    fn log_of(&mut self, run: &RunDirectory, node: &str) -> &mut NodeLog {
        let index = self.logs.iter().position(|it| it.node == node).unwrap_or_else(|| {
            self.logs.push(NodeLog {
                node: node.to_owned(),
                path: run.log(node),
                stamps: Vec::new(),
                has_changed: false,
            });
            self.logs.len() - 1
        });
        &mut self.logs[index]
    }

    /// Returns the log lines within `window`, node by node. Of a flood, it returns a sample.
    fn sample_logs(&self, window: Window) -> impl Iterator<Item = Event> {
        self.logs
            .iter()
            .filter_map(move |it| it.lines(window, SAMPLE_BYTES / self.logs.len() as u64))
            .flatten()
            .filter(|it| !it.text.trim().is_empty())
            .map(|it| Event { text: shorten(&secrets::mask(&it.text), SAMPLE_LINE_CHARS), ..it })
    }

    /// Whether lines of this shape are rare in the run, and were not written while the cluster started.
    fn is_unusual(&self, shape: &str) -> bool {
        let shapes = self.shapes.get_or_init(|| {
            let mut shapes = BTreeMap::<String, Vec<i64>>::new();
            for line in self.sample_logs(Window::ALL) {
                let (seconds, second) = (
                    shapes.entry(message_shape(&line.text)).or_default(),
                    line.time.div_euclid(SECOND),
                );
                if seconds.len() <= UNUSUAL_LINES_MAX {
                    seconds.push(second);
                }
            }
            shapes
        });
        let is_rare = |seconds: &Vec<i64>| {
            let distinct = (0..seconds.len()).filter(|&it| !seconds[..it].contains(&seconds[it]));
            seconds.len() <= UNUSUAL_LINES_MAX
                && distinct.count() <= UNUSUAL_SECONDS_MAX
                && seconds.iter().all(|it| *it >= 0)
        };
        !shape.is_empty() && shapes.get(shape).is_none_or(is_rare)
    }
}

/// Returns the directory in which the run in `run` was started.
pub fn working_directory(run: &Path) -> Option<PathBuf> {
    let line = LogReader::open(&RunDirectory::open(run).ok()?.events()).ok()??.next()?.ok()?;
    let record: Record = serde_json::from_str(&line.text).ok()?;
    (record.kind == EventKind::Header).then(|| record.text.into())
}

/// A fault that ends a process begins then. The history records it later, once the disk has been changed too.
fn begin_at_exit(faults: &mut [FaultWindow], exit: &Record) {
    let time = u64::try_from(exit.time).ok();
    let is_being_injected = |it: &&mut FaultWindow| {
        it.asked <= time && time < it.begin && it.nodes.contains(&exit.node)
    };
    let fault = faults.iter_mut().filter(is_being_injected).min_by_key(|it| it.begin);
    if let Some(fault) = fault.filter(|it| ["kill", "wipe"].contains(&kind_class(&it.kind))) {
        fault.begin = time;
    }
}

fn sort(events: &mut [Event]) {
    events.sort_by_key(|it| it.time);
}

fn fault_name(fault: &FaultWindow) -> String {
    format!("{} {}", fault.kind, fault.description)
}

/// Formats a time as seconds.
pub(crate) fn seconds(time: i64) -> String {
    format!("{}{}", if time < 0 { "-" } else { "" }, quantity::seconds(time.unsigned_abs()))
}
