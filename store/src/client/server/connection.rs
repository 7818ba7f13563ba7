//! The connection of one client.

use std::pin::pin;
use std::sync::Arc;

use tokio::sync::watch;

use super::Service;
use super::batch::Batch;
use super::budget::OverBudget;
use super::session::{Next, Session};
use super::socket::{Socket, SocketError};
use crate::client::command::{Command, ConnectionCommand, Parsed, Refused, parse};
use crate::client::resp::{Arguments, ProtocolError, Reply};

/// An estimate of the memory that a command needs for each argument: its handle and its result.
const ARGUMENT_BYTES: usize = 128;
/// The arguments of shorter requests are not charged.
const FREE_ARGUMENTS: usize = 128;

/// One client's connection.
pub(super) struct Connection {
    pub(super) socket: Socket,
    pub(super) session: Session,
    /// See [`Limits::window`](super::Limits::window).
    pub(super) window: usize,
}

impl Connection {
    /// Serves the client until it disconnects, violates the protocol, exceeds the memory budget, or
    /// `stopped` becomes true.
    pub(super) async fn run<S: Service>(
        mut self,
        service: Arc<S>,
        mut stopped: watch::Receiver<bool>,
    ) {
        match self.converse(&*service, &mut stopped).await {
            Ok(()) => {}
            Err(SocketError::Io(error)) => tracing::debug!(%error, "a connection broke"),
            Err(error) => {
                tracing::warn!(client = %self.session.peer(), "closed a connection: {error}");
                let error = OverBudget.to_string();
                service.refused(&error);
                self.socket.abort(error);
            }
        }
    }

    async fn converse<S: Service>(
        &mut self,
        service: &S,
        stopped: &mut watch::Receiver<bool>,
    ) -> Result<(), SocketError> {
        let is_stopped = stopped.clone();
        // One future for all reads, because registering and removing a waiter costs more than a
        // read.
        let mut stop = pin!(stopped.wait_for(|stopped| *stopped));
        while self.socket.read(stop.as_mut()).await? {
            let next = self.answer_all(service, &is_stopped).await?;
            self.socket.flush().await?;
            if next == Next::Close {
                return Ok(self.socket.shutdown().await?);
            }
        }
        Ok(())
    }

    /// Answers every request that has arrived completely.
    async fn answer_all<S: Service>(
        &mut self,
        service: &S,
        stopped: &watch::Receiver<bool>,
    ) -> Result<Next, SocketError> {
        let mut batch = Batch::default();
        loop {
            let next = match self.socket.decode() {
                Ok(None) => {
                    self.carry_out(service, &mut batch).await?;
                    return Ok(Next::Continue);
                }
                Ok(Some(request)) => self.answer(service, &mut batch, request).await?,
                Err(ProtocolError::Io(error)) => return Err(error.into()),
                Err(error) => {
                    self.carry_out(service, &mut batch).await?;
                    let error = format!("ERR {error}");
                    service.refused(&error);
                    self.reply(Reply::Error(error)).await?;
                    Next::Close
                }
            };
            if next == Next::Close || *stopped.borrow() {
                return Ok(Next::Close);
            }
            if self.socket.needs_flush() {
                self.socket.flush().await?;
            }
        }
    }

    /// Answers a request, or adds it to `batch` to run concurrently with others.
    async fn answer<S: Service>(
        &mut self,
        service: &S,
        batch: &mut Batch,
        mut request: Arguments,
    ) -> Result<Next, OverBudget> {
        let is_long = request.len() > FREE_ARGUMENTS;
        if is_long {
            // It runs alone, so that its arguments are charged for as long as they exist.
            self.carry_out(service, batch).await?;
            self.socket.charge(request.len() * ARGUMENT_BYTES).await?;
        }
        let parsed = parse(&mut request).and_then(|request| self.session.admit(request));
        if let Some(error) = service.outage()
            && parsed.as_ref().is_ok_and(needs_service)
        {
            self.carry_out(service, batch).await?;
            service.refused(&error);
            self.reply(Reply::Error(error)).await?;
            return Ok(Next::Continue);
        }
        let answered = match parsed {
            Ok(Parsed::Node(command)) => {
                if let Some(command) = batch.offer(command) {
                    self.carry_out(service, batch).await?;
                    let refused = batch.offer(command);
                    assert!(refused.is_none(), "an empty batch must accept any command");
                }
                if is_long || batch.len() >= self.window {
                    self.carry_out(service, batch).await?;
                }
                return Ok(Next::Continue);
            }
            Ok(Parsed::Connection(command)) => {
                self.carry_out(service, batch).await?;
                self.session.answer(command)
            }
            Err(refused) => {
                self.carry_out(service, batch).await?;
                Err(refused)
            }
        };
        let (reply, next) = answered.unwrap_or_else(|refused| self.refuse(service, &refused));
        self.socket.session_bytes = self.session.heap_bytes();
        self.reply(reply).await?;
        Ok(next)
    }

    fn refuse<S: Service>(&self, service: &S, refused: &Refused) -> (Reply, Next) {
        let error = refused.to_string();
        service.refused(&error);
        if *refused != Refused::Http {
            return (Reply::Error(error), Next::Continue);
        }
        tracing::warn!(
            client = %self.session.peer(),
            "closed a connection that sent HTTP, possibly a cross-protocol request from a web page"
        );
        (Reply::Error(error), Next::Close)
    }

    /// Executes the commands in `batch`, and appends their replies in order.
    async fn carry_out<S: Service>(
        &mut self,
        service: &S,
        batch: &mut Batch,
    ) -> Result<(), OverBudget> {
        let commands = batch.take();
        if commands.is_empty() {
            return Ok(());
        }
        let replies = service.execute(commands).await;
        self.socket.push(&replies, self.session.protocol()).await
    }

    async fn reply(&mut self, reply: Reply) -> Result<(), OverBudget> {
        self.socket.push(&[reply], self.session.protocol()).await
    }
}

/// Whether a request fails during an [outage](Service::outage). `PING` does, for health checks.
fn needs_service(request: &Parsed) -> bool {
    match request {
        Parsed::Node(command) => {
            !matches!(command, Command::Info { .. } | Command::ConfigGet { .. } | Command::Time)
        }
        Parsed::Connection(command) => matches!(command, ConnectionCommand::Ping(_)),
    }
}
