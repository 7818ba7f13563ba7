//! The `disk` fault: makes the disk of a running node return errors, fill up or slow down.
//!
//! After a failed write or fsync the state of the file is unknown, so a storage engine may rightly refuse all further
//! writes. So if any operation failed, the fault ends with a simulated power loss, and the node restarts with only its
//! synced data. Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020.
//!
//! A full disk is different: an operator frees space, and expects the server to go on. The node is restarted only if it
//! has exited, unless its target declares that it needs a restart.

use std::fmt;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use sandbox::disk::{DiskFaultCounts, DiskFaultSettings};

use super::power_loss::discard_unsynced;
use super::prelude::*;

fault_options! {
    /// Parameters of disk faults.
    pub struct DiskSpec {
        /// What goes wrong: a fraction of writes or fsyncs fails with EIO, the disk is full, or each fsync is delayed.
        pub error: DiskError,
        /// Whether the node loses power at the end, while fsyncs are still slow; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub power_loss: bool,
    }
}

/// An error or slowdown of a running disk.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DiskError {
    /// This fraction of writes fails with `EIO`, from 0 to 1.
    FailingWrites(#[schemars(range(min = 0, max = 1))] f64),
    /// This fraction of fsyncs fails with `EIO`, from 0 to 1.
    FailingSyncs(#[schemars(range(min = 0, max = 1))] f64),
    /// Writes fail with `ENOSPC`.
    Full,
    /// Each fsync takes this much longer.
    SlowSyncs(
        #[serde(with = "duration")]
        #[schemars(with = "DurationText")]
        Duration,
    ),
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskError::FailingWrites(fraction) => write!(f, "{}% of writes fail", fraction * 100.0),
            DiskError::FailingSyncs(fraction) => write!(f, "{}% of syncs fail", fraction * 100.0),
            DiskError::Full => f.write_str("disk full"),
            DiskError::SlowSyncs(delay) => write!(f, "syncs take {delay:?} longer"),
        }
    }
}

/// One planned injection (an *act*): a faulty disk on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DiskAct {
    node: String,
    error: DiskError,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    power_loss: bool,
}

impl_affected!(DiskAct.node); // Declares `node` as the node that the act affects.

/// The *nemesis* of this fault: the object that injects and heals one `DiskAct`.
pub struct Disk {
    act: DiskAct,
    /// The disk's counts of failed and delayed operations when the fault began.
    counts_before: DiskFaultCounts,
}

impl Fault for Disk {
    type Options = DiskSpec;
    type Act = DiskAct;
    type Nemesis = Disk;

