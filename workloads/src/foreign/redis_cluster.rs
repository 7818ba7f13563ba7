//! Clients of Redis Cluster.
//!
//! Each key belongs to one of several primaries. A server that has not got it names the one that
//! has, and the client goes there. In the history, `node` is the server that a client asks first.
//!
//! Replicas redirect reads too, except after `READONLY` (`getNodeByQuery` in `src/cluster.c`). So only
//! `read-replica` sends that.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use checker::Function;
use resp::Reply;

use super::command::BrokenClient;
use super::redirection::{Redirection, refuse_outside_address};
use super::redis::{
    ask, carry_out, field, open, read_answer, read_request, standing as standing_of_one,
};
use super::{Leadership, Login, NOT_REPLICA, definite};
use crate::client::{Answer, BoxFuture, Client, Completion, Connecting, Connector};
use crate::connection::Connection;
use crate::generator::Invocation;
use crate::request_error::{RequestError, unanswered, unexpected_reply};

const REDIRECTS_MAX: usize = 3;
/// Errors of a server that has lost the others, or its data.
const LOST: [&str; 3] = ["CLUSTERDOWN", "LOADING", "MASTERDOWN"];

pub(super) struct ClusterConnector {
    pub(super) login: Login,
    pub(super) has_sets: bool,
}

struct ClusterClient {
    login: Login,
    home: SocketAddr,
    has_sets: bool,
    timeout: Duration,
    connections: HashMap<SocketAddr, Connection>,
    /// Where keys were found.
    owners: HashMap<String, SocketAddr>,
    is_elsewhere: bool,
    broken: Option<BrokenClient>,
}

impl Connector for ClusterConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let connections =
                HashMap::from([(address, open(address, &self.login, timeout).await?)]);
            let client = ClusterClient {
                login: self.login.clone(),
                home: address,
                has_sets: self.has_sets,
                timeout,
                connections,
                owners: HashMap::new(),
                is_elsewhere: false,
                broken: None,
            };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for ClusterClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let answer = tokio::time::timeout(self.timeout, self.follow(invocation)).await;
            match answer.unwrap_or(Err(RequestError::Timeout)) {
                Ok((value, version)) => Completion::Ok(value, version),
                Err(trouble) => {
                    unanswered(&invocation.f, trouble.to_string(), definite::in_redis(&trouble))
                }
            }
        })
    }

    fn is_usable(&self) -> bool {
        !self.is_elsewhere && self.connections.contains_key(&self.home)
    }

    fn should_switch_node(&self) -> bool {
        self.is_elsewhere
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

impl ClusterClient {
    /// Carries out an operation where its key is.
    async fn follow(&mut self, invocation: &Invocation) -> Result<Answer, RequestError> {
        let key = &invocation.key;
        if invocation.f == Function::ReadReplica {
            let answer = self.ask(self.home, invocation, false).await;
            self.is_elsewhere = answer.as_ref().is_err_and(|error| error.begins_with(&LOST));
            return answer;
        }
        let mut server = self.owners.remove(key).unwrap_or(self.home);
        let mut is_asking = false;
        let mut redirected_by = None;
        for _ in 0..REDIRECTS_MAX {
            let trouble = match self.ask(server, invocation, is_asking).await {
                Ok(answer) => {
                    self.owners.extend((!is_asking).then(|| (key.clone(), server)));
                    return Ok(answer);
                }
                Err(trouble) => trouble,
            };
            let Some(redirection) = Redirection::parse(&trouble) else {
                self.is_elsewhere = server == self.home && trouble.begins_with(&LOST);
                if let (RequestError::Unsent(_), Some(previous)) = (&trouble, redirected_by)
                    && let Some(mut connection) = self.connections.remove(&previous)
                {
                    self.broken = refuse_outside_address(server, previous, &mut connection).await;
                    self.keep(previous, connection);
                }
                return Err(trouble);
            };
            redirected_by = Some(server);
            is_asking = redirection.is_ask;
            let Some(other) = self.locate(server, &redirection).await else { return Err(trouble) };
            server = other;
        }
        Err(RequestError::Refused("MOVED again and again".to_owned()))
    }

    async fn locate(
        &mut self,
        server: SocketAddr,
        redirection: &Redirection<'_>,
    ) -> Option<SocketAddr> {
        let mut connection = self.connections.remove(&server)?;
        let address = redirection.locate(server, &mut connection).await;
        self.keep(server, connection);
        address.unwrap_or_else(|broken| {
            self.broken = Some(broken);
            None
        })
    }

    fn keep(&mut self, server: SocketAddr, connection: Connection) {
        if connection.is_usable() {
            self.connections.insert(server, connection);
        }
    }

    async fn ask(
        &mut self,
        server: SocketAddr,
        invocation: &Invocation,
        is_asking: bool,
    ) -> Result<Answer, RequestError> {
        let mut connection = match self.connections.remove(&server) {
            Some(connection) => connection,
            None => open(server, &self.login, self.timeout)
                .await
                .map_err(|it| RequestError::Unsent(it.kind()))?,
        };
        if is_asking {
            connection.request(&["ASKING"]).await?;
        }
        let answer = match invocation.f {
            Function::ReadReplica => {
                read_replica(&mut connection, &invocation.key, self.has_sets).await
            }
            _ => carry_out(&mut connection, invocation, self.has_sets).await,
        };
        if answer.as_ref().err().is_none_or(RequestError::can_continue) {
            self.connections.insert(server, connection);
        }
        answer
    }
}

/// Reads a server's own copy of `key`. A server that redirects even this read belongs to another shard.
async fn read_replica(
    connection: &mut Connection,
    key: &str,
    has_sets: bool,
) -> Result<Answer, RequestError> {
    let requests = [vec!["READONLY".into()], read_request(key, has_sets), vec!["READWRITE".into()]];
    let replies = connection.pipeline(&requests).await?;
    let [Reply::Simple(_), reply, Reply::Simple(_)] = &replies[..] else {
        return Err(unexpected_reply(&Reply::Array(replies)));
    };
    read_answer(&Function::ReadReplica, reply).map_err(|error| match Redirection::parse(&error) {
        Some(Redirection { is_ask: false, endpoint, .. }) => {
            RequestError::Refused(format!("{NOT_REPLICA} the key's primary is {endpoint}"))
        }
        _ => error,
    })
}

/// Returns whether a server is a primary, and how far it and its replicas have got. An error while
/// the cluster does not serve all keys.
pub(super) async fn standing(
    server: SocketAddr,
    login: &Login,
    timeout: Duration,
) -> io::Result<Leadership> {
    let mut connection = open(server, login, timeout).await?;
    let text = ask(&mut connection, &["CLUSTER", "INFO"]).await?;
    if field(&text, "cluster_state") != Some("ok") {
        return Err(io::Error::other("the cluster does not serve all keys"));
    }
    let text = ask(&mut connection, &["INFO", "replication"]).await?;
    let primary =
        field(&text, "master_host").map_or_else(|| server.ip().to_string(), str::to_owned);
    Ok(Leadership { group: primary, ..standing_of_one(server, login, timeout).await? })
}
