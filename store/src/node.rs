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
mod conversion;
mod corruption;
mod directory;
mod error;
mod fail_stop;
mod figures;
mod front;
mod gate;
mod incarnation;
mod info;
mod join;
pub mod machine;
mod maps;
mod mismatched;
mod multi_read;
mod open;
mod ports;
mod readiness;
mod recovery;
mod repair;
mod repairer;
mod seal;
mod settings;
mod tasks;
mod warnings;

pub use check::{ConfigError, check};
pub use corruption::{lost_ranges, remove_corruption};
pub use error::{EndError, StartError};
pub use recovery::{Recovery, recover, recover_directory};
pub use seal::SEAL_FILE;

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use rand::SeedableRng;
use rand::rngs::{ChaCha8Rng, SysRng};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::field;

use crate::client::server;
use crate::cluster::identity::Identity;
use crate::config::Config;
use crate::metrics::Requests;
use crate::node::machine::Machine;
use crate::node::maps::End;
use crate::peer::Transport;
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::{ReplicaError, Summarizer};
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::Lsm;

/// How long background work of client requests may take after the last client has disconnected.
const LATE: Duration = Duration::from_secs(3);
/// How long background jobs may keep the directory locked after the engine has closed.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(10);

/// How often a start removes corruption and tries again. A disk that corrupts new files needs an operator.
const REPAIRS_MAX: u32 = 3;

