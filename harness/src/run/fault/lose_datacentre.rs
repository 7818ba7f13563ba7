//! Loses a whole data centre for good, and rebuilds it from the others.
//!
//! All its nodes are killed at once, and their data is deleted. Then the harness does what an operator
//! does: it has the others take out one lost member after the other, and starts the same nodes again
//! with empty directories, one after the other, so that they join.
//!
//! ```text
//! Surveying ──► Removing ──► Joining (n5) ──► Joining (n6) ──► Over
//! ```
//!
//! As with every change of members, what was begun is not undone at the planned end of the fault, which
//! then lasts until the data centre is complete again.

use std::collections::VecDeque;

use anyhow::Result;
use checker::FaultWindow;
use futures_util::future::BoxFuture;
use store::cluster::map::ClusterMap;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::members::{ASK_AGAIN, ChangeOfMembers, DECISION, UNANSWERED, before};
use super::{Evidence, FaultAction, Healed, Target, millis};
use crate::cluster::members;
use crate::cluster::members::{Addresses, Survey};
use crate::plan::fault::{Act, LostDatacentre};

/// How far the fault has got.
enum Stage {
    /// The members are asked for their map before the loss.
    Surveying(JoinHandle<Result<Survey, String>>),
    /// The other members take the lost ones out.
    Removing(JoinHandle<ClusterMap>),
    /// One node joins with an empty directory. Its evidence is its own.
    Joining(Box<ChangeOfMembers>, Evidence),
    Over,
}

pub(super) struct LoseDatacentre {
    what: LostDatacentre,
    stage: Stage,
    /// What the removal waits for.
    waits_for: watch::Sender<String>,
    /// The nodes that have yet to join again.
    lost: VecDeque<String>,
    begun: Instant,
}

impl Drop for LoseDatacentre {
    fn drop(&mut self) {
        match &self.stage {
            Stage::Surveying(task) => task.abort(),
            Stage::Removing(task) => task.abort(),
            Stage::Joining(..) | Stage::Over => {}
        }
    }
}

impl LoseDatacentre {
    pub(super) fn new(what: LostDatacentre) -> LoseDatacentre {
        let (waits_for, lost) = (watch::Sender::new(UNANSWERED.to_owned()), VecDeque::new());
        LoseDatacentre { what, stage: Stage::Over, waits_for, lost, begun: Instant::now() }
    }

    /// Kills all nodes of the data centre at once, deletes their data, and has them taken out.
    async fn lose(&mut self, before: &Survey, to: &mut Target<'_>) -> Result<()> {
        self.begun = Instant::now();
        let exits = to.cluster.lose_all(&self.what.nodes).await?;
        if exits.is_empty() {
            to.evidence.note("not applied", "none of its nodes was running");
            self.stage = Stage::Over;
            return Ok(());
        }
        to.evidence.note("epoch before", before.map.epoch);
        let told = exits.iter().map(|(node, exit)| (node.clone(), exit.to_string())).collect();
        to.evidence.note_each("exit", &told);
        self.lost = exits.into_keys().collect();
        let (lost, waits_for) = (self.lost.clone().into(), self.waits_for.clone());
        self.stage = Stage::Removing(tokio::spawn(remove(to.cluster.addresses(), lost, waits_for)));
        Ok(())
    }

    /// Lets the next lost node join, or ends the fault if there is none.
    async fn rebuild(&mut self, to: &mut Target<'_>) -> Result<()> {
        let Some(node) = self.lost.pop_front() else {
            to.evidence.note("ms until it was rebuilt", millis(self.begun.elapsed()));
            self.stage = Stage::Over;
            return Ok(());
        };
        let mut join = Box::new(ChangeOfMembers::new(&Act::Join(vec![node])));
        let mut evidence = Evidence::default();
        let (fault, cluster) = (to.fault, &mut *to.cluster);
        join.inject(Target { fault, cluster, evidence: &mut evidence }).await?;
        self.stage = Stage::Joining(join, evidence);
        Ok(())
    }
}

