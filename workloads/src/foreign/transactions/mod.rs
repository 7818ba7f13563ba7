//! Clients that run transactions: what all servers share.
//!
//! A [`Session`] speaks the protocol of one server. The client around it decodes invocations, limits
//! their time, and decides the outcome:
//!
//! | the session reports | before a commit was sent | afterwards |
//! |---|---|---|
//! | the server has aborted or refused the transaction | fail | fail |
//! | anything else: timeout, lost connection, unknown error | fail | info |
//!
//! A transaction without a commit cannot take effect, because its connection is never used again.

mod command;
mod etcd;
mod postgres;
mod redis;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use checker::{Function, Value};

use super::command::{BrokenClient, CommandConnector};
use super::{Login, Protocol};
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::driver::ClientOptions;
use crate::generator::Invocation;
use crate::transactions::Transfer;
use crate::transactions::micro_op::{self, Action, MicroOp};

/// The error of a transfer of more than its source account holds.
const OVERDRAWN: &str = "insufficient funds";

#[derive(Clone)]
pub(crate) struct TransactionConnector {
    pub(crate) server: Protocol,
    pub(super) login: Login,
    /// Set for a subprocess client.
    pub(super) command: Option<CommandConnector>,
    pub(crate) options: ClientOptions,
    /// Whether replicas answer read-only transactions.
    pub(crate) replica_reads: bool,
}

#[derive(Debug)]
enum Failure {
    /// It had no effect, and the connection can carry the next one.
    Aborted(String),
    /// It had no effect, because this server takes no writes.
    NotPrimary(String),
    /// The transaction had no effect, and the connection is lost.
    Disconnected(String),
    /// Its state is unknown, and so is that of the connection.
    Unknown(String),
}

struct Attempt<'a> {
    /// The scope of its keys.
    database: &'a str,
    /// Set before the first byte of a request is sent that can make writes take effect.
    is_commit_sent: bool,
}

/// A connection to one server, which runs one transaction at a time.
trait Session: Send + 'static {
    /// Runs `ops` as one transaction, and fills in the results of its reads.
    fn run(
        &mut self,
        attempt: &mut Attempt<'_>,
        ops: &mut [MicroOp],
    ) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Reads two balances and writes both, as one transaction.
    fn transfer(
        &mut self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Whether the server takes only reads.
    fn is_replica(&self) -> bool {
        false
    }

    /// Returns why the client itself has failed.
    fn broken(&self) -> Option<&BrokenClient> {
        None
    }
}

struct TransactionClient<S> {
    session: S,
    options: ClientOptions,
    replica_reads: bool,
    /// `None`: the session limits the time itself.
    timeout: Option<Duration>,
    is_usable: bool,
    is_elsewhere: bool,
}

impl Connector for TransactionConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            if let Some(command) = &self.command {
                let session =
                    command::CommandSession::open(self, command, address, timeout).await?;
                return Ok(self.client(session, None));
            }
            tokio::time::timeout(timeout, self.open(address, timeout)).await?
        })
    }

    fn for_abandoning(&self) -> Option<Arc<dyn Connector>> {
        let command = Some(self.command.as_ref()?.exclusive());
        Some(Arc::new(TransactionConnector { command, ..self.clone() }))
    }
}

impl TransactionConnector {
    async fn open(&self, address: SocketAddr, timeout: Duration) -> io::Result<Box<dyn Client>> {
        let limit = Some(timeout);
        Ok(match &self.server {
            Protocol::Postgres | Protocol::PostgresImpatient => {
                self.client(postgres::PostgresSession::open(self, address, timeout).await?, limit)
            }
            Protocol::Redis | Protocol::RedisWait => {
                self.client(redis::RedisSession::open(self, address, timeout).await?, limit)
            }
            Protocol::Etcd | Protocol::EtcdSerializable | Protocol::EtcdTransactions => {
                self.client(etcd::EtcdSession::open(self, address).await?, limit)
            }
            _ => return Err(io::Error::other("this server has no transactions")),
        })
    }

    fn client(&self, session: impl Session, timeout: Option<Duration>) -> Box<dyn Client> {
        let TransactionConnector { options, replica_reads, .. } = *self;
        let (is_usable, is_elsewhere) = (true, false);
        Box::new(TransactionClient {
            session,
            options,
            replica_reads,
            timeout,
            is_usable,
            is_elsewhere,
        })
    }
}

impl<S: Session> Client for TransactionClient<S> {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let mut attempt = Attempt { database: &invocation.key, is_commit_sent: false };
            let limit = self.timeout.unwrap_or(Duration::MAX);
            self.is_usable = false;
            let result =
                tokio::time::timeout(limit, self.carry_out(&mut attempt, invocation)).await;
            let result =
                result.unwrap_or_else(|_| Err(Failure::Unknown("no reply in time".into())));
            self.is_usable = matches!(result, Ok(_) | Err(Failure::Aborted(_)));
            self.is_elsewhere = matches!(result, Err(Failure::NotPrimary(_)));
            match result {
                Ok(value) => Completion::Ok(value, None),
                Err(Failure::Unknown(why)) if attempt.is_commit_sent => Completion::Info(why),
                Err(
                    Failure::Aborted(why)
                    | Failure::NotPrimary(why)
                    | Failure::Disconnected(why)
                    | Failure::Unknown(why),
                ) => Completion::Fail(why),
            }
        })
    }

    fn is_usable(&self) -> bool {
        self.is_usable
    }

    fn should_switch_node(&self) -> bool {
        self.is_elsewhere
    }

    fn is_read_only(&self) -> bool {
        self.replica_reads && self.session.is_replica()
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.session.broken()
    }
}

impl<S: Session> TransactionClient<S> {
    async fn carry_out(
        &mut self,
        attempt: &mut Attempt<'_>,
        invocation: &Invocation,
    ) -> Result<Value, Failure> {
        if self.session.is_replica() && !(self.replica_reads && invocation.is_read_only()) {
            return Err(Failure::NotPrimary("it is a replica".to_owned()));
        }
        let Invocation { f, value, .. } = invocation;
        let unsupported =
            || Failure::Aborted(format!("this client does not support {f} of {value}"));
        match (f, self.options.accounts) {
            (Function::Txn, None) => {
                let ops = micro_op::decode(value).filter(|ops| ops.iter().all(|op| self.fits(op)));
                let mut ops = ops.ok_or_else(unsupported)?;
                self.session.run(attempt, &mut ops).await?;
                Ok(micro_op::encode(ops))
            }
            (Function::Read, Some(accounts)) => {
                let mut reads = accounts.reads();
                self.session.run(attempt, &mut reads).await?;
                Ok(accounts.balances(&reads))
            }
            (Function::Transfer, Some(accounts)) => {
                let transfer = Transfer::decode(value, accounts).ok_or_else(unsupported)?;
                self.session.transfer(attempt, transfer).await?;
                Ok(value.clone())
            }
            _ => Err(unsupported()),
        }
    }

    /// Whether the keys of this workload take `op`. A script that was edited by hand may have others.
    fn fits(&self, op: &MicroOp) -> bool {
        match op.action {
            Action::Read => true,
            Action::Select => self.options.has_predicates,
            Action::Append => self.options.has_lists,
            Action::Write => !self.options.has_lists,
        }
    }
}

fn has_writes(ops: &[MicroOp]) -> bool {
    !ops.iter().all(MicroOp::is_read)
}
