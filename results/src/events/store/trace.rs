//! Finds the replicas that served an operation.
//!
//! Requests carry no ID. But a node traces every successful request before it replies, on the clock of the history.
//! So an operation's trace is among those of its node, key and kind between its invocation and its completion. If
//! they differ, none is returned.

use std::cell::RefCell;
use std::collections::BTreeMap;

use checker::{Function, Operation};
use itertools::Itertools as _;

use super::{STORE_TRACES_FILE, number, read_lines};
use crate::events::{RunEvents, Window};

/// The nodes that had responded when the client got its reply, in the order of their names.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RequestTrace {
    /// The client's node, or the replica to which that node forwarded the write.
    pub(crate) coordinator: String,
    pub(crate) placement: KeyPlacement,
    /// Empty for a write.
    pub(crate) answered: Vec<Responder>,
    /// For a read, the nodes that acknowledged its write-back.
    pub(crate) acknowledged: Vec<Responder>,
}

/// The place of a key on the ring, and its preference list.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct KeyPlacement {
    /// From 0 to 1.
    pub(crate) position: f64,
    pub(crate) replicas: Vec<String>,
    pub(crate) fallbacks: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Responder {
    pub(crate) node: String,
    /// The replica in whose place it responded.
    pub(crate) fallback_for: Option<String>,
}

/// The files that were read so far, by node.
#[derive(Default)]
pub(crate) struct TraceCache(RefCell<BTreeMap<String, NodeTraces>>);

struct NodeTraces {
    /// By time.
    lines: Vec<TraceLine>,
    /// Traces are missing from this time on.
    until: i64,
}

struct TraceLine {
    time: i64,
    is_read: bool,
    fields: Box<str>,
}

#[derive(PartialEq)]
enum Traced {
    Coordinated(RequestTrace),
    ForwardedTo(String),
}

impl RunEvents<'_> {
    /// Returns the trace of a successful operation, unless it is missing or ambiguous.
    pub(crate) fn request_trace(&self, operation: &Operation) -> Option<RequestTrace> {
        let is_traced = match operation.f {
            Function::Read | Function::Write | Function::Add | Function::Cas => true,
            // A delete that finds nothing may write nothing, and must not get the trace of another update.
            Function::Delete => !self.overlaps_update(operation),
            _ => false,
        };
        if !is_traced || !operation.is_ok() || operation.untimed {
            return None;
        }
        let mut traced = self.traced_at(operation.node.as_deref()?, operation)?;
        if let Traced::ForwardedTo(replica) = &traced {
            traced = self.traced_at(replica, operation)?;
        }
        let Traced::Coordinated(trace) = traced else { return None };
        Some(trace)
    }

    fn overlaps_update(&self, operation: &Operation) -> bool {
        let updates = self.history.operation_refs().filter(|it| it.is_update());
        let updates = updates.filter(|it| it.key() == operation.key.as_deref());
        let mut others = updates.filter(|it| it.invoked() != operation.invoked);
        others.any(|other| {
            other.entry().returned().is_none_or(|line| line as usize >= operation.invoked)
                && operation.acknowledged().is_none_or(|line| line >= other.invoked())
        })
    }

    fn traced_at(&self, node: &str, operation: &Operation) -> Option<Traced> {
        let window =
            Window { from: operation.began.cast_signed(), to: operation.ended?.cast_signed() };
        let key = operation.key.as_deref()?;
        let mut cache = self.traces.0.borrow_mut();
        if !cache.contains_key(node) {
            cache.insert(node.to_owned(), self.read_traces(node)?);
        }
        let NodeTraces { lines, .. } = cache.get(node).filter(|it| window.to < it.until)?;
        lines[lines.partition_point(|it| it.time < window.from)..]
            .iter()
            .take_while(|it| it.time <= window.to)
            .filter(|it| it.is_read == (operation.f == Function::Read))
            .filter_map(|it| Traced::parse(node, key, &it.fields))
            .all_equal_value()
            .ok()
    }

    fn read_traces(&self, node: &str) -> Option<NodeTraces> {
        let zero = self.origin?.monotonic;
        let log = self.logs.iter().find(|it| it.node == node)?;
        let mut traces = NodeTraces { lines: Vec::new(), until: i64::MAX };
        read_lines(
            &log.path.with_file_name(STORE_TRACES_FILE),
            &mut |time, kind, rest| match kind {
                "until" => traces.until = traces.until.min(number(rest).unwrap_or(time) - zero),
                "read" | "write" => {
                    let is_read = kind == "read";
                    traces.lines.push(TraceLine {
                        time: time - zero,
                        is_read,
                        fields: rest.into(),
                    });
                }
                _ => {}
            },
        );
        Some(traces)
    }
}

impl Traced {
    /// Returns `None` for a trace of another key.
    fn parse(node: &str, key: &str, fields: &str) -> Option<Traced> {
        let [token, replicas, fallbacks, responses, traced_key] =
            fields.splitn(5, ' ').collect_array()?;
        if traced_key != key {
            return None;
        }
        let responders = |prefix: &str| -> Vec<Responder> {
            let all = responses.split(',').filter_map(|it| it.strip_prefix(prefix));
            all.sorted_unstable().map(Responder::parse).collect()
        };
        if let Some(replica) = responders("f:").pop() {
            return Some(Traced::ForwardedTo(replica.node));
        }
        let names = |list: &str| list.split_terminator(',').map(str::to_owned).collect();
        Some(Traced::Coordinated(RequestTrace {
            coordinator: node.to_owned(),
            placement: KeyPlacement {
                position: number(token)? as f64 / 65_536.0,
                replicas: names(replicas),
                fallbacks: names(fallbacks),
            },
            answered: responders("r:"),
            acknowledged: responders("w:"),
        }))
    }
}

impl RequestTrace {
    /// Returns words such as `acknowledged by n1, n4 for n3`.
    pub(crate) fn describe_responses(&self) -> String {
        let name = |it: &Responder| match &it.fallback_for {
            Some(owner) => format!("{} for {owner}", it.node),
            None => it.node.clone(),
        };
        let stored = if self.answered.is_empty() { "acknowledged by" } else { "written back to" };
        [("answered by", &self.answered), (stored, &self.acknowledged)]
            .iter()
            .filter(|(_, nodes)| !nodes.is_empty())
            .map(|(verb, nodes)| format!("{verb} {}", nodes.iter().map(name).join(", ")))
            .join("; ")
    }
}

impl Responder {
    fn parse(text: &str) -> Responder {
        let mut names = text.split('>').map(str::to_owned);
        Responder { node: names.next().unwrap_or_default(), fallback_for: names.next() }
    }
}
