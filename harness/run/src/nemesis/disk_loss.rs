//! Decides when a fault may destroy a disk without destroying the last copy of a write.

use std::time::Duration;

use cluster::catch_up::{CatchUpBacklog, behind};
use cluster::tasks::spawn;
use cluster::{Cluster, catch_up};
use plan::fault::FaultTag;
use plan::schedule::PlannedFault;
use tokio::time::timeout;

use super::{ActiveFault, FaultScheduler};

/// How long nodes may take to answer whether a disk may be lost. All other faults wait meanwhile.
const STATUS_TIMEOUT: Duration = Duration::from_millis(10);

impl FaultScheduler {
    /// Returns why `fault` must not begin now.
    pub(super) async fn reason_to_wait(
        &mut self,
        cluster: &Cluster,
        fault: &PlannedFault,
    ) -> Option<String> {
        // The steps of a scenario wait by themselves.
        if !fault.act.moves_keys() || fault.act.has(FaultTag::HasSteps) {
            return None;
        }
        if self.is_failing_over {
            return Some("not all nodes follow the new primary yet".to_owned());
        }
        let mut unended = self.active.values().chain(self.recovering.values());
        let wiped = unended.clone().filter_map(ActiveFault::wiped_node);
        let unfinished = reason_to_wait(wiped, &CatchUpBacklog::new());
        if unfinished.is_some() {
            return unfinished;
        }
        if unended.clone().any(ActiveFault::changes_members) {
            return Some("a membership change is in progress".to_owned());
        }
        if unended.any(|other| other.fault.act.moves_keys()) {
            return Some("nodes have not caught up since they were reconfigured".to_owned());
        }
        // Health checks can take longer than the fault lasts, which would cancel it.
        if cluster.target.info.is_always_caught_up {
            return None;
        }
        let nodes = cluster.probes();
        let ask = || spawn(async move { catch_up::ask(&nodes).await });
        let answers = timeout(STATUS_TIMEOUT, self.backlog_query.get_or_insert_with(ask)).await;
        let Ok(answers) = answers else {
            return Some("not every node has reported whether it has caught up".to_owned());
        };
        self.backlog_query = None;
        reason_to_wait([], &answers.expect("the task that asks the nodes does not panic"))
    }
}

/// Returns why no disk may be lost now, or `None` if one may. `unfinished` are the nodes that have
/// lost their disk and have not caught up since.
fn reason_to_wait<'n>(
    unfinished: impl IntoIterator<Item = &'n str>,
    backlogs: &CatchUpBacklog,
) -> Option<String> {
    let lost = unfinished.into_iter().next();
    let lost = lost.map(|node| format!("{node} has not caught up since its own disk was lost"));
    lost.or_else(|| {
        backlogs.iter().find_map(|(node, backlog)| match backlog {
            Ok(0) | Err(_) => None,
            Ok(replicas) => Some(behind(node, *replicas)),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backlogs(n2: Result<u64, String>) -> CatchUpBacklog {
        CatchUpBacklog::from([("n1".to_owned(), Ok(0)), ("n2".to_owned(), n2)])
    }

    #[test]
    fn a_disk_may_be_lost_where_all_others_are_whole() {
        assert_eq!(reason_to_wait([], &backlogs(Ok(0))), None);
    }

    #[test]
    fn no_second_disk_is_lost_before_the_first_is_made_good() {
        let why = reason_to_wait(["n2"], &backlogs(Ok(0))).expect("n2 has not caught up");
        assert_eq!(why, "n2 has not caught up since its own disk was lost");
        let why =
            reason_to_wait([], &backlogs(Ok(1))).expect("n2 has to catch up for another reason");
        assert_eq!(why, "n2 has yet to sync with 1 replicas");
    }

    #[test]
    fn a_silent_node_that_kept_its_disk_holds_up_nothing() {
        assert_eq!(reason_to_wait([], &backlogs(Err("killed".to_owned()))), None);
        let lost = reason_to_wait(["n2"], &backlogs(Err("killed".to_owned())));
        assert!(lost.is_some(), "a node that lost its disk must hold up others");
    }
}
