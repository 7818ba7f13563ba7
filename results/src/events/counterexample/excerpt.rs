//! The events and log lines around a counterexample, as a part of the page.

use askama::Template;
use checker::Anomaly;

use crate::events::{Event, EventKind, RunEvents, seconds};
use crate::text::printable;

/// These keep the counterexamples of a report below 3 MB.
const EVENTS_MAX: usize = 100;
const EVENT_CHARS_MAX: usize = 400;

#[derive(Template)]
#[template(path = "excerpt.html")]
pub(crate) struct LogExcerpt {
    events: Vec<Event>,
    is_complete: bool,
    /// The number of the counterexample in `schism logs`.
    number: usize,
}

impl LogExcerpt {
    /// Returns `None` if the run has no journal, or the anomaly has no time.
    pub(crate) fn of(anomaly: &Anomaly, number: usize, run: &RunEvents<'_>) -> Option<LogExcerpt> {
        let window = run.window_of(anomaly).filter(|_| run.has_log_times())?;
        let excerpt = run.excerpt(anomaly, window, EVENTS_MAX);
        Some(LogExcerpt { events: excerpt.events, is_complete: excerpt.is_complete, number })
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
