//! Checks that the replicas have converged: sends the same read-only transactions to every node at the end of a run,
//! and compares the replies. They stay out of the history, where checkers would report a lagging reply as stale.

use anyhow::Result;
use checker::notes::Comparison;
use checker::{History, Value};
use cluster::tasks::try_join_all;
use workloads::{BrokenClient, Completion, Invocation, Workload};

use super::lanes::FinalReads;
use super::rule::compare_replies;
use crate::clients::slot::NodeEndpoint;

/// One node's reply to each read (`None` if it failed). The list ends early if the connection was lost.
pub(super) type Replies = Vec<Option<Value>>;

/// Sends every read of `batch` to each of its nodes, and returns the replies by node name. A node that is down just
/// gives no replies. Only a `BrokenClient`, a failure of the client program itself, is an error.
pub(super) async fn collect_replies(batch: &FinalReads) -> Result<Vec<(String, Replies)>> {
    let FinalReads { connector, nodes, invocations: reads, timeout, .. } = batch;
    let ask_node = async |(name, address): &NodeEndpoint| -> Result<_> {
        let mut replies = Vec::new();
        match connector.connect(*address, *timeout).await {
            Err(error) => BrokenClient::from_connect_error(&error).cloned().map_or(Ok(()), Err)?,
            Ok(mut client) => {
                while let Some(read) = reads.get(replies.len()).filter(|_| client.is_usable()) {
                    replies.push(match client.invoke(read).await {
                        Completion::Ok(value, _) => Some(value),
                        Completion::Fail(_) | Completion::Info(_) => None, // `Info`: the outcome is unknown.
                    });
                }
                client.fatal_error().cloned().map_or(Ok(()), Err)?; // As above, fail only if the client broke.
            }
        }
        Ok((name.clone(), replies))
    };
    try_join_all(nodes.iter().map(ask_node).collect()).await
}

/// Compares the replies. `history` shows which updates are indeterminate, and so may be on only some replicas.
pub(super) fn compare(
    workload: &dyn Workload,
    history: &History,
    reads: &[Invocation],
    by_node: &[(String, Replies)],
) -> Comparison {
    let replies_to = |(index, read): (usize, &Invocation)| {
        let replies = by_node.iter().filter_map(|(_, replies)| replies.get(index)?.as_ref());
        (read.clone(), replies.collect())
    };
    let mut comparison =
        compare_replies(workload, history, reads.iter().enumerate().map(replies_to));
    let without_reply = by_node.iter().filter(|(_, replies)| replies.iter().all(Option::is_none));
    comparison.silent = without_reply.map(|(name, _)| name.clone()).collect(); // These nodes answered no read.
    comparison
}
