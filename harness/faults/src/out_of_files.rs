//! Prevents a node from opening further files and connections.
//!
//! The soft limit of the running process is lowered until every number below it is in use. Open
//! files stay open, and closed ones can be replaced. The node must keep serving its existing
//! clients and peers, must not close its log, and must accept new connections again later. The
//! harness tries to connect a new client until one is not served, because a connection may just
//! have been closed and made room.
//!
//! A node that is still starting is not affected until it serves clients. Without files it could
//! only end, and that would be caused by the fault, not by the store.

use sandbox::process::FilesEvidence;

use super::prelude::*;

pub struct OutOfFiles {
    node: String,
    /// Whether the limit is lowered.
    is_short: bool,
    /// Whether a new client was refused, or got no answer.
    is_closed: bool,
}

impl Fault for OutOfFiles {
    type Options = ProcessSpec;
    type Act = String;
    type Nemesis = OutOfFiles;

    const INFO: FaultInfo = FaultInfo {
        name: "out-of-files",
        about: "A node cannot open further files or connections. Existing connections keep working, \
            and new clients wait.",
        evidence: "open files, their limit, and whether a new client was served",
        example: "out-of-files: { every: 4s, lasting: 1s }",
        tags: &[FaultTag::HoldsNodes],
        offers: &[("out of files", 1, "every: 1s, lasting: 800ms")],
        ..FaultInfo::DEFAULT
    };

    fn draw(
        spec: &ProcessSpec,
        scene: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>> {
        spec.draw_each(scene, rng)
    }

    fn nemesis(node: String) -> OutOfFiles {
        OutOfFiles { node, is_short: false, is_closed: false }
    }
}

impl OutOfFiles {
    /// Lowers the limit to the files in use, and checks whether a new client is served.
    async fn shut(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let Some(FilesEvidence { open, limit }) = cx.cluster.node(&self.node)?.deny_files().await?
        else {
            return Ok(());
        };
        self.is_short = true;
        cx.evidence.note("files open", open);
        cx.evidence.note("soft limit", limit);
        self.is_closed = !cx.cluster.node(&self.node)?.answers_new_client().await;
        cx.evidence.set_effective(self.is_closed);
        cx.evidence.note("a new client", if self.is_closed { "not served" } else { "served" });
        Ok(())
    }
}

#[async_trait]
impl Nemesis for OutOfFiles {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.shut(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if self.is_closed { Ok(()) } else { self.shut(cx).await }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let runs = cx.cluster.node(&self.node)?.allow_files()?;
        if self.is_short && runs {
            // The node was not restarted, but must serve new clients again before the fault is
            // over.
            return Ok(Healed::Started(vec![self.node.clone()]));
        }
        cx.evidence.note("a new client, afterwards", NOT_RUNNING);
        Ok(Healed::Over)
    }
}