    const INFO: FaultInfo = FaultInfo {
        name: "disk",
        about: "A running node's disk returns errors, fills up or slows down. A node that saw an \
            I/O error is killed when the fault ends, and restarted with only its synced data. A \
            full disk just gets space again.",
        evidence: "how many operations failed, and how many were slow",
        example: "disk: { error: { slow-syncs: 50ms }, every: 3s, lasting: 1s }",
        tags: &[FaultTag::ReservesNodes, FaultTag::InterceptsDisk],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[
            ("slow disk", 1, "error: { slow-syncs: 30ms }, every: 400ms, lasting: 1500ms"),
            (
                "slow disk and power loss",
                3,
                "error: { slow-syncs: 30ms }, power-loss: true, every: 400ms, lasting: 900ms",
            ),
            ("failing fsyncs", 1, "error: { failing-syncs: 0.5 }, every: 900ms, lasting: 400ms"),
            ("failing writes", 1, "error: { failing-writes: 0.2 }, every: 900ms, lasting: 400ms"),
            ("full disk", 1, "error: full, every: 900ms, lasting: 400ms"),
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &DiskSpec, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        let message = match spec.error {
            DiskError::FailingWrites(fraction) | DiskError::FailingSyncs(fraction)
                if !(fraction > 0.0 && fraction <= 1.0) =>
            {
                "must be a fraction above 0 and at most 1"
            }
            DiskError::SlowSyncs(delay) if delay.is_zero() => "must be greater than zero",
            DiskError::SlowSyncs(delay) if delay > spec.lasting => {
                "an fsync would take longer than the fault lasts"
            }
            _ => return Ok(()),
        };
        Err(invalid_key(path, "error", message))
    }

    fn draw(spec: &DiskSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let DiskSpec { error, power_loss, .. } = *spec;
        let victims = spec.common().choose_nodes(cx, rng).into_iter();
        victims.map(|node| cx.for_whole_window(DiskAct { node, error, power_loss })).collect()
    }

    fn describe_act(act: &DiskAct) -> ActInfo {
        let end = if act.power_loss { ", until a power loss" } else { "" };
        ActInfo::new(act, format!("{}: {}{end}", act.node, act.error))
    }

    fn nemesis(act: DiskAct) -> Disk {
        Disk { act, counts_before: DiskFaultCounts::default() }
    }
}

#[async_trait]
impl Nemesis for Disk {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.counts_before = cx.cluster.disk(&self.act.node)?.fault_counts()?;
        cx.cluster.disk(&self.act.node)?.set_faults(cx.fault, &fault_settings(self.act.error))
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        let node = std::slice::from_ref(&self.act.node);
        let mut exits =
            if self.act.power_loss { Some(cx.cluster.power_off(node).await?) } else { None };
        // Stop injecting errors before reading the counts. Otherwise a failure in between would go unnoticed.
        cx.cluster.disk(&self.act.node)?.set_faults(cx.fault, &DiskFaultSettings::default())?;
        let counts = cx.cluster.disk(&self.act.node)?.fault_counts()?;
        let failed = counts.failures().saturating_sub(self.counts_before.failures());
        let slow = counts.slow_syncs.saturating_sub(self.counts_before.slow_syncs);
        cx.evidence.set_effective(failed + slow > 0);
        cx.evidence.note("operations that failed", failed);
        cx.evidence.note("syncs that were slow", slow);
        if failed + slow == 0 {
            let error = self.act.error;
            cx.evidence.note_unchecked(&format!(
                "a disk fault ({error}) affected no operation in the server's data directory"
            ));
        }
        if failed > 0 && exits.is_none() {
            if self.act.error == DiskError::Full && cx.cluster.plan.frees_full_disks {
                return resume_after_full_disk(&self.act.node, cx).await;
            }
            exits = Some(cx.cluster.power_off(node).await?);
        }
        let Some(exits) = exits else { return Ok(Healed::Done) };
        let exit = exits.into_values().next().flatten();
        let ended = exit.map_or_else(|| "it had given up".to_owned(), |exit| exit.to_string());
        cx.evidence.note("switched off", ended);
        let lost = discard_unsynced(&mut cx, &self.act.node)?;
        cx.evidence.note("without power", lost);
        Healed::restart(node, cx.cluster).await
    }
}

/// Restarts `node` if it has exited. The fault lasts until the node answers again.
async fn resume_after_full_disk(node: &str, cx: FaultContext<'_>) -> Result<Healed> {
    let nodes = [node.to_owned()];
    cx.cluster.node(node)?.record_freed_space()?;
    if cx.cluster.is_running(node) {
        cx.evidence.note("process", "kept running");
        return Ok(Healed::Started(nodes.into()));
    }
    cx.evidence.note("process", "had exited, and was restarted");
    cx.cluster.kill(&nodes).await?; // Collects its exit status.
    Healed::restart(&nodes, cx.cluster).await
}

/// Returns the settings that make the node's file layer produce `error`.
fn fault_settings(error: DiskError) -> DiskFaultSettings {
    let no_faults = DiskFaultSettings::default();
    match error {
        DiskError::FailingWrites(failing_writes) => {
            DiskFaultSettings { failing_writes, ..no_faults }
        }
        DiskError::FailingSyncs(failing_syncs) => DiskFaultSettings { failing_syncs, ..no_faults },
        DiskError::Full => DiskFaultSettings { full: 1.0, ..no_faults },
        DiskError::SlowSyncs(slow_syncs) => DiskFaultSettings { slow_syncs, ..no_faults },
    }
}
