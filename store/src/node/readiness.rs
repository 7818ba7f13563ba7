//! Decides the answer to `GET /ready`: whether clients should be sent to this node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use tokio_util::sync::CancellationToken;

use super::fail_stop;
use crate::cluster::membership::Health;
use crate::cluster::ring::NodeId;
use crate::metrics::Readiness;
use crate::replication::coordinator::Coordinator;
use crate::storage::lsm::Lsm;

/// Returns the check of a node that cancels `draining` when it begins to shut down.
pub(super) fn check(
    coordinator: Arc<Coordinator>,
    engine: Arc<Lsm>,
    draining: CancellationToken,
) -> Readiness {
    // Never reset, because a membership change can make all nodes catch up at once while they serve.
    let has_caught_up = AtomicBool::new(false);
    // Never reset either, because a member that fails later must not make the others unready.
    let was_reached = AtomicBool::new(false);
    Arc::new(move || {
        let Coordinator { placement, replica, peers, .. } = &*coordinator;
        has_caught_up.fetch_or(replica.is_complete(), Relaxed);
        let others = peers.nodes();
        // Of two members, the survivor must stay ready.
        let is_isolated = others.len() > 1 && !others.iter().any(|it| peers.is_connected(it));
        let obstacles = [
            draining.is_cancelled().then_some("shutting down"),
            is_isolated.then_some("not connected to any other member"),
            placement.write_refusal(),
            (!has_caught_up.load(Relaxed)).then_some("catching up with the other replicas"),
        ];
        let obstacle = obstacles.into_iter().flatten().next().map(str::to_owned);
        fail_stop::outage(&engine).or(obstacle).map_or(Ok(()), Err)?;
        if !was_reached.load(Relaxed) {
            if let Some(member) = unconnected_member(&coordinator) {
                return Err(format!("not yet connected in both directions with {member}"));
            }
            was_reached.store(true, Relaxed);
        }
        Ok(())
    })
}

/// Returns a running member that lacks a connection to or from this node.
///
/// After a restart at another address, the members dial the old one for as long as DNS caches it. A rolling restart
/// that went on meanwhile would leave no majority that reaches each other.
fn unconnected_member(Coordinator { peers, view, .. }: &Coordinator) -> Option<NodeId> {
    let mut others = view.members().into_iter().filter(|(node, _)| peers.has(node.as_str()));
    let unconnected = others.find(|(node, health)| {
        match (peers.is_connected(node), peers.is_connected_from(node)) {
            (false, false) => *health == Health::Up,
            (to, from) => to != from,
        }
    });
    unconnected.map(|(node, _)| node)
}
