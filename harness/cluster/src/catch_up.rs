//! Polls nodes until they answer and have caught up with the other replicas, at startup and after restarts.
//!
//! A node of schism's own store that starts with an empty directory may have lost acknowledged data. So it refuses
//! reads until it has synced with every other replica. Its *backlog* is the number of replicas left, and it has *caught
//! up* at zero. A run begins when all nodes have caught up. A `NodeProbe` is a handle for querying one node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use plan::targets::Capability;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::leadership;
use crate::probe::NodeProbe;
use crate::tasks::{JoinSet, join_all};

/// How long a node may take to report its state.
const REPLY_TIMEOUT: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// For each node, the number of replicas with which it has yet to sync, or the error of the query.
pub type CatchUpBacklog = BTreeMap<String, Result<u64, String>>;

/// Returns the first node that has not caught up and why, or `None` if all have.
pub fn describe_lagging_node(backlog: &CatchUpBacklog) -> Option<String> {
    backlog.iter().find_map(|(node, pending)| match pending {
        Ok(0) => None,
        Ok(replicas) => Some(describe_backlog(node, *replicas)),
        Err(why) => Some(format!("{node} does not answer: {why}")),
    })
}

/// Describes the backlog of `node` for error messages.
pub fn describe_backlog(node: &str, replicas: u64) -> String {
    format!("{node} has yet to sync with {replicas} replicas")
}

/// Queries the catch-up status of all `nodes` concurrently.
pub async fn query_backlogs(nodes: &BTreeMap<String, NodeProbe>) -> CatchUpBacklog {
    let queries = nodes.iter().map(|(name, node)| async move {
        let pending = node.status(REPLY_TIMEOUT).await.map(|status| status.catching_up);
        (name.clone(), pending.map_err(|error| format!("{error:#}")))
    });
    join_all(queries).await.into_iter().collect()
}

/// Waits until all `nodes` have caught up, for at most `limit`. The error names a node that still lags.
pub(crate) async fn await_caught_up(
    nodes: &BTreeMap<String, NodeProbe>,
    limit: Duration,
) -> Result<(), String> {
    let deadline = Instant::now() + limit;
    loop {
        match describe_lagging_node(&query_backlogs(nodes).await) {
            None => return Ok(()),
            Some(why) if Instant::now() > deadline => {
                return Err(format!("not within {limit:?}: {why}"));
            }
            Some(_) => sleep(POLL_INTERVAL).await,
        }
    }
}

/// Measures in background tasks how long restarted nodes take to recover. Dropping it stops the tasks.
#[derive(Default)]
pub struct RestartWatch {
    tasks: JoinSet<RecoveredNodes>,
    pollers: BTreeMap<String, Arc<Poller>>,
}

/// The recovery times of the nodes that one fault had stopped, measured from their restart.
#[derive(Debug)]
pub struct RecoveredNodes {
    /// The number of the fault in the run's plan.
    pub fault: u64,
    /// Time until the last node answered.
    pub answered: Duration,
    /// Time until the last node had caught up. `None` if the nodes only had to answer.
    pub caught_up: Option<Duration>,
}

/// The condition under which a restarted node counts as recovered.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RecoveryCondition {
    /// The node answers requests.
    Answers,
    /// The node answers, and has caught up with the other replicas.
    CaughtUp,
    /// The node has reconnected to all peers and then caught up. Before it reconnects, it cannot know that it lags.
    Reconnected,
}

impl RestartWatch {
    /// Starts to measure the recovery of the `restarted` nodes, which `fault` had stopped. `nodes` are all members.
    pub fn watch_recovery(
        &mut self,
        fault: u64,
        restarted: Vec<String>,
        nodes: BTreeMap<String, NodeProbe>,
        recovery: RecoveryCondition,
    ) {
        let must_catch_up = recovery != RecoveryCondition::Answers;
        let (start, peer_count) = (Instant::now(), nodes.len().saturating_sub(1));
        let restarted_members = restarted.into_iter().filter_map(|name| {
            let node = nodes.get(&name)?.clone();
            let poller = Arc::clone(self.pollers.entry(name.clone()).or_default());
            Some((name, node, poller))
        });
        let watched: Vec<_> = restarted_members.collect();
        self.tasks.spawn(async move {
            let answers =
                watched.iter().map(|(_, node, poller)| poller.poll_until(node, start, |_| true));
            join_all(answers).await;
            let answered = start.elapsed();
            if must_catch_up {
                join_all(watched.iter().map(async |(name, node, poller)| {
                    if recovery == RecoveryCondition::Reconnected {
                        while node.check_health(peer_count, REPLY_TIMEOUT).await.is_err() {
                            sleep(POLL_INTERVAL).await;
                        }
                    }
                    poller.poll_until(node, start, |backlog| backlog == 0).await;
                    // An external server has no backlog, but may have to reach its peers' replication position.
                    await_replication(name, node, &nodes).await;
                }))
                .await;
            }
            RecoveredNodes { fault, answered, caught_up: must_catch_up.then(|| start.elapsed()) }
        });
    }

