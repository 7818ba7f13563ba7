//! One pipelined connection of a benchmark's load generator: sends operations, times them out, and reconnects.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tokio::time::{Instant, sleep, timeout};
use workloads::bench::{BenchProtocol, Operation, Pipeline, Records, Response};

use super::CONNECT_TIMEOUT;
use super::servers::Server;
use crate::definition::Benchmark;

/// Pause before a lost connection is opened again, so that a dead server costs no CPU time.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);
/// A reconnect times out after the request timeout, but no sooner than this. A short timeout helps after a partition
/// heals: a new attempt succeeds at once, whereas an old one waits for TCP to retransmit its SYN.
const RECONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// After this much idle time, a connection is checked before use, because its server may have closed it.
const RECHECK_AFTER_IDLE: Duration = Duration::from_millis(10);
/// A node counts as unreachable once attempts to connect to it have failed for this long.
const UNREACHABLE_AFTER: Duration = Duration::from_millis(500);

/// Supplies operations to connections, and receives their results. An operation is *due* at its scheduled send time.
pub(super) trait OperationSource {
    /// Returns the next due operation, if any, for a connection to `node`. The connection has had room for it since
    /// `free_since`, so any delay after that time is the load generator's, not the server's.
    fn next_operation(
        &mut self,
        node: usize,
        now: Instant,
        free_since: Instant,
    ) -> Option<InFlight>;
    fn complete(&mut self, in_flight: InFlight, response: Response, now: Instant);
    /// Records that an operation timed out or lost its connection.
    fn abandon(&mut self, in_flight: InFlight, error: &str, now: Instant) {
        self.complete(in_flight, Response::Failed(error.to_owned()), now);
    }
    /// Called periodically while no connection to the node can be opened.
    fn record_unreachable(&mut self, _node: usize, _now: Instant) {}
    /// Called periodically, even while all connections are busy.
    fn tick(&mut self, _now: Instant) {}
    /// Returns when the next operation is due, if that depends on the time.
    fn next_due(&self) -> Option<Instant> {
        None
    }
    /// Whether no more operations will be due.
    fn is_over(&self, now: Instant) -> bool;
}

#[derive(Clone, Copy)]
pub(super) struct InFlight {
    pub(super) operation: Operation,
    /// The index of the node to which the operation was sent.
    pub(super) node: usize,
    pub(super) scheduled_at: Instant,
    pub(super) sent_at: Instant,
}

pub(super) struct Connection {
    protocol: BenchProtocol,
    node: usize,
    server: Server,
    timeout: Duration,
    state: State,
    /// The operations in flight. A slot's index is the *ticket* that matches a response to its request.
    slots: Vec<Option<InFlight>>,
    /// The ticket of each free slot, and the time at which it became free.
    free: Vec<(usize, Instant)>,
}

enum State {
    Open(Box<dyn Pipeline>),
    Connecting { since: Instant, opened: LocalBoxFuture<'static, Box<dyn Pipeline>> },
}

impl Connection {
    pub(super) async fn open(
        benchmark: &Benchmark,
        node: usize,
        server: Server,
    ) -> io::Result<Connection> {
        let (protocol, depth) = (benchmark.protocol.clone(), benchmark.pipeline as usize);
        let opened = protocol.clone().connect(server.cached_address().await?, benchmark.timeout);
        let state = State::Open(timeout(CONNECT_TIMEOUT, opened).await??);
        let free = (0..depth).map(|ticket| (ticket, Instant::now())).collect();
        let (timeout, slots) = (benchmark.timeout, vec![None; depth]);
        Ok(Connection { protocol, node, server, timeout, state, slots, free })
    }

    pub(super) fn is_idle(&self) -> bool {
        self.free.len() == self.slots.len()
    }

    pub(super) fn has_free_slot(&self) -> bool {
        !self.free.is_empty() && matches!(self.state, State::Open(_))
    }

    /// Receives responses, and sends due operations. Returns whether it sent any. `records` generates keys and values.
    /// `now` is shared by all connections and updated after doing work, so that idle ones need not read the clock.
    pub(super) fn receive_and_send(
        &mut self,
        context: &mut Context<'_>,
        source: &mut impl OperationSource,
        records: &mut Records,
        now: &mut Instant,
    ) -> bool {
        self.receive(context, source, records, now);
        if self.has_idled(*now) && source.next_due().is_some_and(|due| due <= *now) {
            self.replace_if_closed(context, *now);
        }
        self.reconnect(context, *now);
        let State::Open(pipeline) = &mut self.state else { return false };
        let free_before = self.free.len();
        while let Some(&(ticket, free_since)) = self.free.last()
            && let Some(in_flight) = source.next_operation(self.node, *now, free_since)
        {
            pipeline.send(ticket, in_flight.operation.request, records);
            self.slots[ticket] = Some(in_flight);
            self.free.pop();
        }
        let free_after = self.free.len();
        if free_after < free_before {
            // Polling flushes the requests. If it also frees a slot, wake the task again to refill that slot.
            self.receive(context, source, records, now);
            if self.free.len() > free_after {
                context.waker().wake_by_ref();
            }
            *now = Instant::now();
        }
        free_after < free_before
    }

