//! Requests one membership change (such as a node joining or leaving), and polls the members until it is complete. A
//! *view* is the member list as one node sees it. Most databases number their views with an increasing *epoch*.
//! The *latest* view is the one with the highest epoch, or the most common one if the database has no epochs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::members;
use cluster::members::{MembershipViews, NodeProbes};
use plan::targets::membership::{Change, ChangeError};
use tokio::sync::watch;
use tokio::time::sleep;

/// The timeout of a change request. It exceeds the time after which the member itself stops waiting for consensus.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(6);
/// How often the members are asked for their view of the membership.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The background task that drives one membership change.
pub(super) struct ChangeMonitor {
    pub(super) nodes: NodeProbes,
    pub(super) change: Change,
    /// Set when the fault is due to end. The monitor then gives up if it is certain that the change never began.
    pub(super) is_ending: Arc<AtomicBool>,
    /// Set once the members' latest view of the membership includes the change.
    pub(super) has_begun: Arc<AtomicBool>,
    /// Publishes why the change is not complete yet, so that the fault can report it.
    pub(super) wait_reason: watch::Sender<String>,
}

impl ChangeMonitor {
    /// Repeats the request until the change begins, and waits until it is complete. Returns each member's final view of
    /// the membership, or the reason for giving up.
    pub(super) async fn run(self) -> Result<MembershipViews, String> {
        // Giving up is safe only if the change cannot happen any more. Otherwise a leaving member could exit later,
        // which would be reported as a crash. A request that timed out may still succeed, and a join needs no request.
        let mut may_have_begun = matches!(self.change, Change::Join { .. });
        // Ask the members in turn, because a paused or partitioned member cannot reach consensus.
        for (name, node) in self.nodes.iter().cycle() {
            let should_give_up = self.is_ending.load(Ordering::Relaxed) && !may_have_begun;
            let changing_node = self.change.node();
            let reply = members::query_views_during(&self.nodes, Some(changing_node)).await;
            let wait_reason = match reply {
                Err(error) => format!("{error:#}"),
                Ok(views) if self.change.has_begun_in(&views.latest) => {
                    self.has_begun.store(true, Ordering::Relaxed);
                    match views.check_converged() {
                        Ok(()) => return Ok(views),
                        Err(wait_reason) => wait_reason,
                    }
                }
                // Send the request only to members. Without epochs, also skip the joining or leaving node, because it
                // may have formed a cluster of its own.
                Ok(MembershipViews { latest, .. })
                    if !latest.has_member(name) || latest.lacks_epoch && name == changing_node =>
                {
                    self.wait_reason.borrow().clone()
                }
                Ok(_) if should_give_up => return Err(self.wait_reason.borrow().clone()),
                Ok(_) => {
                    let result = node.request_change(&self.change, REQUEST_TIMEOUT).await;
                    may_have_begun |= !matches!(result, Err(ChangeError::Refused(_)));
                    match (result, &self.change) {
                        (Err(error), _) => error.to_string(),
                        (Ok(()), Change::Join { node, .. }) => format!("{node} has yet to join"),
                        (Ok(()), _) => "the change has just begun".to_owned(),
                    }
                }
            };
            self.wait_reason.send_replace(wait_reason);
            sleep(POLL_INTERVAL).await;
        }
        unreachable!("a cluster has nodes")
    }
}
