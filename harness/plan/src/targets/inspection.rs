//! Optional debugging queries of a database under test: the copies of one key, and a node's failure detector.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use results::marks::Marks;
use serde::Serialize;

use super::NodeContext;

/// Read-only queries of running nodes.
#[async_trait]
pub trait Inspector: Send + Sync {
    /// Asks all `nodes` at once for their copy of `key`. Fails only if none of them answers within `timeout`.
    async fn show_key(
        &self,
        nodes: &[NodeContext],
        key: &str,
        timeout: Duration,
    ) -> Result<KeyReport>;

    /// Returns the state of the failure detector of `node`.
    async fn peer_view(&self, node: &NodeContext, timeout: Duration) -> Result<PeerView>;

    /// Returns the environment variables that make `node` log its internal events. `is_local` says whether the node
    /// runs on this machine. If so, the variables also turn on request tracing.
    fn recording_environment(&self, node: &NodeContext, is_local: bool)
    -> BTreeMap<String, String>;

    /// Parses the `text` of the nodes' coverage files. A *mark* is a named point in the code that a node has reached.
    fn recorded_marks(&self, text: &str) -> Marks;
}

/// Each node's copy of one key. `Display` prints `text`, and `Serialize` writes `json`.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub struct KeyReport {
    /// The report for a terminal.
    #[serde(skip)]
    pub text: String,
    /// The report for programs.
    pub json: serde_json::Value,
}

impl fmt::Display for KeyReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// One node's view of its peers. It prints as one line, which is empty if all is well.
#[derive(Clone, Debug, Default, Serialize)]
pub struct PeerView {
    /// The nodes that it has marked down.
    pub down: Vec<String>,
    /// The nodes whose heartbeats it misses. It marks them down only once enough other nodes miss them too.
    pub suspected: Vec<String>,
    /// The number of writes that it stores for hinted handoff.
    pub hints: u64,
}

impl fmt::Display for PeerView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PeerView { down, suspected, hints } = self;
        let plural = if *hints == 1 { "" } else { "s" };
        let mut parts = Vec::new();
        parts.extend((!down.is_empty()).then(|| format!("marks {} down", down.join(", "))));
        parts.extend((!suspected.is_empty()).then(|| format!("suspects {}", suspected.join(", "))));
        parts.extend((*hints > 0).then(|| format!("holds {hints} hint{plural}")));
        f.write_str(&parts.join("; "))
    }
}