    fn receive(
        &mut self,
        context: &mut Context<'_>,
        source: &mut impl OperationSource,
        records: &mut Records,
        now: &mut Instant,
    ) {
        while !self.is_idle()
            && let State::Open(pipeline) = &mut self.state
            && let Poll::Ready(polled) = pipeline.poll_response(context)
        {
            *now = Instant::now();
            let (ticket, response) = match polled {
                Ok(answer) => answer,
                Err(error) => return self.close(source, &error.to_string(), *now),
            };
            let in_flight =
                self.slots[ticket].take().expect("a response has the ticket of a request");
            // A read-modify-write goes on with its second request.
            let second =
                in_flight.operation.second_request().filter(|_| response == Response::Done);
            if let Some(operation) = second {
                pipeline.send(ticket, operation.request, records);
                self.slots[ticket] = Some(InFlight { operation, ..in_flight });
            } else {
                self.free.push((ticket, *now));
                source.complete(in_flight, response, *now);
            }
        }
    }

    /// Enforces timeouts and reconnects. A timeout closes the connection, or the late reply would be misattributed.
    pub(super) fn tick(
        &mut self,
        context: &mut Context<'_>,
        source: &mut impl OperationSource,
        now: Instant,
    ) {
        if self.slots.iter().flatten().any(|in_flight| now - in_flight.sent_at > self.timeout) {
            self.close(source, &format!("no reply within {:?}", self.timeout), now);
        } else if self.has_idled(now) {
            self.replace_if_closed(context, now);
        }
        self.reconnect(context, now);
        if matches!(self.state, State::Connecting { since, .. } if now - since > UNREACHABLE_AFTER)
        {
            source.record_unreachable(self.node, now);
        }
    }

    #[inline]
    fn has_idled(&self, now: Instant) -> bool {
        self.is_idle()
            && self.free.last().is_some_and(|(_, since)| now >= *since + RECHECK_AFTER_IDLE)
    }

    /// Connects again at once if the server has closed this idle connection, as a pool of connections would.
    fn replace_if_closed(&mut self, context: &mut Context<'_>, now: Instant) {
        if let State::Open(pipeline) = &mut self.state
            && pipeline.is_closed(context)
        {
            self.connect_after(Duration::ZERO, now);
        }
    }

    /// Fails all operations in flight, and begins to connect again.
    fn close(&mut self, source: &mut impl OperationSource, why: &str, now: Instant) {
        for (ticket, slot) in self.slots.iter_mut().enumerate() {
            let Some(in_flight) = slot.take() else { continue };
            self.free.push((ticket, now));
            source.abandon(in_flight, why, now);
        }
        self.connect_after(RECONNECT_PAUSE, now);
    }

    fn connect_after(&mut self, pause: Duration, now: Instant) {
        let protocol = self.protocol.clone();
        let server = self.server.clone();
        let request_timeout = self.timeout;
        let limit = match protocol {
            // Such a client may have to start a process.
            BenchProtocol::Registers(_) => CONNECT_TIMEOUT,
            _ => request_timeout.clamp(RECONNECT_TIMEOUT_MIN, CONNECT_TIMEOUT),
        };
        let opened = Box::pin(async move {
            sleep(pause).await;
            loop {
                if let Ok(address) = server.resolve_address().await
                    && let Ok(Ok(pipeline)) =
                        timeout(limit, protocol.clone().connect(address, request_timeout)).await
                {
                    return pipeline;
                }
                sleep(RECONNECT_PAUSE).await;
            }
        });
        self.state = State::Connecting { since: now, opened };
    }

    fn reconnect(&mut self, context: &mut Context<'_>, now: Instant) {
        if let State::Connecting { opened, .. } = &mut self.state
            && let Poll::Ready(pipeline) = opened.as_mut().poll(context)
        {
            self.state = State::Open(pipeline);
            self.free.iter_mut().for_each(|(_, since)| *since = now);
        }
    }
}
