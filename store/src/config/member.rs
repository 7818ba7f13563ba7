//! One node of the cluster, as files and the cluster map list it.

use std::net::SocketAddr;

use resp::Address;
use serde::{Deserialize, Serialize};

/// One node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Entry", into = "Entry")]
pub struct Member {
    /// Its name, unique in the cluster.
    pub node: String,
    /// The address for clients.
    pub client: SocketAddr,
    /// The address for other nodes.
    pub peer: SocketAddr,
    /// The number of its shares of the ring; each share is a fixed number of virtual nodes.
    pub weight: u32,
    /// The data centre it is in. Members without one are together in a data centre without a name.
    pub datacentre: String,
    /// The rack it is in, whose nodes may fail together. Members without one share no rack.
    pub rack: String,
    /// The text from which its positions on the ring are hashed, if that is not its name. A member that
    /// replaces another has the seed of that one.
    pub token_seed: Option<String>,
    /// The host name for clients. If there is one, `client` is `0.0.0.0` with the port.
    pub client_host: Option<String>,
    /// The host name for other nodes. If there is one, `peer` is `0.0.0.0` with the port.
    pub peer_host: Option<String>,
}

impl Member {
    /// A member of weight 1 whose site has no name.
    pub fn new(node: impl Into<String>, client: SocketAddr, peer: SocketAddr) -> Member {
        let (datacentre, rack) = (String::new(), String::new());
        Member {
            node: node.into(),
            client,
            peer,
            weight: one(),
            datacentre,
            rack,
            token_seed: None,
            client_host: None,
            peer_host: None,
        }
    }

    /// The address for clients, with its host name.
    pub fn client_address(&self) -> Address {
        Address { host: self.client_host.clone(), socket: self.client }
    }

    /// The address for other nodes, with its host name.
    pub fn peer_address(&self) -> Address {
        Address { host: self.peer_host.clone(), socket: self.peer }
    }

    /// The address for admin tools. A member that lists all interfaces is reached at its peer host.
    pub(crate) fn reachable_client_address(&self) -> Address {
        let is_wildcard = self.client_host.is_none() && self.client.ip().is_unspecified();
        let mut address = if is_wildcard { self.peer_address() } else { self.client_address() };
        address.socket.set_port(self.client.port());
        address
    }

    /// The text from which its positions on the ring are hashed.
    pub fn seed(&self) -> &str {
        self.token_seed.as_ref().unwrap_or(&self.node)
    }
}

fn one() -> u32 {
    1
}

/// A [`Member`] in YAML, where a host name and its port are one value.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a member")]
struct Entry {
    node: String,
    client: Address,
    peer: Address,
    #[serde(default = "one")]
    weight: u32,
    #[serde(default, alias = "datacenter", skip_serializing_if = "String::is_empty")]
    datacentre: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    rack: String,
    #[serde(default, rename = "token-seed", skip_serializing_if = "Option::is_none")]
    token_seed: Option<String>,
}

impl From<Entry> for Member {
    fn from(Entry { node, client, peer, weight, datacentre, rack, token_seed }: Entry) -> Member {
        let Address { host: client_host, socket: client } = client;
        let Address { host: peer_host, socket: peer } = peer;
        Member { node, client, peer, weight, datacentre, rack, token_seed, client_host, peer_host }
    }
}

impl From<Member> for Entry {
    fn from(member: Member) -> Entry {
        let (client, peer) = (member.client_address(), member.peer_address());
        let Member { node, weight, datacentre, rack, token_seed, .. } = member;
        Entry { node, client, peer, weight, datacentre, rack, token_seed }
    }
}
