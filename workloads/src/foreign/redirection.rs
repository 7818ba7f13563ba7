//! The redirections of Redis Cluster: `MOVED 3999 10.0.0.2:6379`, and `ASK` while a slot migrates.
//!
//! With `cluster-preferred-endpoint-type`, the host is a name, or `?` if the server lacks one, or empty for the host
//! that was asked. Such an endpoint may be meant for clients outside the cluster's network, as `localhost` is. So the
//! address in `CLUSTER NODES`, by which the servers reach each other, takes precedence.
//!
//! Source: `redis.conf`, and `clusterRedirectClient` in `src/cluster.c`.

use std::net::SocketAddr;

use super::command::BrokenClient;
use super::redis::{ask, field};
use crate::connection::Connection;
use crate::request_error::RequestError;

pub(super) struct Redirection<'a> {
    /// Whether it applies to one request only, which must follow `ASKING`.
    pub(super) is_ask: bool,
    slot: u16,
    pub(super) endpoint: &'a str,
}

impl<'a> Redirection<'a> {
    pub(super) fn parse(error: &'a RequestError) -> Option<Redirection<'a>> {
        let RequestError::Refused(text) = error else { return None };
        let [kind @ ("MOVED" | "ASK"), slot, endpoint] = text.split(' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        Some(Redirection { is_ask: kind == "ASK", slot: slot.parse().ok()?, endpoint })
    }

    /// Returns where it leads. `None`: the `server` that has sent it on `connection` cannot tell at present.
    pub(super) async fn locate(
        &self,
        server: SocketAddr,
        connection: &mut Connection,
    ) -> Result<Option<SocketAddr>, BrokenClient> {
        if let Ok(address) = self.endpoint.parse() {
            return Ok(Some(address));
        }
        let nodes = ask(connection, &["CLUSTER", "NODES"]).await.ok();
        let listed = nodes.as_deref().and_then(|it| self.find_in(it));
        let endpoint = listed.unwrap_or(self.endpoint);
        let address =
            resolve(endpoint, server).await.filter(|it| listed.is_some() || *it != server);
        // A server has no port for a node that has changed its identity, and no line for a slot without an owner.
        let is_unknown = endpoint.ends_with(":0") || nodes.is_some() && listed.is_none();
        if address.is_some() || is_unknown || !connection.is_usable() {
            return Ok(address);
        }
        let what = format!(
            "cannot follow a redirection from {server} to `{endpoint}`; announce addresses or the names of nodes, or \
             allow `CLUSTER NODES`"
        );
        Err(BrokenClient::new("redis-cluster", what))
    }

    /// Returns the endpoint of its destination in the reply to `CLUSTER NODES`.
    fn find_in<'n>(&self, nodes: &'n str) -> Option<&'n str> {
        let has_slot = |range: &str| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            first.parse().is_ok_and(|it: u16| it <= self.slot)
                && last.parse().is_ok_and(|it: u16| self.slot <= it)
        };
        let line = if self.is_ask {
            let (_, rest) = nodes.split_once(&format!("[{}->-", self.slot))?;
            let (id, _) = rest.split_once(']')?;
            nodes.lines().find(|it| it.starts_with(id))?
        } else {
            nodes.lines().find(|it| it.split(' ').skip(8).any(has_slot))?
        };
        endpoint_of(line)
    }
}

/// Returns the endpoint in a line of `CLUSTER NODES`: `ID HOST:PORT@BUS_PORT FLAGS …`.
fn endpoint_of(line: &str) -> Option<&str> {
    line.split(' ').nth(1)?.split('@').next()
}

async fn resolve(endpoint: &str, server: SocketAddr) -> Option<SocketAddr> {
    let (host, port) = endpoint.rsplit_once(':')?;
    let port = port.parse().ok().filter(|it| *it != 0)?;
    match host {
        "" => Some(SocketAddr::new(server.ip(), port)),
        "?" => None,
        _ => tokio::net::lookup_host((host, port)).await.ok()?.min_by_key(SocketAddr::is_ipv6),
    }
}

/// After a `destination` has refused a connection: returns the client's failure if the address may be meant for
/// clients outside the cluster's network. That is so for a loopback address, and if the `server` that has named it also
/// announces a port for itself on which it was not reached, or does not tell.
pub(super) async fn refuse_outside_address(
    destination: SocketAddr,
    server: SocketAddr,
    connection: &mut Connection,
) -> Option<BrokenClient> {
    let nodes = ask(connection, &["CLUSTER", "NODES"]).await.ok();
    let is_loopback = destination.ip().is_loopback() && !server.ip().is_loopback();
    let may_be_mapped =
        nodes.is_none() && connection.is_usable() && destination.port() != server.port();
    if is_loopback || may_be_mapped {
        let what = format!(
            "cannot reach {destination}, to which {server} redirects; announce the addresses and ports of nodes, and \
             allow `CLUSTER NODES`"
        );
        return Some(BrokenClient::new("redis-cluster", what));
    }
    let nodes = nodes?;
    let announced = endpoint_of(nodes.lines().find(|it| it.contains(" myself,"))?)?;
    let what = format!(
        "cannot follow redirections, because {server} announces `{announced}`; remove `cluster-announce-port`"
    );
    (!announced.ends_with(&format!(":{}", server.port())))
        .then(|| BrokenClient::new("redis-cluster", what))
}

/// For a client that follows no redirections: returns its failure if `error` is one, in a cluster of several shards.
/// With one shard, the next server may be the primary.
pub(super) async fn refuse_shards(
    error: &RequestError,
    connection: &mut Connection,
) -> Option<BrokenClient> {
    Redirection::parse(error)?;
    let info = ask(connection, &["CLUSTER", "INFO"]).await.ok()?;
    let shards: u32 = field(&info, "cluster_size")?.parse().ok()?;
    let what = format!(
        "cannot follow redirections among {shards} shards ({error}); use `client: redis-cluster`, which has no transactions"
    );
    (shards > 1).then(|| BrokenClient::new("redis", what))
}
