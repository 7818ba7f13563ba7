//! Lets the new node join, and kills it meanwhile if that is asked for.

use std::time::Duration;

use anyhow::{Result, ensure};
use plan::seed::Seed;
use rand::Rng as _;
use tokio::time::{Instant, sleep};

use super::arguments::Arguments;
use super::clients::{self, Latencies};
use super::nodes::{JOINING, Nodes, live_keys};

/// How long a join may take.
pub(crate) const DEADLINE: Duration = Duration::from_mins(30);
/// Pause before the nodes are asked again how far they are, which takes time from clients.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Pause before the nodes are asked again while the new node must still be killed at a certain number of
/// records.
const KILL_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How a join went.
pub(crate) struct Joined {
    /// When reads began to ask the new node, because it has all of its keys.
    pub(crate) has_keys: Duration,
    /// When the change of members was complete.
    pub(crate) is_member: Duration,
    /// When the others had removed what the new node took over.
    pub(crate) complete: Duration,
    /// Latencies of clients before the join.
    pub(crate) before: Latencies,
    /// Latencies of clients until the change was complete.
    pub(crate) during: Latencies,
    /// Latencies of clients while the others removed records.
    pub(crate) after: Latencies,
    /// What the others have sent to each other and the new node in exchanges of records.
    pub(crate) sent_bytes: u64,
    /// How often the new node was killed.
    pub(crate) kills: usize,
}

/// Starts the clients and then the new node, and returns when the join is complete.
pub(crate) async fn join(nodes: &mut Nodes, arguments: &Arguments) -> Result<Joined> {
    let mut clients = clients::start(&nodes.cluster, arguments)?;
    clients.await_steps(arguments.before_seconds).await?;
    let sent_before = nodes.sent_bytes().await?;
    let begun = Instant::now();
    nodes.start_joining()?;
    let (mut moments, mut has_keys, mut joined) = (moments(arguments), None, None);
    let mut kills = 0;
    while nodes.ensure_joined().await.is_err() {
        nodes.ensure_running()?;
        ensure!(begun.elapsed() < DEADLINE, "the join is not complete after {DEADLINE:?}");
        if let Ok(info) = nodes.info(JOINING).await {
            let change = info.get("cluster_change").map(String::as_str);
            if change.is_some_and(|phase| phase != "copy") {
                has_keys.get_or_insert_with(|| begun.elapsed());
            }
            if joined.is_none() && change == Some("none") {
                joined = Some((begun.elapsed(), clients.finished_steps()?));
            }
            let held = live_keys(&info)?;
            if moments.last().is_some_and(|moment| held >= *moment) {
                moments.pop();
                nodes.kill_joining();
                nodes.start_joining()?;
                kills += 1;
            }
        }
        sleep(if moments.is_empty() { POLL_INTERVAL } else { KILL_POLL_INTERVAL }).await;
    }
    let complete = begun.elapsed();
    let sent_bytes = nodes.sent_bytes().await? - sent_before;
    let last_step = clients.finished_steps()?;
    let (is_member, last_step_of_change) = joined.unwrap_or((complete, last_step));
    clients.await_steps(last_step + 1).await?;
    let steps = clients.stop()?;
    let (earlier, after) = steps.split_at(last_step_of_change + 1);
    let (before, during) = earlier.split_at(arguments.before_seconds);
    Ok(Joined {
        has_keys: has_keys.unwrap_or(is_member),
        is_member,
        complete,
        before: Latencies::of(before)?,
        during: Latencies::of(during)?,
        after: Latencies::of(after)?,
        sent_bytes,
        kills,
    })
}

/// The numbers of records at which the new node is killed, in descending order.
fn moments(arguments: &Arguments) -> Vec<u64> {
    let mut draws = Seed(arguments.seed).stream("kills");
    let records = arguments.keys() * 3 / 4;
    let mut moments: Vec<u64> = (0..arguments.kill).map(|_| draws.next_u64() % records).collect();
    moments.sort_unstable_by(|one, other| other.cmp(one));
    moments
}
