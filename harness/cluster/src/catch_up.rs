//! Finds out whether nodes answer and have caught up with the other replicas, by asking each of
//! them.
//!
//! A node that starts with an empty directory does not know whether it is new or has lost data it
//! had acknowledged. So it refuses reads until it has compared its copies with every other replica,
//! and reports in `INFO` with how many it has yet to do so (`catching_up:2`). At the first start of
//! a cluster this is true for all nodes, and a run begins when all have caught up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use plan::targets::Capability;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::leadership;
use crate::probe::Probe;
use crate::tasks::{JoinSet, join_all};

/// How long a node may take to report its state, and the interval between two polls.
const REPLY_TIMEOUT: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// For each node, the number of replicas with which it has yet to compare its copies, or why it did
/// not answer.
pub type CatchUpBacklog = BTreeMap<String, Result<u64, String>>;

/// Returns the first node that has not caught up and why, or `None` if all have.
pub fn lag(backlog: &CatchUpBacklog) -> Option<String> {
    backlog.iter().find_map(|(node, pending)| match pending {
        Ok(0) => None,
        Ok(replicas) => Some(behind(node, *replicas)),
        Err(why) => Some(format!("{node} does not answer: {why}")),
    })
}

/// Returns the message for a node that has not caught up.
pub fn behind(node: &str, replicas: u64) -> String {
    format!("{node} has yet to sync with {replicas} replicas")
}

/// Asks all of `nodes` at the same time.
pub async fn ask(nodes: &BTreeMap<String, Probe>) -> CatchUpBacklog {
    let queries = nodes.iter().map(|(name, node)| async move {
        let pending = node.status(REPLY_TIMEOUT).await.map(|it| it.catching_up);
        (name.clone(), pending.map_err(|error| format!("{error:#}")))
    });
    join_all(queries).await.into_iter().collect()
}

/// Waits until all of `nodes` have caught up, for at most `limit`. An error contains the last
/// state seen.
pub(crate) async fn wait(nodes: &BTreeMap<String, Probe>, limit: Duration) -> Result<(), String> {
    let deadline = Instant::now() + limit;
    loop {
        match lag(&ask(nodes).await) {
            None => return Ok(()),
            Some(why) if Instant::now() > deadline => {
                return Err(format!("not within {limit:?}: {why}"));
            }
            Some(_) => sleep(POLL_INTERVAL).await,
        }
    }
}

/// Follows restarted nodes in background tasks until they are back, while the run goes on. Dropping
/// it stops the tasks.
#[derive(Default)]
pub struct RestartWatch {
    tasks: JoinSet<RecoveredNodes>,
    pollers: BTreeMap<String, Arc<Poller>>,
}

/// The restart of all nodes that a fault had ended, with the times it took.
#[derive(Debug)]
pub struct RecoveredNodes {
    /// Number of the fault.
    pub fault: u64,
    /// Time until the last node answered.
    pub answered: Duration,
    /// Time until the last node had caught up. `None` if they had not lost their disks.
    pub caught_up: Option<Duration>,
}

/// When a restarted node counts as back.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RecoveryCondition {
    /// It answers.
    Answers,
    /// It has caught up.
    CaughtUp,
    /// It has caught up after reaching all others, because only they know that its data is old.
    Reconnected,
}

impl RestartWatch {
    /// Follows those of all `nodes` that were just `started`, until they are back.
    pub fn follow(
        &mut self,
        fault: u64,
        started: Vec<String>,
        nodes: BTreeMap<String, Probe>,
        recovery: RecoveryCondition,
    ) {
        let must_catch_up = recovery != RecoveryCondition::Answers;
        let start = Instant::now();
        let watched = started.into_iter().filter_map(|name| {
            let node = nodes.get(&name)?.clone();
            let poller = Arc::clone(self.pollers.entry(name.clone()).or_default());
            Some((name, node, poller))
        });
        let started: Vec<_> = watched.collect();
        self.tasks.spawn(async move {
            let answers =
                started.iter().map(|(_, node, poller)| poller.poll_until(node, start, |_| true));
            join_all(answers).await;
            let answered = start.elapsed();
            if must_catch_up {
                join_all(started.iter().map(async |(name, node, poller)| {
                    if recovery == RecoveryCondition::Reconnected {
                        while node.check_health(nodes.len() - 1, REPLY_TIMEOUT).await.is_err() {
                            sleep(POLL_INTERVAL).await;
                        }
                    }
                    poller.poll_until(node, start, |behind| behind == 0).await;
                    await_replication(name, node, &nodes).await;
                }))
                .await;
            }
            RecoveredNodes { fault, answered, caught_up: must_catch_up.then(|| start.elapsed()) }
        });
    }

    /// Returns a fault whose nodes have come back since the last call, if any.
    pub fn seen(&mut self) -> Option<RecoveredNodes> {
        self.tasks.try_join_next()?.ok()
    }

