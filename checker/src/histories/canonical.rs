//! Renames everything accidental in a history, so that two recordings of one anomaly become equal.
//!
//! Processes are numbered from 0, nodes named `n1`, `n2`, …, values numbered from 1 and versions
//! `v1`, `v2`, …, each by first appearance. Keys keep their keyspace and are numbered likewise.
//! Times are replaced by their rank, in milliseconds. Measurements and descriptions of the nemesis
//! are left out. Order, functions, kinds of events and shapes of values stay, so every verdict
//! stays too: a checker reports for the renamed history what it reports for the original, in
//! canonical names.
//!
//! ```text
//! canonical::rename(&canonical::replay(&anomaly.witness))     a witness as a history of its own
//! ```
//!
//! Renaming is idempotent: a history renamed twice equals the history renamed once.

use std::collections::BTreeMap;

use crate::event::{Event, Function, Kind, Process, Value};
use crate::history::History;
use crate::operation::{Operation, Outcome};

/// Renames processes, nodes, keys, values, versions and times of `history` by first appearance.
pub fn rename(history: &History) -> History {
    let mut names = Names::default();
    let events = history.events().iter().map(|event| names.event(event));
    History::from_events(events).expect("a renamed history stays well-formed")
}

/// Builds a history from `operations` alone, such as those of a witness.
pub fn replay(operations: &[Operation]) -> History {
    let mut events: Vec<(usize, Event)> = Vec::new();
    for operation in operations {
        let invocation = Event {
            time: operation.began,
            process: Process::Client(operation.process),
            kind: Kind::Invoke,
            f: operation.f.clone(),
            key: operation.key.clone(),
            value: operation.argument.clone(),
            node: operation.node.clone(),
            version: None,
            error: None,
            waited: 0,
        };
        if let (Some(line), Some(time)) = (operation.completed, operation.ended) {
            let (kind, value) = match &operation.outcome {
                Outcome::Ok(reply) => (Kind::Ok, reply.clone()),
                Outcome::Fail => (Kind::Fail, operation.argument.clone()),
                Outcome::Info => (Kind::Info, operation.argument.clone()),
            };
            let (version, error) = (operation.version.clone(), operation.error.clone());
            events.push((line, Event { time, kind, value, version, error, ..invocation.clone() }));
        }
        events.push((operation.invoked, invocation));
    }
    events.sort_by_key(|(line, _)| *line);
    let events = events.into_iter().map(|(_, event)| event);
    History::from_events(events).expect("operations of one history are well-formed")
}

/// New names by first appearance.
#[derive(Default)]
struct Names {
    processes: BTreeMap<u32, u32>,
    nodes: BTreeMap<String, String>,
    keys: BTreeMap<String, String>,
    values: BTreeMap<i64, i64>,
    texts: BTreeMap<String, String>,
    versions: BTreeMap<String, String>,
    last: Option<(u64, u64)>,
}

impl Names {
    fn event(&mut self, event: &Event) -> Event {
        Event {
            time: self.rank(event.time),
            process: self.process(event.process),
            kind: event.kind,
            f: event.f.clone(),
            key: event.key.as_deref().map(|key| self.key(key)),
            value: self.value(&event.f, &event.value),
            node: event.node.as_deref().map(|node| numbered(&mut self.nodes, node, "n")),
            version: event.version.as_deref().map(|text| self.version(text)),
            error: event.error.clone(),
            waited: 0,
        }
    }

    fn rank(&mut self, time: u64) -> u64 {
        let rank = match self.last {
            None => 0,
            Some((before, rank)) if before == time => rank,
            Some((_, rank)) => rank + 1_000_000,
        };
        self.last = Some((time, rank));
        rank
    }

    fn process(&mut self, process: Process) -> Process {
        let Process::Client(number) = process else { return process };
        let next = self.processes.len() as u32;
        Process::Client(*self.processes.entry(number).or_insert(next))
    }

    fn key(&mut self, key: &str) -> String {
        let next = self.keys.len() + 1;
        let new = || match key.split_once(':') {
            Some((keyspace, _)) => format!("{keyspace}:{next}"),
            None => next.to_string(),
        };
        self.keys.entry(key.to_owned()).or_insert_with(new).clone()
    }

    /// An empty version (a replica that holds nothing) stays empty.
    fn version(&mut self, text: &str) -> String {
        if text.is_empty() { String::new() } else { numbered(&mut self.versions, text, "v") }
    }

    fn value(&mut self, f: &Function, value: &Value) -> Value {
        match value {
            Value::Nil | Value::Bool(_) => value.clone(),
            Value::Int(number) => Value::Int(self.number(*number)),
            Value::Set(elements) => {
                let mut renamed: Vec<i64> = elements.iter().map(|e| self.number(*e)).collect();
                if *f != Function::Cas {
                    renamed.sort_unstable();
                }
                Value::Set(renamed)
            }
            Value::List(values) => {
                Value::List(values.iter().map(|value| self.value(f, value)).collect())
            }
            Value::Text(text) => Value::Text(numbered(&mut self.texts, text, "t")),
            Value::Literal(text) => {
                Value::Literal(format!(":{}", numbered(&mut self.texts, text, "t")))
            }
            Value::Note(note) => {
                let mut note = note.clone();
                note.retain(|field, _| field != "evidence" && field != "description");
                for node in note
                    .get_mut("nodes")
                    .and_then(|nodes| nodes.as_array_mut())
                    .into_iter()
                    .flatten()
                {
                    if let Some(name) = node.as_str() {
                        *node = numbered(&mut self.nodes, name, "n").into();
                    }
                }
                Value::Note(note)
            }
        }
    }

    fn number(&mut self, number: i64) -> i64 {
        let next = i64::try_from(self.values.len() + 1).expect("fewer than 2^63 values");
        *self.values.entry(number).or_insert(next)
    }
}

fn numbered(names: &mut BTreeMap<String, String>, name: &str, prefix: &str) -> String {
    let next = format!("{prefix}{}", names.len() + 1);
    names.entry(name.to_owned()).or_insert(next).clone()
}
