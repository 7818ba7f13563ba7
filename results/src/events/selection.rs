//! Selects the events that a user asks for, and those that explain a counterexample.

use std::collections::BTreeMap;

use checker::{Anomaly, Crashes, Finding, Operation};
use itertools::Itertools as _;

use super::{
    Event, EventKind, RequestTrace, RunEvents, SECOND, StoreEvent, Window, message_shape, sort,
};
use crate::counterexample::anomalies::Selection;
use crate::counterexample::context::KeyContext;
use crate::counterexample::witness::{SHOWN, named};
use crate::text::wording;

/// An excerpt prefers the first few lines of each shape and node.
const REPEATS_MAX: usize = 3;

/// Which events to show. The default is all but the operations of clients.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Filter {
    /// The earliest time, in nanoseconds since the history began.
    pub from: Option<i64>,
    /// The latest time.
    pub to: Option<i64>,
    /// Empty: all nodes.
    pub nodes: Vec<String>,
    /// Adds the operations on this key, and selects their time.
    pub key: Option<String>,
    /// Adds the operations of this counterexample, and selects their time.
    pub counterexample: Option<Anomaly>,
    /// Adds all operations.
    pub all_operations: bool,
}

/// The most relevant events around a counterexample.
pub(crate) struct Excerpt {
    pub(crate) events: Vec<Event>,
    pub(crate) is_complete: bool,
}

impl RunEvents<'_> {
    /// Returns the counterexamples in the order of the report.
    pub fn counterexamples<'f>(&self, findings: &'f [Finding]) -> Vec<&'f Anomaly> {
        Selection::of(findings, &self.faults, usize::MAX)
            .shown
            .iter()
            .map(|it| it.anomaly)
            .collect()
    }

    /// Returns the time around a counterexample or crash, or `None` if the anomaly has no time.
    pub(crate) fn window_of(&self, anomaly: &Anomaly) -> Option<Window> {
        let mut times = moments(anomaly);
        if let Some(context) = self.context_of(anomaly) {
            times.extend(context.additions().iter().map(|(_, it)| it.began.cast_signed()));
            times.sort_unstable();
        }
        let (first, last) = match times[..] {
            [] => self.crash_time(anomaly).map(|time| (time - SECOND, time))?,
            _ => (times[0], times[times.len() - 1]),
        };
        Some(Window { from: first - SECOND / 2, to: last + SECOND / 4 })
    }

    pub(crate) fn context_of(&self, anomaly: &Anomaly) -> Option<KeyContext> {
        KeyContext::of(anomaly, self.history)
    }

    fn crash_time(&self, anomaly: &Anomaly) -> Option<i64> {
        Crashes::time_of(self.history, anomaly).map(u64::cast_signed)
    }

    /// Returns the operations of `anomaly` with at most `count` other events of its `window`.
    pub(crate) fn excerpt(&self, anomaly: &Anomaly, window: Window, count: usize) -> Excerpt {
        let mut anchors = moments(anomaly);
        anchors.extend(self.crash_time(anomaly));
        let context = self.context_of(anomaly);
        let additions = context.as_ref().map_or_default(KeyContext::additions);
        anchors.extend(additions.iter().filter_map(|(_, it)| it.ended).map(u64::cast_signed));
        // The lines of one burst have the same distance, so a stack trace keeps its first lines.
        let distance =
            |it: &Event| anchors.iter().map(|at| at.abs_diff(it.time) / 250_000_000).min();
        let mut ranked = BTreeMap::new();
        for change in self.changes.iter().filter(|it| window.contains(it.time)) {
            ranked.insert((0, distance(change), ranked.len()), change.clone());
        }
        let of_store = self.store_events().iter().filter(|it| window.contains(it.time));
        let of_store =
            of_store.filter(|it| it.key.is_some() && explains(it, anomaly)).map(Event::from);
        for event in of_store.sorted_by_key(distance).take(count / 4) {
            ranked.insert((1, distance(&event), ranked.len()), event);
        }
        let mut repeats = BTreeMap::<String, usize>::new();
        for (index, mut line) in (ranked.len()..).zip(self.sample_logs(window)) {
            let shape = message_shape(&line.text);
            line.is_unusual = self.is_unusual(&shape);
            let seen = repeats.entry(shape + &line.node).or_default();
            *seen += 1;
            let rank = if *seen > REPEATS_MAX { 2 } else { u8::from(!line.is_unusual) };
            ranked.insert((rank, distance(&line), index), line);
            // One more than is shown tells that the excerpt is incomplete.
            if ranked.len() > count + 1 {
                ranked.pop_last();
            }
        }
        // Repetitions take at most a fifth of the room.
        let count = count.min(ranked.keys().filter(|(rank, ..)| *rank < 2).count() + count / 5);
        let is_complete = ranked.len() <= count;
        let in_file_order = ranked.into_iter().take(count).sorted_by_key(|((.., index), _)| *index);
        let mut events: Vec<Event> = in_file_order.map(|(_, event)| event).collect();
        for (name, operation) in named(anomaly).into_iter().take(SHOWN).chain(additions) {
            add_operation(&mut events, name, operation, self.request_trace(operation));
        }
        sort(&mut events);
        Excerpt { events, is_complete }
    }

    /// Returns the time and the operations that `filter` selects, each with its name in the counterexample.
    pub(super) fn select<'a>(&'a self, filter: &'a Filter) -> (Window, Vec<(&'a str, Operation)>) {
        let mut window = filter.counterexample.as_ref().and_then(|it| self.window_of(it));
        let context = filter.counterexample.as_ref().and_then(|it| self.context_of(it));
        let mut witness = filter.counterexample.as_ref().map_or_default(named);
        for addition in context.iter().flat_map(KeyContext::additions) {
            witness.push(addition);
        }
        let mut operations = Vec::new();
        for operation in self.history.operation_refs() {
            let name = witness
                .iter()
                .find(|(_, it)| it.invoked == operation.invoked())
                .map(|(name, _)| *name);
            let is_selected = if filter.key.is_some() {
                operation.key() == filter.key.as_deref()
            } else {
                filter.all_operations
            };
            operations.extend(
                name.or(is_selected.then_some("")).map(|name| (name, operation.to_operation())),
            );
        }
        if let (None, Some(_), Some((_, first))) = (window, &filter.key, operations.first()) {
            let last =
                operations.iter().map(|(_, it)| it.ended.unwrap_or(it.began)).max().unwrap_or(0);
            window = Some(Window { from: first.began.cast_signed(), to: last.cast_signed() });
        }
        (filter.limit(window.unwrap_or(Window::ALL)), operations)
    }

    /// Returns all events of `window` by time. Logs are read as the result is consumed.
    pub(super) fn merged(
        &self,
        filter: &Filter,
        window: Window,
        operations: &[(&str, Operation)],
    ) -> impl Iterator<Item = Event> {
        let (mut events, mut explaining) = (self.changes.clone(), Vec::new());
        for (name, operation) in operations {
            let events = if name.is_empty() { &mut events } else { &mut explaining };
            add_operation(events, name, operation, self.request_trace(operation));
        }
        events.retain(|it| window.contains(it.time));
        // An indeterminate update may end long after the counterexample, and only its end tells why.
        let asked = filter.limit(Window::ALL);
        events.extend(explaining.into_iter().filter(|it| asked.contains(it.time)));
        events.retain(|it| filter.has_node(&it.node));
        let of_store = self.store_events().iter().filter(|it| filter.selects(it, window));
        events.extend(of_store.map(Event::from));
        sort(&mut events);
        let logs = self.logs.iter().filter(|it| filter.has_node(&it.node));
        let lines =
            logs.filter_map(move |it| it.lines(window, u64::MAX)).kmerge_by(|a, b| a.time < b.time);
        let lines =
            lines.map(|it| Event { is_unusual: self.is_unusual(&message_shape(&it.text)), ..it });
        lines.merge_by(events, |a, b| a.time <= b.time)
    }
}

