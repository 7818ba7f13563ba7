//! Injects membership changes: a node joins, leaves, is removed or replaced, or gets another weight on the hash ring.
//!
//! Like an operator, the harness starts a *spare* (a node outside the cluster) or sends a request. The members then
//! carry out the change while other faults hit them. The harness follows it by *surveys*, in which it asks all members
//! for their view of the membership. Surveys run in the background, so an unresponsive node delays no other fault.
//!
//! The stages of a change, with the kinds of change that take each path on the right:
//! ```text
//! Surveying ──► Changing ──► Over          join, reweigh
//!     │               └──► AwaitingExit ──► Over   leave, remove: the member must exit
//!     └──► AwaitingDown ──► Changing ──► … remove, replace: the member must be marked down first
//! ```
//!
//! A node that is being removed keeps running, but is partitioned from the others. After the removal, the harness first
//! reconnects it to a single member. That member must refuse writes from the removed node, because such writes could
//! not reach most of their replicas.
//!
//! A change that has begun is never undone: the fault lasts until the change is complete, even beyond its planned end.
//!
//! A request with an unknown outcome may still take effect, so it is retried and never cancelled. Meanwhile, later
//! membership changes and faults that erase a disk must wait. If the members refuse a joining node, it is restarted.
//! If they still refuse it at the end of the fault, it stays a spare and the run reports their reason.

mod change;
mod planning;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use cluster::members::{self, MemberState, MembershipViews, NodeProbes};
use cluster::tasks::{JoinHandle, spawn};
pub(super) use plan::targets::membership::Change;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::change::ChangeMonitor;
pub(super) use self::change::{POLL_INTERVAL, REQUEST_TIMEOUT};
pub(crate) use self::planning::MemberSpec;
pub(super) use self::planning::{
    EVIDENCE_HELP, NODES_HELP, draw_change, overlaps_membership_change, require_spare,
    require_two_copies, validate_nodes,
};
use super::prelude::*;

pub(super) const NO_REPLY_YET: &str = "the members have yet to answer";

enum Stage {
    /// The members are being asked for their view of the membership before the change.
    Surveying(JoinHandle<Result<MembershipViews, String>>),
    /// The other members have yet to mark the killed or isolated member down.
    AwaitingDown(JoinHandle<()>),
    /// A background task polls the members until the change is complete, and returns their final views.
    Changing(JoinHandle<Result<MembershipViews, String>>),
    /// The change is complete, but the member that left still runs.
    AwaitingExit(Box<MembershipViews>),
    Over,
}

/// The state of one membership change, from the first survey to its completion.
pub struct MembershipChange {
    change: Change,
    stage: Stage,
    /// Whether the planned end of the fault has come.
    is_ending: Arc<AtomicBool>,
    /// Whether the members' view includes the change. From then on, the run reports that the fault took effect.
    has_begun: Arc<AtomicBool>,
    /// Why the change is not complete yet. If it never completes, the run reports this text.
    wait_reason: watch::Sender<String>,
    started_at: Option<Instant>,
    views_before: Option<MembershipViews>,
    join_refusals: u64,
    /// The error with which the joining node exited when it was last refused.
    last_refusal: Option<String>,
}

impl Stage {
    fn abort(&self) {
        match self {
            Stage::Surveying(task) | Stage::Changing(task) => task.abort(),
            Stage::AwaitingDown(task) => task.abort(),
            Stage::AwaitingExit(_) | Stage::Over => {}
        }
    }
}

impl Drop for MembershipChange {
    fn drop(&mut self) {
        self.stage.abort();
    }
}

impl MembershipChange {
    pub(super) fn new(change: Change) -> MembershipChange {
        MembershipChange {
            change,
            stage: Stage::Over,
            is_ending: Arc::default(),
            has_begun: Arc::default(),
            wait_reason: watch::Sender::new(NO_REPLY_YET.to_owned()),
            started_at: None,
            views_before: None,
            join_refusals: 0,
            last_refusal: None,
        }
    }

    fn start_survey(&mut self, cx: &mut FaultContext<'_>) {
        let nodes = cx.cluster.members().peers_of(self.change.node());
        self.stage = Stage::Surveying(spawn(survey_before_change(nodes)));
    }

    /// Whether the newest view in `survey` lists exactly the nodes that the harness itself counts as members.
    fn has_expected_members(&self, survey: &MembershipViews, cx: &mut FaultContext<'_>) -> bool {
        let nodes = cx.cluster.members().peers_of(self.change.node());
        nodes.keys().filter(|node| !cx.cluster.is_spare(node)).eq(survey.latest.members.keys())
    }

