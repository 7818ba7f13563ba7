//! The list of targets, and the lookup of a suite's `cluster.target` in it.

use std::sync::{Arc, LazyLock, PoisonError, RwLock};

use itertools::Itertools as _;
use workloads::Protocol;

use super::Target;
use super::bundled::{self, Bundled};
use super::compose::ComposeTarget;
use super::yaml::{BuiltIn, Definition};
use crate::plan::suite::{ClusterSpec, ValidationError, steps};
use crate::plan::targets::interface::TargetLookup;
use crate::plan::targets::keyspaces::KeyspaceApi;
use crate::plan::targets::{Capability, Description, TargetSpec};

macro_rules! yaml {
    ($name:literal, $install:literal) => {
        BuiltIn::new($name, $install, include_str!(concat!("yaml/built-in/", $name, ".yaml")))
    };
}

/// The targets that are written in YAML, each with the command that installs it.
pub(crate) const BUILT_IN: &[BuiltIn] = &[
    yaml!("etcd", "Debian: apt-get install etcd-server"),
    yaml!("redis", "Debian: apt-get install redis-server"),
    yaml!("postgres", "Debian: apt-get install postgresql"),
    yaml!("redis-cluster", "Debian: apt-get install redis-server"),
    yaml!("nats", "Debian: apt-get install nats-server"),
    yaml!("mysql", "Debian: apt-get install mariadb-server").with_driver("pymysql"),
    yaml!("galera", "Debian: apt-get install mariadb-server").with_driver("pymysql"),
    yaml!("mongodb", "Conda: conda install -c conda-forge mongodb").with_driver("pymongo"),
    yaml!("mongodb-sharded", "Conda: conda install -c conda-forge mongodb").with_driver("pymongo"),
    yaml!("rabbitmq", "Debian: apt-get install rabbitmq-server").with_driver("pika"),
    yaml!(
        "zookeeper",
        "Debian: apt-get install zookeeper, and add /usr/share/zookeeper/bin to PATH"
    )
    .with_driver("kazoo"),
    yaml!("consul", "Conda: conda install -c conda-forge consul"),
    yaml!("garage", "Conda: conda install -c conda-forge garage"),
    yaml!("minio", "Conda: conda install -c conda-forge minio-server"),
    yaml!("cassandra", "unpack a release of Apache Cassandra, and add its bin to PATH")
        .with_driver("cassandra-driver"),
    yaml!("couchdb", "Conda: conda install -c conda-forge couchdb"),
];

/// The targets that are written in Rust.
static REGISTERED: LazyLock<RwLock<Vec<Arc<dyn Target>>>> =
    LazyLock::new(|| RwLock::new(vec![Arc::new(Bundled)]));

/// Lets the suites of this process name `target` in `cluster.target`.
///
/// It replaces a built-in target of that name with a Python or S3 client, such as `mysql` or `minio`.
///
/// *Panics* if the name is taken otherwise, or if the target has no port.
///
/// ```
/// use std::sync::Arc;
///
/// use harness::api::{Driver, Launch, NodeContext, Plan, Protocol, Target, register_target};
///
/// struct Valkey;
///
/// impl Target for Valkey {
///     fn name(&self) -> &str {
///         "valkey"
///     }
///
///     fn launch(&self, _: &Plan, node: &NodeContext) -> anyhow::Result<Launch> {
///         let (port, data) = (node.address.port().to_string(), node.data.display().to_string());
///         Ok(Launch::new(["valkey-server", "--protected-mode", "no", "--port", &port, "--dir", &data]))
///     }
///
///     fn driver(&self) -> Arc<dyn Driver> {
///         Arc::new(Protocol::Redis)
///     }
/// }
///
/// register_target(Valkey);
/// let suite = "
///     suite: valkey
///     cluster: { nodes: 1, target: valkey }
///     workloads: [{ workload: { register: {} }, clients: 2 }]
///     phases: { warm-up: 1s, faults: 0s, recovery: 0s, quiesce: 5s }";
/// assert!(harness::api::Suite::parse("valkey.yaml", suite).is_ok());
/// ```
pub fn register(target: impl Target + 'static) {
    let name = target.name();
    let replaces = built_in(name).is_some_and(|it| {
        matches!(it.description().client, Some(Protocol::Command(_) | Protocol::S3))
    });
    assert!(replaces || !names().iter().any(|it| it == name), "there is a target `{name}` already");
    assert!(!target.ports().is_empty(), "the target `{name}` must have a port for clients");
    REGISTERED.write().unwrap_or_else(PoisonError::into_inner).push(Arc::new(target));
}