impl Filter {
    /// Returns `window` with the ends that the user has given.
    fn limit(&self, window: Window) -> Window {
        Window { from: self.from.unwrap_or(window.from), to: self.to.unwrap_or(window.to) }
    }

    /// Whether to show an event of the store. Counts of omitted events may concern any key.
    fn selects(&self, event: &StoreEvent, mut window: Window) -> bool {
        // A key may be repaired long after its last operation.
        if self.key.is_some() && self.key == event.key && self.counterexample.is_none() {
            window.to = self.to.unwrap_or(i64::MAX);
        }
        let is_relevant = match (&self.key, &self.counterexample) {
            (Some(key), _) => event.concerns(Some(key)),
            (None, Some(anomaly)) => explains(event, anomaly),
            (None, None) => true,
        };
        (is_relevant || event.omitted > 0)
            && window.contains(event.time)
            && event
                .peer
                .iter()
                .filter(|_| event.key.is_some())
                .chain([&event.node])
                .any(|it| self.has_node(it))
    }

    pub(super) fn has_node(&self, nodes: &str) -> bool {
        self.nodes.is_empty()
            || nodes.is_empty()
            || nodes.split(',').any(|node| self.nodes.iter().any(|it| it == node))
    }
}

fn explains(event: &StoreEvent, anomaly: &Anomaly) -> bool {
    anomaly.witness.iter().any(|it| event.concerns(it.key.as_deref()))
}

/// Returns when the operations of a counterexample began and ended, in order.
pub(crate) fn moments(anomaly: &Anomaly) -> Vec<i64> {
    let mut times = Vec::new();
    for operation in anomaly.witness.iter().filter(|it| !it.untimed) {
        times.extend(
            [operation.began, operation.ended.unwrap_or(operation.began)].map(u64::cast_signed),
        );
    }
    times.sort_unstable();
    times
}

fn add_operation(
    events: &mut Vec<Event>,
    name: &str,
    operation: &Operation,
    trace: Option<RequestTrace>,
) {
    let name =
        if name.is_empty() { format!("process {}", operation.process) } else { name.to_owned() };
    let [node, key] = [&operation.node, &operation.key].map(|it| it.as_deref().unwrap_or_default());
    let mut add = |time: u64, text| {
        events.push(Event::new(time.cast_signed(), node, EventKind::Operation, text));
    };
    add(operation.began, format!("{name} begins: {key} {}", wording::request(operation)));
    if let Some(ended) = operation.ended {
        let error = operation.error.as_ref().map_or_default(|it| format!(" ({it})"));
        let replicas = trace.map_or_default(|it| format!(" [{}]", it.describe_responses()));
        add(
            ended,
            format!("{name} ends: {key} {}{error}{replicas}", wording::operation(operation)),
        );
    }
}
