//! Faults as the history records them: each with its begin, end and evidence.
//!
//! The nemesis records four events for a fault, and one for a phase, all with process `nemesis`:
//!
//! ```text
//! invoke begin {"fault":1,"kind":"partition","nodes":["n1"],"description":"n1 | n2 n3"}
//! info   begin {"fault":1,"kind":"partition", …, "evidence":{…}}     it took effect
//! invoke end   {"fault":1,"kind":"partition"}
//! info   end   {"fault":1,"kind":"partition","evidence":{"packets dropped":212},"took effect":true}
//! info   phase {"phase":"faults"}
//! ```
//!
//! A partition that splits all nodes also has its `sides`: `[["n1"],["n2","n3"]]`.
//!
//! `took effect` says whether the evidence shows that the fault had an effect. The
//! [`Faults`](crate::Faults) checker judges faults without evidence, because a harness that injects
//! nothing and reports *valid* is worse than none.
//!
//! A fault that would exceed what any store can survive (a second lost disk before the first node
//! has caught up) may be called off. Such a fault has no begin, and its evidence gives the reason:
//!
//! ```text
//! invoke begin {"fault":2,"kind":"wipe", …}
//! invoke end   {"fault":2,"kind":"wipe", …}
//! info   end   {"fault":2,"kind":"wipe","evidence":{"cancelled":"n1 has not caught up"},"took effect":false}
//! ```

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::event::{Event, Function, Kind, Note, Value};
use crate::notes::{Fault, FaultBegin, FaultEnd, Phase, RunNote};

/// One fault, from its begin to its end.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct FaultWindow {
    /// Number of the fault within the run, counted from one.
    pub fault: u64,
    /// `partition`, `kill`, `pause`, …
    pub kind: String,
    /// The entry of the suite that this fault was drawn from, if any. Faults of one entry are
    /// alike.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub entry: Option<u64>,
    /// The nodes that the fault affects.
    pub nodes: Vec<String>,
    /// A short description for reports.
    pub description: String,
    /// For a partition that splits all nodes: the groups of nodes that could not reach each other.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<Vec<String>>,
    /// When the harness began to inject the fault, in nanoseconds since the run began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked: Option<u64>,
    /// When the fault had taken effect, in nanoseconds since the run began; absent if it never did.
    pub begin: Option<u64>,
    /// When the harness began to heal the fault. The fault was certainly in force from `begin`
    /// until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recalled: Option<u64>,
    /// When the fault had healed; absent if that was not recorded.
    pub end: Option<u64>,
    /// Measurements of the fault's effect.
    pub evidence: Note,
    /// Whether the evidence shows an effect.
    pub took_effect: bool,
}

/// Rejects a nemesis event that cannot be parsed as a fault or a phase.
pub(crate) fn well_formed(event: &Event) -> Result<(), String> {
    let Function::Other(f) = &event.f else {
        return Err(format!("unknown nemesis operation {}", event.f));
    };
    match f.as_str() {
        FaultBegin::NAME | FaultEnd::NAME | Phase::NAME
            if !matches!(event.value, Value::Note(_)) =>
        {
            Err(format!("the nemesis event {f} has no details"))
        }
        Phase::NAME if Phase::from_event(event).is_none() => {
            Err("the nemesis marks a phase without a name (\"phase\")".to_owned())
        }
        FaultBegin::NAME | FaultEnd::NAME if Fault::from_event(event).is_none() => {
            Err(format!("the nemesis event {f} has no fault number (\"fault\")"))
        }
        _ => Ok(()),
    }
}

/// Returns every fault, by number. A fault that was invoked but never took effect has no begin.
pub(crate) fn windows(events: &[Event]) -> Vec<FaultWindow> {
    let mut windows = BTreeMap::<u64, FaultWindow>::new();
    for event in events {
        let Some(note) = Fault::from_event(event) else { continue };
        let window = windows.entry(note.number).or_insert_with(|| FaultWindow::unseen(note.number));
        window.learn(note);
        let moment = match (event.f.name(), event.kind) {
            (FaultBegin::NAME, Kind::Info) => &mut window.begin,
            (FaultBegin::NAME, _) => &mut window.asked,
            (_, Kind::Info) => &mut window.end,
            (_, _) => &mut window.recalled,
        };
        moment.get_or_insert(event.time);
    }
    windows.into_values().collect()
}

/// Returns every phase as `(name, begin, end)`.
pub(crate) fn phases(events: &[Event]) -> Vec<(String, u64, Option<u64>)> {
    let mut phases: Vec<(String, u64, Option<u64>)> = Vec::new();
    for event in events {
        let Some(Phase { name }) = Phase::from_event(event) else { continue };
        if let Some(last) = phases.last_mut() {
            last.2 = Some(event.time);
        }
        phases.push((name, event.time, None));
    }
    phases
}

impl FaultWindow {
    /// The name of the evidence that [`FaultWindow::incomplete`] returns.
    pub const NOT_COMPLETE: &str = "not complete";
    /// The name of the evidence that holds the index of the scenario step which started the fault.
    pub const STEP: &str = "scenario step";
    /// The name of the evidence which says that a scenario did not rely on the fault's effect.
    pub const OPTIONAL: &str = "optional";
    /// The name of the evidence which says why a scenario abandoned a round.
    pub const REASON: &str = "reason";
    /// The name of the evidence that [`FaultWindow::cancellation`] returns.
    pub const CANCELLED: &str = "cancelled";
    /// The name of the evidence that lists what the fault left unchecked.
    pub const NOT_CHECKED: &str = "not checked";
    /// The name of the evidence which says how far a clock was ahead at most.
    pub const AHEAD_MS: &str = "ms ahead";
    /// The name of the evidence which says how long a restarted node took to answer.
    pub const ANSWERED_MS: &str = "ms until it answered";

    /// The name of the evidence that holds the label by which `schism ctl` knows the fault.
    pub const LABEL: &str = "ctl label";

    /// Returns what identifies the fault in logs and reports: its label in `schism ctl`, or else its number.
    pub fn name(&self) -> String {
        let label = self.evidence.get(Self::LABEL).and_then(|it| it.as_str());
        label.map_or_else(|| self.fault.to_string(), str::to_owned)
    }

    /// Returns what a change of members waited for when the harness gave up on it, if it did.
    pub fn incomplete(&self) -> Option<&str> {
        self.evidence.get(Self::NOT_COMPLETE)?.as_str()
    }

    /// Returns why the fault was called off, if it was.
    pub fn cancellation(&self) -> Option<&str> {
        let why = self.evidence.get(Self::CANCELLED)?.as_str();
        why.filter(|_| self.begin.is_none())
    }

    fn unseen(fault: u64) -> FaultWindow {
        FaultWindow {
            fault,
            kind: String::new(),
            entry: None,
            nodes: Vec::new(),
            description: String::new(),
            sides: Vec::new(),
            asked: None,
            begin: None,
            recalled: None,
            end: None,
            evidence: Note::new(),
            took_effect: false,
        }
    }

    /// Updates the window from the fields of one event. Fields that the event lacks keep their
    /// value.
    fn learn(&mut self, note: Fault) {
        if let Some(kind) = note.kind {
            self.kind = kind;
        }
        self.entry = note.entry.or(self.entry);
        if let Some(description) = note.description {
            self.description = description;
        }
        if let Some(sides) = note.sides {
            self.sides = sides;
        }
        if !note.nodes.is_empty() {
            self.nodes = note.nodes;
        }
        self.evidence.extend(note.evidence.unwrap_or_default());
        self.took_effect |= note.took_effect == Some(true);
    }
}
