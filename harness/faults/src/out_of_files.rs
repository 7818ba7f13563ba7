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

/// The `out-of-files` fault: lowers one node's limit of open files.
pub struct OutOfFiles {
    node: String,
    /// Whether the limit is lowered.
    is_limit_lowered: bool,
    /// Whether a new client was refused, or got no answer.
    refuses_clients: bool,
}

impl Fault for OutOfFiles {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = OutOfFiles;

    const INFO: FaultInfo = FaultInfo {
        name: "out-of-files",
        about: "A node cannot open further files or connections. Existing connections keep working, \
            and new clients wait.",
        evidence: "open files, their limit, and whether a new client was served",
        example: "out-of-files: { every: 4s, lasting: 1s }",
        tags: &[FaultTag::ReservesNodes],
        explore_presets: &[("out of files", 1, "every: 1s, lasting: 800ms")],
        ..FaultInfo::DEFAULT
    };

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_each(cx, rng)
    }

    fn nemesis(node: String) -> OutOfFiles {
        OutOfFiles { node, is_limit_lowered: false, refuses_clients: false }
    }
}

impl OutOfFiles {
    /// Lowers the limit to the files in use, and checks whether a new client is served.
    async fn lower_limit(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let Some(FilesEvidence { open, limit }) =
            cx.cluster.node(&self.node)?.exhaust_descriptors().await?
        else {
            return Ok(());
        };
        self.is_limit_lowered = true;
        cx.evidence.note("files open", open);
        cx.evidence.note("soft limit", limit);
        self.refuses_clients = !cx.cluster.node(&self.node)?.answers_new_client().await;
        cx.evidence.set_effective(self.refuses_clients);
        cx.evidence
            .note("a new client", if self.refuses_clients { "not served" } else { "served" });
        Ok(())
    }
}

#[async_trait]
impl Nemesis for OutOfFiles {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.lower_limit(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if self.refuses_clients { Ok(()) } else { self.lower_limit(cx).await }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let is_running = cx.cluster.node(&self.node)?.restore_descriptors()?;
        if self.is_limit_lowered && is_running {
            // The node was not restarted, but must serve new clients again before the fault is
            // over.
            return Ok(Healed::Started(vec![self.node.clone()]));
        }
        cx.evidence.note("a new client, afterwards", NOT_RUNNING);
        Ok(Healed::Over)
    }
}
