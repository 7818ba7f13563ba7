//! Binds the ports of a node, and warns about those that are open to the network.

use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::{StartError, settings};
use crate::config::{Config, TlsMode};
use crate::net::Address;

/// The listening sockets of a node.
pub(super) struct Ports {
    pub(super) clients: TcpListener,
    pub(super) nodes: TcpListener,
    pub(super) metrics: Option<TcpListener>,
}

impl Ports {
    pub(super) async fn bind(config: &Config) -> Result<Ports, StartError> {
        let me = settings::own_entry(config);
        let clients = bind("clients", config.listen.client, me.client_address()).await?;
        let nodes = bind("nodes", config.listen.peer, me.peer_address()).await?;
        let metrics = match config.metrics {
            Some(address) => Some(bind("`metrics`", None, address.into()).await?),
            None => None,
        };
        for warning in warnings(config, is_exposed(&clients), is_exposed(&nodes)) {
            tracing::warn!("{warning}; see docs/store/security.md");
        }
        Ok(Ports { clients, nodes, metrics })
    }
}

async fn bind(
    who: &'static str,
    listen: Option<SocketAddr>,
    advertised: Address,
) -> Result<TcpListener, StartError> {
    let resolved = listen.map_or(advertised, Address::from).resolve().await;
    let address = resolved.map_err(StartError::Resolve)?[0];
    TcpListener::bind(address).await.map_err(|source| StartError::Bind { who, address, source })
}

fn is_exposed(listener: &TcpListener) -> bool {
    !listener.local_addr().is_ok_and(|it| it.ip().to_canonical().is_loopback())
}

fn warnings(config: &Config, exposes_clients: bool, exposes_nodes: bool) -> Vec<&'static str> {
    let mut warnings = Vec::new();
    if exposes_clients {
        if config.auth.as_ref().is_none_or(|it| !it.anonymous.is_empty()) {
            warnings.push("the client port listens beyond loopback and requires no password");
        } else if config.tls.clients.as_ref().is_none_or(|it| it.mode != TlsMode::Require) {
            warnings
                .push("the client port listens beyond loopback and accepts passwords without TLS");
        }
    }
    if exposes_nodes && config.tls.peers.as_ref().is_none_or(|it| it.mode != TlsMode::Require) {
        warnings.push(
            "the peer port listens beyond loopback and requires no certificate, so it exposes all data",
        );
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unprotected_port_beyond_loopback_gets_a_warning() {
        let warned = |lines: &str, is_exposed| {
            let text = format!("cluster: c\nnode: n\ndata: d\nmembers: []\n{lines}");
            warnings(&serde_yaml::from_str(&text).unwrap(), is_exposed, is_exposed).concat()
        };
        assert_eq!(warned("", false), "");
        for (lines, part) in [
            ("", "no password"),
            ("auth: { anonymous: [read] }", "no password"),
            ("auth: {}", "without TLS"),
            ("tls: { peers: { certificate: c, key: k, ca: a, mode: prefer } }", "no certificate"),
        ] {
            assert!(warned(lines, true).contains(part), "{lines}");
        }
        let tls = "clients: { certificate: c, key: k }, peers: { certificate: c, key: k, ca: a }";
        assert_eq!(warned(&format!("auth: {{}}\ntls: {{ {tls} }}"), true), "");
    }
}
