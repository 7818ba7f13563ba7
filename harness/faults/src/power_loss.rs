//! The `power-loss` fault: kills nodes, drops their connections without FIN or RST, and discards their unsynced writes.
//!
//! A kill alone loses no write, because the page cache outlives the process, so only a power loss tests durability. A
//! random part of the unsynced data survives, maybe torn. The *evidence* (the fault's record) says what was lost.

use std::collections::BTreeMap;

use sandbox::disk::{LossReport, Lost};

use super::prelude::*;

/// The evidence lists at most this many changed files for each node.
const FILES_NAMED_MAX: usize = 20;

/// The state of one active `power-loss` fault. Its act (planned injection) is the list of nodes.
pub struct PowerLoss {
    nodes: Vec<String>,
    /// The nodes that this fault has killed and must restart. It leaves out nodes that were already down.
    killed: Vec<String>,
}

impl Fault for PowerLoss {
    type Options = CommonOptions;
    type Act = Vec<String>;
    type Nemesis = PowerLoss;

    const INFO: FaultInfo = FaultInfo {
        name: "power-loss",
        about: "Nodes lose power: they are killed, and writes without an fsync are lost, some of \
            them only in part. Their connections vanish without a packet, and they answer nothing until they restart.",
        evidence: "the wait status of each process, and the bytes, files and directory entries discarded",
        example: "power-loss: { at-once: all, every: 3s, lasting: 500ms }",
        // No other fault may control its nodes' processes (`ReservesNodes`), except in a scenario (`SharesNodes`).
        tags: &[FaultTag::ReservesNodes, FaultTag::SharesNodes, FaultTag::InterceptsDisk],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[
            ("power loss of one", 1, "every: 800ms, lasting: 200ms"),
            ("power loss of all", 3, "at-once: all, every: 1200ms, lasting: 100ms"),
        ],
        ..FaultInfo::DEFAULT
    };

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_group_act(cx, rng, |nodes| nodes) // One act affects all chosen nodes.
    }

    fn nemesis(nodes: Vec<String>) -> PowerLoss {
        PowerLoss { nodes, killed: Vec::new() }
    }
}

/// Drops the connections of the killed `node` without sending FIN or RST. It sends no packet until it restarts.
pub(super) fn discard_connections(cx: &mut FaultContext<'_>, node: &str) -> Result<()> {
    if let Some(reason) = cx.cluster.node(node)?.discard_connections()? {
        cx.evidence.note("connections", format!("may send again after the restart: {reason}"));
    }
    Ok(())
}

/// Discards the connections and unsynced writes of the killed `node`. Returns a description of the lost bytes,
/// files and `names` (changes to directory entries).
pub fn discard_unsynced(cx: &mut FaultContext<'_>, node: &str) -> Result<String> {
    discard_connections(cx, node)?;
    let (report, simulation_caveats) = cx.cluster.disk(node)?.lose_power(cx.fault)?;
    let LossReport { total: Lost { bytes, files, names }, files: mut changed } = report;
    for caveat in simulation_caveats {
        cx.evidence.note_unchecked(&caveat);
    }
    if changed.len() > FILES_NAMED_MAX {
        let more = changed.split_off(FILES_NAMED_MAX).len();
        changed.push(format!("{more} more"));
    }
    let file_list =
        if changed.is_empty() { String::new() } else { format!(" ({})", changed.join(", ")) };
    Ok(format!(
        "it lost {bytes} unsynced bytes in {files} files, and {names} directory changes{file_list}"
    ))
}

#[async_trait]
impl Nemesis for PowerLoss {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        let exits = cx.cluster.power_off(&self.nodes).await?;
        let mut outcome = BTreeMap::new();
        for (node, exit) in exits {
            let Some(exit) = exit else {
                outcome.insert(node, NOT_RUNNING.to_owned());
                continue;
            };
            let lost = discard_unsynced(&mut cx, &node)?;
            outcome.insert(node.clone(), format!("{exit}; {lost}"));
            self.killed.push(node);
        }
        cx.evidence.set_effective(!self.killed.is_empty());
        cx.evidence.note_each("without power", &outcome);
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        Healed::restart(&self.killed, cx.cluster).await
    }
}
