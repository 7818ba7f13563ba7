//! Gossip: exchanges heartbeats with other nodes, and answers which nodes are believed to be up.
//!
//! Every tick raises this node's heartbeat and exchanges rumours with two random nodes. These may
//! be down: otherwise two sides of a partition would never notice that it has healed.
//! [`Membership`] makes all decisions; this module adds a lock, a clock and the network.

mod wire;

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use crate::cluster::membership::{Change, Digest, Health, Membership, Rumour, Suspicion};
use crate::cluster::ring::NodeId;
use crate::cluster::tag_clock::TagClock;
use crate::events::Mechanism;
use crate::peer::Peers;
use crate::peer::message::{Answer, Ask, Gossip};

/// Possible intervals between heartbeats. With longer ones, heartbeats of working nodes would arrive too late in a
/// large cluster.
pub const GOSSIP_EVERY_MS: RangeInclusive<u64> = 10..=SUSPECT_AFTER_MS / 4;
/// A node without a new heartbeat for this long is suspected.
const SUSPECT_AFTER_MS: u64 = 1000;
/// Timeout for one exchange; the next tick begins another.
const PATIENCE: Duration = Duration::from_millis(500);
/// The number of nodes contacted in each tick.
const TARGETS: usize = 2;

/// This node's view of which members are up.
pub struct View {
    start: Instant,
    // A blocking lock, held for a decision, never across an await.
    membership: Mutex<Membership>,
    /// Whether any member was believed down after the last rumour: every request asks, and usually
    /// none is.
    is_any_down: AtomicBool,
    tag_clock: Mutex<TagClock>,
}

impl View {
    /// The view of `me`, which has just started with this `boot` number, among `members`.
    pub fn new(me: NodeId, boot: u64, members: impl IntoIterator<Item = NodeId>) -> View {
        let membership = Membership::new(me, boot, members, SUSPECT_AFTER_MS, 0);
        let is_any_down = AtomicBool::new(false);
        let tag_clock = Mutex::default();
        View { start: Instant::now(), membership: Mutex::new(membership), is_any_down, tag_clock }
    }

    /// Sets the cluster's [`TagClock`] forward to `counter`, unless it is past that. Returns its reading.
    pub(crate) fn advance_tag_clock(&self, counter: u64) -> u64 {
        let mut clock = self.tag_clock.lock().unwrap_or_else(PoisonError::into_inner);
        clock.advance(counter, self.start.elapsed())
    }

    /// Replaces the members.
    pub fn set_members(&self, members: impl IntoIterator<Item = NodeId>) {
        let now = self.now_ms();
        self.change(|membership| membership.set_members(members, now));
    }

    /// Whether `node` is believed to be up.
    pub fn is_up(&self, node: &NodeId) -> bool {
        self.look(|membership| membership.health(node)).is_some_and(|health| health != Health::Down)
    }

