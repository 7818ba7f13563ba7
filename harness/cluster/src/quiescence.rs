//! Waits until the replicas are quiescent, by asking the nodes instead of sleeping for a fixed time.
//!
//! Quiescent means: every node answers, none reports background work such as hinted handoff, and all replicas of a
//! shard have the same digest. This must hold over a period, because one poll misses writes in flight between nodes.
//! The reads at the end of a run can prove data loss only in a quiescent cluster, so a `Valid` verdict requires one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plan::targets::ReplicaState;
use tokio::time::{Instant, sleep};

use crate::probe::NodeProbe;

/// The state of one node, or why it did not answer.
pub(crate) type ReplicaReply = Result<ReplicaState, String>;

/// Returns why the cluster is not quiescent, or `None` if it is.
pub(crate) fn find_divergence(replies: &BTreeMap<String, ReplicaReply>) -> Option<String> {
    let mut digests_by_shard = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (node, reply) in replies {
        let digests = match reply {
            Ok(ReplicaState { busy: None, digests, .. }) => digests,
            Ok(ReplicaState { busy: Some(work), .. }) => return Some(format!("{node} {work}")),
            Err(why) => return Some(format!("{node} does not answer: {why}")),
        };
        for (shard, digest) in digests {
            digests_by_shard.entry(shard).or_default().insert(digest);
        }
    }
    let differing = digests_by_shard.iter().find(|(_, digests)| digests.len() > 1);
    differing.map(|(shard, digests)| match *shard {
        // An empty shard name means that the server reports a single replication position instead of Merkle roots.
        "" => format!("replicas show {} different states", digests.len()),
        shard => format!("replicas of {shard} show {} Merkle roots", digests.len()),
    })
}

/// Polls the `nodes` until the cluster has stayed quiescent for `stable_for`, and returns how long that took. Once
/// `timeout` has passed, the next poll that finds it not quiescent ends the wait, and the error says why.
pub async fn quiesce(
    nodes: &BTreeMap<String, NodeProbe>,
    timeout: Duration,
    stable_for: Duration,
) -> Result<Duration, String> {
    let start = Instant::now();
    let mut quiescent_since: Option<Instant> = None;
    loop {
        let mut replies = BTreeMap::new();
        for (name, probe) in nodes {
            let mut reply = query_replica(probe).await;
            // A dependency is a database that the tested service uses. Its writes may never end, so skip its digests.
            if probe.node.group().is_dependency()
                && let Ok(state) = &mut reply
            {
                state.digests.clear();
            }
            replies.insert(name.clone(), reply);
        }
        match find_divergence(&replies) {
            None if quiescent_since.get_or_insert_with(Instant::now).elapsed() >= stable_for => {
                return Ok(start.elapsed());
            }
            None => {}
            Some(why) if start.elapsed() > timeout => return Err(why),
            Some(_) => quiescent_since = None,
        }
        sleep(Duration::from_millis(50)).await;
    }
}

/// Fails unless the replicas agree in each database that the tested service uses. [`quiesce`] skips that comparison.
pub async fn compare_dependencies(nodes: &BTreeMap<String, NodeProbe>) -> Result<(), String> {
    let mut replies_by_role = BTreeMap::<&str, BTreeMap<String, ReplicaReply>>::new();
    for (name, probe) in nodes.iter().filter(|(_, probe)| probe.node.group().is_dependency()) {
        let reply = query_replica(probe).await;
        replies_by_role.entry(&probe.node.group().name).or_default().insert(name.clone(), reply);
    }
    replies_by_role.iter().try_for_each(|(role, replies)| {
        find_divergence(replies).map_or(Ok(()), |why| Err(format!("role {role}: {why}")))
    })
}

async fn query_replica(probe: &NodeProbe) -> ReplicaReply {
    probe.replica_state(Duration::from_secs(1)).await.map_err(|error| format!("{error:#}"))
}

#[cfg(test)]
mod tests {
    use bundled::control::BackgroundWork;

    use super::*;

    fn reply(
        [hints_pending, awaiting_replies, nodes_down, catching_up]: [u64; 4],
        root: &str,
    ) -> ReplicaState {
        let work = BackgroundWork { hints_pending, awaiting_replies, nodes_down, catching_up };
        let digests = vec![("set/n1,n2".to_owned(), root.to_owned())];
        ReplicaState { busy: work.describe_pending(), digests, position: None }
    }

    fn named(replies: [ReplicaReply; 2]) -> BTreeMap<String, ReplicaReply> {
        ["n1".to_owned(), "n2".to_owned()].into_iter().zip(replies).collect()
    }

    #[test]
    fn equal_digests_without_background_work_are_quiescent() {
        assert_eq!(find_divergence(&named([Ok(reply([0; 4], "a")), Ok(reply([0; 4], "a"))])), None);
    }

    #[test]
    fn background_work_errors_and_differing_digests_prevent_quiescence() {
        let why =
            |other| find_divergence(&named([Ok(reply([0; 4], "a")), other])).expect("not at rest");
        assert_eq!(why(Ok(reply([2, 0, 0, 0], "a"))), "n2 has 2 hints to hand over");
        assert_eq!(why(Ok(reply([0, 0, 1, 0], "a"))), "n2 has marked 1 nodes down");
        assert_eq!(why(Ok(reply([0, 3, 0, 0], "a"))), "n2 waits for 3 late answers");
        assert_eq!(why(Ok(reply([0, 0, 0, 4], "a"))), "n2 has yet to sync with 4 replicas");
        assert_eq!(why(Err("refused".to_owned())), "n2 does not answer: refused");
        assert_eq!(why(Ok(reply([0; 4], "b"))), "replicas of set/n1,n2 show 2 Merkle roots");
    }
}
