//! A node: starts from its configuration, serves until it is told to stop, and shuts down cleanly.
//!
//! ```text
//! start      check -> resolve settings -> bind all ports -> open engine -> join -> build trees -> background loops
//! run_until  serve clients … shutdown -> drain clients -> late work -> loops -> close engine
//! ```
//!
//! All ports (for clients, for nodes and, if configured, for metrics) are bound before any file is
//! opened or created, so that an address in use is reported first and has no side effects. When a
//! node has shut down, every acknowledged write is on disk. Writes that are not replicated yet have
//! hints, or are found by anti-entropy later.

mod alone;
mod asks;
mod backup;
mod check;
mod claim;
mod directory;
mod fail_stop;
mod figures;
mod front;
mod incarnation;
mod info;
mod join;
mod leftovers;
pub mod machine;
mod maps;
mod mismatched;
mod multi_read;
mod open;
mod recovery;
mod repair;
mod settings;
mod warnings;

pub use check::{ConfigError, check};
pub use recovery::recover;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rand::SeedableRng;
use rand::rngs::{ChaCha8Rng, SysRng};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::background::Background;
use crate::client::server;
use crate::cluster::identity::IdentityFile;
use crate::config::Config;
use crate::metrics;
use crate::metrics::Requests;
use crate::node::machine::Machine;
use crate::peer::gossip;
use crate::peer::listen;
use crate::replication::anti_entropy::{AntiEntropy, Reaper};
use crate::replication::coordinator::Coordinator;
use crate::replication::handoff;
use crate::replication::replica::ReplicaError;
use crate::replication::settle::Settling;
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::Lsm;

/// How long background work of client requests may take after the last client has disconnected.
const LATE: Duration = Duration::from_secs(3);

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A port of this node cannot be bound.
    #[error("failed to listen for {who} at {address}: {source}")]
    Bind {
        /// `clients`, `nodes`, or `metrics` like the setting.
        who: &'static str,
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// The data directory cannot be used.
    #[error("failed to open the data in {path}: {source}{}", way_on(source))]
    Data {
        /// The directory.
        path: PathBuf,
        /// The reason.
        source: ReplicaError,
    },
    /// The node cannot join the cluster.
    #[error("failed to join the cluster: {0}")]
    Join(String),
    /// The operating system provided no random numbers.
    #[error("failed to draw random numbers: {0}")]
    Random(String),
    /// The operating system cannot start a thread.
    #[error("failed to start a thread: {0}")]
    Thread(std::io::Error),
    /// A recovery found no identity in the data directory.
    #[error("there is nothing to recover in {0}: it has no identity.yaml")]
    NothingToRecover(PathBuf),
}

/// Advice for an operator about damaged data.
fn way_on(source: &ReplicaError) -> &'static str {
    match source {
        ReplicaError::Engine(EngineError::Damaged { .. })
        | ReplicaError::Damaged(_)
        | ReplicaError::Unreadable { .. } => {
            ". If other nodes have replicas of its keys, start it with an empty directory: it fetches them. \
             Otherwise `schism store salvage` recovers what is readable. `schism store verify` lists all damage"
        }
        ReplicaError::Moved { .. } | ReplicaError::Kind { .. } => {
            ". Start it with the keyspaces that it had before, and change them with `schism store keyspace`. \
             If the other members have taken writes with the new ones, `schism store recover` sets these records aside"
        }
        _ => "",
    }
}

/// Why a node did not shut down cleanly.
#[derive(Debug, thiserror::Error)]
pub enum EndError {
    /// The engine could not be closed.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// Another member has refused this node, because its data is older than tombstones reaped
    /// since.
    #[error("this node must not go on with the data in {path}: {why}")]
    Outdated {
        /// The directory.
        path: PathBuf,
        /// The message of the other member, with advice.
        why: String,
    },
    /// The node failed to use a new map of the cluster. The next start uses it.
    #[error("failed to use the next map of the cluster: {0}")]
    Map(String),
}

/// A node that has started.
pub struct Node {
    name: String,
    data: PathBuf,
    coordinator: Arc<Coordinator>,
    front: Arc<front::ClientHandler>,
    engine: Arc<Lsm>,
    clients: TcpListener,
    maps: Arc<maps::Maps>,
    loops: JoinSet<()>,
    stop: CancellationToken,
}

impl Node {
    /// Starts the node that `config` describes. When this returns, clients and other nodes can
    /// connect.
    pub async fn start(config: Config) -> Result<Node, StartError> {
        Node::start_on(Machine::default(), config).await
    }

    /// [`Node::start`] with another clock or file system.
    pub async fn start_on(machine: Machine, config: Config) -> Result<Node, StartError> {
        Node::start_boxed(machine, config).await
    }

