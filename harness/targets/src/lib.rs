//! The *targets* (adapters for a system under test) other than the bundled store: YAML and Compose files.
//!
//! To add a built-in target:
//!
//! - **In YAML**, which suffices for most servers: copy `yaml/built-in/etcd.yaml` to
//!   `yaml/built-in/NAME.yaml`, and add one line to [`YAML_TARGETS`].
//! - **In Rust**: implement `describe` and `launch` of [`Target`] in a new file here, add its
//!   `pub mod` line below, and add `Arc::new(targets::name::Name)` to `targets` in
//!   `harness/src/registry.rs`. Copy the example of `register_target` in that file, but import
//!   from `plan::Plan`, `plan::targets` and `workloads::Protocol`, because this crate cannot use `harness`.

mod compose;

pub mod yaml;

use std::sync::Arc;

use plan::suite::ValidationResult;
use plan::targets::{BuiltInTarget, Description, Target};

use self::compose::ComposeTarget;
use self::yaml::YamlTarget;

macro_rules! yaml {
    ($name:literal, $install:literal) => {
        BuiltInTarget {
            name: $name,
            install_hint: $install,
            python_package: None,
            text: include_str!(concat!("yaml/built-in/", $name, ".yaml")),
        }
    };
}

/// The built-in YAML targets, each with installation advice and the Python package that its client needs.
pub const YAML_TARGETS: &[BuiltInTarget] = &[
    yaml!("etcd", "Debian: apt-get install etcd-server"),
    yaml!("redis", "Debian: apt-get install redis-server"),
    yaml!("postgres", "Debian: apt-get install postgresql"),
    yaml!("redis-cluster", "Debian: apt-get install redis-server"),
    yaml!("nats", "Debian: apt-get install nats-server"),
    yaml!("mysql", "Debian: apt-get install mariadb-server").with_python_package("pymysql"),
    yaml!("galera", "Debian: apt-get install mariadb-server").with_python_package("pymysql"),
    yaml!("mongodb", "Conda: conda install -c conda-forge mongodb").with_python_package("pymongo"),
    yaml!("mongodb-sharded", "Conda: conda install -c conda-forge mongodb")
        .with_python_package("pymongo"),
    yaml!("rabbitmq", "Debian: apt-get install rabbitmq-server").with_python_package("pika"),
    yaml!(
        "zookeeper",
        "Debian: apt-get install zookeeper, and add /usr/share/zookeeper/bin to PATH"
    )
    .with_python_package("kazoo"),
    yaml!("consul", "Conda: conda install -c conda-forge consul"),
    yaml!("garage", "Conda: conda install -c conda-forge garage"),
    yaml!("minio", "Conda: conda install -c conda-forge minio-server"),
    yaml!("cassandra", "unpack a release of Apache Cassandra, and add its bin to PATH")
        .with_python_package("cassandra-driver"),
    yaml!("couchdb", "Conda: conda install -c conda-forge couchdb"),
];

/// Builds a target from `overrides`, the `target` section of a suite. That section may extend a built-in target by
/// naming it in its key `like`. `base` is then that built-in target.
pub fn build(
    overrides: &Description,
    base: Option<&BuiltInTarget>,
) -> ValidationResult<Arc<dyn Target>> {
    Ok(match &overrides.compose {
        Some(compose) => Arc::new(ComposeTarget::new(compose, overrides)?),
        None => Arc::new(YamlTarget::new(overrides, base)?),
    })
}

// Linking `harness` fills the registry of targets and faults, which the tests need to parse suites.
#[cfg(test)]
use harness as _;
