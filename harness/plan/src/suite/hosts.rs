//! The key `cluster.hosts`: the remote machines on which nodes run, and how the harness executes commands there.
//!
//! ```yaml
//! cluster:
//!   nodes: 3
//!   hosts:
//!     n1: ssh://me@10.0.0.11
//!     n2: docker:web-3
//!     n3: { via: ssh://db3, sudo: true, address: 10.0.0.13 }
//! ```

use std::fmt;
use std::net::Ipv4Addr;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{
    PathSegment, Suite, ValidationError, ValidationResult, bail_at, require_known_nodes, yaml_path,
};
use crate::schema::values::{HostName, HostOrCommand};

/// The accepted formats of a host's name, for error messages.
const HOST_FORMATS: &str = "ssh://[USER@]HOST[:PORT], docker:CONTAINER or kubectl:POD";

/// A remote machine that runs one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self", deny_unknown_fields)]
#[schemars(rename = "RemoteHost", transform = accept_name_in_schema)]
pub struct Host {
    /// How the host is reached.
    #[schemars(with = "HostOrCommand")]
    pub via: Via,
    /// More options for `ssh`, `docker` or `kubectl`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<String>,
    /// The node's address for clients and peers. If omitted, the one that SSH reaches, or the host's only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(pattern(r"^[0-9]{1,3}(\.[0-9]{1,3}){3}$"))]
    pub address: Option<Ipv4Addr>,
    /// Whether schism runs there as root, through `sudo -n`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sudo: bool,
    /// The parent directory of the node's data. If omitted, the cache directory of schism.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

/// How the harness executes commands on a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Via {
    /// `ssh`, to `[USER@]HOST[:PORT]`.
    Ssh(String),
    /// `docker exec`, in this container.
    Docker(String),
    /// `kubectl exec`, in this pod.
    Kubectl(String),
    /// A command prefix that runs the appended arguments on the host, and forwards stdin and stdout.
    Command(Vec<String>),
}

impl FromStr for Via {
    type Err = String;

    fn from_str(text: &str) -> Result<Via, String> {
        let parse_name = |scheme, is_valid: fn(&str) -> bool| {
            text.strip_prefix(scheme).filter(|name| is_valid(name)).map(str::to_owned)
        };
        let via = parse_name("ssh://", is_destination).map(Via::Ssh);
        let via = via.or_else(|| parse_name("docker:", is_name).map(Via::Docker));
        let via = via.or_else(|| parse_name("kubectl:", is_name).map(Via::Kubectl));
        via.ok_or_else(|| format!("`{text}` names no host; expected {HOST_FORMATS}"))
    }
}

/// Whether `name` is a single argument that cannot be mistaken for an option or a path.
fn is_name(name: &str) -> bool {
    !name.is_empty() && !name.starts_with(['-', '/']) && !name.contains(char::is_whitespace)
}

/// Whether `text` is `[USER@]HOST[:PORT]`. A host in brackets is an IPv6 address.
fn is_destination(text: &str) -> bool {
    let host = text.rsplit('@').next().unwrap_or_default();
    let port = host.rsplit(']').next().and_then(|rest| rest.split_once(':'));
    let is_port = port.is_none_or(|(_, port)| port.parse::<u16>().is_ok());
    text.split('@').all(is_name) && !host.contains('/') && is_port
}

impl fmt::Display for Via {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Via::Ssh(destination) => write!(f, "ssh://{destination}"),
            Via::Docker(container) => write!(f, "docker:{container}"),
            Via::Kubectl(pod) => write!(f, "kubectl:{pod}"),
            Via::Command(argv) => f.write_str(&argv.join(" ")),
        }
    }
}

impl Serialize for Via {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Via::Command(argv) => argv.serialize(serializer),
            named => serializer.collect_str(named),
        }
    }
}

impl<'de> Deserialize<'de> for Via {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Via, D::Error> {
        struct NameOrCommand;
        impl<'de> Visitor<'de> for NameOrCommand {
            type Value = Via;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{HOST_FORMATS}, or a command as a list")
            }

            fn visit_str<E: Error>(self, name: &str) -> Result<Via, E> {
                name.parse().map_err(E::custom)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, argv: A) -> Result<Via, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(argv)).map(Via::Command)
            }
        }
        deserializer.deserialize_any(NameOrCommand)
    }
}

impl Serialize for Host {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Host::serialize(self, serializer) // Calls the inherent method that `serde(remote = "Self")` derives.
    }
}

/// Makes the JSON schema accept a string such as `ssh://db3` in place of the map, as the parser does.
fn accept_name_in_schema(map: &mut schemars::Schema) {
    let name = HostName::json_schema(&mut schemars::SchemaGenerator::default());
    *map = schemars::json_schema!({ "anyOf": [name, map] });
}

impl<'de> Deserialize<'de> for Host {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Host, D::Error> {
        struct NameOrMap;
        impl<'de> Visitor<'de> for NameOrMap {
            type Value = Host;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{HOST_FORMATS}, or a map with `via`")
            }

            fn visit_str<E: Error>(self, name: &str) -> Result<Host, E> {
                let via = name.parse().map_err(E::custom)?;
                Ok(Host { via, options: Vec::new(), address: None, sudo: false, directory: None })
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Host, A::Error> {
                Host::deserialize(MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(NameOrMap)
    }
}

/// Checks that either no node has a host, or every node has a different one.
pub fn validate(suite: &Suite) -> ValidationResult {
    let hosts = &suite.cluster.hosts;
    if hosts.is_empty() {
        return Ok(());
    }
    for (node, host) in hosts {
        let path = yaml_path!["cluster", "hosts", node.as_str()];
        require_known_nodes(suite, std::slice::from_ref(node), path)
            .map_err(|error| error.truncated_to(path))?;
        validate_host(host, path)?;
        let is_same = |other: &Host| (&other.via, &other.options) == (&host.via, &host.options);
        if let Some((other, _)) = hosts.iter().find(|(name, host)| *name < node && is_same(host)) {
            let error = ValidationError::at(path, format!("is the host of {other} already"));
            return Err(error.help(
                "each node needs a host of its own, because partitions separate whole hosts",
            ));
        }
    }
    if let Some(node) = suite.node_names().iter().find(|node| !hosts.contains_key(*node)) {
        let error = ValidationError::at(
            yaml_path!["cluster", "hosts"],
            format!("names no host for {node}"),
        );
        return Err(error.help("either all nodes run on hosts, or none"));
    }
    if let Some((key, _)) = suite.cluster.permanent_impairments().next() {
        bail_at!(yaml_path!["cluster", key], "links between hosts cannot be impaired");
    }
    Ok(())
}

fn validate_host(host: &Host, path: &[PathSegment]) -> ValidationResult {
    let path_of = |key: &str| [path, &[key.into()]].concat();
    if let Via::Command(argv) = &host.via {
        if argv.is_empty() {
            bail_at!(&path_of("via"), "names no command");
        }
        if !host.options.is_empty() {
            bail_at!(&path_of("options"), "belong in the command of `via`");
        }
    }
    if host.directory.as_ref().is_some_and(|path| !path.starts_with('/') || path.contains('\n')) {
        bail_at!(&path_of("directory"), "must be an absolute path on one line");
    }
    Ok(())
}
