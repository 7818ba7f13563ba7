//! `HOST:PORT`, where the host is an IP address or a name that is resolved for each connection.

use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;
use std::{fmt, io};

use rustls::pki_types::{DnsName, ServerName};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An IP address or a host name, with a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// The host name, in lower case. `None`: `socket` has the IP address.
    pub host: Option<String>,
    /// With a `host`, only the port counts, and the IP address is unspecified.
    pub socket: SocketAddr,
}

impl Address {
    /// Returns at least one socket address. IPv4 comes first, because servers listen there more often.
    pub fn resolve_blocking(&self) -> io::Result<Vec<SocketAddr>> {
        let Some(host) = &self.host else { return Ok(vec![self.socket]) };
        let failed = |why: &dyn fmt::Display| {
            io::Error::new(io::ErrorKind::NotFound, format!("failed to resolve {host}: {why}"))
        };
        let found = (host.as_str(), self.socket.port()).to_socket_addrs();
        let mut found: Vec<_> = found.map_err(|error| failed(&error))?.collect();
        found.sort_by_key(SocketAddr::is_ipv6);
        if found.is_empty() { Err(failed(&"it has no address")) } else { Ok(found) }
    }

    /// Runs [`Address::resolve_blocking`] on another thread.
    pub async fn resolve(&self) -> io::Result<Vec<SocketAddr>> {
        if self.host.is_none() {
            return Ok(vec![self.socket]);
        }
        // Not `spawn_blocking`: the runtime's shutdown would wait for an unresponsive name server.
        let (address, (sender, receiver)) = (self.clone(), tokio::sync::oneshot::channel());
        std::thread::Builder::new().spawn(move || drop(sender.send(address.resolve_blocking())))?;
        receiver.await.map_err(io::Error::other)?
    }

    /// The name that the certificate of a server at this address must have.
    pub fn server_name(&self) -> io::Result<ServerName<'static>> {
        match &self.host {
            Some(host) => host.clone().try_into().map_err(io::Error::other),
            None => Ok(self.socket.ip().into()),
        }
    }
}

impl From<SocketAddr> for Address {
    fn from(socket: SocketAddr) -> Address {
        Address { host: None, socket }
    }
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Address, String> {
        let named = || {
            let (host, port) = text.rsplit_once(':')?;
            DnsName::try_from(host).ok()?;
            let socket = (Ipv4Addr::UNSPECIFIED, port.parse().ok()?).into();
            Some(Address { host: Some(host.to_ascii_lowercase()), socket })
        };
        let parsed = text.parse::<SocketAddr>().ok().map(Address::from).or_else(named);
        parsed.ok_or_else(|| format!("invalid socket address {text:?}: expected HOST:PORT"))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.host {
            Some(host) => write!(f, "{host}:{}", self.socket.port()),
            None => self.socket.fmt(f),
        }
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Address, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_an_ip_address_or_a_valid_name_with_a_port() {
        for text in ["10.0.0.1:1", "[::1]:2", "n1:3", "db_1.example.org:65535"] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
        for text in ["n1", "n1:", ":1", "n1:65536", "a b:1", "10.0.0.256:1", "::1:2", "a/b:1"] {
            assert!(text.parse::<Address>().is_err(), "{text}");
        }
    }
}