    /// Returns the recovery times of one fault whose nodes have recovered, without waiting. Each is returned once.
    pub fn try_next(&mut self) -> Option<RecoveredNodes> {
        self.tasks.try_join_next()?.ok()
    }

    /// Waits until the nodes of another fault have recovered, for at most `limit`.
    pub async fn next(&mut self, limit: Duration) -> Option<RecoveredNodes> {
        timeout(limit, self.tasks.join_next()).await.ok()??.ok()
    }
}

/// Polls one node on behalf of all faults that wait for it, one request at a time. After many fast kills, dozens of
/// faults wait for the same node. With a request from each, a slow node would answer none in time.
#[derive(Default)]
struct Poller {
    /// The send time of the last request and the reported backlog, or `None` if it failed. Locked during a request.
    last: Mutex<Option<(Instant, u64)>>,
}

impl Poller {
    /// Polls until `is_enough` accepts the node's backlog. Replies to requests sent before `since` are ignored.
    async fn poll_until(&self, node: &NodeProbe, since: Instant, is_enough: impl Fn(u64) -> bool) {
        let is_satisfied = |(sent_at, replicas)| sent_at >= since && is_enough(replicas);
        loop {
            let mut last = self.last.lock().await;
            if last.is_some_and(is_satisfied) {
                return;
            }
            let sent_at = Instant::now();
            *last = node.status(REPLY_TIMEOUT).await.ok().map(|it| (sent_at, it.catching_up));
            if last.is_some_and(is_satisfied) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Waits until all `nodes` are healthy and the restarted node `name` has caught up. Reports progress to `waits_for`.
pub async fn await_healthy(
    name: &str,
    nodes: &BTreeMap<String, NodeProbe>,
    waits_for: &watch::Sender<String>,
) {
    let others = nodes.len() - 1;
    let find_unhealthy = || async {
        let queries = nodes.iter().map(async |(node, probe)| {
            let health = probe.check_health(others, REPLY_TIMEOUT).await;
            health.map_err(|why| format!("{node} is not healthy: {why:#}"))
        });
        join_all(queries).await.into_iter().find_map(Result::err)
    };
    while let Some(why) = find_unhealthy().await {
        waits_for.send_replace(why);
        sleep(POLL_INTERVAL).await;
    }
    if let Some(server) = nodes.get(name) {
        waits_for.send_replace(format!("{name} has yet to catch up"));
        await_replication(name, server, nodes).await;
    }
}

/// Waits until the server `name` reaches the highest replication position that its peers reported when it first
/// answered. Returns at once if its client cannot report positions, or if it has no peers.
async fn await_replication(name: &str, server: &NodeProbe, nodes: &BTreeMap<String, NodeProbe>) {
    let mut nodes = nodes.clone();
    let group = server.node.group();
    // A `ready_made` group runs a built-in target as a cluster of its own.
    nodes.retain(|node, probe| match group.ready_made {
        Some(_) => group.contains(node),
        None => probe.node.group().serves_clients,
    });
    if nodes.len() == 1
        || !group.ready_made.map_or(group.serves_clients, |it| it.can_query_leadership)
        || !server.target.supports(Capability::Leader)
    {
        return;
    }
    let mut target_position = None;
    loop {
        let roles = leadership::query_roles(nodes.clone()).await;
        if let Some(own_role) = roles.get(name) {
            target_position =
                target_position.or_else(|| highest_position(name, &own_role.group, &roles));
            if let Some(target_position) = target_position.filter(|it| own_role.received >= *it)
                && let Ok(replica) = server.replica_state(server.request_timeout()).await
                && replica.position.is_none_or(|position| position >= target_position)
            {
                return;
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns the highest replication position of the other nodes in a replica group, or `None` if none has answered.
fn highest_position(name: &str, group: &str, roles: &leadership::ReportedRoles) -> Option<u64> {
    let others = roles.iter().filter(|(other, it)| *other != name && it.group == group);
    others.map(|(_, role)| role.received).max()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::Relaxed;

    use bundled::BundledStore;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use workloads::Leadership;

    use super::*;

    /// Starts a node that is at rest. Returns it, and the number of questions it has got.
    async fn node_at_rest() -> (BTreeMap<String, NodeProbe>, Arc<AtomicUsize>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let probe = NodeProbe::for_address(Arc::new(BundledStore), listener.local_addr().unwrap());
        let questions = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&questions);
        tokio::spawn(async move {
            let info = "hints_pending:0\nlate_tasks:0\nnodes_down:0\ncatching_up:0";
            let reply = format!("${}\r\n{info}\r\n", info.len());
            while let Ok((mut client, _)) = listener.accept().await {
                counted.fetch_add(1, Relaxed);
                // The client may have given up.
                let _ = client.read(&mut [0; 64]).await;
                let _ = client.write_all(reply.as_bytes()).await;
            }
        });
        (BTreeMap::from([("n1".to_owned(), probe)]), questions)
    }

    /// Follows `n1` for so many faults at once, until all have ended.
    async fn follow(watch: &mut RestartWatch, nodes: &BTreeMap<String, NodeProbe>, faults: u64) {
        for fault in 0..faults {
            watch.watch_recovery(
                fault,
                vec!["n1".to_owned()],
                nodes.clone(),
                RecoveryCondition::Answers,
            );
        }
        for fault in 0..faults {
            assert!(watch.next(Duration::from_mins(1)).await.is_some(), "only {fault} have ended");
        }
    }

    #[tokio::test]
    async fn faults_that_wait_for_the_same_node_share_their_questions() {
        let (nodes, questions) = node_at_rest().await;
        follow(&mut RestartWatch::default(), &nodes, 50).await;
        // One is enough, unless a busy machine lets it time out.
        assert!(questions.load(Relaxed) < 50, "{questions:?}");
    }

    #[tokio::test]
    async fn a_silent_node_gets_one_question_at_a_time() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let nodes = BTreeMap::from([(
            "n1".to_owned(),
            NodeProbe::for_address(Arc::new(BundledStore), listener.local_addr().unwrap()),
        )]);
        let mut watch = RestartWatch::default();
        for fault in 0..50 {
            watch.watch_recovery(
                fault,
                vec!["n1".to_owned()],
                nodes.clone(),
                RecoveryCondition::Answers,
            );
        }
        let next = async || {
            let accepted = timeout(Duration::from_mins(1), listener.accept()).await;
            accepted.expect("the node is asked again and again").unwrap().0
        };
        let (first, _second) = (next().await, next().await);
        // The socket does not block, so this fails unless the other side has closed it.
        let sent_at = std::io::read_to_string(first.into_std().unwrap());
        assert!(sent_at.is_ok(), "the first question is still open: {sent_at:?}");
    }

    #[tokio::test]
    async fn an_answer_from_before_a_restart_does_not_count() {
        let ((nodes, questions), mut watch) = (node_at_rest().await, RestartWatch::default());
        follow(&mut watch, &nodes, 1).await;
        let before = questions.load(Relaxed);
        follow(&mut watch, &nodes, 1).await;
        assert!(questions.load(Relaxed) > before);
    }

    #[test]
    fn a_server_is_compared_with_those_that_have_the_same_data() {
        let standing = |received, group: &str| Leadership {
            received,
            group: group.to_owned(),
            ..Leadership::default()
        };
        let roles = [("n1", 9, "a"), ("n2", 2, "a"), ("n3", 5, "a"), ("n4", 99, "b")];
        let roles =
            roles.map(|(name, received, group)| (name.to_owned(), standing(received, group)));
        let roles = leadership::ReportedRoles::from(roles);
        assert_eq!(highest_position("n2", "a", &roles), Some(9));
        assert_eq!(highest_position("n4", "b", &roles), None);
    }

    #[test]
    fn only_a_cluster_in_which_every_node_says_so_has_caught_up() {
        let lag = |n2: Result<u64, &str>| {
            let n2 = n2.map_err(str::to_owned);
            describe_lagging_node(&CatchUpBacklog::from([
                ("n1".to_owned(), Ok(0)),
                ("n2".to_owned(), n2),
            ]))
        };
        assert_eq!(lag(Ok(0)), None);
        let message = lag(Ok(2)).expect("it lags");
        assert_eq!(message, "n2 has yet to sync with 2 replicas");
        assert_eq!(lag(Err("refused")).expect("unknown"), "n2 does not answer: refused");
    }

    #[tokio::test]
    async fn a_wait_in_vain_says_what_it_saw() {
        // Port 1 of this host accepts no connections.
        let nowhere = NodeProbe::for_address(Arc::new(BundledStore), ([127, 0, 0, 1], 1).into());
        let nodes = BTreeMap::from([("n1".to_owned(), nowhere)]);
        let why = await_caught_up(&nodes, Duration::ZERO).await.expect_err("no node listens there");
        assert!(why.contains("n1 does not answer"), "{why}");
    }
}
