//! Kills nodes, and starts them again on their data.
//!
//! All signals are sent before waiting for any node to end. If the nodes died one after another,
//! the remaining ones could react.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};

pub(super) struct Kill {
    nodes: Vec<String>,
    /// The nodes that this fault killed, and must start again. Nodes that another fault ended are
    /// started by that fault.
    killed: Vec<String>,
}

impl Kill {
    pub(super) fn new(nodes: Vec<String>) -> Kill {
        Kill { nodes, killed: Vec::new() }
    }
}

impl FaultAction for Kill {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let exits = to.cluster.kill(&self.nodes).await?;
            let killed = exits.iter().filter(|(_, exit)| exit.is_some());
            self.killed = killed.map(|(node, _)| node.clone()).collect();
            to.evidence.has_bitten(!self.killed.is_empty());
            let told = |exit: Option<_>| exit.map_or(NOT_RUNNING.to_owned(), |it| format!("{it}"));
            let told = exits.into_iter().map(|(node, exit)| (node, told(exit))).collect();
            to.evidence.note_each("exit", &told);
            Ok(())
        })
    }

    /// Kills the nodes now, if another fault still held them when this one began.
    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { if self.killed.is_empty() { self.inject(to).await } else { Ok(()) } })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(Healed::start_again(&self.killed, to.cluster))
    }
}