    /// Begins the change, once the first survey has recorded the membership before it.
    async fn begin(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        self.started_at = Some(Instant::now());
        match self.change.clone() {
            Change::Join { replaces: Some(lost), .. } => {
                return self.destroy_member(lost, cx).await;
            }
            Change::Join { node, replaces: None } => {
                cx.cluster.members().start_joining(&node, None).await?;
            }
            Change::Leave { node } => cx.cluster.members().mark_leaving(&node)?,
            Change::Remove { node, .. } => {
                cx.cluster.members().mark_leaving(&node)?;
                let all_nodes: Vec<String> = cx.cluster.addresses().into_keys().collect();
                cx.cluster.links().partition(cx.fault, &Grudge::isolate(&node, &all_nodes))?;
                self.await_down(node, cx);
                return Ok(());
            }
            Change::Reweigh { .. } => {}
        }
        self.start_monitor(cx);
        Ok(())
    }

    async fn destroy_member(&mut self, member: String, cx: &mut FaultContext<'_>) -> Result<()> {
        let Some(exit) = cx.cluster.members().destroy(&member).await? else {
            cx.evidence.note("not applied", format!("{member} was not running"));
            self.stage = Stage::Over;
            return Ok(());
        };
        cx.evidence.note("exit", exit.to_string());
        self.await_down(member, cx);
        Ok(())
    }

    /// Waits in the background until the others have marked `member` down, because they refuse to remove a live member.
    fn await_down(&mut self, member: String, cx: &mut FaultContext<'_>) {
        self.wait_reason.send_replace(format!("the members have not marked {member} down"));
        let nodes = cx.cluster.members().peers_of(self.change.node());
        self.stage = Stage::AwaitingDown(spawn(async move {
            while !members::query_views(&nodes).await.is_ok_and(|views| views.is_down(&member)) {
                sleep(POLL_INTERVAL).await;
            }
        }));
    }

    fn cancel(&mut self, cx: &mut FaultContext<'_>, why: &str) -> Result<()> {
        std::mem::replace(&mut self.stage, Stage::Over).abort();
        cx.evidence.note("not applied", why);
        cx.cluster.links().heal(cx.fault)?;
        match &self.change {
            Change::Leave { node } | Change::Remove { node, .. } => {
                cx.cluster.members().cancel_leave(node)
            }
            Change::Join { .. } | Change::Reweigh { .. } => Ok(()),
        }
    }

    fn start_monitor(&mut self, cx: &mut FaultContext<'_>) {
        let monitor = ChangeMonitor {
            nodes: cx.cluster.members().peers_of(self.change.node()),
            change: self.change.clone(),
            is_ending: self.is_ending.clone(),
            has_begun: self.has_begun.clone(),
            wait_reason: self.wait_reason.clone(),
        };
        self.stage = Stage::Changing(spawn(monitor.run()));
    }

    /// Starts the joining node again if the members refused it, as its supervisor would.
    async fn retry_join(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        let Change::Join { node, .. } = &self.change else { return Ok(()) };
        if let MemberState::Joining(Some(refusal)) = cx.cluster.members().state(node)? {
            self.join_refusals += 1;
            self.last_refusal = refusal.rsplit("error: ").next().map(str::to_owned);
            cx.evidence.note("refusals", self.join_refusals);
            cx.evidence.note("last refusal", refusal);
            cx.cluster.members().join_again(node).await?;
        }
        Ok(())
    }

    /// Reconnects a removed member to one of the remaining members, from which it learns of its removal.
    fn reconnect(&self, cx: &mut FaultContext<'_>, after: &MembershipViews) -> Result<()> {
        let Change::Remove { node, .. } = &self.change else { return Ok(()) };
        let others = after.latest.members.keys().skip(1).cloned();
        cx.cluster.links().partition(cx.fault, &Grudge::isolate(node, &others.collect::<Vec<_>>()))
    }

    /// Records the end of the change. If a member has left but still runs, enters `AwaitingExit`, to be called again.
    async fn complete(
        &mut self,
        cx: &mut FaultContext<'_>,
        after: Box<MembershipViews>,
    ) -> Result<()> {
        if let Change::Leave { node } | Change::Remove { node, .. } = &self.change {
            cx.cluster.members().stop_removed(node).await?;
            let MemberState::Spare(Some(exit)) = cx.cluster.members().state(node)? else {
                self.wait_reason
                    .send_replace(format!("{node} is no longer a member, but still runs"));
                self.stage = Stage::AwaitingExit(after);
                return Ok(());
            };
            cx.evidence.note("exit", exit.to_string());
            cx.cluster.links().heal(cx.fault)?;
        }
        let elapsed = self.started_at.map_or_default(|started_at| started_at.elapsed());
        cx.evidence.note("ms until it was complete", millis(elapsed));
        if let Some(before) = &self.views_before {
            record_difference(before, &after, cx.evidence);
        }
        cx.cluster.members().record_members(&after.latest)
    }
}

