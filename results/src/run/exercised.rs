//! Measures what a run has exercised, so that a reader can tell how much its verdict is worth.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use checker::notes::{Backends, DiskWrites, Leaders, NodeWrites, Phase};
use checker::{FaultWindow, History};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use crate::faults::windows;
use crate::text::quantity::{count, counted};

/// What a run has exercised. Final reads and probes do not count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Exercised {
    /// How often another node was seen to lead after the warm-up. `None`: no leader was observed.
    pub leader_changes: Option<u64>,
    /// Operations that began while a fault was active.
    pub sent_during_faults: u64,
    /// Those of them that succeeded before all faults were healed.
    pub ok_during_faults: u64,
    /// Updates that clients abandoned on purpose.
    #[serde(default, skip_serializing_if = "super::summary::is_zero")]
    pub abandoned: u64,
    /// False if test programs or an application chose the nodes, or no operation was recorded. The lists of nodes
    /// are then empty.
    pub traffic_observed: bool,
    /// Nodes to which no client sent an operation.
    pub nodes_without_traffic: Vec<String>,
    /// Nodes that got operations, none of which succeeded.
    pub nodes_without_success: Vec<String>,
    /// The nodes of roles without clients. Their traffic comes from other nodes, and is not observed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub backends: Vec<String>,
    /// What each server wrote to its disk. Empty if that was not observed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub disk_writes: BTreeMap<String, NodeWrites>,
}

impl Exercised {
    pub(crate) fn of(nodes: &[String], history: &History) -> Exercised {
        let mut exercised = Exercised {
            leader_changes: history.notes_of::<Leaders>().next().map(|it| it.changes),
            backends: history.notes_of::<Backends>().flat_map(|it| it.nodes).collect(),
            disk_writes: history.notes_of::<DiskWrites>().flat_map(|it| it.0).collect(),
            ..Exercised::default()
        };
        let periods = fault_periods(history);
        let is_final =
            |it: &windows::Phase| matches!(&*it.name, Phase::QUIESCE | Phase::FINAL_READS);
        let end =
            windows::phases(history).into_iter().find(is_final).map_or(u64::MAX, |it| it.begin);
        let mut has_served = BTreeMap::<Option<&str>, bool>::new();
        for operation in history.operation_refs().filter(|it| it.began() < end) {
            *has_served.entry(operation.node()).or_default() |= operation.is_ok();
            exercised.abandoned += u64::from(operation.is_abandoned());
            let next = periods.get(periods.partition_point(|it| it.end <= operation.began()));
            if let Some(period) = next.filter(|it| it.contains(&operation.began())) {
                let is_in_time = operation.ended().is_some_and(|ended| ended <= period.end);
                exercised.sent_during_faults += 1;
                exercised.ok_during_faults += u64::from(operation.is_ok() && is_in_time);
            }
        }
        // Test programs choose their nodes, and so does an application for its HTTP requests.
        let is_indirect = history.operation_refs().any(|it| match it.f().name() {
            "request" => it.key().is_some_and(|key| key.contains(":/")),
            name => name == "run",
        });
        exercised.traffic_observed = !is_indirect && has_served.keys().any(Option::is_some);
        for node in nodes.iter().filter(|_| exercised.traffic_observed) {
            match has_served.get(&Some(node.as_str())) {
                None if exercised.backends.contains(node) => {}
                None => exercised.nodes_without_traffic.push(node.clone()),
                Some(false) => exercised.nodes_without_success.push(node.clone()),
                Some(true) => {}
            }
        }
        exercised
    }

    /// Returns what two runs of a suite have exercised together.
    pub(crate) fn merge(mut self, other: Exercised) -> Exercised {
        self.leader_changes = self.leader_changes.into_iter().chain(other.leader_changes).sum1();
        self.traffic_observed &= other.traffic_observed;
        self.sent_during_faults += other.sent_during_faults;
        self.ok_during_faults += other.ok_during_faults;
        self.abandoned += other.abandoned;
        for (node, writes) in other.disk_writes {
            let sum = self.disk_writes.entry(node).or_default();
            sum.bytes += writes.bytes;
            sum.replaced_files += writes.replaced_files;
        }
        let got_traffic = |node: &mut String| !other.nodes_without_traffic.contains(node);
        self.nodes_without_success.extend(self.nodes_without_traffic.extract_if(.., got_traffic));
        let unserving = [other.nodes_without_traffic, other.nodes_without_success].concat();
        self.nodes_without_success.retain(|node| unserving.contains(node));
        self
    }
}

/// Returns the periods in which at least one fault was active, in order.
fn fault_periods(history: &History) -> Vec<Range<u64>> {
    let period = |fault: &FaultWindow| {
        // Clients may reach a restarted node before the harness notices that it is back.
        let restart =
            fault.recalled.filter(|_| fault.evidence.contains_key(FaultWindow::ANSWERED_MS));
        Some(fault.begin?..restart.or(windows::true_end(fault)).unwrap_or(u64::MAX))
    };
    // A scenario only encloses the faults that it starts.
    let faults = history.faults();
    let periods = faults.iter().filter(|it| it.kind != "scenario").filter_map(period);
    let join = |first: Range<u64>, next: Range<u64>| {
        if next.start <= first.end {
            Ok(first.start..first.end.max(next.end))
        } else {
            Err((first, next))
        }
    };
    periods.sorted_by_key(|it| it.start).coalesce(join).collect()
}

impl fmt::Display for Exercised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.leader_changes {
            None => {}
            Some(0) => f.write_str("no leader change · ")?,
            Some(changes) => write!(f, "{} · ", counted(changes, "leader change"))?,
        }
        if self.abandoned > 0 {
            write!(f, "{} · ", counted(self.abandoned, "abandoned update"))?;
        }
        if self.sent_during_faults == 0 {
            f.write_str("no operations during faults")?;
        } else {
            let sent = counted(self.sent_during_faults, "operation");
            write!(f, "{} of {sent} succeeded during faults", count(self.ok_during_faults))?;
        }
        if !self.traffic_observed {
            f.write_str(" · traffic by node was not observed")?;
        } else if self.nodes_without_traffic.is_empty() {
            let limit = if self.backends.is_empty() { "" } else { " with clients" };
            write!(f, " · every node{limit} got traffic")?;
        } else {
            write!(f, " · no traffic to {}", self.nodes_without_traffic.join(", "))?;
        }
        if !self.nodes_without_success.is_empty() {
            write!(f, " · nothing succeeded on {}", self.nodes_without_success.join(", "))?;
        }
        if !self.disk_writes.is_empty() {
            write!(f, " · {}", describe_writes(&self.disk_writes))?;
        }
        Ok(())
    }
}

/// Returns a text such as `written: 5.1 MB on n1, 0.3 MB on n2 · replaced: 3 files on n1`.
fn describe_writes(nodes: &BTreeMap<String, NodeWrites>) -> String {
    let size = |bytes: u64| match bytes {
        ..1_000_000 => format!("{} kB", bytes.div_ceil(1000)),
        _ => format!("{:.1} MB", bytes as f64 / 1e6),
    };
    let written = nodes.iter().map(|(node, it)| format!("{} on {node}", size(it.bytes))).join(", ");
    let replacing = nodes.iter().filter(|(_, it)| it.replaced_files > 0);
    let replaced = replacing
        .map(|(node, it)| format!("{} on {node}", counted(it.replaced_files, "file")))
        .join(", ");
    format!(
        "written: {written} · replaced: {}",
        if replaced.is_empty() { "no file" } else { &replaced }
    )
}
