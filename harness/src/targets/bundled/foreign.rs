//! Creates the data directory of another cluster, by running that cluster inside this process.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow};
use store::backup::{Salvaged, salvage};
use store::{Config, Member, Node};
use workloads::connection::Connection;

/// The other cluster deletes at most this many keys, because the nemesis waits for it.
const KEYS_MAX: usize = 200;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns some of the keys in the data directory of a stopped node.
pub(super) fn sample_keys(directory: &Path) -> Vec<String> {
    let mut keys = Vec::new();
    // A node that was killed in its first start has no files to read, and so no keys.
    let _ = salvage(directory, &mut |found, _| {
        if let Salvaged::Entry(entry) = found {
            keys.push(String::from_utf8_lossy(&entry.key).into_owned());
        }
        Ok(())
    });
    let step = keys.len().div_ceil(KEYS_MAX).max(1);
    keys.into_iter().step_by(step).collect()
}

/// Runs the node of `config` as a new cluster of one, in which `keys` are written and deleted.
pub(super) async fn create(mut config: Config, keys: &[String]) -> Result<()> {
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let address = TcpListener::bind(any_port)?.local_addr()?;
    config.members = vec![Member::new(&config.node, address, any_port)];
    config.is_new_cluster = true;
    config.sync = store::Sync::Never;
    config.limits = store::Limits::default();
    config.limits.deadline_ms = REQUEST_TIMEOUT.as_millis() as u64;
    for keyspace in config.keyspaces.values_mut().chain([&mut config.default]) {
        *keyspace = store::Keyspace { n: 1, r: 1.into(), w: 1.into(), ..keyspace.clone() };
    }
    let mut result = Ok(());
    let delete = async { result = write_and_delete(address, keys).await };
    Node::start(config).await?.run_until(delete).await?;
    result
}

async fn write_and_delete(node: SocketAddr, keys: &[String]) -> Result<()> {
    let mut connection = Connection::open_to(&node.into(), REQUEST_TIMEOUT).await?;
    for key in keys {
        for request in [&["SET", key, "0"][..], &["DEL", key]] {
            connection.request(request).await.map_err(|error| anyhow!("{error}"))?;
        }
    }
    Ok(())
}
