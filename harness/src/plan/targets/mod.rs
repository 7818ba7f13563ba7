//! The database under test: its description in a suite, and the interface that it implements.
//!
//! ```text
//! target: etcd                          a built-in or registered target
//! target: { like: etcd, program: … }    the same with other settings
//! target: { start: […], ready: … }      a server of one's own
//! target: { schism: { sync: … } }       the bundled store, with its options
//! ```
//!
//! Texts are templates of `minijinja`: `{{ip}}` stands for the address of the node, and a loop over
//! `members` lists all nodes.

mod capability;
pub(crate) mod interface;
mod marks;
pub mod membership;
mod node;

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_yaml::with::{singleton_map, singleton_map_recursive};
use workloads::Speaks;

pub use capability::Capability;
pub use marks::Sign;
pub(crate) use node::Shell;
pub use node::{Launch, NodeContext, Peer};

use crate::plan::schema::values::TargetName;
use crate::plan::suite::StoreOptions;

#[doc(hidden)]
pub use TargetSpec as Target;

/// The port for clients if a target names none.
pub(crate) const DEFAULT_PORT: u16 = 7000;

/// The servers that a suite tests: a name, or a description.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum TargetSpec {
    /// A built-in target, or `schism` for the bundled store.
    Named(#[schemars(with = "TargetName")] String),
    /// A target described in the suite.
    Described(Box<Description>),
}

/// What a suite says of its servers. Absent fields are those of the target that it is like.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Description {
    /// The built-in target that this one is a variant of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "TargetName")]
    pub like: Option<String>,
    /// Selects the bundled store, with these options. Parsing moves them into the cluster's fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schism: Option<StoreOptions>,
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
    #[schemars(with = "Option<Check>")]
    pub ready: Option<Check>,
    /// How a node shows that it leads the others. `None`: as its protocol tells.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Check>")]
    pub leader: Option<Check>,
    /// The command that makes one cluster of the nodes, once all of them are ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub setup: Vec<String>,
    /// The command that makes a node the primary, for servers that do not elect one themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promote: Vec<String>,
    /// The clients that speak to it.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Speaks>")]
    pub client: Option<Speaks>,
    /// The URL of a node's metrics, in the text format of Prometheus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<String>,
    /// Coverage marks by name, each with the sign that a node has reached it.
    #[serde(default, with = "singleton_map_recursive", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, Sign>")]
    pub marks: BTreeMap<String, Sign>,
}

/// How a node shows something.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Check {
    /// It accepts connections at this address.
    Tcp(String),
    /// It answers `GET` of this URL with status 200.
    Http(String),
    /// This command ends with exit code 0.
    Command(Vec<String>),
}

impl TargetSpec {
    /// Returns the target as a description.
    pub(crate) fn description(&self) -> Description {
        match self {
            TargetSpec::Named(name) => Description::like(name),
            TargetSpec::Described(own) => (**own).clone(),
        }
    }

    /// Returns the same servers with other clients.
    pub(crate) fn with_client(&self, client: Speaks) -> TargetSpec {
        TargetSpec::Described(Box::new(Description { client: Some(client), ..self.description() }))
    }
}

impl Description {
    /// Returns the description of the target `name`, without changes.
    pub(crate) fn like(name: &str) -> Description {
        Description { like: Some(name.to_owned()), ..Description::default() }
    }

    /// Returns this description, with the fields of `base` where it has none.
    pub(crate) fn over(&self, base: Description) -> Description {
        let own = self.clone();
        let start = if own.start.is_empty() { base.start } else { own.start };
        Description {
            like: None,
            schism: None,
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

impl<'de> Deserialize<'de> for TargetSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TargetSpec, D::Error> {
        struct NameOrMap;
        impl<'de> Visitor<'de> for NameOrMap {
            type Value = TargetSpec;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a target, or a map with `start` and `client`")
            }

            fn visit_str<E>(self, name: &str) -> Result<TargetSpec, E> {
                Ok(TargetSpec::Named(name.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<TargetSpec, A::Error> {
                let described = Description::deserialize(MapAccessDeserializer::new(map))?;
                Ok(TargetSpec::Described(Box::new(described)))
            }
        }
        deserializer.deserialize_any(NameOrMap)
    }
}
