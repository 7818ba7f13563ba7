//! The picture of a counterexample or of a key's story, with a lane for each node.
//!
//! Bars are HTML elements with relative positions, so that their labels stay legible on a phone.

use askama::Template;
use checker::{Anomaly, Function, Operation, Outcome};

use crate::counterexample::context::KeyContext;
use crate::counterexample::witness::Layout;
use crate::events::{RunEvents, Span, StoreEvent, Track, Window, moments, seconds};
use crate::text::transaction;
use crate::text::{printable, quantity, wording};

/// Keeps the counterexamples of a report below 3 MB.
const BARS_MAX: usize = 200;
/// Each of the store's events takes a row.
const STORE_EVENTS_MAX: usize = 6;
const LABEL_CHARS_MAX: usize = 60;
/// The space that a tick's label needs on a phone, in percent.
const TICK_WIDTH: f64 = 17.0;

#[derive(Template)]
#[template(path = "lanes.html")]
pub(crate) struct Lanes {
    nodes: Vec<Lane>,
    ticks: Vec<(f64, String)>,
    has_leader: bool,
    /// A sentence for each kind of thing that is left out.
    omissions: Vec<String>,
}

struct Lane {
    node: String,
    rows: Vec<Row>,
}

struct Row {
    track: Track,
    bars: Vec<Bar>,
    taken_until: f64,
}

/// Positions are in percent of the width.
struct Bar {
    left: f64,
    width: f64,
    class: &'static str,
    label: String,
    times: String,
}

/// Maps times to positions. The distance between two neighbouring times is logarithmic.
struct Scale {
    times: Vec<i64>,
    positions: Vec<f64>,
}

impl Lanes {
    /// Returns `None` if the run has no journal, or the anomaly has no time.
    pub(crate) fn of(anomaly: &Anomaly, run: &RunEvents<'_>) -> Option<Lanes> {
        let window = run.window_of(anomaly).filter(|_| run.has_log_times())?;
        let anchors = moments(anomaly);
        let events = || run.store_events().iter().filter(|it| window.contains(it.time));
        let is_relevant = |it: &&StoreEvent| it.omitted == 0 && it.concerns(anomaly.key.as_deref());
        // The key's own events come first, and gossip gets the remaining room.
        let mut actions = Vec::new();
        let mut hidden = 0;
        for has_key in [true, false] {
            let group = events().filter(is_relevant).filter(|it| it.key.is_some() == has_key);
            let mut spans = group.map(event_span).collect();
            hidden += keep_nearest(&mut spans, &anchors, STORE_EVENTS_MAX - actions.len());
            actions.append(&mut spans);
        }
        actions.extend(
            Layout::of(anomaly).rows.iter().map(|it| operation_span(it.name, it.operation)),
        );
        for (role, operation) in run.context_of(anomaly).iter().flat_map(KeyContext::additions) {
            actions.push(operation_span(&format!("{role}:"), operation));
        }
        actions.sort_by_key(|it| it.window.from);
        let mut lanes = Lanes::new(&run.nodes(), actions, &anchors, window, run);
        lanes.note_omission("Events of this key and of gossip that are not drawn", hidden);
        let unlisted = events().map(|it| it.omitted).sum();
        lanes.note_omission("Events of any key that the store only counted", unlisted);
        Some(lanes)
    }

    /// Draws `events`, with lanes only for the nodes that they name.
    pub(crate) fn of_events(events: &[&StoreEvent], window: Window, run: &RunEvents<'_>) -> Lanes {
        let mut nodes = run.nodes();
        nodes.retain(|node| {
            events.iter().any(|it| it.node == *node || it.peer.as_deref() == Some(*node))
        });
        let anchors: Vec<i64> = events.iter().map(|it| it.time).collect();
        Lanes::new(&nodes, events.iter().copied().map(event_span).collect(), &anchors, window, run)
    }

    /// Draws `actions` below the states and faults of their nodes.
    fn new(
        nodes: &[&str],
        actions: Vec<Span>,
        anchors: &[i64],
        window: Window,
        run: &RunEvents<'_>,
    ) -> Lanes {
        let mut spans = run.spans(window);
        spans.retain(|it| nodes.contains(&it.node.as_str()));
        let hidden = keep_nearest(&mut spans, anchors, BARS_MAX);
        spans.extend(actions);
        let scale = Scale::of(&spans, window);
        let mut lanes = Lanes {
            nodes: nodes.iter().map(|node| Lane::of(node, &spans, &scale)).collect(),
            ticks: scale.ticks(),
            has_leader: spans.iter().any(|it| it.track == Track::Leader),
            omissions: Vec::new(),
        };
        lanes.nodes.retain(|it| !it.rows.is_empty() || !run.has_completed(&it.node));
        lanes.note_omission("States and faults that are not drawn", hidden);
        lanes
    }

