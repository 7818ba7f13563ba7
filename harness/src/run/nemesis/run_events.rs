//! Records what happens in a run besides faults: its phases, and facts that judges and reports need.

use std::collections::BTreeMap;

use anyhow::Result;
use checker::{Kind, Note};
use results::marks::Marks;
use serde_json::json;
use workloads::antithesis::Assertions;

use super::Nemesis;
use super::notes::describe;
use crate::cluster::starvation::Starvation;
use crate::plan::schedule::PlannedFault;

impl Nemesis {
    /// Records the begin of a phase of the run.
    pub fn phase(&self, name: &str) -> Result<()> {
        self.record(Kind::Info, "phase", Note::from([("phase".to_owned(), json!(name))]))
    }

    /// Records whether the replicas came to rest before the final reads, and what prevented it.
    pub fn quiesced(&self, unrest: Option<&str>) -> Result<()> {
        let mut note = Note::from([("at rest".to_owned(), json!(unrest.is_none()))]);
        note.extend(unrest.map(|why| ("because".to_owned(), json!(why))));
        self.record(Kind::Info, "quiesce", note)
    }

    /// Records that all nodes were ready before the final reads, but that no replicas were compared.
    pub(crate) fn ready_without_comparison(&self) -> Result<()> {
        let fields = [("at rest", true), ("compared", false)];
        self.record(
            Kind::Info,
            "quiesce",
            fields.map(|(name, it)| (name.to_owned(), json!(it))).into(),
        )
    }

    /// Records something that the verdict does not cover. Reports list it.
    pub(crate) fn not_checked(&self, what: &str) -> Result<()> {
        self.record(Kind::Info, "limits", Note::from([("not checked".to_owned(), json!([what]))]))
    }

    /// Records why the run cannot be valid.
    pub(crate) fn lacks_evidence(&self, reason: &str) -> Result<()> {
        self.record(Kind::Info, "limits", Note::from([("no evidence".to_owned(), json!(reason))]))
    }

    /// Records the keyspace whose final reads are repeated while data is missing, or that this has ended.
    pub(crate) fn awaits_data(&self, keyspace: Option<&str>) -> Result<()> {
        self.record(Kind::Info, "limits", Note::from([("awaits data".to_owned(), json!(keyspace))]))
    }

    /// Records the assertions inside a node.
    pub(crate) fn assertions(&self, node: &str, assertions: &Assertions) -> Result<()> {
        let passed = assertions.iter().filter(|(_, it)| !it.is_coverage && it.passes > 0).count();
        let failed =
            assertions.iter().filter_map(|(message, it)| Some((message, it.violation.as_ref()?)));
        let failed: BTreeMap<_, _> = failed.collect();
        let fields = [("node", json!(node)), ("passed", json!(passed)), ("failed", json!(failed))];
        self.record(Kind::Info, "assertions", fields.map(|(name, it)| (name.to_owned(), it)).into())
    }

    /// Records that a node keeps refusing an operation although the cluster is quiescent.
    pub(crate) fn unserved(
        &self,
        node: &str,
        operation: &str,
        key: &str,
        error: &str,
    ) -> Result<()> {
        self.event(
            "unserved",
            &json!({"node": node, "operation": operation, "key": key, "error": error}),
        )
    }

    /// Records an event whose value has the fields of `fields`.
    pub(crate) fn event(&self, f: &str, fields: &impl serde::Serialize) -> Result<()> {
        self.record(Kind::Info, f, serde_json::from_value(json!(fields))?)
    }

    /// Records that a fault was due, and is cancelled.
    pub(crate) fn skip(&self, fault: &PlannedFault, why: &str) -> Result<()> {
        self.record(Kind::Invoke, "begin", describe(fault))?;
        self.cancel(fault, why)
    }

    /// Whether a crash was recorded, which makes the run invalid.
    pub(crate) fn has_seen_crash(&self) -> bool {
        self.has_seen_crash
    }

    /// Records how often the nodes reached each coverage mark, if they have any.
    pub(crate) fn marks(&self, marks: &Marks) -> Result<()> {
        let note: Note = marks.iter().map(|(name, hits)| (name.clone(), json!(hits))).collect();
        if note.is_empty() { Ok(()) } else { self.record(Kind::Info, "marks", note) }
    }

    /// Records how many tombstones each node has removed since its last start.
    pub fn reaped(&self, tombstones: &BTreeMap<String, u64>) -> Result<()> {
        let note = Note::from([("tombstones".to_owned(), json!(tombstones))]);
        self.record(Kind::Info, "reaped", note)
    }

    /// Records that another node was made the primary.
    pub(crate) fn failover(&self, note: Note) -> Result<()> {
        self.record(Kind::Info, "failover", note)
    }

    /// Records what became of the operations that were due at given times.
    pub(crate) fn arrivals(&self, notes: Vec<Note>) -> Result<()> {
        notes.into_iter().try_for_each(|note| self.record(Kind::Info, "arrivals", note))
    }

    /// Records what links between data centres have carried.
    pub(crate) fn wan(&self, note: Note) -> Result<()> {
        self.record(Kind::Info, "wan", note)
    }

    /// Records how long nodes waited for a processor while clients worked, and how slow their disk
    /// was.
    pub(crate) fn starved(&self, starvation: &Starvation) -> Result<()> {
        self.record(Kind::Info, "starved", starvation.note())
    }
}
