//! Brings a node up to date that may lack acknowledged writes: runs the exchanges that [`CatchUp`]
//! asks for.
//!
//! [`CatchUp`]: crate::replication::catch_up::CatchUp

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tokio::time::{Interval, MissedTickBehavior, interval, sleep};

use super::copying::COPYING;
use super::{AntiEntropy, RepairError, SessionError, TICK};
use crate::cluster::identity::State;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::peer::CallError;
use crate::peer::message::{Answer, Ask, KeyRange, TellHoldings};
use crate::replication::replica::Replica;

/// Pause between two rounds while the node has not caught up.
const CATCH_UP_TICK: Duration = Duration::from_millis(50);
/// Timeout for a member to report its misplaced records, because one that is cut off must not delay the
/// others; and the longest pause before they are asked again.
const HOLDINGS: Duration = Duration::from_millis(500);

/// After this time, a member with another topology is reported.
const DIFFERING: Duration = Duration::from_secs(5);

fn ticks() -> Interval {
    let mut tick = interval(CATCH_UP_TICK);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    tick
}

impl AntiEntropy {
    /// Fetches the writes that this node may lack from the other members, and records the progress
    /// in the directory. After the whole cluster has settled, it only watches for topology changes
    /// that this node has missed.
    pub(super) async fn catch_up(&self) {
        // Both run concurrently: an exchange may take long, while other members wait to learn of a
        // change.
        let asking = async {
            let (mut tick, mut differing) = (ticks(), BTreeMap::new());
            loop {
                tick.tick().await;
                let begun = Instant::now();
                self.ask_for_holdings(&mut differing).await;
                // In a large cluster this takes long, and all members do it at once.
                sleep((begun.elapsed() * 9).min(HOLDINGS)).await;
            }
        };
        let exchanging = async {
            let mut tick = ticks();
            loop {
                tick.tick().await;
                self.copy_first().await;
                self.exchange_owed().await;
                self.remember_state().await;
            }
        };
        tokio::join!(asking, exchanging);
    }

    /// Asks every member that has not done so to report its misplaced records.
    async fn ask_for_holdings(&self, differing: &mut BTreeMap<NodeId, Instant>) {
        if self.identity.state() == State::Settled {
            return;
        }
        let (topologies, changes) = self.identity.topologies();
        let (is_changed, own) =
            (topologies.len() > 1, topologies.last().map_or(0, Topology::digest));
        let text = || serde_yaml::to_string(&topologies).expect("topologies can be serialized");
        let topologies = if is_changed { text() } else { String::new() };
        let millis = |age: Duration| age.as_millis().try_into().unwrap_or(u64::MAX);
        let exchanges_since_ms = self.replica.needs_exchanges().map(millis);
        let members = self.replica.awaited_members().into_iter();
        let asked = members.filter(|member| self.peers.is_connected(member)).map(async |member| {
            let ask = Ask::Holdings(TellHoldings {
                topologies: topologies.clone(),
                changes,
                exchanges_since_ms,
                wants_sync: false,
            });
            let asked = self.replica.age();
            match self.peers.call(&member, ask, Instant::now() + HOLDINGS).await {
                Ok(Answer::Holdings(holdings)) => {
                    self.inherit_losses(&member, KeyRange::union(&holdings.lost)).await.ok()?;
                    self.replica.receive_holdings(&member, &holdings, asked);
                    return Some((member, holdings));
                }
                other => tracing::debug!("{member} did not report its replica sets: {other:?}"),
            }
            None
        });
        for (member, holdings) in join_all(asked).await.into_iter().flatten() {
            if holdings.topology != own {
                // A change of a working cluster reaches its members within moments.
                let since = differing.entry(member.clone()).or_insert_with(Instant::now);
                if since.elapsed() > DIFFERING {
                    *since = Instant::now() + DIFFERING * 100;
                    tracing::warn!(
                        "{member} runs with other members, weights, seeds, n, r or w: nothing is exchanged"
                    );
                }
                continue;
            }
            differing.remove(&member);
            let departed = holdings.departed.into_iter();
            let departed =
                departed.filter_map(|(node, since)| Some((NodeId::new(&node).ok()?, since)));
            self.identity.learn_departures(departed.collect(), holdings.changes);
        }
    }

    /// Exchanges with each replica that is still missing, as soon as an exchange counts.
    async fn exchange_owed(&self) {
        let mut owed = self.replica.owed_exchanges();
        owed.sort_by_key(|node| !self.placement.get().is_near(node));
        for other in owed {
            if !self.peers.is_connected(&other) {
                continue;
            }
            let exchanged = async {
                if !self.replica.is_complete() || self.replica.is_repairing() {
                    self.copy_missing(std::slice::from_ref(&other)).await?;
                }
                self.compare(&other).await
            };
            let why = match exchanged.await {
                Ok(tally) if tally.refused == 0 => continue,
                Ok(tally) => format!("{} keys or buckets were left out", tally.refused),
                Err(RepairError::Session(SessionError::Call(CallError::Refused(why))))
                    if why == COPYING =>
                {
                    sleep(CATCH_UP_TICK).await;
                    continue;
                }
                Err(error) => error.to_string(),
            };
            tracing::warn!("failed to run anti-entropy with {other}, will retry: {why}");
            sleep(TICK).await;
        }
    }

    /// Records in the directory's identity how complete its data is.
    async fn remember_state(&self) {
        let state = reached(&self.replica);
        if state <= self.identity.state() {
            return;
        }
        let (identity, replica) = (self.identity.clone(), self.replica.clone());
        let remembered = tokio::task::spawn_blocking(move || {
            let is_still_so = || reached(&replica) >= state;
            let recorded = || {
                if state == State::Settled {
                    replica.has_settled();
                }
            };
            identity.advance(state, replica.wall_micros(), is_still_so, recorded)
        });
        match remembered.await {
            Ok(Ok(true)) if state == State::Settled => {
                tracing::info!("caught up, as all other members have");
            }
            Ok(Ok(_)) => {}
            Ok(Err(error)) => {
                tracing::warn!(
                    "failed to store in identity.yaml how far this node has caught up: {error}"
                );
                sleep(TICK).await;
            }
            Err(error) => tracing::error!("storing the identity panicked: {error}"),
        }
    }
}

/// How complete this node's data is.
fn reached(replica: &Replica) -> State {
    match replica.members_left() {
        0 if replica.misplaced_to_hand_over() == 0 && !replica.is_repairing() => State::Settled,
        _ if replica.is_complete() => State::Complete,
        _ => State::New,
    }
}