    fn note_omission(&mut self, what: &str, count: u64) {
        if count > 0 {
            self.omissions.push(format!("{what}: {}.", quantity::count(count)));
        }
    }
}

/// Keeps the `count` spans that are nearest to an anchor, in their order. Returns how many it removed.
fn keep_nearest(spans: &mut Vec<Span>, anchors: &[i64], count: usize) -> u64 {
    let distance = |span: &Span| {
        let Window { from, to } = span.window;
        anchors.iter().map(|at| (from - at).max(at - to).max(0)).min().unwrap_or(0)
    };
    let mut distances: Vec<i64> = spans.iter().map(distance).collect();
    distances.sort_unstable();
    if let Some(farthest) = distances.iter().take(count).next_back() {
        spans.retain(|it| distance(it) <= *farthest);
    }
    spans.truncate(count);
    (distances.len() - spans.len()) as u64
}

fn event_span(event: &StoreEvent) -> Span {
    Span {
        node: event.node.clone(),
        track: Track::Operation,
        class: "event",
        label: printable::one_line(&event.to_string(), LABEL_CHARS_MAX),
        window: Window { from: event.time, to: event.time },
    }
}

fn operation_span(name: &str, operation: &Operation) -> Span {
    let is_read = operation.f == Function::ReadReplica || transaction::is_read_only(operation);
    let end = operation
        .ended
        .filter(|_| operation.outcome != Outcome::Info)
        .map_or(i64::MAX, u64::cast_signed);
    Span {
        node: operation.node.clone().unwrap_or_default(),
        track: Track::Operation,
        class: match operation.outcome {
            Outcome::Ok(_) if is_read => "read",
            Outcome::Ok(_) => "write",
            Outcome::Info | Outcome::Fail => "unconfirmed",
        },
        label: printable::one_line(format!("{name} {}", wording::operation(operation)).trim(), 48),
        window: Window { from: operation.began.cast_signed(), to: end },
    }
}

impl Lane {
    fn of(node: &str, spans: &[Span], scale: &Scale) -> Lane {
        let mut lane = Lane { node: node.to_owned(), rows: Vec::new() };
        for track in [Track::Process, Track::Leader, Track::Fault, Track::Operation] {
            for span in spans.iter().filter(|it| it.track == track && it.node == node) {
                lane.place(span, scale);
            }
        }
        lane
    }

    /// Puts `span` into the first row of its track that has room. An operation gets its own row, for its label.
    fn place(&mut self, span: &Span, scale: &Scale) {
        let Span { track, class, window: Window { from, to }, .. } = *span;
        let (left, right) = (scale.position(from), scale.position(to));
        let has_room =
            |row: &Row| row.track == track && track != Track::Operation && row.taken_until <= left;
        let index = self.rows.iter().position(has_room).unwrap_or_else(|| {
            self.rows.push(Row { track, bars: Vec::new(), taken_until: 0.0 });
            self.rows.len() - 1
        });
        let times = match to {
            i64::MAX => format!("from {} s", seconds(from)),
            _ if to == from => format!("at {} s", seconds(from)),
            _ => format!("from {} s to {} s", seconds(from), seconds(to)),
        };
        let label = printable::name(&span.label);
        self.rows[index].bars.push(Bar { left, width: right - left, class, label, times });
        self.rows[index].taken_until = right;
    }
}

impl Scale {
    fn of(spans: &[Span], window: Window) -> Scale {
        let mut times = vec![window.from, window.to];
        for span in spans {
            times.extend(
                [span.window.from, span.window.to].map(|it| it.clamp(window.from, window.to)),
            );
        }
        times.sort_unstable();
        times.dedup();
        let (mut positions, mut total) = (vec![0.0], 0.0);
        for pair in times.windows(2) {
            total += ((pair[1] - pair[0]) as f64 / 1e6).ln_1p() + 0.5;
            positions.push(total);
        }
        Scale { times, positions: positions.iter().map(|it| it / total * 100.0).collect() }
    }

    fn position(&self, time: i64) -> f64 {
        self.positions.get(self.times.partition_point(|it| *it < time)).copied().unwrap_or(100.0)
    }

    fn ticks(&self) -> Vec<(f64, String)> {
        let (mut ticks, mut taken_until) = (Vec::new(), 0.0);
        for (time, &position) in self.times.iter().zip(&self.positions) {
            if (taken_until..100.0 - TICK_WIDTH * 0.8).contains(&position) {
                ticks.push((position, seconds(*time)));
                taken_until = position + TICK_WIDTH;
            }
        }
        ticks
    }
}
