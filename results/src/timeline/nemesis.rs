//! The events of the nemesis that a timeline draws as lines across all columns: phases, faults and crashes.

use checker::notes::{Crash, RunNote as _};
use checker::{FaultWindow, History};

use crate::faults::kind_class;
use crate::text::plain::shorten;

/// Largest number of characters of a label.
const LABEL_MAX: usize = 120;

/// An event of the nemesis.
pub(super) struct Rule {
    /// Nanoseconds since the run began.
    pub(super) time: u64,
    pub(super) label: String,
    /// The CSS class for its colour.
    pub(super) class: &'static str,
}

/// Returns the events in the order of time.
pub(super) fn rules(history: &History, faults: &[FaultWindow]) -> Vec<Rule> {
    let phases = history.phases().into_iter();
    let phases = phases.map(|(name, time, _)| rule(time, &format!("phase {name}"), "phase"));
    let mut rules: Vec<Rule> = phases.chain(crashes(history)).collect();
    for fault in faults {
        let Some(begin) = fault.begin else { continue };
        let class = kind_class(&fault.kind);
        rules.push(rule(begin, &format!("start of {}", name(fault)), class));
        rules.extend(fault.end.map(|end| rule(end, &format!("end of {}", name(fault)), class)));
    }
    rules.sort_by_key(|rule| rule.time);
    rules
}

/// Names a fault: `fault 3, kill n2`.
pub(super) fn name(fault: &FaultWindow) -> String {
    format!("fault {}, {} {}", fault.name(), fault.kind, fault.description)
}

/// Returns an event for each node that ended by itself.
pub(super) fn crashes(history: &History) -> impl Iterator<Item = Rule> {
    history.nemesis().iter().filter_map(|event| {
        let Crash { node, .. } = Crash::from_event(event)?;
        Some(rule(event.time, &format!("crash of {node}"), "kill"))
    })
}

fn rule(time: u64, label: &str, class: &'static str) -> Rule {
    Rule { time, label: shorten(label, LABEL_MAX), class }
}
