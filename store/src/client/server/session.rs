//! The state of a client's connection, and the commands that need nothing else.

use std::net::SocketAddr;

use bytes::Bytes;
use resp::{Protocol, Reply};

use super::rights::Rights;
use crate::client::command::{ConnectionCommand, Parsed, Refused, names};

/// The state of a client's connection.
#[derive(Debug)]
pub(super) struct Session {
    id: i64,
    peer: SocketAddr,
    name: Bytes,
    protocol: Protocol,
    /// Between `MULTI` and `EXEC` all commands are refused. `MULTI` itself succeeds: clients that
    /// send one request at a time take an error for "not in a transaction", and would then fail on
    /// every command.
    is_in_transaction: bool,
    /// False after `CLIENT PIPELINE UNORDERED`.
    pub(super) is_ordered: bool,
    /// `None` while the client must log in.
    pub(super) rights: Option<Rights>,
    /// The rights after `RESET`.
    anonymous: Option<Rights>,
}

/// What the connection does after a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Reads the next request.
    Continue,
    /// Closes.
    Close,
}

impl Session {
    pub(super) fn new(id: i64, peer: SocketAddr, anonymous: Option<Rights>) -> Session {
        let (name, protocol) = (Bytes::new(), Protocol::default());
        Session {
            id,
            peer,
            name,
            protocol,
            is_in_transaction: false,
            is_ordered: true,
            rights: anonymous,
            anonymous,
        }
    }

    /// The address of the client.
    pub(super) fn peer(&self) -> SocketAddr {
        self.peer
    }

    /// The protocol version of further replies.
    pub(super) fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Refuses commands within a transaction, except those that end it or the connection.
    pub(super) fn admit(&self, request: Parsed) -> Result<Parsed, Refused> {
        match request {
            request if !self.is_in_transaction => Ok(request),
            Parsed::Connection(
                ConnectionCommand::Multi
                | ConnectionCommand::Exec
                | ConnectionCommand::Discard
                | ConnectionCommand::Reset
                | ConnectionCommand::Quit,
            ) => Ok(request),
            _ => Err(Refused::NoTransactions),
        }
    }

    pub(super) fn answer(&mut self, command: ConnectionCommand) -> Result<(Reply, Next), Refused> {
        if command == ConnectionCommand::Quit {
            return Ok((Reply::OK, Next::Close));
        }
        Ok((self.reply(command)?, Next::Continue))
    }

    fn reply(&mut self, command: ConnectionCommand) -> Result<Reply, Refused> {
        Ok(match command {
            ConnectionCommand::Ping(None) => Reply::Simple("PONG".into()),
            ConnectionCommand::Ping(Some(message)) | ConnectionCommand::Echo(message) => {
                Reply::Bulk(message)
            }
            ConnectionCommand::Hello { protocol, name } => self.hello(protocol, name),
            ConnectionCommand::SetName(name) => {
                self.rename(&name);
                Reply::OK
            }
            ConnectionCommand::GetName if self.name.is_empty() => Reply::Nil,
            ConnectionCommand::GetName => Reply::Bulk(self.name.clone()),
            ConnectionCommand::Pipeline { is_ordered } => {
                self.is_ordered = is_ordered;
                Reply::OK
            }
            ConnectionCommand::Id => Reply::Integer(self.id),
            ConnectionCommand::Describe => Reply::bulk(self.describe()),
            ConnectionCommand::Commands => Reply::Array(Vec::new()),
            ConnectionCommand::CommandCount => {
                Reply::Integer(names().fold(0, |count, _| count + 1))
            }
            ConnectionCommand::CommandList => Reply::Array(names().map(Reply::bulk).collect()),
            ConnectionCommand::CommandDocs => Reply::Map(Vec::new()),
            ConnectionCommand::Multi if self.is_in_transaction => return Err(Refused::NestedMulti),
            ConnectionCommand::Multi => {
                self.is_in_transaction = true;
                Reply::OK
            }
            ConnectionCommand::Exec => {
                self.end_transaction("EXEC")?;
                return Err(Refused::Aborted);
            }
            ConnectionCommand::Discard => {
                self.end_transaction("DISCARD")?;
                Reply::OK
            }
            ConnectionCommand::Reset => {
                *self = Session::new(self.id, self.peer, self.anonymous);
                Reply::Simple("RESET".into())
            }
            ConnectionCommand::Auth
            | ConnectionCommand::Select
            | ConnectionCommand::SetInfo
            | ConnectionCommand::Unwatch
            | ConnectionCommand::Quit => Reply::OK,
        })
    }

    /// Copies the name, because a slice would keep the whole input buffer alive.
    fn rename(&mut self, name: &[u8]) {
        self.name = Bytes::copy_from_slice(name);
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.name.len()
    }

    fn end_transaction(&mut self, command: &'static str) -> Result<(), Refused> {
        let was_in_one = std::mem::take(&mut self.is_in_transaction);
        if was_in_one { Ok(()) } else { Err(Refused::WithoutMulti(command)) }
    }

    fn hello(&mut self, protocol: Option<Protocol>, name: Option<Bytes>) -> Reply {
        self.protocol = protocol.unwrap_or(self.protocol);
        if let Some(name) = name {
            self.rename(&name);
        }
        let field = |name: &str, value| (Reply::bulk(name), value);
        Reply::Map(vec![
            field("server", Reply::bulk("schism")),
            field("version", Reply::bulk(env!("CARGO_PKG_VERSION"))),
            field(
                "proto",
                Reply::Integer(match self.protocol {
                    Protocol::Resp2 => 2,
                    Protocol::Resp3 => 3,
                }),
            ),
            field("id", Reply::Integer(self.id)),
            field("mode", Reply::bulk("standalone")),
            field("role", Reply::bulk("master")),
            field("modules", Reply::Array(Vec::new())),
        ])
    }

    fn describe(&self) -> String {
        let name = String::from_utf8_lossy(&self.name);
        let resp = if self.protocol == Protocol::Resp3 { 3 } else { 2 };
        format!("id={} addr={} name={name} db=0 resp={resp}\n", self.id, self.peer)
    }
}
