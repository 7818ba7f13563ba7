//! Injects faults into a cluster, heals them, and measures their effect.
//!
//! Each [`Act`] of a plan has a [`FaultAction`]. Its evidence is measured from outside the node,
//! except for disk operations, which only the node's file layer can count. The nemesis treats all
//! faults alike.
//!
//! | fault | injected by | healed by | had an effect if |
//! |---|---|---|---|
//! | `partition` | dropping packets | no longer dropping them | packets were dropped on its links |
//! | `impair` | a detour for packets | ending the detour | delay, loss, … were measured as requested |
//! | `clock` | a wrong time | the true time | the node answered a time that was certainly wrong |
//! | `kill` | SIGKILL to all nodes at once | starting them | a node ended by that signal |
//! | `restart` | SIGTERM and a start, node by node | – | a node ended |
//! | `pause` | SIGSTOP | SIGCONT | every thread was seen stopped |
//! | `storm` | SIGKILL and a start, repeatedly | letting it start | it was killed again soon after a start |
//! | `slow-start` | SIGKILL, and a start with pauses | letting the node run | it was seen stopped during the start |
//! | `out-of-files` | a lowered limit of open files | the original limit | a new client was not served |
//! | `power-loss` | SIGKILL, and undoing unsynced writes | starting the nodes | a node ended by that signal |
//! | `crash-at` | an order to end at a point | starting the node | it ended at that point |
//! | `disk` | failing or slow operations | ending them | such operations were counted |
//! | `damage` | SIGKILL, a damaged file, and a start | replacing the disk | a file was changed |
//! | `wipe` | SIGKILL, and deleting all data | starting the node | files were removed, and none was left |
//! | `rollback` | copying the data | SIGKILL, and a start on the copy | files had changed since the copy |
//! | `reconfigure` | SIGTERM, and a new configuration | starting the nodes | all nodes show the new replica sets |
//! | `swap-disks` | SIGTERM, and a start on the other disk | swapping back | both were stopped, and the disks swapped |
//! | `lose-datacentre` | SIGKILL, deleting all data, and `KV.CHANGE` | starting the nodes, which join | the others have taken out its members |
//! | `join` | starting a spare node | – | the members use a map of the cluster with the change |
//! | `leave`, `reweigh` | `KV.CHANGE` | – | the same |
//! | `remove` | a cut, and `KV.CHANGE` | ending the cut | the same |
//! | `replace` | SIGKILL, deleting all data, and starting a spare node | – | the same |
//!
//! After `damage`, `wipe`, `rollback` and `reconfigure`, nodes must also catch up with each other. After
//! `disk`, a node that was refused an operation is restarted. `swap-disks` swaps back only if a
//! node refused to start.

mod clock;
mod crash_at;
mod damage;
mod disk;
mod evidence;
mod impair;
mod kill;
mod lose_datacentre;
mod members;
mod out_of_files;
mod partition;
mod pause;
mod power_loss;
mod reconfigure;
mod restart;
mod rollback;
mod slow_start;
mod storm;
mod swap_disks;
mod wipe;

use anyhow::Result;
use futures_util::future::BoxFuture;

use crate::cluster::Cluster;
use crate::plan::fault::Act;

pub(crate) use evidence::{Evidence, millis};
pub(crate) use impair::measure_wan;
pub(crate) use wipe::hindrance;

/// A fault that is applied to a cluster. *Order of calls*: `inject poll* heal measure?`.
pub(crate) trait FaultAction: Send {
    /// Injects the fault.
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>>;
    /// Continues the fault. Called every few dozen milliseconds while it is in force.
    fn poll<'a>(&'a mut self, _: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
    /// Ends the fault.
    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>>;
    /// Returns whether the fault has ended. `poll` is called until then, also after
    /// [`Healed::Continues`].
    fn is_over(&self) -> bool {
        true
    }
    /// Measures the nodes that [`heal`](FaultAction::heal) started, once all of them are back.
    fn measure<'a>(&'a mut self, _: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// What a fault works on.
pub(crate) struct Target<'a> {
    /// Number of the fault, by which the network distinguishes the cuts of different faults.
    pub(crate) fault: u64,
    pub(crate) cluster: &'a mut Cluster,
    /// Where the fault records its measurements.
    pub(crate) evidence: &'a mut Evidence,
}

/// What remains to be done after a fault was healed.
pub(crate) enum Healed {
    /// Nothing.
    Over,
    /// These nodes were just started, and are not back yet. The caller follows them in the
    /// background, so that other faults begin on time.
    Started(Vec<String>),
    /// The cluster goes on with a change that was begun, until [`FaultAction::is_over`].
    Continues,
}

impl Healed {
    /// Starts `nodes` again, if there are any.
    async fn start_again(nodes: &[String], cluster: &mut Cluster) -> Result<Healed> {
        if nodes.is_empty() {
            return Ok(Healed::Over);
        }
        cluster.start_again(nodes).await?;
        Ok(Healed::Started(nodes.to_vec()))
    }
}

/// Returns the action for `act`.
pub(crate) fn action(act: &Act) -> Box<dyn FaultAction> {
    match act {
        Act::Partition(grudge) => Box::new(partition::Cut::new(grudge.clone())),
        Act::Impair(what) => Box::new(impair::Impair::new(what.clone())),
        Act::Clock(wrong) => Box::new(clock::Clock::new(wrong.clone())),
        Act::Kill(nodes) => Box::new(kill::Kill::new(nodes.clone())),
        Act::Restart(what) => Box::new(restart::Restart::new(what.clone())),
        Act::Pause(nodes) => Box::new(pause::Pause(nodes.clone())),
        Act::Storm(node) => Box::new(storm::Storm::new(node.clone())),
        Act::SlowStart(node) => Box::new(slow_start::SlowStart::new(node.clone())),
        Act::OutOfFiles(node) => Box::new(out_of_files::OutOfFiles::new(node.clone())),
        Act::PowerLoss(nodes) => Box::new(power_loss::PowerLoss::new(nodes.clone())),
        Act::CrashAt(what) => Box::new(crash_at::CrashAt::new(what.clone())),
        Act::Disk(what) => Box::new(disk::Disk::new(what.clone())),
        Act::Damage(what) => Box::new(damage::Damage::new(what.clone())),
        Act::Wipe(node) => Box::new(wipe::Wipe::new(node.clone())),
        Act::Rollback(node) => Box::new(rollback::Rollback::new(node.clone())),
        Act::Reconfigure(change) => Box::new(reconfigure::Reconfigure::new(change.clone())),
        Act::SwapDisks(nodes) => Box::new(swap_disks::SwapDisks::new(nodes.clone())),
        Act::LoseDatacentre(what) => Box::new(lose_datacentre::LoseDatacentre::new(what.clone())),
        Act::Join(_) | Act::Leave(_) | Act::Remove(_) | Act::Replace(_) | Act::Reweigh(_) => {
            Box::new(members::ChangeOfMembers::new(act))
        }
    }
}