fn registered() -> Vec<Arc<dyn Target>> {
    REGISTERED.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Returns the YAML target of this name, unless a registered target replaces it.
pub(crate) fn built_in(name: &str) -> Option<&'static BuiltIn> {
    BUILT_IN.iter().find(|it| it.name == name && registered().iter().all(|own| own.name() != name))
}

/// Returns the names of all targets.
pub(crate) fn names() -> Vec<String> {
    let in_rust = registered().into_iter().map(|it| it.name().to_owned());
    in_rust.chain(BUILT_IN.iter().map(|it| it.name.to_owned())).unique().collect()
}

impl TargetLookup for ClusterSpec {
    fn resolve_target(&self) -> Result<Arc<dyn Target>, ValidationError> {
        resolve(self.target.as_ref())
    }

    fn keyspace_api(&self) -> Option<&'static dyn KeyspaceApi> {
        self.supports(Capability::Keyspaces).then_some(&Bundled)
    }

    fn target_names() -> Vec<String> {
        names()
    }
}

/// Returns the target that a suite selects. The default is the bundled store.
pub(crate) fn resolve(spec: Option<&TargetSpec>) -> Result<Arc<dyn Target>, ValidationError> {
    let own = spec.map_or_else(|| Description::like(bundled::NAME), TargetSpec::description);
    if let Some(compose) = &own.compose {
        return Ok(Arc::new(ComposeTarget::new(compose, &own)?));
    }
    let Some(name) = &own.like else { return Ok(Arc::new(Definition::new(&own, None)?)) };
    if let Some(base) = built_in(name) {
        return Ok(Arc::new(Definition::new(&own, Some(base))?));
    }
    let Some(target) = registered().into_iter().find(|it| it.name() == name) else {
        let message =
            format!("there is no target `{name}`; there are {}", names().iter().join(", "));
        return Err(match spec {
            Some(TargetSpec::Described(_)) => {
                ValidationError::at(steps!["cluster", "target", "like"], message)
            }
            _ => ValidationError::at(steps!["cluster", "target"], message),
        });
    };
    let Description { program, build, actions, fail_on_log, .. } = own.clone();
    if own != (Description { program, build, fail_on_log, actions, ..Description::like(name) }) {
        let message = format!(
            "{name} is not defined in YAML, so only its `program`, `build`, `actions` and `fail-on-log` can be set"
        );
        return Err(ValidationError::at(steps!["cluster", "target"], message));
    }
    Ok(target)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::{Embedded, Suite};

    fn parse(yaml: &str) -> Result<Arc<dyn Target>, ValidationError> {
        let suite = Suite::parse("smoke", Embedded::named("smoke").unwrap().text).unwrap();
        let target = resolve(Some(&serde_yaml::from_str(yaml).unwrap()))?;
        target.validate(&suite).map(|()| target)
    }

    #[test]
    fn every_built_in_target_is_complete() {
        for name in names() {
            assert_eq!(parse(&name).unwrap().name(), name);
        }
        assert_eq!(resolve(None).unwrap().name(), "schism");
    }

    #[test]
    fn a_variant_keeps_what_it_does_not_change() {
        let variant = parse("{ like: etcd, client: etcd-serializable }").unwrap();
        assert_eq!(variant.protocol(), Some(Protocol::EtcdSerializable));
        assert_eq!(variant.ports(), parse("etcd").unwrap().ports());
    }

    #[test]
    fn what_is_missing_or_unknown_is_named() {
        for (yaml, expected) in [
            ("postgress", ": there is no target `postgress`; there are schism, "),
            ("{ like: x }", ".like: there is no target `x`"),
            ("{ like: schism, port: 1 }", ": schism is not defined in YAML"),
            ("{ client: redis }", ": needs `start`"),
            ("{ start: [x] }", ": names no `client`"),
            ("{ start: [x], client: schism }", ".client: only the bundled store"),
            ("{ start: ['{{ipp}}'], client: redis }", ".start: there is no value `ipp`"),
            ("{ start: ['{{ip'], client: redis }", ".start: syntax error"),
            ("{ like: etcd, setup: ['{{ipp}}'] }", ".setup: there is no value `ipp`"),
        ] {
            let error = parse(yaml).err().expect("a mistake").to_string();
            assert!(error.starts_with(&format!("cluster.target{expected}")), "{yaml}: {error}");
        }
        let error = serde_yaml::from_str::<TargetSpec>("{ binary: x }").unwrap_err().to_string();
        assert!(error.contains("unknown field `binary`"), "{error}");
    }
}
