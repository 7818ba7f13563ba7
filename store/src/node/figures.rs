//! Collects all metrics of this node, for `INFO` and Prometheus.
//!
//! Most modules describe their own metrics ([`Stats`](crate::metrics::stats::Stats), the engine, requests,
//! the process). Those about other nodes, and about data held for them, are described here.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use crate::client::server::Budget;
use crate::cluster::membership::Health;
use crate::cluster::ring::NodeId;
use crate::config::Config;
use crate::metrics::{Labels, Metric, Process, Requests, Section, Unit};
use crate::replication::coordinator::Coordinator;
use crate::storage::lsm::Lsm;

/// The sources of this node's metrics.
pub(super) struct Figures {
    start: Instant,
    identity: Labels,
    coordinator: Arc<Coordinator>,
    engine: Arc<Lsm>,
    requests: Arc<Requests>,
    budget: Arc<Budget>,
}

impl Figures {
    pub(super) fn new(
        config: &Config,
        coordinator: Arc<Coordinator>,
        engine: Arc<Lsm>,
        requests: Arc<Requests>,
        budget: Arc<Budget>,
    ) -> Figures {
        let identity = vec![
            ("version", env!("CARGO_PKG_VERSION").to_owned()),
            ("cluster", config.cluster.clone()),
            ("node", config.node.clone()),
            ("sync", config.sync.to_string()),
        ];
        Figures { start: Instant::now(), identity, coordinator, engine, requests, budget }
    }

    /// The health of every member, in ascending order.
    pub(super) fn members(&self) -> Vec<(NodeId, Health)> {
        self.coordinator.view.members()
    }

    /// All current metrics. `members` is the result of [`Figures::members`], so that both agree.
    pub(super) fn metrics(&self, members: &[(NodeId, Health)]) -> Vec<Metric> {
        let mut metrics = self.itself();
        metrics.extend(Process::read().metrics());
        metrics.extend(self.engine.statistics().metrics());
        metrics.extend(self.coordinator.stats.metrics());
        metrics.extend(self.requests.metrics());
        metrics.extend(self.budget.metrics());
        metrics.extend(health(members));
        metrics.extend(self.others());
        metrics
    }

    fn itself(&self) -> Vec<Metric> {
        let uptime = self.start.elapsed();
        let live = self.coordinator.replica.live_keys();
        vec![
            Metric::info(
                "schism_node",
                "Which node this is, and when its writes count as durable.",
                self.identity.clone(),
            ),
            Metric::gauge("schism_uptime", "Time since this node was started.")
                .unit(Unit::Seconds)
                .reads(uptime)
                .shown_as(Section::Server, "uptime_in_seconds", |_| uptime.as_secs().to_string()),
            Metric::gauge("schism_live_keys", "Live keys on this node, excluding tombstones.")
                .reads(live)
                .shown_as(Section::Keyspace, "db0", |keys| {
                    format!("keys={keys},expires=0,avg_ttl=0")
                }),
            Metric::gauge(
                "schism_tombstones",
                "Deleted keys of which this node still holds a tombstone.",
            )
            .reads(self.coordinator.replica.tombstones())
            .shown(Section::Keyspace, "tombstones"),
        ]
    }

