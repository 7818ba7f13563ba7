//! Stops all nodes, changes their configuration, and starts them again.

mod adoption;

use anyhow::Result;
use futures_util::future::BoxFuture;

use self::adoption::{Adoption, THE_NEW_ONE};
use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::plan::configuration::{Configuration, Reconfiguration};

/// A change of the configuration.
pub(super) struct Reconfigure {
    change: Reconfiguration,
    /// The members of the cluster when the fault began.
    members: Vec<String>,
    /// The nodes that this fault stopped, and must start again.
    stopped: Vec<String>,
    /// The new configuration, until the nodes are started. `None` if the change was impossible.
    next: Option<Configuration>,
    /// Which nodes have shown the new configuration since they were started.
    adoption: Option<Adoption>,
}

impl Reconfigure {
    pub(super) fn new(change: Reconfiguration) -> Reconfigure {
        Reconfigure { change, members: Vec::new(), stopped: Vec::new(), next: None, adoption: None }
    }
}

impl FaultAction for Reconfigure {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let next = match to.cluster.configuration()?.after(&self.change) {
                Ok(next) => next,
                Err(why) => {
                    to.evidence.note("not applied", why.to_string());
                    return Ok(());
                }
            };
            let members = self.change.nodes.iter().filter(|node| !to.cluster.is_spare(node));
            self.members = members.cloned().collect();
            let exits = to.cluster.stop_in_order(&self.members).await?;
            let stopped = exits.iter().filter(|(_, exit)| exit.is_some());
            self.stopped = stopped.map(|(node, _)| node.clone()).collect();
            let told = |exit: Option<_>| exit.map_or(NOT_RUNNING.to_owned(), |it| format!("{it}"));
            let told = exits.into_iter().map(|(node, exit)| (node, told(exit))).collect();
            to.evidence.note_each("exit", &told);
            to.cluster.configure(&next)?;
            self.next = Some(next);
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            let healed = Healed::start_again(&self.stopped, to.cluster).await?;
            let mut members = to.cluster.addresses();
            members.retain(|node, _| self.members.contains(node));
            self.adoption = self.next.take().map(|next| Adoption::watch(next, members));
            Ok(healed)
        })
    }

    fn measure<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(adoption) = &mut self.adoption else { return Ok(()) };
            let shown = adoption.by_node().await;
            let all_returned = self.stopped.len() == self.members.len();
            let all_changed = shown.values().all(|it| *it == THE_NEW_ONE);
            to.evidence.has_bitten(all_returned && all_changed);
            to.evidence.note_each("configuration", &shown);
            Ok(())
        })
    }
}
