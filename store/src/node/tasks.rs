//! The background tasks of a node.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{asks, figures, maps};
use crate::background::Background;
use crate::cluster::identity::IdentityFile;
use crate::metrics;
use crate::peer::{gossip, listen_with};
use crate::replication::anti_entropy::{AntiEntropy, Reaper};
use crate::replication::coordinator::Coordinator;
use crate::replication::handoff;
use crate::replication::settle::Settling;

/// Serves the metrics and health checks of this node.
pub(super) async fn serve_http(
    listener: TcpListener,
    figures: Arc<figures::Figures>,
    readiness: metrics::Readiness,
    stop: CancellationToken,
) {
    let text = move || metrics::text(figures.metrics(&figures.members()));
    metrics::serve_with(listener, text, readiness, metrics::Bounds::default(), stop).await;
}

pub(super) fn anti_entropy(
    coordinator: &Coordinator,
    identity: Arc<IdentityFile>,
) -> std::io::Result<AntiEntropy> {
    let Coordinator { placement, replica, peers, view, stats, grace, .. } = coordinator;
    Ok(AntiEntropy {
        placement: placement.clone(),
        replica: replica.clone(),
        peers: peers.clone(),
        view: view.clone(),
        stats: stats.clone(),
        grace: grace.clone(),
        identity,
        background: Arc::new(Background::start()?),
        readers: Arc::new(Background::start()?),
    })
}

fn settling(coordinator: &Coordinator, identity: Arc<IdentityFile>) -> Settling {
    let Coordinator { grace, hints, replica, stats, peers, nonces, .. } = coordinator;
    Settling {
        grace: grace.clone(),
        hints: hints.clone(),
        replica: replica.clone(),
        identity,
        stats: stats.clone(),
        peers: peers.clone(),
        boot: nonces.boot(),
    }
}

/// Starts all background tasks: the port for nodes, gossip, handoff, anti-entropy.
pub(super) fn begin(
    loops: &mut JoinSet<()>,
    coordinator: &Arc<Coordinator>,
    anti_entropy: &Arc<AntiEntropy>,
    maps: &Arc<maps::Maps>,
    nodes: TcpListener,
    random: &mut ChaCha8Rng,
    stop: &CancellationToken,
) {
    let Coordinator { peers, view, hints, replica, limits, .. } = &**coordinator;
    let settling = Arc::new(settling(coordinator, anti_entropy.identity.clone()));
    let asks = Arc::new(asks::Asks {
        cluster: maps.cluster().to_owned(),
        coordinator: coordinator.clone(),
        exchanges: anti_entropy.answers(),
        settling: settling.clone(),
        identity: anti_entropy.identity.clone(),
        maps: maps.clone(),
    });
    loops.spawn(listen_with(
        peers.transport().clone(),
        peers.reconnect_signal(),
        peers.turns(),
        nodes,
        asks,
        stop.clone(),
    ));
    loops.spawn(maps.clone().run(ChaCha8Rng::from_rng(random), stop.clone()));
    loops.spawn(gossip::run(
        Duration::from_millis(limits.gossip_every_ms),
        view.clone(),
        peers.clone(),
        ChaCha8Rng::from_rng(random),
        stop.clone(),
    ));
    let handoff =
        handoff::run(hints.clone(), replica.clone(), view.clone(), peers.clone(), stop.clone());
    loops.spawn(handoff);
    loops.spawn(anti_entropy.clone().run(ChaCha8Rng::from_rng(random), stop.clone()));
    let reaper = Reaper { anti_entropy: anti_entropy.clone(), settling };
    let (maps, stop, every) =
        (maps.clone(), stop.clone(), Duration::from_millis(limits.reap_every_ms));
    let is_paused = {
        let maps = maps.clone();
        move || maps.keeps_tombstones()
    };
    let checkpoint = move || maps.clone().checkpoint_all().boxed();
    let coordinator = coordinator.clone();
    loops.spawn(async move {
        reaper.run(&checkpoint, Some(&coordinator), is_paused, every, stop).await;
    });
}
