//! A benchmark's load generator: one task that sends each operation at its scheduled time on any free connection.
//!
//! Each *turn* of its loop visits every connection, reads its responses and at once sends new requests on it. So the
//! server has work while the generator serves the other connections. A generator that lags sends larger batches.

use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use anyhow::{Context as _, Result};
use futures_util::future::try_join_all;
use plan::seed::Seed;
use results::bench::NodeShare;
use run::clients::precise_timer::PreciseTimer;
use tokio::time::{Instant, timeout};
use workloads::bench::Records;

use super::CONNECT_TIMEOUT;
use super::connection::{Connection, OperationSource};
use super::servers::Server;
use crate::definition::Benchmark;

/// The interval of periodic work, such as checking whether requests have timed out.
pub(super) const TICK: Duration = Duration::from_millis(10);

pub(super) struct Generator {
    connections: Vec<Connection>,
    /// The connection at which the next turn starts, so that operations are spread round-robin.
    first_connection: usize,
    payloads: Records,
    timer: PreciseTimer,
    next_tick: Instant,
}

impl Generator {
    /// Prepares the database through the first server, then connects to all servers in turn. *Requires* a server.
    pub(super) async fn connect(
        benchmark: &Benchmark,
        servers: &[Server],
        seed: Seed,
    ) -> Result<Generator> {
        let first = servers[0].cached_address().await?;
        let setup = async { timeout(CONNECT_TIMEOUT, benchmark.protocol.prepare(first)).await? };
        setup.await.with_context(|| format!("failed to prepare {}", servers[0].name()))?;
        let assigned = servers.iter().enumerate().cycle().take(benchmark.connections as usize);
        let opened = assigned.map(async |(node, server)| {
            let connection = Connection::open(benchmark, node, server.clone()).await;
            connection.with_context(|| format!("failed to connect to {}", server.name()))
        });
        let value_rng = seed.stream("bench/values");
        Ok(Generator {
            connections: try_join_all(opened).await?,
            first_connection: 0,
            payloads: Records::new(&benchmark.keyspace, benchmark.value_bytes, value_rng),
            timer: PreciseTimer::new().context("failed to create a timer")?,
            next_tick: Instant::now(),
        })
    }

    /// Returns zeroed per-node counters for `servers`, each with the node's number of connections.
    pub(super) fn node_counters(&self, servers: &[Server]) -> Vec<NodeShare> {
        let shares = servers.iter().enumerate().map(|(node, server)| {
            let mut share = NodeShare::default();
            server.name().clone_into(&mut share.name);
            share.connections =
                (node..self.connections.len()).step_by(servers.len()).count() as u32;
            share
        });
        shares.collect()
    }

    /// Sends operations until `source` has no more and none is in flight.
    pub(super) async fn run(&mut self, source: &mut impl OperationSource) -> io::Result<()> {
        // Tokio's cooperative budget would end each turn after some connections, and starve the others.
        tokio::task::coop::unconstrained(poll_fn(|context| self.turn(context, source))).await
    }

    fn turn(
        &mut self,
        context: &mut Context<'_>,
        source: &mut impl OperationSource,
    ) -> Poll<io::Result<()>> {
        let mut now = Instant::now();
        let (first, count) = (self.first_connection, self.connections.len());
        for index in (first..count).chain(0..first) {
            let (connection, payloads) = (&mut self.connections[index], &mut self.payloads);
            let has_sent = connection.receive_and_send(context, source, payloads, &mut now);
            if has_sent {
                self.first_connection = (index + 1) % count;
            }
        }
        if now >= self.next_tick {
            self.next_tick = now + TICK;
            self.connections.iter_mut().for_each(|each| each.tick(context, source, now));
            source.tick(now);
        }
        if source.is_over(now) && self.connections.iter().all(Connection::is_idle) {
            return Poll::Ready(Ok(()));
        }
        let can_send = || self.connections.iter().any(Connection::has_free_slot);
        let due = source.next_due().filter(|_| can_send());
        let wake_at = due.map_or(self.next_tick, |due| due.min(self.next_tick));
        ready!(self.timer.poll_until(context, wake_at))?;
        // The timer has expired. Yield before the next turn, so that the runtime can poll the sockets for readiness.
        context.waker().wake_by_ref();
        Poll::Pending
    }
}
