//! Writes events as text, as JSON lines, or in the Trace Event Format that Perfetto opens.

use std::fmt;
use std::io::{self, Write};

use serde_json::{Value, json};

use super::{Event, EventKind, Filter, RunEvents, Span, Track, Window, seconds};
use crate::text::{printable, wording};

/// How events are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OutputFormat {
    /// A line for each event.
    Text,
    /// A JSON object on each line.
    Json,
    /// One JSON document, with a process for each node.
    Trace,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = match self.kind {
            EventKind::Log if self.is_unusual => '!',
            EventKind::Log => '|',
            EventKind::Operation => '>',
            EventKind::Store => '~',
            _ => '*',
        };
        write!(
            f,
            "{:>8} {:<3} {mark} {}",
            seconds(self.time),
            self.single_node(),
            self.text.replace('\n', "\\n")
        )
    }
}

impl Event {
    /// Returns no node for a fault of several, because its text names them.
    pub(crate) fn single_node(&self) -> &str {
        if self.node.contains(',') { "" } else { &self.node }
    }
}

impl RunEvents<'_> {
    /// Writes the events that `filter` selects. What a terminal or a CI runner would execute is escaped.
    pub fn write(
        &self,
        filter: &Filter,
        format: OutputFormat,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        if format == OutputFormat::Trace {
            return self.write_trace(filter, out);
        }
        let (window, operations) = self.select(filter);
        for event in self.merged(filter, window, &operations) {
            let line = if format == OutputFormat::Json {
                serde_json::to_string(&event)?
            } else {
                event.to_string()
            };
            writeln!(out, "{}", printable::for_log(&line, false))?;
        }
        Ok(())
    }

    fn write_trace(&self, filter: &Filter, out: &mut dyn Write) -> io::Result<()> {
        let (window, operations) = self.select(filter);
        let last =
            self.changes.last().map_or(0, |it| it.time).max(self.history.ended_at().cast_signed());
        // Perfetto discards events with negative times.
        let window = Window { from: window.from.max(0), to: window.to.min(last) };
        let mut spans = self.spans(window);
        for (name, operation) in operations {
            let key = operation.key.as_deref().unwrap_or_default();
            spans.push(Span {
                node: operation.node.clone().unwrap_or_default(),
                track: Track::Operation,
                class: "",
                label: format!("{name} {key} {}", wording::operation(&operation)).trim().to_owned(),
                window: Window {
                    from: operation.began.cast_signed(),
                    to: operation.ended.map_or(last, u64::cast_signed),
                },
            });
        }
        write!(out, r#"{{"traceEvents":["#)?;
        let mut trace = Trace { out, nodes: Vec::new(), threads: Vec::new(), separator: "" };
        for span in spans.iter().filter(|it| filter.has_node(&it.node)) {
            let Window { from, to } = Window {
                from: span.window.from.max(window.from),
                to: span.window.to.min(window.to),
            };
            if from <= to {
                let slice =
                    json!({ "ph": "X", "name": span.label, "dur": (to - from) as f64 / 1e3 });
                trace.add(&span.node, &format!("{:?}", span.track), Window { from, to }, slice)?;
            }
        }
        for event in self.merged(filter, window, &[]) {
            let instant = json!({ "ph": "i", "s": "t", "name": event.text, "args": { "unusual": event.is_unusual } });
            let row = match event.kind {
                EventKind::Log => "Log",
                EventKind::Store => "Store",
                _ => "Event",
            };
            trace.add(
                event.single_node(),
                row,
                Window { from: event.time, to: event.time },
                instant,
            )?;
        }
        writeln!(out, "\n]}}")
    }
}

struct Trace<'a> {
    out: &'a mut dyn Write,
    nodes: Vec<String>,
    threads: Vec<Thread>,
    separator: &'static str,
}

/// A row of the viewer. The format forbids slices that overlap on one thread.
struct Thread {
    pid: usize,
    track: String,
    busy_until: i64,
}

impl Trace<'_> {
    /// Above all process ids, because a thread with such an id is a main thread.
    const FIRST_TID: usize = 1000;

    fn add(&mut self, node: &str, track: &str, window: Window, mut event: Value) -> io::Result<()> {
        let pid = 1 + self.nodes.iter().position(|it| it == node).unwrap_or(self.nodes.len());
        if pid > self.nodes.len() {
            self.nodes.push(node.to_owned());
            let name = if node.is_empty() { "cluster" } else { node };
            self.emit(
                &json!({ "ph": "M", "name": "process_name", "pid": pid, "args": { "name": name } }),
            )?;
        }
        let is_free =
            |it: &Thread| it.pid == pid && it.track == track && it.busy_until <= window.from;
        let index = self.threads.iter().position(is_free).unwrap_or(self.threads.len());
        let tid = Self::FIRST_TID + index;
        if index == self.threads.len() {
            self.threads.push(Thread { pid, track: track.to_owned(), busy_until: 0 });
            self.emit(&json!({ "ph": "M", "name": "thread_name", "pid": pid, "tid": tid, "args": { "name": track } }))?;
        }
        self.threads[index].busy_until = window.to;
        (event["pid"], event["tid"], event["ts"]) =
            (pid.into(), tid.into(), (window.from as f64 / 1e3).into());
        self.emit(&event)
    }

    fn emit(&mut self, event: &Value) -> io::Result<()> {
        let separator = std::mem::replace(&mut self.separator, ",");
        write!(self.out, "{separator}\n{}", printable::for_log(&event.to_string(), false))
    }
}