    /// Waits for the next fault whose nodes come back, for at most `limit`.
    pub async fn next(&mut self, limit: Duration) -> Option<RecoveredNodes> {
        timeout(limit, self.tasks.join_next()).await.ok()??.ok()
    }
}

/// Asks one node on behalf of all faults that wait for it, one request at a time.
///
/// After many fast kills, dozens of faults wait for the same node. If each asked by itself, a slow node
/// would get ever more requests, and answer none in time.
#[derive(Default)]
struct Poller {
    /// When the last request was sent and its reply, if one came. The task that asks holds the lock.
    last: Mutex<Option<(Instant, u64)>>,
}

impl Poller {
    /// Waits until `is_enough` accepts the number of replicas that `node` has yet to compare its copies
    /// with. Replies to requests from before `since` do not count.
    async fn poll_until(&self, node: &Probe, since: Instant, is_enough: impl Fn(u64) -> bool) {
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

/// Waits until a cluster is healthy after a restart of the node `name`: all `nodes` answer, and have what
/// they missed. Tells `waits_for` what is missing.
pub async fn until_healthy(
    name: &str,
    nodes: &BTreeMap<String, Probe>,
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

/// Waits until the server `name` has received all that another one had when it first answered. A
/// server whose protocol does not tell has caught up when it answers.
async fn await_replication(name: &str, server: &Probe, nodes: &BTreeMap<String, Probe>) {
    let mut nodes = nodes.clone();
    let group = server.node.group();
    nodes.retain(|node, it| match group.ready_made {
        Some(_) => group.contains(node),
        None => it.node.group().serves_clients,
    });
    if nodes.len() == 1
        || !group.ready_made.map_or(group.serves_clients, |it| it.has_standing)
        || !server.target.supports(Capability::Leader)
    {
        return;
    }
    let mut goal = None;
    loop {
        let roles = leadership::ask(nodes.clone()).await;
        if let Some(own) = roles.get(name) {
            goal = goal.or_else(|| most_received(name, &own.group, &roles));
            if let Some(goal) = goal.filter(|goal| own.received >= *goal)
                && let Ok(replica) = server.replica_state(server.request_timeout()).await
                && replica.position.is_none_or(|position| position >= goal)
            {
                return;
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns how many changes the others of a group have received. `None` if none of them answers.
fn most_received(name: &str, group: &str, roles: &leadership::ReportedRoles) -> Option<u64> {
    let others = roles.iter().filter(|(other, it)| *other != name && it.group == group);
    others.map(|(_, role)| role.received).max()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::Relaxed;

    use bundled::Bundled;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use workloads::Leadership;

    use super::*;

    /// Starts a node that is at rest. Returns it, and the number of questions it has got.
    async fn node_at_rest() -> (BTreeMap<String, Probe>, Arc<AtomicUsize>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let probe = Probe::at(Arc::new(Bundled), listener.local_addr().unwrap());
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
    async fn follow(watch: &mut RestartWatch, nodes: &BTreeMap<String, Probe>, faults: u64) {
        for fault in 0..faults {
            watch.follow(fault, vec!["n1".to_owned()], nodes.clone(), RecoveryCondition::Answers);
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
            Probe::at(Arc::new(Bundled), listener.local_addr().unwrap()),
        )]);
        let mut watch = RestartWatch::default();
        for fault in 0..50 {
            watch.follow(fault, vec!["n1".to_owned()], nodes.clone(), RecoveryCondition::Answers);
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
        assert_eq!(most_received("n2", "a", &roles), Some(9));
        assert_eq!(most_received("n4", "b", &roles), None);
    }

    #[test]
    fn only_a_cluster_in_which_every_node_says_so_has_caught_up() {
        let lag = |n2: Result<u64, &str>| {
            let n2 = n2.map_err(str::to_owned);
            lag(&CatchUpBacklog::from([("n1".to_owned(), Ok(0)), ("n2".to_owned(), n2)]))
        };
        assert_eq!(lag(Ok(0)), None);
        let told = lag(Ok(2)).expect("it lags");
        assert_eq!(told, "n2 has yet to sync with 2 replicas");
        assert_eq!(lag(Err("refused")).expect("unknown"), "n2 does not answer: refused");
    }

    #[tokio::test]
    async fn a_wait_in_vain_says_what_it_saw() {
        // Port 1 of this host accepts no connections.
        let nowhere = Probe::at(Arc::new(Bundled), ([127, 0, 0, 1], 1).into());
        let nodes = BTreeMap::from([("n1".to_owned(), nowhere)]);
        let why = wait(&nodes, Duration::ZERO).await.expect_err("no node listens there");
        assert!(why.contains("n1 does not answer"), "{why}");
    }
}
