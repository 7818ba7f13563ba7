//! The `corruption` fault: flips a bit in one of a node's files or truncates it, while the node is down.
//!
//! The node is restarted on the corrupted file. It may react in any way, but must not return values that were never
//! written. When the fault ends, the node's disk is erased. The scheduler then lets no fault erase another disk until
//! this node has fetched its data again from the other replicas.
//!
//! Truncation is opt-in, because a node mistakes it for a torn last write, and so silently loses acknowledged writes.

use std::slice::from_ref;

use sandbox::disk::Decay; // The kind of damage: a bit flip or a truncation.

use super::prelude::*;

fault_options! {
    /// Parameters of damaged disks.
    pub struct CorruptionSpec {
        /// A prefix of file names (for the bundled store: MANIFEST, log or table), or a pattern as in
        /// `file-corruption`; default: any.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        pub files: String,
        /// How the file is corrupted; default: bit-flip. A truncated log looks like one whose last write was torn,
        /// so acknowledged writes may be lost.
        #[serde(default, skip_serializing_if = "is_default")]
        pub mode: Decay,
    }
}

/// One planned injection (an *act*): the corruption of a file on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CorruptionAct {
    node: String,
    /// Corrupts only files whose names begin with this. Empty: any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    files: String,
    #[serde(default, skip_serializing_if = "is_default")]
    mode: Decay,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over a reference")]
fn is_default(mode: &Decay) -> bool {
    *mode == Decay::default()
}

impl_affected!(CorruptionAct.node);

/// The `corruption` fault: corrupts a file, and later replaces the disk.
pub struct Corruption {
    act: CorruptionAct,
    has_killed: bool,
    /// Whether there was a file to corrupt.
    is_corrupted: bool,
}

impl Fault for Corruption {
    type Options = CorruptionSpec;
    type Act = CorruptionAct;
    type Nemesis = Corruption;

    const INFO: FaultInfo = FaultInfo {
        name: "corruption",
        about: "A data file is corrupted while its node is down, by a bit flip or truncation. \
            The node is restarted, and may refuse to start. When the fault ends its disk is \
            replaced, as after a wipe.",
        evidence: "changed files and offsets, and whether the node started on them",
        example: "corruption: { every: 4s, lasting: 500ms }",
        node_selection: NodeSelection::ONE_DISK, // One node at a time, which `ReservesNodes` keeps from other kills.
        tags: &[FaultTag::ReservesNodes, FaultTag::LosesDisk, FaultTag::CorruptsFiles],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("corrupted SSTable", 4, "files: table, every: 600ms, lasting: 600ms")],
        ..FaultInfo::DEFAULT
    };

    /// Checks that the suite can survive the loss of a disk, because the corrupted disk is erased at the end.
    fn validate(_: &CorruptionSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, path)
    }

    fn draw(spec: &CorruptionSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let chosen_nodes = spec.common().choose_nodes(cx, rng).into_iter();
        let act = |node| CorruptionAct { node, files: spec.files.clone(), mode: spec.mode };
        chosen_nodes.map(|node| cx.for_whole_window(act(node))).collect() // Each act lasts as long as the fault.
    }

    fn nemesis(act: CorruptionAct) -> Corruption {
        Corruption { act, has_killed: false, is_corrupted: false }
    }
}

#[async_trait]
impl Nemesis for Corruption {
    /// Kills the node, corrupts a file, and restarts it. The fault's number, `cx.fault`, seeds the random damage.
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.has_killed = kill_node(&mut cx, &self.act.node).await?;
        if self.has_killed {
            let CorruptionAct { node, files, mode } = &self.act;
            let pattern =
                if files.contains(['*', '?']) { files.clone() } else { format!("{files}*") };
            let is_kept = false; // The node does not keep the corrupted file, because `heal` erases its disk.
            let change =
                cx.cluster.disk(node)?.corrupt(cx.fault, pattern, (*mode).into(), is_kept)?;
            self.is_corrupted = change.is_some();
            cx.evidence.set_effective(self.is_corrupted);
            if !self.is_corrupted {
                let why_no_effect = format!("no file with content matches `{files}`");
                cx.evidence.note(FaultWindow::REASON, why_no_effect);
            }
            cx.evidence.note("corrupted", change.unwrap_or_else(|| "nothing".to_owned()));
            cx.cluster.restart(from_ref(node)).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_killed {
            return Ok(Healed::Done); // There is no restart to wait for.
        }
        let node = from_ref(&self.act.node);
        if !self.is_corrupted {
            // The node was restarted on an intact disk. If it has exited since, that is a real crash.
            return Ok(Healed::Started(node.to_vec()));
        }
        let kept_running = cx.cluster.kill(node).await?.into_values().any(|exit| exit.is_some());
        let outcome = if kept_running { "it ran on" } else { "it refused to go on" };
        cx.evidence.note(Evidence::ON_CORRUPTED_DISK, outcome);
        cx.cluster.disk(&self.act.node)?.erase()?;
        Healed::restart(node, cx.cluster).await
    }
}
