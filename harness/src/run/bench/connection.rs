//! One connection of the generator: its operations in flight, their timeout, and reconnecting.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tokio::time::{Instant, sleep, timeout};
use workloads::bench::{Operation, Pipeline, Protocol, Records, Response};

use super::CONNECT_TIMEOUT;
use crate::plan::bench::Benchmark;

/// Pause before a lost connection is opened again, so that a dead server costs no processor time.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

/// A source of operations, which also takes their results.
pub(super) trait Demand {
    /// Takes an operation that is due, for a connection to `node` that has had room since `free_since`.
    fn take(&mut self, node: usize, now: Instant, free_since: Instant) -> Option<InFlight>;
    /// Takes the result of an operation.
    fn complete(&mut self, flight: InFlight, response: Response, now: Instant);
    /// Takes an operation that timed out or lost its connection.
    fn abandon(&mut self, flight: InFlight, error: &str, now: Instant);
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
    protocol: Protocol,
    node: usize,
    server: SocketAddr,
    timeout: Duration,
    state: State,
    /// The operations in flight, by ticket.
    slots: Vec<Option<InFlight>>,
    /// The tickets of empty slots, each with the time since when it is empty.
    free: Vec<(usize, Instant)>,
}

enum State {
    Open(Box<dyn Pipeline>),
    Connecting(LocalBoxFuture<'static, Box<dyn Pipeline>>),
}

impl Connection {
    pub(super) async fn open(
        benchmark: &Benchmark,
        node: usize,
        server: SocketAddr,
    ) -> io::Result<Connection> {
        let (protocol, depth) = (benchmark.protocol.clone(), benchmark.pipeline as usize);
        let state = State::Open(connect(&protocol, server, benchmark.timeout).await?);
        let free = (0..depth).map(|ticket| (ticket, Instant::now())).collect();
        Ok(Connection {
            protocol,
            node,
            server,
            timeout: benchmark.timeout,
            state,
            slots: vec![None; depth],
            free,
        })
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
        demand: &mut impl Demand,
        records: &mut Records,
        now: &mut Instant,
    ) -> bool {
        self.receive(context, demand, records, now);
        self.reconnect(context, *now);
        let State::Open(pipeline) = &mut self.state else { return false };
        let room = self.free.len();
        while let Some(&(ticket, since)) = self.free.last()
            && let Some(flight) = demand.take(self.node, *now, since)
        {
            pipeline.send(ticket, flight.operation.request, records);
            self.slots[ticket] = Some(flight);
            self.free.pop();
        }
        let left = self.free.len();
        if left < room {
            // This poll sends the requests. If it also frees a slot, that needs another turn.
            self.receive(context, demand, records, now);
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
        demand: &mut impl Demand,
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
                Err(error) => return self.close(demand, &error.to_string(), *now),
            };
            let flight = self.slots[ticket].take().expect("a response has the ticket of a request");
            if let Some(operation) = flight.operation.rest().filter(|_| response == Response::Done)
            {
                pipeline.send(ticket, operation.request, records);
                self.slots[ticket] = Some(InFlight { operation, ..flight });
            } else {
                self.free.push((ticket, *now));
                demand.complete(flight, response, *now);
            }
        }
    }

    /// Closes the connection if a reply is overdue, because it would answer a later request.
    pub(super) fn expire(&mut self, demand: &mut impl Demand, now: Instant) {
        if self.slots.iter().flatten().any(|flight| now - flight.sent > self.timeout) {
            self.close(demand, &format!("no reply within {:?}", self.timeout), now);
        }
    }

    /// Fails all operations in flight, and begins to connect again.
    fn close(&mut self, demand: &mut impl Demand, why: &str, now: Instant) {
        for (ticket, slot) in self.slots.iter_mut().enumerate() {
            let Some(flight) = slot.take() else { continue };
            self.free.push((ticket, now));
            demand.abandon(flight, why, now);
        }
        let (protocol, server, timeout) = (self.protocol.clone(), self.server, self.timeout);
        self.state = State::Connecting(Box::pin(async move {
            loop {
                sleep(RECONNECT_PAUSE).await;
                if let Ok(pipeline) = connect(&protocol, server, timeout).await {
                    return pipeline;
                }
            }
        }));
    }

    fn reconnect(&mut self, context: &mut Context<'_>, now: Instant) {
        if let State::Connecting(connecting) = &mut self.state
            && let Poll::Ready(pipeline) = connecting.as_mut().poll(context)
        {
            self.state = State::Open(pipeline);
            self.free.iter_mut().for_each(|(_, since)| *since = now);
        }
    }
}

async fn connect(
    protocol: &Protocol,
    server: SocketAddr,
    patience: Duration,
) -> io::Result<Box<dyn Pipeline>> {
    timeout(CONNECT_TIMEOUT, protocol.clone().connect(server, patience)).await?
}
