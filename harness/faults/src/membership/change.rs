//! Requests one membership change, and monitors it until it is complete.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::members;
use cluster::members::{MembershipViews, NodeProbes};
use plan::targets::membership::{Change, ChangeError};
use tokio::sync::watch;
use tokio::time::sleep;

/// How long to wait for a member to get a change agreed. It exceeds the member's own timeout.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(6);
/// How often the members are asked for their view of the membership.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The background task that drives one membership change.
pub(super) struct ChangeMonitor {
    pub(super) nodes: NodeProbes,
    pub(super) change: Change,
    /// Set at the fault's planned end. The change is then given up, unless it has begun or a request may still apply.
    pub(super) is_ending: Arc<AtomicBool>,
    /// Set once the members' latest view of the membership includes the change.
    pub(super) has_begun: Arc<AtomicBool>,
    /// Publishes why the change is not complete yet, for the fault's evidence.
    pub(super) wait_reason: watch::Sender<String>,
}

impl ChangeMonitor {
    /// Requests the change until it begins, and waits until it is complete. Returns the members' views afterwards (a
    /// *survey*), or why the change was given up.
    pub(super) async fn run(self) -> Result<MembershipViews, String> {
        // The members agree on changes by consensus, so a later ballot can complete a change whose request timed out.
        // If the harness had given up by then, it would report the exit of the leaving member as a crash.
        let mut may_have_begun = matches!(self.change, Change::Join { .. });
        // Rotate through the members, because a paused or partitioned member cannot get a change decided.
        for (name, node) in self.nodes.iter().cycle() {
            let should_give_up = self.is_ending.load(Ordering::Relaxed) && !may_have_begun;
            let views = members::query_views_during(&self.nodes, Some(self.change.node())).await;
            let wait_reason = match views {
                Err(error) => format!("{error:#}"),
                Ok(survey) if self.change.has_begun_in(&survey.latest) => {
                    self.has_begun.store(true, Ordering::Relaxed);
                    match survey.check_converged() {
                        Ok(()) => return Ok(survey),
                        Err(wait_reason) => wait_reason,
                    }
                }
                Ok(MembershipViews { latest, .. })
                    if !latest.has_member(name)
                        || latest.lacks_epoch && name == self.change.node() =>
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
