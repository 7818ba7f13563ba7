//! Requests one membership change, and monitors it until it is complete.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::members;
use cluster::members::{MembershipSurvey, NodeProbes};
use plan::targets::membership::{Change, ChangeError};
use tokio::sync::watch;
use tokio::time::sleep;

/// How long a member may take to have a change decided. It gives up by itself before that.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(6);
/// The interval between two polls.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Follows a change in the background.
pub(super) struct ChangeMonitor {
    pub(super) nodes: NodeProbes,
    pub(super) change: Change,
    /// Set at the planned end of the fault: a change that has not begun by then is given up, unless a request
    /// for it may have had an effect.
    pub(super) is_ending: Arc<AtomicBool>,
    /// Set once the members use a map with the change.
    pub(super) has_begun: Arc<AtomicBool>,
    /// Publishes what the change waits for.
    pub(super) waits_for: watch::Sender<String>,
}

impl ChangeMonitor {
    /// Asks for the change until it begins, and waits until it is complete. Returns the state of the
    /// cluster after it, or why it was given up.
    pub(super) async fn run(self) -> Result<MembershipSurvey, String> {
        // Votes never expire, so any later ballot can complete a change whose request timed out. If the
        // harness had given up by then, the member that leaves would count as crashed.
        let mut may_have_begun = matches!(self.change, Change::Join { .. });
        // Each request goes to another member, because one that is paused or partitioned decides nothing.
        for (name, node) in self.nodes.iter().cycle() {
            let is_last = self.is_ending.load(Ordering::Relaxed) && !may_have_begun;
            let why = match members::survey_during(&self.nodes, Some(self.change.node())).await {
                Err(why) => format!("{why:#}"),
                Ok(survey) if self.change.is_in(&survey.latest) => {
                    self.has_begun.store(true, Ordering::Relaxed);
                    match survey.check_settled() {
                        Ok(()) => return Ok(survey),
                        Err(why) => why,
                    }
                }
                Ok(MembershipSurvey { latest, .. })
                    if !latest.has_member(name)
                        || latest.lacks_epoch && name == self.change.node() =>
                {
                    self.waits_for.borrow().clone()
                }
                Ok(_) if is_last => return Err(self.waits_for.borrow().clone()),
                Ok(_) => {
                    let result = node.request(&self.change, REQUEST_TIMEOUT).await;
                    may_have_begun |= !matches!(result, Err(ChangeError::Refused(_)));
                    match (result, &self.change) {
                        (Err(error), _) => error.to_string(),
                        (Ok(()), Change::Join { node, .. }) => format!("{node} has yet to join"),
                        (Ok(()), _) => "the change has just begun".to_owned(),
                    }
                }
            };
            self.waits_for.send_replace(why);
            sleep(POLL_INTERVAL).await;
        }
        unreachable!("a cluster has nodes")
    }
}
