//! Keeps faults from destroying every copy of a write, which no store could survive.
//!
//! Some faults *move keys*: a disk loss, a membership change, or a reconfiguration of which nodes store a key. Nodes
//! must then *catch up*: fetch the data that they lack. The next such fault is delayed until they have. A fault's *act*
//! says what it does, and to which nodes. The *current* acts are those of faults that are active or still recovering.

use std::time::Duration;

use cluster::Cluster;
use cluster::catch_up::{self, CatchUpBacklog};
use cluster::tasks::spawn;
use plan::fault::{Act, FaultTag};
use plan::schedule::PlannedFault;
use tokio::time::timeout;

use super::FaultScheduler;

/// How long `reason_to_wait` blocks the scheduler for the nodes' answers. A slower query continues in the background.
const STATUS_TIMEOUT: Duration = Duration::from_millis(10);

impl FaultScheduler {
    /// Returns why `fault` must not begin yet, or `None` if it may.
    pub(super) async fn reason_to_wait(
        &mut self,
        cluster: &Cluster,
        fault: &PlannedFault,
    ) -> Option<String> {
        // A scenario (a script of faults) never waits as a whole. Each fault that it starts is checked here separately.
        if !fault.act.moves_keys() || fault.act.has_tag(FaultTag::IsScenario) {
            return None;
        }
        if self.is_failing_over {
            return Some("not all nodes follow the new primary yet".to_owned());
        }
        let wiped = self.current_acts().filter_map(Act::wiped_node);
        if let Some(reason) = catch_up_blocker(wiped, /* backlogs */ &CatchUpBacklog::new()) {
            return Some(reason);
        }
        if self.current_acts().any(Act::changes_members) {
            return Some("a membership change is in progress".to_owned());
        }
        if self.current_acts().any(Act::moves_keys) {
            return Some("nodes have not caught up since they were reconfigured".to_owned());
        }
        // Skip the query if this target never has to catch up. A slow query could delay the fault past its planned end.
        if cluster.target.info.is_always_caught_up {
            return None;
        }
        let status_clients = cluster.probes();
        let ask = || spawn(async move { catch_up::query_backlogs(&status_clients).await });
        let answers = timeout(STATUS_TIMEOUT, self.catch_up_query.get_or_insert_with(ask)).await;
        let Ok(answers) = answers else {
            return Some("not every node has reported whether it has caught up".to_owned());
        };
        self.catch_up_query = None;
        let backlogs = answers.expect("the task that asks the nodes does not panic");
        catch_up_blocker(/* wiped_nodes */ [], &backlogs)
    }
}

/// Describes a node that has not caught up, if there is one. `wiped_nodes` are still refetching their lost data.
/// `backlogs` says how many replicas each node must still sync with. Nodes that did not answer are ignored.
fn catch_up_blocker<'n>(
    wiped_nodes: impl IntoIterator<Item = &'n str>,
    backlogs: &CatchUpBacklog,
) -> Option<String> {
    let wiped = wiped_nodes.into_iter().next();
    let reason = wiped.map(|node| format!("{node} has not caught up since its own disk was lost"));
    reason.or_else(|| {
        backlogs.iter().find_map(|(node, backlog)| match backlog {
            Ok(0) | Err(_) => None,
            Ok(replicas) => Some(catch_up::describe_backlog(node, *replicas)),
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
    fn a_disk_may_be_lost_once_all_nodes_have_caught_up() {
        assert_eq!(catch_up_blocker([], &backlogs(Ok(0))), None);
    }

    #[test]
    fn no_second_disk_is_lost_before_the_first_node_has_caught_up() {
        let why = catch_up_blocker(["n2"], &backlogs(Ok(0))).expect("n2 has not caught up");
        assert_eq!(why, "n2 has not caught up since its own disk was lost");
        let why =
            catch_up_blocker([], &backlogs(Ok(1))).expect("n2 has to catch up for another reason");
        assert_eq!(why, "n2 has yet to sync with 1 replicas");
    }

    #[test]
    fn a_silent_node_that_kept_its_disk_delays_no_fault() {
        assert_eq!(catch_up_blocker([], &backlogs(Err("killed".to_owned()))), None);
        let lost = catch_up_blocker(["n2"], &backlogs(Err("killed".to_owned())));
        assert!(lost.is_some(), "a node that lost its disk must hold up others");
    }
}