#[async_trait]
impl Nemesis for MembershipChange {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.start_survey(&mut cx);
        Ok(())
    }

    async fn poll(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        cx.evidence.set_effective(self.has_begun.load(Ordering::Relaxed));
        match &mut self.stage {
            Stage::Surveying(task) if task.is_finished() => match task.await? {
                // Without epochs, only the target's `list` command shows a change, so check that its output is right.
                Ok(before)
                    if before.latest.lacks_epoch
                        && !self.has_expected_members(&before, &mut cx) =>
                {
                    let listed: Vec<_> = before.latest.members.keys().collect();
                    let why =
                        format!("`membership.list` shows {listed:?}, which are not the members");
                    self.wait_reason.send_replace(why);
                    self.start_survey(&mut cx);
                }
                Ok(before) => {
                    self.views_before = Some(before);
                    self.begin(&mut cx).await?;
                }
                Err(why) => {
                    self.wait_reason.send_replace(why);
                    self.start_survey(&mut cx);
                }
            },
            Stage::AwaitingDown(task) if task.is_finished() => {
                if let Change::Join { node, replaces } = &self.change {
                    cx.cluster.members().start_joining(node, replaces.as_deref()).await?;
                }
                self.start_monitor(&mut cx);
            }
            Stage::Changing(task) if task.is_finished() => {
                let result = task.await?;
                self.stage = Stage::Over;
                match result {
                    Ok(after) => {
                        self.reconnect(&mut cx, &after)?;
                        self.complete(&mut cx, Box::new(after)).await?;
                    }
                    Err(why) => self.cancel(&mut cx, &why)?,
                }
            }
            Stage::Changing(_) => self.retry_join(&mut cx).await?,
            Stage::AwaitingExit(_) => {
                if let Stage::AwaitingExit(after) = std::mem::replace(&mut self.stage, Stage::Over)
                {
                    self.complete(&mut cx, after).await?;
                }
            }
            Stage::Surveying(_) | Stage::AwaitingDown(_) | Stage::Over => {}
        }
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        self.is_ending.store(true, Ordering::Relaxed);
        let can_cancel = match &self.stage {
            Stage::Surveying(_) => true,
            Stage::AwaitingDown(_) => matches!(self.change, Change::Remove { .. }),
            Stage::Changing(_) | Stage::AwaitingExit(_) | Stage::Over => false,
        };
        if can_cancel {
            let why = self.wait_reason.borrow().clone();
            self.cancel(&mut cx, &why)?;
        }
        Ok(if self.is_over() { Healed::Done } else { Healed::StillRunning })
    }

    fn progress(&self) -> FaultProgress {
        if self.is_over() { FaultProgress::Complete } else { FaultProgress::Applying }
    }

    fn is_over(&self) -> bool {
        matches!(self.stage, Stage::Over)
    }

    /// Records why the change was not complete in time, and heals the fault's partition.
    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if !self.is_over() {
            let refusal =
                self.last_refusal.as_ref().filter(|_| !self.has_begun.load(Ordering::Relaxed));
            cx.evidence
                .note(FaultWindow::NOT_COMPLETE, refusal.unwrap_or(&self.wait_reason.borrow()));
        }
        cx.cluster.links().heal(cx.fault)
    }
}

/// Records the members or their ring shares before and after the change, and the bytes that were transferred.
fn record_difference(before: &MembershipViews, after: &MembershipViews, evidence: &mut Evidence) {
    if after.latest.lacks_epoch {
        for (key, survey) in [("members before", before), ("members after", after)] {
            evidence.note(key, itertools::join(survey.latest.members.keys(), " "));
        }
        return;
    }
    let percent = |survey: &MembershipViews| {
        let shares = survey.latest.members.iter().filter_map(|(node, it)| Some((node, it.share?)));
        shares.map(|(node, share)| (node.clone(), json!((share * 100.0).round() as u64))).collect()
    };
    evidence.note_each("share before, %", &percent(before));
    evidence.note_each("share after, %", &percent(after));
    evidence.note("epoch before", before.latest.epoch);
    evidence.note("epoch after", after.latest.epoch);
    let received_by = |survey: &MembershipViews, node: &str| {
        survey.views[node].as_ref().map_or(0, |view| view.received_bytes)
    };
    let received = after.views.keys().map(|node| {
        let (bytes_before, now) = (received_by(before, node), received_by(after, node));
        // A node's counter starts from zero again after a restart.
        if now < bytes_before { now } else { now - bytes_before }
    });
    evidence.note("bytes exchanged", received.sum::<u64>());
}

/// Returns the state of the cluster before a change, or why none can begin.
pub(super) async fn survey_before_change(nodes: NodeProbes) -> Result<MembershipViews, String> {
    let survey = members::query_views(&nodes).await.map_err(|error| format!("{error:#}"))?;
    match &survey.latest.phase {
        Some(phase) => Err(format!("another change is in progress (phase `{phase}`)")),
        None => Ok(survey),
    }
}
