//! The connection of one client.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant};

use resp::{Arguments, ProtocolError, Reply};
use tokio::sync::watch;

use super::access::{Access, LOGIN_LIMITS, LOGIN_REQUESTS};
use super::batch::Batch;
use super::budget::OverBudget;
use super::rights::authorize;
use super::session::{Next, Session};
use super::socket::{Socket, SocketError};
use super::users::Credentials;
use super::{Limits, Sequencing, Service};
use crate::client::command::{Command, ConnectionCommand, Parsed, Refused, parse};
use crate::net::Ticket;

/// An estimate of the memory that a command needs for each argument: its handle and its result.
const ARGUMENT_BYTES: usize = 128;
/// The arguments of shorter requests are not charged.
const FREE_ARGUMENTS: usize = 128;
/// How long replies wait for later ones, so that clients of a long pipeline do not time out.
const REPLY_DELAY_MAX: Duration = Duration::from_millis(20);

/// One client's connection.
pub(super) struct Connection {
    pub(super) socket: Socket,
    pub(super) session: Session,
    pub(super) limits: Limits,
    pub(super) access: Arc<Access>,
    /// The place in the lobby from the TLS handshake, until the login begins.
    pub(super) ticket: Option<Ticket>,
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
        loop {
            let has_input = if self.session.rights.is_some() {
                self.socket.read(stop.as_mut()).await?
            } else {
                let enter = || self.access.lobby.enter(self.session.peer().ip());
                let ticket = self.ticket.take().unwrap_or_else(enter);
                ticket.limit(Box::pin(self.log_in(service, stop.as_mut()))).await??
            };
            if !has_input {
                return Ok(());
            }
            let next = self.answer_all(service, &is_stopped).await?;
            self.socket.flush().await?;
            if next == Next::Close {
                return Ok(self.socket.shutdown().await?);
            }
        }
    }

    /// Answers a few small requests until the client has logged in; returns false if it does not.
    async fn log_in<S: Service>(
        &mut self,
        service: &S,
        mut stop: Pin<&mut impl Future>,
    ) -> Result<bool, SocketError> {
        self.socket.set_limits(&Limits { request: LOGIN_LIMITS, memory_bytes: 0, ..self.limits });
        let (mut requests, mut next) = (0, Next::Continue);
        while next == Next::Continue && requests < LOGIN_REQUESTS {
            match self.socket.decode() {
                Ok(Some(request)) => {
                    requests += 1;
                    next = self.answer(service, &mut Batch::default(), request).await?;
                }
                // The decoder's limits do not cover inline commands.
                Ok(None) if self.socket.undecoded_bytes() <= LOGIN_LIMITS.total_bytes => {
                    if !self.socket.read(stop.as_mut()).await? {
                        break;
                    }
                }
                _ => {
                    self.reply(self.refuse(service, &Refused::NotAuthenticated).0).await?;
                    next = Next::Close;
                }
            }
            if self.session.rights.is_some() {
                self.socket.set_limits(&self.limits);
                return Ok(true);
            }
            self.socket.flush().await?;
        }
        self.socket.shutdown().await?;
        Ok(false)
    }

    /// Answers every request that has arrived completely, or those up to a `RESET` that logs out.
    async fn answer_all<S: Service>(
        &mut self,
        service: &S,
        stopped: &watch::Receiver<bool>,
    ) -> Result<Next, SocketError> {
        let mut batch = Batch::default();
        let mut waiting_since = None;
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
            if self.session.rights.is_none() {
                return Ok(Next::Continue);
            }
            let is_overdue = self.socket.has_replies()
                && waiting_since.get_or_insert_with(Instant::now).elapsed() > REPLY_DELAY_MAX;
            if self.socket.needs_flush() || is_overdue {
                self.socket.flush().await?;
                waiting_since = None;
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
        let login = self
            .access
            .users
            .as_ref()
            .and_then(|users| Some((users, Credentials::take(&mut request)?)));
        let mut parsed = parse(&mut request).and_then(|request| self.session.admit(request));
        if let Some((users, credentials)) = login
            && parsed.is_ok()
        {
            match Box::pin(users.log_in(self.session.peer().ip(), credentials)).await {
                Ok(rights) => self.session.rights = Some(rights),
                Err(refused) => parsed = Err(refused),
            }
        }
        if let Ok(request) = &parsed
            && let Err(refused) = authorize(self.session.rights, request)
        {
            parsed = Err(refused);
        }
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
                let is_ordered = self.session.is_ordered;
                let sequencing = move |command: &Command| {
                    if is_ordered { service.sequencing(command) } else { Sequencing::Unordered }
                };
                if let Some(command) = batch.offer(command, sequencing) {
                    self.carry_out(service, batch).await?;
                    let refused = batch.offer(command, sequencing);
                    assert!(refused.is_none(), "an empty batch must accept any command");
                }
                if is_long || batch.len() >= self.limits.window {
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