    // The body of an `async fn` is compiled in each crate that awaits it, with all that it awaits
    // or spawns. A box keeps the code of a node in this crate.
    fn start_boxed(
        machine: Machine,
        config: Config,
    ) -> BoxFuture<'static, Result<Node, StartError>> {
        Box::pin(Node::open_and_listen(machine, config))
    }

    async fn open_and_listen(machine: Machine, config: Config) -> Result<Node, StartError> {
        check(&config)?;
        let me = settings::own_entry(&config);
        let unusable = |source| StartError::Data { path: config.data.clone(), source };
        let found = open::identity(&config, machine.disk.clone()).await.map_err(unusable)?;
        // Asks before it listens: otherwise, nodes that start together would wait for each other.
        let mut settings = settings::Settings::resolve(&config, found).await?;
        let clients = bind("clients", me.client).await?;
        let nodes = bind("nodes", me.peer).await?;
        let collectors = match config.metrics {
            Some(address) => Some(bind("`metrics`", address).await?),
            None => None,
        };
        let mut random = ChaCha8Rng::try_from_rng(&mut SysRng)
            .map_err(|error| StartError::Random(error.to_string()))?;
        // A node that cannot use its directory must not become a member.
        let engine = open::engine(&config, machine.disk).await.map_err(unusable)?;
        if config.join && settings.found.is_none() && settings.map.is_none() {
            settings.map = Some(join::ask(&config).await?);
        }
        let active = settings.config(&config);
        let opened =
            open::coordinator(&active, settings, &engine, machine.clock, &mut random).await;
        let (coordinator, identity) = opened.map_err(unusable)?;
        identity.read(|identity| warnings::log(&config, identity));
        // The actual addresses: with port 0 the operating system chose the ports.
        let at = clients.local_addr().unwrap_or(me.client);
        let nodes_at = nodes.local_addr().unwrap_or(me.peer);
        let stop = CancellationToken::new();
        let mut loops = JoinSet::new();
        let anti_entropy = anti_entropy(&coordinator, identity).map_err(StartError::Thread)?;
        let anti_entropy = Arc::new(anti_entropy);
        let requests = Arc::new(Requests::new(active.keyspaces.keys()));
        let identity = anti_entropy.identity.clone();
        let maps = maps::Maps::new(config.clone(), coordinator.clone(), identity, requests.clone());
        let maps = Arc::new(maps);
        let serving = stop.child_token();
        loops.spawn(fail_stop::watch(engine.clone(), serving.clone()));
        begin(&mut loops, &coordinator, &anti_entropy, &maps, nodes, &mut random, &serving);
        maps.await_former_cluster().await;
        let budget = Arc::new(server::Budget::new(config.limits.client_bytes));
        let figures = figures::Figures::new(
            &config,
            coordinator.clone(),
            engine.clone(),
            requests.clone(),
            budget.clone(),
        );
        let figures = Arc::new(figures);
        let metrics_at = collectors.as_ref().and_then(|it| it.local_addr().ok());
        if let Some(collectors) = collectors {
            loops.spawn(tell(collectors, figures.clone(), stop.clone()));
        }
        let info = info::Info::new(&config, figures, maps.clone());
        let coordinates = coordinator.clone();
        let front = front::ClientHandler {
            coordinator: coordinates,
            backups: backup::Sessions::new(engine.clone()),
            anti_entropy,
            info,
            requests,
            engine: engine.clone(),
            limits: server::Limits::configured(&config.limits),
            budget,
            maps: maps.clone(),
        };
        let front = Arc::new(front);
        let metrics = metrics_at.map(tracing::field::display);
        tracing::info!(node = config.node, clients = %at, nodes = %nodes_at, metrics, "serving");
        let Config { node: name, data, .. } = config;
        Ok(Node { name, data, coordinator, front, engine, clients, maps, loops, stop })
    }

    /// Serves until `shutdown`, then finishes the requests in progress and closes the engine.
    /// Returns an error at once if another member refuses this node's data as outdated.
    pub async fn run_until(
        self,
        shutdown: impl Future<Output = ()> + Send,
    ) -> Result<(), EndError> {
        self.run_boxed(Box::pin(shutdown)).await
    }

    // Boxed for the same reason as `start_boxed`.
    fn run_boxed(self, shutdown: BoxFuture<'_, ()>) -> BoxFuture<'_, Result<(), EndError>> {
        Box::pin(self.serve_and_close(shutdown))
    }

    async fn serve_and_close(self, shutdown: BoxFuture<'_, ()>) -> Result<(), EndError> {
        let Node { name, data, coordinator, front, engine, clients, maps, mut loops, stop } = self;
        let (peers, mut outdated, mut failed) = (coordinator.peers.clone(), None, None);
        let shutdown = async {
            tokio::select! {
                () = shutdown => {}
                // The others refuse a member that has left, too.
                why = peers.outdated() => outdated = Some(why).filter(|_| !maps.has_left()),
                end = maps.ended() => failed = end.reason(),
            }
        };
        let (budget, limits) = (front.budget.clone(), front.limits);
        server::serve_within(budget, clients, front, limits, shutdown).await;
        coordinator.late.close();
        if tokio::time::timeout(LATE, coordinator.late.wait()).await.is_err() {
            tracing::warn!(node = name, "closing although some writes have not finished");
        }
        if outdated.is_none() && failed.is_none() {
            maps.flush().await;
        }
        stop.cancel();
        while loops.join_next().await.is_some() {}
        drop((coordinator, maps));
        let closed = tokio::task::spawn_blocking(move || engine.close()).await;
        tracing::info!(node = name, "closed");
        closed.unwrap_or_else(|_| Err(EngineError::Closed("closing it panicked".to_owned())))?;
        if let Some(why) = failed {
            return Err(EndError::Map(why));
        }
        outdated.map_or(Ok(()), |why| Err(EndError::Outdated { path: data, why }))
    }
}

/// Serves the metrics of this node.
async fn tell(listener: TcpListener, figures: Arc<figures::Figures>, stop: CancellationToken) {
    let text = move || metrics::text(figures.metrics(&figures.members()));
    metrics::serve(listener, text, metrics::Bounds::default(), stop).await;
}

async fn bind(who: &'static str, address: SocketAddr) -> Result<TcpListener, StartError> {
    let bound = TcpListener::bind(address).await;
    bound.map_err(|source| StartError::Bind { who, address, source })
}

fn anti_entropy(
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
fn begin(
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
        deadline_ms: AtomicU64::new(limits.deadline_ms),
    });
    loops.spawn(listen(nodes, asks, stop.clone()));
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
    let checkpoint = move || maps.clone().checkpoint_all().boxed();
    loops.spawn(async move { reaper.run_with(&checkpoint, every, stop).await });
}