impl FaultAction for LoseDatacentre {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        self.stage = Stage::Surveying(tokio::spawn(before(to.cluster.addresses())));
        Box::pin(async { Ok(()) })
    }

    fn poll<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match &mut self.stage {
                Stage::Surveying(task) if task.is_finished() => match task.await? {
                    Ok(before) => self.lose(&before, &mut to).await?,
                    Err(why) => {
                        self.waits_for.send_replace(why);
                        self.stage = Stage::Surveying(tokio::spawn(before(to.cluster.addresses())));
                    }
                },
                Stage::Removing(task) if task.is_finished() => {
                    let after = task.await?;
                    to.evidence.has_bitten(true);
                    to.evidence.note("ms until it was taken out", millis(self.begun.elapsed()));
                    to.evidence.note("epoch without it", after.epoch);
                    to.cluster.record_members(&after)?;
                    self.rebuild(&mut to).await?;
                }
                Stage::Joining(join, evidence) => {
                    let (fault, cluster) = (to.fault, &mut *to.cluster);
                    join.poll(Target { fault, cluster, evidence }).await?;
                    if join.is_over() {
                        for name in ["epoch after", "bytes exchanged"] {
                            if let Some(value) = evidence.notes().get(name) {
                                to.evidence.note(name, value);
                            }
                        }
                        self.rebuild(&mut to).await?;
                    }
                }
                Stage::Surveying(_) | Stage::Removing(_) | Stage::Over => {}
            }
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if let Stage::Surveying(task) = &self.stage {
                task.abort();
                self.stage = Stage::Over;
                to.evidence.note("not applied", &*self.waits_for.borrow());
            }
            Ok(if self.is_over() { Healed::Over } else { Healed::Continues })
        })
    }

    fn is_over(&self) -> bool {
        matches!(self.stage, Stage::Over)
    }

    /// Records what the data centre waits for that was not rebuilt in time.
    fn measure<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match &mut self.stage {
                Stage::Joining(join, evidence) => {
                    let (fault, cluster) = (to.fault, &mut *to.cluster);
                    join.measure(Target { fault, cluster, evidence }).await?;
                    let waits_for = evidence.notes().get(FaultWindow::NOT_COMPLETE).cloned();
                    to.evidence.note(FaultWindow::NOT_COMPLETE, waits_for);
                }
                Stage::Removing(_) => {
                    to.evidence.note(FaultWindow::NOT_COMPLETE, &*self.waits_for.borrow());
                }
                Stage::Surveying(_) | Stage::Over => {}
            }
            Ok(())
        })
    }
}

/// Has the members declare those `lost` dead, and waits until none of them is a member. Returns the
/// map that all members use then.
async fn remove(
    nodes: Addresses,
    lost: Vec<String>,
    waits_for: watch::Sender<String>,
) -> ClusterMap {
    // Each request goes to another member, because one that is paused or cut off decides nothing.
    let mut alive = nodes.iter().filter(|(name, _)| !lost.contains(name)).cycle();
    loop {
        let why = match members::survey(&nodes).await {
            Err(why) => format!("{why:#}"),
            Ok(survey) => match next_to_remove(&survey, &lost) {
                Some(member) if !members::is_down(&nodes, member).await => {
                    format!("the members do not believe {member} to be down")
                }
                Some(member) => {
                    let request = ["REMOVE", member, "ACCEPT-LOSS"];
                    let next = alive
                        .by_ref()
                        .take(nodes.len())
                        .find(|(name, _)| survey.map.has_member(name));
                    let (_, &at) = next.expect("more than half of the members are left");
                    match members::change(at, &request, DECISION).await {
                        Ok(()) => format!("{member} has just been declared dead"),
                        Err(why) => why.to_string(),
                    }
                }
                None => match members::settled(&nodes).await {
                    Ok(map) if !lost.iter().any(|node| map.has_member(node)) => {
                        return map;
                    }
                    Ok(_) => "the lost members have yet to be taken out".to_owned(),
                    Err(why) => why,
                },
            },
        };
        waits_for.send_replace(why);
        sleep(ASK_AGAIN).await;
    }
}

/// Returns the first of the `lost` members that was not declared dead yet.
fn next_to_remove<'l>(survey: &Survey, lost: &'l [String]) -> Option<&'l String> {
    let is_left = |node: &&String| {
        survey.map.has_member(node)
            && !survey.map.dead.iter().any(|dead| dead.as_str() == node.as_str())
    };
    lost.iter().find(is_left)
}
