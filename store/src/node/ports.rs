//! Binds the ports of a node, unless one would be open to the network without authentication.

use std::net::SocketAddr;

use resp::Address;
use tokio::net::TcpListener;

use super::check::ConfigError;
use super::{StartError, settings};
use crate::config::{Config, TlsMode};

/// The addresses that a node binds for clients and for other nodes.
pub(super) struct Addresses {
    clients: SocketAddr,
    nodes: SocketAddr,
}

/// The listening sockets of a node.
pub(super) struct Ports {
    pub(super) clients: TcpListener,
    pub(super) nodes: TcpListener,
    pub(super) metrics: Option<TcpListener>,
}

impl Addresses {
    /// Resolves the addresses. Fails if one is beyond loopback and unprotected, unless `config` is `insecure`.
    pub(super) async fn resolve(config: &Config) -> Result<Addresses, StartError> {
        let me = settings::own_entry(config);
        let addresses = Addresses {
            clients: resolve(config.listen.client, me.client_address()).await?,
            nodes: resolve(config.listen.peer, me.peer_address()).await?,
        };
        let mut open_ports = addresses.open_ports(config);
        if !config.insecure && !open_ports.is_empty() {
            open_ports.push(WAY_OUT.to_owned());
            return Err(ConfigError(open_ports).into());
        }
        let has_tls = config.tls.clients.as_ref().is_some_and(|it| it.mode == TlsMode::Require);
        if is_exposed(addresses.clients) && config.auth.is_some() && !has_tls {
            open_ports.push("clients may send passwords over the network without TLS".to_owned());
        }
        for warning in open_ports {
            tracing::warn!("{warning}; see docs/store/security.md");
        }
        Ok(addresses)
    }

    /// Describes each port through which another machine would get data without authentication.
    fn open_ports(&self, config: &Config) -> Vec<String> {
        let needs_password = config.auth.as_ref().is_some_and(|it| it.anonymous.is_empty());
        let needs_certificate =
            config.tls.peers.as_ref().is_some_and(|it| it.mode == TlsMode::Require);
        let ports = [
            ("client", self.clients, needs_password, "`auth` without `anonymous`"),
            ("peer", self.nodes, needs_certificate, "`tls.peers` with `mode: require`"),
        ];
        let open = ports.iter().filter(|(_, at, is_protected, _)| is_exposed(*at) && !is_protected);
        open.map(|(port, at, _, protection)| {
            format!("the {port} port {at} is beyond loopback, and exposes all data unless the file has {protection}")
        })
        .collect()
    }

    pub(super) async fn bind(self, config: &Config) -> Result<Ports, StartError> {
        let clients = bind("clients", self.clients).await?;
        let nodes = bind("nodes", self.nodes).await?;
        let metrics = match config.metrics {
            Some(address) => Some(bind("`metrics`", address).await?),
            None => None,
        };
        Ok(Ports { clients, nodes, metrics })
    }
}

const WAY_OUT: &str = "see docs/store/security.md; on a network that you trust, write `insecure: true` or set \
    SCHISM_INSECURE=1";

async fn resolve(
    listen: Option<SocketAddr>,
    advertised: Address,
) -> Result<SocketAddr, StartError> {
    let resolved = listen.map_or(advertised, Address::from).resolve().await;
    Ok(resolved.map_err(StartError::Resolve)?[0])
}

async fn bind(who: &'static str, address: SocketAddr) -> Result<TcpListener, StartError> {
    TcpListener::bind(address).await.map_err(|source| StartError::Bind { who, address, source })
}

fn is_exposed(address: SocketAddr) -> bool {
    !address.ip().to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TLS: &str = "certificate: c, key: k, ca: a";

    /// Returns the ports that are refused. Nothing is bound.
    async fn refused(client: &str, peer: &str, lines: &str) -> Vec<&'static str> {
        let member = format!("{{ node: n, client: '{client}:1', peer: '{peer}:2' }}");
        let text = format!("cluster: c\nnode: n\ndata: d\nmembers: [{member}]\n{lines}");
        let resolved = Addresses::resolve(&serde_yaml::from_str(&text).unwrap()).await;
        let error = resolved.err().map_or_default(|it| it.to_string());
        ["client", "peer"]
            .into_iter()
            .filter(|it| error.contains(&format!("the {it} port")))
            .collect()
    }

    #[tokio::test]
    async fn a_port_beyond_loopback_needs_authentication() {
        for (lines, expected) in [
            ("", &["client", "peer"][..]),
            ("insecure: false", &["client", "peer"]),
            ("insecure: true", &[]),
            ("auth: { anonymous: [read] }", &["client", "peer"]),
            ("auth: {}", &["peer"]),
            (&format!("auth: {{}}\ntls: {{ peers: {{ {TLS}, mode: prefer }} }}"), &["peer"]),
            (&format!("tls: {{ peers: {{ {TLS} }} }}"), &["client"]),
            (&format!("auth: {{}}\ntls: {{ peers: {{ {TLS} }} }}"), &[]),
        ] {
            assert_eq!(refused("192.0.2.1", "[::]", lines).await, expected, "{lines}");
        }
    }

    #[tokio::test]
    async fn the_bound_address_decides_and_not_the_advertised_one() {
        assert_eq!(refused("127.0.0.9", "[::ffff:127.0.0.1]", "").await, [""; 0]);
        assert_eq!(refused("127.0.0.1", "[::1]", "listen: { peer: 0.0.0.0:2 }").await, ["peer"]);
        assert_eq!(refused("192.0.2.1", "[::1]", "listen: { client: 127.0.0.1:1 }").await, [""; 0]);
    }
}
