//! Sends hints to their owners.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::Hints;
use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::peer::gossip::View;
use crate::peer::message::{self, Answer, Ask, ReplicaWrite};
use crate::peer::{CallError, Peers, Urgency};
use crate::replication::hint::Hint;
use crate::replication::replica::Replica;

/// Pause between two replays.
const TICK: Duration = Duration::from_millis(100);
/// Expired hints are removed only at every tenth tick, because that scans the whole queue.
const EXPIRY_TICKS: u32 = 10;
/// Timeout for the acknowledgement of one hint. A hint that times out is sent again.
const PATIENCE: Duration = Duration::from_secs(5);
/// The number of hints sent to one owner concurrently, if its link has room for them.
const WINDOW: usize = 32;

/// Replays hints to their owners until `shutdown`.
pub async fn run(
    hints: Arc<Hints>,
    replica: Arc<Replica>,
    view: Arc<View>,
    peers: Arc<Peers>,
    shutdown: CancellationToken,
) {
    let mut tick = interval(TICK);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let rounds = async {
        for round in 0_u32..=u32::MAX {
            tick.tick().await;
            if round % EXPIRY_TICKS == 0 {
                hints.expire();
                hints.retry_removals();
            }
            hints.take_own(&replica).await;
            let owners = hints.owners();
            let present = owners.iter().filter(|node| view.is_up(node) && peers.is_connected(node));
            futures_util::future::join_all(present.map(|node| replay(&hints, &peers, node))).await;
        }
    };
    tokio::select! {
        () = shutdown.cancelled() => {}
        () = rounds => {}
    }
}

impl Hints {
    /// Joins the hints for this node itself with its own records: it has become a replica of their
    /// keys since, or is one of several that must have a copy.
    async fn take_own(&self, replica: &Replica) {
        let me = self.placement.me();
        for (id, Hint { key, record, .. }) in self.first(me) {
            match replica.join(&self.placement.home(&key), &key, record).await {
                Ok(()) => self.acknowledge(me, id, &key),
                Err(error) => {
                    tracing::warn!("failed to take over a hint: {error}");
                    return self.postpone(me, id);
                }
            }
        }
    }
}

/// Sends the hints of `owner` in order, a window at a time, until none is left or one fails. A
/// refused hint goes to the end of the queue, and the rest wait for the next tick, because the
/// owner's disk may be full.
pub(super) async fn replay(hints: &Hints, peers: &Peers, owner: &NodeId) {
    loop {
        let round = hints.first(owner);
        if round.is_empty() {
            return;
        }
        let sent = stream::iter(round).map(|(id, Hint { key, record, .. })| async move {
            // The owner receives an ordinary write, to be joined with its record.
            let held_for = Bug::HintOverwrites.is_planted().then(|| owner.to_string());
            let record = record.encode();
            let ask =
                Ask::Write(ReplicaWrite { key: key.clone(), record, held_for, may_defer: false });
            if Bug::HintDeletedEarly.is_planted() {
                let deadline = Instant::now() + PATIENCE;
                let sent = peers.ask(owner, ask, Urgency::Now, deadline, Box::new(drop));
                return (id, key, sent.map(|()| Answer::Done(message::Done {})));
            }
            (id, key, peers.call_in_background(owner, ask, PATIENCE).await)
        });
        let mut sent = sent.buffered(WINDOW);
        while let Some((id, key, result)) = sent.next().await {
            match result {
                Ok(Answer::Done(_)) => hints.acknowledge(owner, id, &key),
                Err(CallError::Refused(why)) => {
                    Mark::HintRefused.hit();
                    tracing::warn!("{owner} refused a hint: {why}");
                    hints.postpone(owner, id);
                    return;
                }
                Ok(other) => {
                    tracing::warn!("{owner} answered a hint with {other:?}");
                    return;
                }
                Err(error) => {
                    Mark::HintReplayInterrupted.hit();
                    tracing::debug!("replay of hints to {owner} paused: {error}");
                    return;
                }
            }
        }
    }
}