    /// Metrics about connections to other nodes, and about data held for them.
    fn others(&self) -> [Metric; 8] {
        let Coordinator { peers, hints, late, replica, .. } = &*self.coordinator;
        let ((kept, bytes), others) = (hints.kept(), peers.nodes());
        let connected = Metric::gauge(
            "schism_peer_connected",
            "Whether the connection to this peer is established: 1 or 0.",
        );
        let hinted = Metric::gauge(
            "schism_hints_kept",
            "Hints stored for this peer, to be replayed when it is up.",
        );
        // After a change of members, hints may be addressed to this node itself.
        let owners: BTreeSet<&NodeId> = others.iter().chain(kept.keys()).collect();
        let to = |node: &NodeId| vec![("peer", node.as_str().to_owned())];
        [
            others
                .iter()
                .fold(connected, |it, node| {
                    it.reads_for(to(node), usize::from(peers.is_connected(node)))
                })
                .shown(Section::Replication, "nodes_connected"),
            owners
                .into_iter()
                .fold(hinted, |it, node| {
                    it.reads_for(to(node), kept.get(node).copied().unwrap_or(0))
                })
                .shown(Section::Replication, "hints_pending"),
            Metric::gauge("schism_hints_kept", "Bytes of the keys and records of these hints.")
                .unit(Unit::Bytes)
                .reads(bytes)
                .shown(Section::Replication, "hints_pending_bytes"),
            Metric::gauge(
                "schism_late_tasks",
                "Background tasks of requests whose client has its reply; each may still \
                 become a hint or a repair.",
            )
            .reads(late.len())
            .shown(Section::Replication, "late_tasks"),
            Metric::gauge(
                "schism_catching_up",
                "Members that this node must still catch up with before another disk loss or a \
                 membership change is safe.",
            )
            .reads(replica.catching_up_with())
            .shown(Section::Replication, "catching_up"),
            Metric::gauge(
                "schism_misplaced_records",
                "Records that this node no longer replicates and has yet to hand over.",
            )
            .reads(replica.misplaced())
            .shown(Section::Replication, "misplaced_records"),
            Metric::gauge(
                "schism_lost_ranges",
                "Key ranges that corruption has taken from this node, which refuses reads of them.",
            )
            .reads(self.engine.tree().damaged().len() + replica.lost_ranges().0.len())
            .shown(Section::Replication, "lost_ranges"),
            Metric::gauge(
                "schism_unrepairable_ranges",
                "Lost key ranges of which too few replicas are intact; an operator must accept the loss.",
            )
            .reads(replica.remaining_losses().unrepairable.len())
            .shown(Section::Replication, "unrepairable_ranges"),
        ]
    }
}

/// Metrics about the health of members, in total and for each.
fn health(members: &[(NodeId, Health)]) -> [Metric; 2] {
    let counted = [(Health::Up, "up"), (Health::Suspected, "suspected"), (Health::Down, "down")];
    let all = counted.iter().fold(
        Metric::gauge(
            "schism_members",
            "Members by failure detector state: suspected if this node misses their heartbeats, \
             down if enough other nodes do too.",
        ),
        |metric, (health, word)| {
            let those = members.iter().filter(|(_, it)| it == health).count();
            metric.reads_for(vec![("health", (*word).to_owned())], those)
        },
    );
    let down = all.sum(|labels| labels[0].1 == "down");
    let not_down = all.sum(|labels| labels[0].1 != "down");
    let all = all
        .shown(Section::Replication, "nodes")
        .shown_as(Section::Replication, "nodes_up", |_| not_down.to_string())
        .shown_as(Section::Replication, "nodes_down", |_| down.to_string());
    let each = members.iter().fold(
        Metric::gauge(
            "schism_member_up",
            "Whether this node considers the member up: 0 only if it is marked down.",
        ),
        |metric, (node, health)| {
            let labels = vec![("member", node.as_str().to_owned())];
            metric.reads_for(labels, usize::from(*health != Health::Down))
        },
    );
    [all, each]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Number;

    #[test]
    fn a_suspected_member_counts_as_up_and_as_suspected() {
        let node = |name: &str| NodeId::new(name).unwrap();
        let members = [
            (node("n1"), Health::Up),
            (node("n2"), Health::Suspected),
            (node("n3"), Health::Down),
            (node("n4"), Health::Down),
        ];
        let [all, each] = health(&members);
        let texts: Vec<String> =
            all.fields.iter().map(|field| format!("{}:{}", field.name, field.text)).collect();
        assert_eq!(texts, ["nodes:4", "nodes_up:2", "nodes_down:2"]);
        assert_eq!(all.sum(|labels| labels[0].1 == "suspected"), Number::Whole(1));
        assert_eq!(each.sum(|labels| labels[0].1 == "n2"), Number::Whole(1));
        assert_eq!(each.sum(|labels| labels[0].1 == "n3"), Number::Whole(0));
    }
}
