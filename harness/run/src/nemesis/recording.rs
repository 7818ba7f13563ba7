//! Records the four history events of a fault: begin requested, active, end requested, and ended. The last one holds
//! the *evidence*, measurements that show whether it took effect. A `PlannedFault` is the input: its field `fault` is
//! its number, and `act` says what it does to which nodes. A `FaultRecord` is the value of an event.

use anyhow::Result;
use checker::notes::{Fault as FaultRecord, FaultBegin, FaultEnd, RunNote as _};
use checker::{Event, FaultWindow, Kind};
use plan::schedule::PlannedFault;

use super::FaultScheduler;
use crate::nemesis::fault::Evidence;

impl FaultScheduler {
    /// Records that a fault is requested (`Invoke`), or has become active (`Info`).
    pub(super) fn record_begin(&self, kind: Kind, mut fault: FaultRecord) -> Result<()> {
        // `step_evidence` describes the step of a scenario (a scripted sequence) that started a fault. Copy its label.
        let step_evidence = self.step_evidence.get(&fault.number);
        if let Some(label) = step_evidence.and_then(|it| it.get(FaultWindow::LABEL)) {
            fault.evidence.get_or_insert_default().insert(FaultWindow::LABEL.into(), label.clone());
        }
        Ok(self.recorder.record(&mut Event { kind, ..FaultBegin(fault).to_event(0) })?) // 0 is a placeholder time.
    }

    pub(super) fn record_end_request(&self, fault: &PlannedFault) -> Result<()> {
        let event = FaultEnd(fault_record(fault)).to_event(0); // The recorder sets the real time.
        Ok(self.recorder.record(&mut Event { kind: Kind::Invoke, ..event })?)
    }

    pub(super) fn record_end(&self, fault: &PlannedFault, evidence: &Evidence) -> Result<()> {
        let mut measured = evidence.notes().clone(); // The measurements, by name.
        measured.extend(self.step_evidence.get(&fault.fault).cloned().unwrap_or_default());
        let (evidence, took_effect) = (Some(measured), Some(evidence.shows_effect()));
        let record = FaultRecord { evidence, took_effect, ..fault_record(fault) };
        self.recorder.record_note(&FaultEnd(record))
    }

    /// Records that a requested fault never began, and why.
    pub(super) fn record_cancelled(&self, fault: &PlannedFault, why: &str) -> Result<()> {
        self.record_end_request(fault)?;
        self.record_end(fault, &Evidence::default().with(FaultWindow::CANCELLED, why))
    }

    /// Records a planned fault that is not injected at all, as requested and at once cancelled.
    pub(crate) fn record_skipped(&self, fault: &PlannedFault, why: &str) -> Result<()> {
        self.record_begin(Kind::Invoke, fault_record(fault))?;
        self.record_cancelled(fault, why)
    }
}

/// Answers the question "when did the restarted node recover?" for a node that did not. `backlog` counts the replicas
/// that it must still sync with. If that is 0, the node reports no pending sync, but its data is still behind.
pub(super) fn describe_unrecovered(backlog: Option<&Result<u64, String>>) -> String {
    match backlog {
        Some(Ok(0)) => {
            "not within `timeouts.startup` after all faults healed: its copy is behind".to_owned()
        }
        Some(Ok(replicas)) => format!(
            "not within `timeouts.startup` after all faults healed: {replicas} replicas left"
        ),
        Some(Err(why)) => format!("never: it does not answer: {why}"),
        None => "never: its state is unknown".to_owned(),
    }
}

/// Returns the fields that every event of a fault has.
pub(super) fn fault_record(fault: &PlannedFault) -> FaultRecord {
    let to_names = |side: &Vec<&str>| side.iter().map(ToString::to_string).collect();
    FaultRecord {
        number: fault.fault,
        kind: Some(fault.act.kind().to_owned()),
        entry: Some(fault.spec as u64), // The index in the suite's `faults`.
        nodes: fault.act.nodes.clone(),
        description: Some(fault.act.to_string()),
        sides: fault.act.sides().map(|sides| sides.iter().map(to_names).collect()), // The sides of a partition.
        evidence: None,
        took_effect: None,
    }
}

/// Describes a fault before its injection. A fault on the leader omits its nodes, which are not known until then.
pub(super) fn request_record(fault: &PlannedFault) -> FaultRecord {
    let mut record = fault_record(fault);
    if fault.leader.is_some() {
        record.sides = None;
        record.nodes.clear();
        record.description = Some("of nodes that depend on the leader".to_owned());
    }
    record
}
