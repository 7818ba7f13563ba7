//! One connection of the generator: its operations in flight, their timeout, and reconnecting.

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
/// An attempt to connect again gets the timeout of a request, but at least this. A longer one would sit out the
/// retransmissions of its first packet after a partition.
const RECONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// A connection that was idle for so long may have been closed by its server.
const IDLE_MIN: Duration = Duration::from_millis(10);
/// A node is unreachable if a connection to it cannot be opened for so long.
const UNREACHABLE_MIN: Duration = Duration::from_millis(500);

/// A source of operations, which also takes their results.
pub(super) trait OperationSource {
    /// Takes an operation that is due, for a connection to `node` that has had room since `free_since`.
    fn take(&mut self, node: usize, now: Instant, free_since: Instant) -> Option<InFlight>;
    /// Takes the result of an operation.
    fn complete(&mut self, flight: InFlight, response: Response, now: Instant);
    /// Takes an operation that timed out or lost its connection.
    fn abandon(&mut self, flight: InFlight, error: &str, now: Instant);
    /// Is called regularly while `node` takes no connection.
    fn note_unreachable(&mut self, _node: usize, _now: Instant) {}
    /// Is called regularly, also while no connection has room.
    fn tick(&mut self, now: Instant);
    /// Returns when the next operation is due, if that depends on the time.
    fn next_due(&self) -> Option<Instant>;
    /// Whether no more operations will be due.
    fn is_over(&self, now: Instant) -> bool;
}

/// An operation that was sent.
#[derive(Clone, Copy)]
pub(super) struct InFlight {
    pub(super) operation: Operation,
    /// The index of the server that got it.
    pub(super) node: usize,
    pub(super) due: Instant,
    pub(super) sent: Instant,
}

pub(super) struct Connection {
    protocol: BenchProtocol,
    node: usize,
    server: Server,
    timeout: Duration,
    state: State,
    /// The operations in flight, by ticket.
    slots: Vec<Option<InFlight>>,
    /// The tickets of empty slots, each with the time since when it is empty.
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
        let opened = protocol.clone().connect(server.known_address().await?, benchmark.timeout);
        let state = State::Open(timeout(CONNECT_TIMEOUT, opened).await??);
        let free = (0..depth).map(|ticket| (ticket, Instant::now())).collect();
        let (timeout, slots) = (benchmark.timeout, vec![None; depth]);
        Ok(Connection { protocol, node, server, timeout, state, slots, free })
    }

    pub(super) fn is_idle(&self) -> bool {
        self.free.len() == self.slots.len()
    }

    pub(super) fn has_room(&self) -> bool {
        !self.free.is_empty() && matches!(self.state, State::Open(_))
    }

    /// Takes responses, and sends what is due. Returns whether it sent anything. Keeps `now` up to date, which saves
    /// idle connections from reading the clock.
    pub(super) fn visit(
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
        let room = self.free.len();
        while let Some(&(ticket, since)) = self.free.last()
            && let Some(flight) = source.take(self.node, *now, since)
        {
            pipeline.send(ticket, flight.operation.request, records);
            self.slots[ticket] = Some(flight);
            self.free.pop();
        }
        let left = self.free.len();
        if left < room {
            // This poll sends the requests. If it also frees a slot, that needs another turn.
            self.receive(context, source, records, now);
            if self.free.len() > left {
                context.waker().wake_by_ref();
            }
            *now = Instant::now();
        }
        left < room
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
            let flight = self.slots[ticket].take().expect("a response has the ticket of a request");
            if let Some(operation) = flight.operation.rest().filter(|_| response == Response::Done)
            {
                pipeline.send(ticket, operation.request, records);
                self.slots[ticket] = Some(InFlight { operation, ..flight });
            } else {
                self.free.push((ticket, *now));
                source.complete(flight, response, *now);
            }
        }
    }

    /// Does the periodic work. An overdue reply closes the connection, because it would answer a later request.
    pub(super) fn tick(
        &mut self,
        context: &mut Context<'_>,
        source: &mut impl OperationSource,
        now: Instant,
    ) {
        if self.slots.iter().flatten().any(|flight| now - flight.sent > self.timeout) {
            self.close(source, &format!("no reply within {:?}", self.timeout), now);
        } else if self.has_idled(now) {
            self.replace_if_closed(context, now);
        }
        self.reconnect(context, now);
        if matches!(self.state, State::Connecting { since, .. } if now - since > UNREACHABLE_MIN) {
            source.note_unreachable(self.node, now);
        }
    }

    #[inline]
    fn has_idled(&self, now: Instant) -> bool {
        self.is_idle() && self.free.last().is_some_and(|(_, since)| now >= *since + IDLE_MIN)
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
            let Some(flight) = slot.take() else { continue };
            self.free.push((ticket, now));
            source.abandon(flight, why, now);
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
                if let Ok(address) = server.current_address().await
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