    /// Those of `nodes` that are believed to be down.
    pub fn down_among<'a>(&self, nodes: impl Iterator<Item = &'a NodeId>) -> Vec<NodeId> {
        if !self.is_any_down.load(Ordering::Relaxed) {
            return Vec::new();
        }
        self.look(|membership| {
            let is_up =
                |node: &NodeId| membership.health(node).is_some_and(|it| it != Health::Down);
            nodes.filter(|node| !is_up(node)).cloned().collect()
        })
    }

    /// Whether none of `nodes` is believed to be down.
    pub fn are_up(&self, nodes: &[NodeId]) -> bool {
        self.down_among(nodes.iter()).is_empty()
    }

    /// Every member with its health, in ascending order.
    pub fn members(&self) -> Vec<(NodeId, Health)> {
        self.look(|membership| {
            membership.members().map(|(node, health)| (node.clone(), health)).collect()
        })
    }

    /// Returns the members that suspect `node` to be down, and for how long this node has known it.
    pub fn suspicions(&self, node: &NodeId) -> Vec<Suspicion> {
        let now = self.now_ms();
        self.look(|membership| membership.suspicions(node, now))
    }

    /// Takes in the gossip of another node, and returns the rumours that it lacks.
    pub fn answer(&self, gossip: &Gossip) -> Gossip {
        let digest = wire::digest(gossip.rumours.iter().map(|it| &it.of).chain(&gossip.digest));
        self.hear(gossip);
        let rumours = self.look(|membership| membership.exchange(&digest));
        self.message(&rumours)
    }

    fn message(&self, rumours: &[Rumour]) -> Gossip {
        let rumours = rumours.iter().map(wire::pack).collect();
        Gossip { digest: Vec::new(), rumours, tag_clock: self.advance_tag_clock(0) }
    }

    /// Takes in the gossip of another node.
    pub fn hear(&self, gossip: &Gossip) {
        let now = self.now_ms();
        self.advance_tag_clock(gossip.tag_clock);
        let rumours = gossip.rumours.iter().filter_map(wire::unpack);
        tell(&self.change(|membership| membership.hear(rumours, now)));
    }

    /// All rumours known here. They are their own digest.
    fn all(&self) -> Gossip {
        self.message(&self.look(|membership| membership.exchange(&Digest::new())))
    }

    fn tick(&self, random: &mut ChaCha8Rng) -> Vec<NodeId> {
        let now = self.now_ms();
        let (changes, mut targets) = self.change(|membership| {
            let changes = membership.tick(now);
            let targets =
                (0..TARGETS).filter_map(|_| membership.target(random.next_u64()).cloned());
            (changes, targets.collect::<Vec<_>>())
        });
        tell(&changes);
        targets.dedup();
        targets
    }

    fn now_ms(&self) -> u64 {
        self.start.elapsed().as_millis() as u64
    }

    fn change<T>(&self, change: impl FnOnce(&mut Membership) -> T) -> T {
        self.look(|membership| {
            let changed = change(membership);
            let is_any_down = membership.is_any_down();
            self.is_any_down.store(is_any_down, Ordering::Relaxed);
            changed
        })
    }

    fn look<T>(&self, look: impl FnOnce(&mut Membership) -> T) -> T {
        look(&mut self.membership.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

fn tell(changes: &[Change]) {
    for Change { node, from, to } in changes {
        tracing::info!("{node} was {from:?} and is {to:?}");
        let mechanism = match to {
            Health::Up => Mechanism::MarkedUp,
            Health::Suspected => Mechanism::Suspected,
            Health::Down => Mechanism::MarkedDown,
        };
        mechanism.record(b"", Some(node));
    }
}

/// Exchanges heartbeats at this interval until `shutdown`.
pub async fn run(
    every: Duration,
    view: Arc<View>,
    peers: Arc<Peers>,
    mut random: ChaCha8Rng,
    shutdown: CancellationToken,
) {
    let mut tick = tokio::time::interval(every);
    // After a long pause, missed ticks are skipped.
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut exchanges = JoinSet::new();
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            Some(_) = exchanges.join_next() => {}
            _ = tick.tick() => {
                for node in view.tick(&mut random) {
                    exchanges.spawn(exchange(view.clone(), peers.clone(), node));
                }
            }
        }
    }
}

async fn exchange(view: Arc<View>, peers: Arc<Peers>, node: NodeId) {
    let ask = Ask::Gossip(view.all());
    if let Ok(Answer::Gossip(gossip)) = peers.call(&node, ask, Instant::now() + PATIENCE).await {
        view.hear(&gossip);
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;
    use crate::peer::Timing;
    use crate::peer::message::{Beat, WireRumour};

    #[test]
    fn who_two_others_miss_is_down_until_it_is_heard_of_again() {
        let nodes = ["n1", "n2", "n3", "n4"].map(|name| NodeId::new(name).unwrap());
        let view = View::new(nodes[0].clone(), 1, nodes.clone());
        let beat = |node: &str, counter| Beat { node: node.into(), epoch: 1, counter };
        let hear = |node: &str, suspects: Vec<Beat>| {
            let rumours = vec![WireRumour { of: beat(node, 1), suspects }];
            view.hear(&Gossip { digest: Vec::new(), rumours, ..Gossip::default() });
            view.down_among(nodes.iter())
        };
        assert!(hear("n2", vec![beat("n3", 0)]).is_empty(), "one observer is not enough");
        assert_eq!(hear("n4", vec![beat("n3", 0)]), [nodes[2].clone()]);
        assert!(hear("n3", Vec::new()).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn ticks_missed_in_a_pause_are_not_made_up_for() {
        let config = "{cluster: demo, node: n1, data: /nowhere, \
                      members: [{node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}]}";
        let peers = Peers::dial(&serde_yaml::from_str(config).unwrap(), Timing::default()).unwrap();
        let (me, other) = (NodeId::new("n1").unwrap(), NodeId::new("n2").unwrap());
        let view = Arc::new(View::new(me.clone(), 1, [other]));
        let random = ChaCha8Rng::seed_from_u64(1);
        let stop = CancellationToken::new();
        let every = Duration::from_millis(100);
        let gossip = tokio::spawn(run(every, view.clone(), Arc::new(peers), random, stop.clone()));
        let beats = || view.look(|membership| membership.digest()[&me].counter);
        while beats() == 0 {
            tokio::task::yield_now().await;
        }
        tokio::time::advance(Duration::from_hours(1)).await;
        for _ in 0..1000 {
            tokio::task::yield_now().await;
        }
        assert_eq!(beats(), 2, "one tick before the pause and one after");
        stop.cancel();
        gossip.await.unwrap();
    }
}
