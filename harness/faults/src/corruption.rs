//! Faults that damage files of a node: a flipped bit or a missing end, found at the next start.
//!
//! Data that was durable is lost on one node, without any error. The node is started on the damaged
//! files and may react as it likes, except that it must not return values that were never written.
//! At the end its disk is replaced, and the node fetches its data from the other replicas. As with
//! a wipe, no second disk may be lost before that is done.
//!
//! A truncated log cannot be told from one whose last write was torn: the node continues without
//! writes it had acknowledged, and a quorum may miss them. So truncation must be asked for
//! explicitly.

use sandbox::disk::Decay;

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
        #[serde(default, skip_serializing_if = "is_usual")]
        pub mode: Decay,
    }
}

/// A node with a damaged disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CorruptionAct {
    /// Name of the node.
    pub node: String,
    /// Damages only files whose names begin with this. Empty: any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub files: String,
    /// How the file is damaged.
    #[serde(default, skip_serializing_if = "is_usual")]
    pub mode: Decay,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over a reference")]
fn is_usual(mode: &Decay) -> bool {
    *mode == Decay::default()
}

affects!(CorruptionAct.node);

/// A disk that is damaged, and later replaced.
pub struct Corruption {
    rot: CorruptionAct,
    owns_kill: bool,
    /// Whether there was anything to damage.
    is_damaged: bool,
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
        selects: NodeSelection::ONE_DISK,
        tags: &[FaultTag::HoldsNodes, FaultTag::LosesDisk, FaultTag::CorruptsFiles],
        offers: &[("corrupted SSTable", 4, "files: table, every: 600ms, lasting: 600ms")],
        ..FaultInfo::DEFAULT
    };

    /// Applies the rules of a wipe, because the damaged disk is replaced at the end.
    fn validate(
        _: &CorruptionSpec,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<(), ValidationError> {
        ProcessSpec::validate_disk_loss(suite, at)
    }

    fn draw(
        spec: &CorruptionSpec,
        scene: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>> {
        let victims = spec.process().victims(scene, rng).into_iter();
        let rot = |node| CorruptionAct { node, files: spec.files.clone(), mode: spec.mode };
        victims.map(|node| scene.whole(rot(node))).collect()
    }

    fn nemesis(rot: CorruptionAct) -> Corruption {
        Corruption { rot, owns_kill: false, is_damaged: false }
    }
}

impl Corruption {
    fn node(&self) -> &[String] {
        std::slice::from_ref(&self.rot.node)
    }
}

#[async_trait]
impl Nemesis for Corruption {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exit = cx.cluster.kill(self.node()).await?.into_values().next().flatten();
        self.owns_kill = exit.is_some();
        let outcome = exit.map_or_else(|| NOT_RUNNING.to_owned(), |exit| exit.to_string());
        cx.evidence.note("exit", outcome);
        if self.owns_kill {
            let CorruptionAct { node, files, mode } = &self.rot;
            let pattern =
                if files.contains(['*', '?']) { files.clone() } else { format!("{files}*") };
            let damage =
                cx.cluster.disk(node)?.corrupt(cx.fault, pattern, (*mode).into(), false)?;
            self.is_damaged = damage.is_some();
            cx.evidence.set_effective(self.is_damaged);
            if !self.is_damaged {
                cx.evidence.note(
                    checker::FaultWindow::REASON,
                    format!("no file with content matches `{files}`"),
                );
            }
            cx.evidence.note("corrupted", damage.unwrap_or_else(|| "nothing".to_owned()));
            cx.cluster.restart(self.node()).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.owns_kill {
            return Ok(Healed::Over);
        }
        if !self.is_damaged {
            // The node was started on an undamaged disk. If it has ended since, that is a crash
            // of the store.
            return Ok(Healed::Started(self.node().to_vec()));
        }
        let ran_on = cx.cluster.kill(self.node()).await?.into_values().any(|it| it.is_some());
        let found = if ran_on { "it ran on" } else { "it refused to go on" };
        cx.evidence.note(Evidence::ON_CORRUPTED_DISK, found);
        cx.cluster.disk(&self.rot.node)?.erase()?;
        Healed::restart(self.node(), cx.cluster).await
    }
}
