//! Debugging support for the bundled store (schism's own database). It shows each node's copy of a key and which peers
//! it considers down, and enables event logs. It also parses *coverage marks*: counters of how often a code path ran.

mod key_report;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use cluster::tasks::join_all;
use plan::targets::NodeContext;
use plan::targets::inspection::{Inspector, KeyReport, PeerView};
use resp::Reply;
use results::events::{STORE_EVENTS_FILE, STORE_TRACES_FILE};
use results::marks::{Hits, Marks};
use store::mark::{Mark, hits_in};
use store::replication::inspection::KeyState;
use store_cli::{EVENTS_VARIABLE, TRACES_VARIABLE};

use self::key_report::NodeReply;
use crate::{BundledStore, control};

#[async_trait]
impl Inspector for BundledStore {
    async fn show_key(
        &self,
        nodes: &[NodeContext],
        key: &str,
        timeout: Duration,
    ) -> Result<KeyReport> {
        let requests = nodes.iter().map(|node| async move {
            NodeReply { node: node.name.clone(), state: inspect(node, key, timeout).await }
        });
        key_report::build(key, &join_all(requests).await)
    }

    async fn peer_view(&self, node: &NodeContext, timeout: Duration) -> Result<PeerView> {
        let info = control::info(node.address, timeout).await?;
        let node_list = |field: &str| {
            let list = info.lines().find_map(|line| line.strip_prefix(field)).unwrap_or_default();
            list.split_terminator(',').map(str::to_owned).collect()
        };
        Ok(PeerView {
            down: node_list("nodes_down_list:"),
            suspected: node_list("nodes_suspected_list:"),
            hints: control::info_field(&info, "hints_pending")?, // Writes kept for unreachable nodes.
        })
    }

    /// Returns the variables that make `node` log its events. If it runs on this machine, it also traces requests.
    fn recording_environment(
        &self,
        node: &NodeContext,
        is_local: bool,
    ) -> BTreeMap<String, String> {
        let file_variable = |name: &str, file: &str| {
            (name.to_owned(), node.directory.join(file).display().to_string())
        };
        let mut variables = BTreeMap::from([file_variable(EVENTS_VARIABLE, STORE_EVENTS_FILE)]);
        variables.extend(is_local.then(|| file_variable(TRACES_VARIABLE, STORE_TRACES_FILE)));
        variables
    }

    /// Returns how often each mark was reached, according to the `text` of the nodes' coverage files.
    fn recorded_marks(&self, text: &str) -> Marks {
        let hits = |mark: Mark| Hits { about: mark.about().to_owned(), hits: hits_in(text, mark) };
        Mark::ALL.iter().map(|&mark| (mark.name().to_owned(), hits(mark))).collect()
    }
}

async fn inspect(node: &NodeContext, key: &str, timeout: Duration) -> Result<KeyState> {
    match control::request(node.address, &["KV.INSPECT", key], timeout).await? {
        Reply::Bulk(text) => yaml::parse(&text).context("KV.INSPECT did not describe a key"),
        other => bail!("KV.INSPECT returned {other:?}"),
    }
}
