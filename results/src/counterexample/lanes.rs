//! The picture of a counterexample with a lane for each node, and the events of that time.
//!
//! Bars are HTML elements with relative positions, so that their labels stay legible on a phone.

use askama::Template;
use checker::{Anomaly, Function, Outcome};

use super::transaction;
use super::witness::Layout;
use crate::events::{Event, EventKind, RunEvents, Span, Track, Window, moments, seconds};
use crate::text::{printable, wording};

/// These keep the counterexamples of a report below 3 MB.
const BARS_MAX: usize = 200;
const EVENTS_MAX: usize = 100;
const EVENT_CHARS_MAX: usize = 400;
/// The space that a tick's label needs on a phone, in percent.
const TICK_WIDTH: f64 = 17.0;

#[derive(Template)]
#[template(path = "lanes.html")]
pub(crate) struct Lanes {
    nodes: Vec<Lane>,
    ticks: Vec<(f64, String)>,
    events: Vec<Event>,
    is_complete: bool,
    has_leader: bool,
    /// The number of the counterexample in `schism logs`.
    number: usize,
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
    pub(crate) fn of(anomaly: &Anomaly, number: usize, run: &RunEvents<'_>) -> Option<Lanes> {
        let window = run.window_of(anomaly).filter(|_| run.has_journal())?;
        let (mut spans, anchors) = (run.spans(window), moments(anomaly));
        let has_all_bars = spans.len() <= BARS_MAX;
        if !has_all_bars {
            let distance = |span: &Span| {
                let distances = anchors
                    .iter()
                    .map(|at| (span.window.from - at).max(at - span.window.to).max(0));
                distances.min().unwrap_or(0)
            };
            let mut distances: Vec<i64> = spans.iter().map(distance).collect();
            distances.sort_unstable();
            spans.retain(|it| distance(it) <= distances[BARS_MAX - 1]);
            spans.truncate(BARS_MAX);
        }
        spans.extend(operation_spans(anomaly));
        let (scale, excerpt) =
            (Scale::of(&spans, window), run.excerpt(anomaly, window, EVENTS_MAX));
        Some(Lanes {
            nodes: run.nodes().into_iter().map(|node| Lane::of(node, &spans, &scale)).collect(),
            ticks: scale.ticks(),
            events: excerpt.events,
            is_complete: excerpt.is_complete && has_all_bars,
            has_leader: spans.iter().any(|it| it.track == Track::Leader),
            number,
        })
    }

    fn class_of(event: &Event) -> &'static str {
        match event.kind {
            EventKind::Log if event.is_unusual => "log unusual",
            EventKind::Log => "log",
            EventKind::Operation => "operation",
            _ => "change",
        }
    }

    fn text_of(event: &Event) -> String {
        printable::one_line(&event.text.replace('\t', "  "), EVENT_CHARS_MAX)
    }
}

fn operation_spans(anomaly: &Anomaly) -> Vec<Span> {
    let span = |row: &super::witness::Row<'_>| {
        let operation = row.operation;
        let is_read = operation.f == Function::ReadReplica || transaction::is_read_only(operation);
        let end = row.to.and(operation.ended).map_or(i64::MAX, u64::cast_signed);
        Span {
            node: operation.node.clone().unwrap_or_default(),
            track: Track::Operation,
            class: match operation.outcome {
                Outcome::Ok(_) if is_read => "read",
                Outcome::Ok(_) => "write",
                Outcome::Info | Outcome::Fail => "unconfirmed",
            },
            label: printable::one_line(
                format!("{} {}", row.name, wording::operation(operation)).trim(),
                40,
            ),
            window: Window { from: operation.began.cast_signed(), to: end },
        }
    };
    Layout::of(anomaly).rows.iter().map(span).collect()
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
        let end = if to == i64::MAX { String::new() } else { format!(" to {} s", seconds(to)) };
        let (label, times) =
            (printable::name(&span.label), format!("from {} s{end}", seconds(from)));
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
