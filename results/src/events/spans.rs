//! The periods in which a node was up, paused or down, claimed to lead, or had a fault.

use super::{Event, EventKind, Journal, RunEvents, Window, fault_name};
use crate::faults::kind_class;
use crate::faults::windows::true_end;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Track {
    Process,
    Leader,
    Fault,
    Operation,
}

#[derive(Clone, Debug)]
pub(crate) struct Span {
    pub(crate) node: String,
    pub(crate) track: Track,
    /// The CSS class for its colour.
    pub(crate) class: &'static str,
    pub(crate) label: String,
    /// It ends at `i64::MAX` if no end was recorded.
    pub(crate) window: Window,
}

fn is_completion(event: &Event) -> bool {
    event.kind == EventKind::Exit && event.text.ends_with(Journal::COMPLETED)
}

impl RunEvents<'_> {
    /// Whether `node` has done its work and exited, as a job does.
    pub(crate) fn has_completed(&self, node: &str) -> bool {
        self.changes.iter().any(|it| it.node == node && is_completion(it))
    }

    /// Returns the spans of processes, leaders and faults that overlap `window`.
    pub(crate) fn spans(&self, window: Window) -> Vec<Span> {
        let mut spans: Vec<Span> = Vec::new();
        for event in &self.changes {
            let mut switch = |track, state: Option<&'static str>| {
                if let Some(last) =
                    spans.iter_mut().rfind(|it| it.track == track && it.node == event.node)
                {
                    last.window.to = last.window.to.min(event.time);
                }
                let (node, window) =
                    (event.node.clone(), Window { from: event.time, to: i64::MAX });
                spans.extend(state.map(|class| Span {
                    node,
                    track,
                    class,
                    label: class.to_owned(),
                    window,
                }));
            };
            match event.kind {
                EventKind::Start | EventKind::Resume => switch(Track::Process, Some("up")),
                EventKind::Pause => switch(Track::Process, Some("paused")),
                EventKind::Exit => {
                    switch(Track::Process, (!is_completion(event)).then_some("down"));
                    switch(Track::Leader, None);
                }
                EventKind::Leader => switch(Track::Leader, Some("leader")),
                EventKind::Follower => switch(Track::Leader, None),
                _ => {}
            }
        }
        // The state of the process shows a pause or a kill, and the faults of its steps show a scenario.
        let is_redundant =
            |kind| self.has_log_times() && ["pause", "kill", "scenario"].contains(&kind);
        for fault in self.faults.iter().filter(|it| !is_redundant(it.kind.as_str())) {
            let Some(begin) = fault.begin else { continue };
            let window = Window {
                from: begin.cast_signed(),
                to: true_end(fault).map_or(i64::MAX, u64::cast_signed),
            };
            for node in &fault.nodes {
                let (class, label) = (kind_class(&fault.kind), fault_name(fault));
                spans.push(Span { node: node.clone(), track: Track::Fault, class, label, window });
            }
        }
        spans.retain(|it| it.window.from <= window.to && window.from <= it.window.to);
        spans
    }
}
