//! The servers under test, if they are not the bundled store: how they are started, when they are
//! ready, and which clients speak to them.
//!
//! ```text
//! target: etcd                          a ready-made target
//! target: { like: etcd, program: … }    the same with other settings
//! target: { start: […], ready: … }      a server of one's own
//!
//! Target (suite) -resolve-> Definition -node(Seat)-> commands and files of one node
//! ```
//!
//! Texts are templates of `minijinja`: `{{ip}}` stands for the address of the node, and a loop over
//! `members` lists all nodes.

mod joining;
mod marks;
mod render;

use std::collections::BTreeMap;
use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_yaml::with::{singleton_map, singleton_map_recursive};
use workloads::Speaks;

pub use marks::Sign;
pub(crate) use render::{Addresses, Launch, Member, Seat};

/// The name of the bundled store as a target.
const BUNDLED: &str = "schism";

/// The port for clients if a target names none.
const PORT: u16 = 7000;

/// A target that needs no description.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadyMade {
    pub(crate) name: &'static str,
    pub(crate) text: &'static str,
    /// The package of Debian that has its program.
    pub(crate) package: &'static str,
}

pub(crate) const READY_MADE: [ReadyMade; 5] = [
    ReadyMade { name: "etcd", text: include_str!("ready-made/etcd.yaml"), package: "etcd-server" },
    ReadyMade {
        name: "redis",
        text: include_str!("ready-made/redis.yaml"),
        package: "redis-server",
    },
    ReadyMade {
        name: "postgres",
        text: include_str!("ready-made/postgres.yaml"),
        package: "postgresql",
    },
    ReadyMade {
        name: "redis-cluster",
        text: include_str!("ready-made/redis-cluster.yaml"),
        package: "redis-server",
    },
    ReadyMade { name: "nats", text: include_str!("ready-made/nats.yaml"), package: "nats-server" },
];

/// The servers that a suite tests: a name, or a description.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Target {
    /// A ready-made target, or `schism` for the bundled store.
    Named(String),
    /// A target described in the suite.
    Described(Box<Description>),
}

/// What a suite says of its servers. Absent fields are those of the target that it is like.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Description {
    /// The ready-made target that this one is a variant of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub like: Option<String>,
    /// The program, for `{{program}}` in the other fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The command that starts a node, word by word.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub start: Vec<String>,
    /// Files that are written to the node's directory before its first start, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// Environment variables of the servers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub environment: BTreeMap<String, String>,
    /// The port for clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// Its other ports. A host on which one of them is taken is refused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_ports: Vec<u16>,
    /// How a node shows that it serves clients. `None`: by accepting them.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    pub ready: Option<Check>,
    /// How a node shows that it leads the others. `None`: as its protocol tells.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    pub leader: Option<Check>,
    /// The command that makes one cluster of the nodes, once all of them are ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub setup: Vec<String>,
    /// The command that makes a node the primary, for servers that do not elect one themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promote: Vec<String>,
    /// The clients that speak to it.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    pub client: Option<Speaks>,
    /// The URL of a node's metrics, in the text format of Prometheus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<String>,
    /// Coverage marks by name, each with the sign that a node has reached it.
    #[serde(default, with = "singleton_map_recursive", skip_serializing_if = "BTreeMap::is_empty")]
    pub marks: BTreeMap<String, Sign>,
}

/// How a node shows something.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Check {
    /// It accepts connections at this address.
    Tcp(String),
    /// It answers `GET` of this URL with status 200.
    Http(String),
    /// This command ends with exit code 0.
    Command(Vec<String>),
}

/// A complete target, with nothing left open.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Definition {
    /// Its name in reports.
    pub(crate) name: String,
    pub(crate) client: Speaks,
    pub(crate) port: u16,
    description: Description,
}

impl Definition {
    /// Returns the same servers with another port for clients.
    pub(crate) fn at_port(&self, port: u16) -> Definition {
        Definition { port, ..self.clone() }
    }

    /// Returns the ports on which a node listens, that for clients first.
    pub(crate) fn ports(&self) -> Vec<u16> {
        [&[self.port], &self.description.other_ports[..]].concat()
    }

    /// Returns the program of the server, if the target names one.
    pub(crate) fn program(&self) -> Option<&str> {
        self.description.program.as_deref()
    }

    /// Whether the harness appoints the primary, because the servers do not.
    pub(crate) fn is_appointed(&self) -> bool {
        !self.description.promote.is_empty()
    }

    /// Whether a node can be known to lead.
    pub(crate) fn has_leader(&self) -> bool {
        self.description.leader.is_some() || !matches!(self.client, Speaks::Command(_))
    }

    /// Returns the command that installs the program of a ready-made target.
    pub(crate) fn install(&self) -> Option<String> {
        let made = READY_MADE.iter().find(|made| made.name == self.name)?;
        Some(format!("Debian: apt-get install {}", made.package))
    }
}

impl Target {
    /// Returns the same servers with other clients.
    pub(crate) fn with_client(&self, client: Speaks) -> Target {
        let description = match self {
            Target::Named(name) => {
                Description { like: Some(name.clone()), ..Description::default() }
            }
            Target::Described(own) => (**own).clone(),
        };
        Target::Described(Box::new(Description { client: Some(client), ..description }))
    }

