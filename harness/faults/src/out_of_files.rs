//! The `out-of-files` fault: exhausts a node's file descriptors, so that it cannot open files or accept connections.
//!
//! The soft `RLIMIT_NOFILE` of the process is lowered until every descriptor below it is in use. The node must keep
//! serving its existing clients and peers, must not close its log, and must accept new connections again afterwards. A
//! closed connection frees a descriptor, so each `poll` lowers the limit again, until a new client gets no answer.
//!
//! The fault waits until a starting node serves clients, because a node may rightly exit if it cannot open its files.

use sandbox::process::FilesEvidence;

use super::prelude::*;

/// The state of one active `out-of-files` fault. Its *act*, the entry in the plan, is only the name of the node.
pub struct OutOfFiles {
    node: String,
    is_limit_lowered: bool,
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
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("out of files", 1, "every: 1s, lasting: 800ms")],
        ..FaultInfo::DEFAULT
    };

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> OutOfFiles {
        OutOfFiles { node, is_limit_lowered: false, refuses_clients: false }
    }
}

impl OutOfFiles {
    /// Lowers the limit, and records whether a new client is served. Does nothing if the node is down or starting.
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
            // `Started` normally reports a restart. Here it only makes the scheduler wait until the node answers again.
            return Ok(Healed::Started(vec![self.node.clone()]));
        }
        cx.evidence.note("a new client, afterwards", NOT_RUNNING);
        Ok(Healed::Done)
    }
}