/// A node that has started.
pub struct Node {
    machine: Machine,
    config: Config,
    coordinator: Arc<Coordinator>,
    front: Arc<front::ClientHandler>,
    engine: Arc<Lsm>,
    summarizer: Arc<Summarizer>,
    clients: TcpListener,
    access: Arc<server::Access>,
    /// Cancelled when the shutdown begins.
    draining: CancellationToken,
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
        Box::pin(async move {
            let mut repairs = 0..REPAIRS_MAX;
            loop {
                match Node::open_and_listen(machine.clone(), config.clone()).await {
                    Err(StartError::Data { path, source })
                        if source.is_corruption() && repairs.next().is_some() =>
                    {
                        let disk = machine.disk.clone();
                        let removed = corruption::prepare_next_start(&config, disk, source).await;
                        removed.map_err(|source| StartError::Data { path, source })?;
                    }
                    result => return result,
                }
            }
        })
    }

    async fn open_and_listen(machine: Machine, config: Config) -> Result<Node, StartError> {
        check(&config)?;
        let invalid = |why| ConfigError(vec![why]);
        let transport = Transport::load(&config).map_err(invalid)?;
        let access = Arc::new(server::Access::load(&config).map_err(invalid)?);
        let addresses = ports::Addresses::resolve(&config).await?;
        let me = settings::own_entry(&config);
        let unusable = |source| StartError::Data { path: config.data.clone(), source };
        let found = open::identity(&config, machine.disk.clone()).await.map_err(unusable)?;
        // Asks before it listens: otherwise, nodes that start together would wait for each other.
        let mut settings = settings::Settings::resolve(&config, &transport, found).await?;
        let ports::Ports { clients, nodes, metrics: collectors } = addresses.bind(&config).await?;
        let mut random = ChaCha8Rng::try_from_rng(&mut SysRng)
            .map_err(|error| StartError::Random(error.to_string()))?;
        // A node that cannot use its directory must not become a member.
        let engine = open::engine(&config, machine.disk.clone()).await.map_err(unusable)?;
        let is_new = settings.found.as_ref().is_none_or(Identity::is_unproven);
        if config.join && is_new && settings.map.is_none() {
            settings.map = Some(join::ask(&config, &transport, settings.found.as_ref()).await?);
        }
        let active = settings.config(&config);
        let clock = machine.clock.clone();
        let opened =
            open::coordinator(&config, settings, transport, &engine, clock, &mut random).await;
        let open::Opened { coordinator, identity, gate, summarizer } = opened.map_err(unusable)?;
        identity.read(|identity| warnings::log(&config, identity));
        // The actual addresses: with port 0 the operating system chose the ports.
        let at = clients.local_addr().unwrap_or(me.client);
        let nodes_at = nodes.local_addr().unwrap_or(me.peer);
        let (stop, draining) = (CancellationToken::new(), CancellationToken::new());
        let mut loops = JoinSet::new();
        let anti_entropy =
            Arc::new(tasks::anti_entropy(&coordinator, identity).map_err(StartError::Thread)?);
        let requests = Arc::new(Requests::new(active.keyspaces.keys()));
        let identity = anti_entropy.identity.clone();
        let maps =
            maps::Maps::new(config.clone(), coordinator.clone(), identity, gate, requests.clone());
        let maps = Arc::new(maps);
        let serving = stop.child_token();
        loops.spawn(fail_stop::watch(engine.clone(), serving.clone()));
        loops.spawn(seal::follow_log(engine.clone(), serving.clone()));
        loops.spawn(summarizer.clone().run(stop.clone()));
        tasks::begin(&mut loops, &coordinator, &anti_entropy, &maps, nodes, &mut random, &serving);
        let repairer = Arc::new(repairer::Repairer {
            config: config.clone(),
            disk: machine.disk.clone(),
            coordinator: coordinator.clone(),
            identity: anti_entropy.identity.clone(),
            summarizer: summarizer.clone(),
            maps: maps.clone(),
            removed: std::sync::Mutex::default(),
        });
        loops.spawn(repairer.clone().run(serving));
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
        let metrics = collectors.as_ref().and_then(|it| it.local_addr().ok()).map(field::display);
        if let Some(collectors) = collectors {
            let readiness = readiness::check(coordinator.clone(), engine.clone(), draining.clone());
            loops.spawn(tasks::serve_http(collectors, figures.clone(), readiness, stop.clone()));
        }
        let info = info::Info::new(&config, figures, maps.clone());
        let front = front::ClientHandler {
            coordinator: coordinator.clone(),
            backups: backup::Sessions::new(engine.clone()),
            anti_entropy,
            repairer,
            info,
            requests,
            engine: engine.clone(),
            limits: server::Limits::configured(&config.limits),
            budget,
            refusal_turns: front::RefusalTurns::default(),
            maps: maps.clone(),
        };
        tracing::info!(node = config.node, clients = %at, nodes = %nodes_at, metrics, "serving");
        Ok(Node {
            machine,
            config,
            coordinator,
            front: Arc::new(front),
            engine,
            summarizer,
            clients,
            access,
            draining,
            maps,
            loops,
            stop,
        })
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
    fn run_boxed(mut self, mut shutdown: BoxFuture<'_, ()>) -> BoxFuture<'_, Result<(), EndError>> {
        Box::pin(async move {
            while let Some((machine, config)) = self.serve_and_close(&mut shutdown).await? {
                let reopened = Node::reopen(machine, config).await;
                self = reopened.map_err(|error| EndError::Map(error.to_string()))?;
            }
            Ok(())
        })
    }

    /// Starts again, once the last background job has released the directory.
    async fn reopen(machine: Machine, config: Config) -> Result<Node, StartError> {
        let deadline = Instant::now() + RELEASE_TIMEOUT;
        loop {
            match Node::start_boxed(machine.clone(), config.clone()).await {
                Err(StartError::Data {
                    source: ReplicaError::Engine(EngineError::InUse { .. }),
                    ..
                }) if Instant::now() < deadline => tokio::time::sleep(RELEASE_TIMEOUT / 100).await,
                result => return result,
            }
        }
    }

    /// Returns the arguments of the next start if the node must reopen its directory.
    async fn serve_and_close(
        self,
        shutdown: &mut BoxFuture<'_, ()>,
    ) -> Result<Option<(Machine, Config)>, EndError> {
        let Node {
            machine,
            config,
            coordinator,
            front,
            engine,
            summarizer,
            clients,
            access,
            draining,
            maps,
            mut loops,
            stop,
        } = self;
        let (name, peers, mut outdated, mut end) =
            (&config.node, coordinator.peers.clone(), None, None);
        let shutdown = async {
            tokio::select! {
                () = shutdown => {}
                // The others refuse a member that has left, too.
                why = peers.outdated() => outdated = (!maps.has_left()).then_some(why),
                why = maps.ended() => end = Some(why),
            }
            draining.cancel();
        };
        let (budget, limits) = (front.budget.clone(), front.limits);
        server::serve_within(budget, access, clients, front, limits, shutdown).await;
        coordinator.late.close();
        if tokio::time::timeout(LATE, coordinator.late.wait()).await.is_err() {
            tracing::warn!(node = name, "closing although some writes have not finished");
        }
        if outdated.is_none() && matches!(end, None | Some(End::Left)) {
            maps.flush().await;
        }
        stop.cancel();
        while loops.join_next().await.is_some() {}
        let must_reopen = match end {
            Some(End::Reopen(map)) => maps.prepare_reopening(*map).await.map(|()| true),
            Some(End::Corrupt) => Ok(true),
            Some(End::Failed(why)) => Err(why),
            Some(End::Left) | None => Ok(false),
        };
        peers.close();
        drop((coordinator, maps));
        let close = move || {
            summarizer.finish();
            engine.close()
        };
        let closed = tokio::task::spawn_blocking(close).await;
        tracing::info!(node = name, "closed");
        closed.unwrap_or_else(|_| Err(EngineError::Closed("closing it panicked".to_owned())))?;
        if let Some(why) = outdated {
            return Err(EndError::Outdated { path: config.data, why });
        }
        Ok(must_reopen.map_err(EndError::Map)?.then_some((machine, config)))
    }
}