    /// Returns the definition of this target, or `None` for the bundled store.
    ///
    /// # Errors
    ///
    /// The field with a mistake, if it is not the whole target, and the message.
    pub(crate) fn resolve(&self) -> Result<Option<Definition>, (Option<&'static str>, String)> {
        let (name, description) = match self {
            Target::Named(name) if name == BUNDLED => return Ok(None),
            Target::Named(name) => (name.clone(), ready_made(name).map_err(|why| (None, why))?),
            Target::Described(own) => {
                let base = match &own.like {
                    Some(name) => ready_made(name).map_err(|why| (Some("like"), why))?,
                    None => Description::default(),
                };
                let name = own.like.clone().or_else(|| own.program.clone());
                let name = name.or_else(|| own.start.first().cloned()).unwrap_or_default();
                (name, own.over(base))
            }
        };
        if description.start.is_empty() {
            let why =
                "says neither how its servers are started (`start`) nor which target it is like";
            return Err((None, why.to_owned()));
        }
        let Some(client) = description.client.clone() else {
            let why =
                "names no `client`: redis, etcd, postgres, or { command: [python3, client.py] }";
            return Err((None, why.to_owned()));
        };
        if client == Speaks::Schism {
            return Err((Some("client"), "only the bundled store takes these clients".to_owned()));
        }
        let port = description.port.unwrap_or(PORT);
        let definition = Definition { name, client, port, description };
        definition.try_out().map_err(|(field, why)| (Some(field), why))?;
        definition.validate_marks().map_err(|why| (Some("marks"), why))?;
        Ok(Some(definition))
    }
}

fn ready_made(name: &str) -> Result<Description, String> {
    let known = || READY_MADE.map(|made| made.name).join(", ");
    let found = READY_MADE.iter().find(|made| made.name == name);
    let found = found
        .ok_or_else(|| format!("there is no target `{name}`; there are {BUNDLED}, {}", known()))?;
    Ok(serde_yaml::from_str(found.text).expect("a test parses every ready-made target"))
}

impl Description {
    /// Returns this description, with the fields of `base` where it has none.
    fn over(&self, base: Description) -> Description {
        let own = self.clone();
        let start = if own.start.is_empty() { base.start } else { own.start };
        Description {
            like: None,
            program: own.program.or(base.program),
            start,
            files: base.files.into_iter().chain(own.files).collect(),
            environment: base.environment.into_iter().chain(own.environment).collect(),
            port: own.port.or(base.port),
            other_ports: if own.other_ports.is_empty() {
                base.other_ports
            } else {
                own.other_ports
            },
            ready: own.ready.or(base.ready),
            leader: own.leader.or(base.leader),
            setup: if own.setup.is_empty() { base.setup } else { own.setup },
            promote: if own.promote.is_empty() { base.promote } else { own.promote },
            client: own.client.or(base.client),
            metrics: own.metrics.or(base.metrics),
            marks: base.marks.into_iter().chain(own.marks).collect(),
        }
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Target, D::Error> {
        struct NameOrMap;
        impl<'de> Visitor<'de> for NameOrMap {
            type Value = Target;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a target, or a map with `start` and `client`")
            }

            fn visit_str<E>(self, name: &str) -> Result<Target, E> {
                Ok(Target::Named(name.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Target, A::Error> {
                let described = Description::deserialize(MapAccessDeserializer::new(map))?;
                Ok(Target::Described(Box::new(described)))
            }
        }
        deserializer.deserialize_any(NameOrMap)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(yaml: &str) -> Target {
        serde_yaml::from_str(yaml).expect("a target")
    }

    fn refused(yaml: &str) -> String {
        let (field, why) = parse(yaml).resolve().expect_err("a mistake");
        format!("{}: {why}", field.unwrap_or("-"))
    }

    #[test]
    fn every_ready_made_target_is_complete() {
        for made in READY_MADE {
            let definition = Target::Named(made.name.to_owned()).resolve().expect("no mistake");
            assert_eq!(definition.expect("it is not the bundled store").name, made.name);
        }
        assert_eq!(Target::Named(BUNDLED.to_owned()).resolve(), Ok(None));
    }

    #[test]
    fn a_variant_keeps_what_it_does_not_change() {
        let variant = parse("{ like: etcd, program: ./etcd-3.5.1, client: etcd-serializable }");
        let variant = variant.resolve().expect("no mistake").expect("a definition");
        let usual = parse("etcd").resolve().expect("no mistake").expect("a definition");
        assert_eq!((variant.client, variant.port), (Speaks::EtcdSerializable, 2379));
        assert_eq!(variant.description.start, usual.description.start);
        assert_eq!(variant.description.program.as_deref(), Some("./etcd-3.5.1"));
    }

    #[test]
    fn what_is_missing_or_unknown_is_named() {
        for (yaml, told) in [
            (
                "postgress",
                "-: there is no target `postgress`; there are schism, etcd, redis, postgres, redis-cluster, nats",
            ),
            ("{ like: x }", "like: there is no target `x`"),
            ("{ client: redis }", "-: says neither how its servers are started"),
            ("{ start: [x] }", "-: names no `client`"),
            ("{ start: [x], client: schism }", "client: only the bundled store"),
            ("{ start: ['{{ipp}}'], client: redis }", "start: there is no value `ipp`"),
            ("{ start: ['{{ip'], client: redis }", "start: syntax error"),
            ("{ like: etcd, setup: ['{{ipp}}'] }", "setup: there is no value `ipp`"),
        ] {
            let refused = refused(yaml);
            assert!(refused.starts_with(told), "{yaml}: {refused}");
        }
        let error = serde_yaml::from_str::<Target>("{ binary: x }").unwrap_err().to_string();
        assert!(error.contains("unknown field `binary`"), "{error}");
    }
}
