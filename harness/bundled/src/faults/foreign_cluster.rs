//! Runs a second, unrelated cluster of the bundled store inside the harness process. The fault `foreign-disk` uses it
//! to create another cluster's data directory. `leftover-node` uses it as a leftover cluster: one that was never shut
//! down, and keeps connecting to an address that now belongs to a node under test.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use cluster::tasks::spawn;
use store::backup::{Salvaged, salvage};
use store::{Config, Member, Node};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use workloads::BoxFuture;
use workloads::connection::Connection;

/// Stops the leftover cluster when awaited or dropped. Yields whether the node under test has logged its connections.
pub(crate) type StopLeftover = BoxFuture<'static, Result<bool>>;

/// The most keys that `sample_keys` returns. The fault must wait while the second cluster writes and deletes each one.
const KEYS_MAX: usize = 200;
const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// The prefix of the leftover cluster's node names, by which they are recognized in the log of the node under test.
const LEFTOVER_PREFIX: &str = "leftover";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns some of the keys in the data directory of a stopped node.
pub(crate) fn sample_keys(directory: &Path) -> Vec<String> {
    let mut keys = Vec::new();
    // `salvage` scans the files. Its error is ignored: a node killed in its first start has no files, and so no keys.
    let _ = salvage(directory, &mut |found, _progress| {
        if let Salvaged::Entry(entry) = found {
            keys.push(String::from_utf8_lossy(&entry.key).into_owned());
        }
        Ok(())
    });
    let step = keys.len().div_ceil(KEYS_MAX).max(1);
    keys.into_iter().step_by(step).collect()
}

/// Fills the data directory of `config` by running a new single-node cluster that writes and deletes `keys`.
/// This leaves tombstones, which would destroy data if the cluster under test accepted the directory.
pub(crate) async fn populate_data_dir(config: Config, keys: &[String]) -> Result<()> {
    let address = TcpListener::bind(ANY_PORT)?.local_addr()?;
    let mut config = configure_as_new_cluster(config);
    config.members = vec![Member::new(&config.node, address, ANY_PORT)];
    for keyspace in config.keyspaces.values_mut().chain(&mut config.default) {
        *keyspace = store::Keyspace { n: 1, r: 1.into(), w: 1.into(), ..keyspace.clone() };
    }
    config.limits = store::Limits::default();
    config.limits.deadline_ms = REQUEST_TIMEOUT.as_millis() as u64;
    let mut result = Ok(());
    let run_client = async { result = write_and_delete(address, keys).await };
    Node::start(config).await?.run_until(run_client).await?;
    result
}

/// Starts the leftover cluster. `config` and `node_dir` belong to the node under test. A temporary node joins the
/// cluster with the name and addresses of that node, and then stops. The cluster keeps dialling these addresses.
pub(crate) async fn start_leftover(config: Config, node_dir: &Path) -> Result<StopLeftover> {
    let mut config = configure_as_new_cluster(config);
    let tested = config.members.iter().find(|member| member.node == config.node);
    let tested = tested.context("the node is not among its members")?.clone();
    // Connecting a UDP socket sends nothing, but selects the local IP address that has a route to the node under test.
    let route = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    route.connect(tested.peer)?;
    let mut port_holders = Vec::new(); // Kept open so that no port is chosen twice.
    for member in &mut config.members {
        let peer_listener = TcpListener::bind((route.local_addr()?.ip(), 0))?;
        member.node = format!("{LEFTOVER_PREFIX}-{}", member.node);
        member.peer = peer_listener.local_addr()?;
        let client_listener = TcpListener::bind(ANY_PORT)?;
        member.client = client_listener.local_addr()?;
        port_holders.extend([peer_listener, client_listener]);
    }
    let joiner_address = TcpListener::bind(ANY_PORT)?.local_addr()?;
    drop(port_holders);
    let directory = tempfile::tempdir_in(node_dir)?;
    let config_of = |node: &str| {
        let mut config = config.clone();
        node.clone_into(&mut config.node);
        config.data = directory.path().join(node);
        config
    };
    let (stop, stop_signal) = watch::channel(());
    let mut node_tasks = Vec::new();
    for member in &config.members {
        let mut stop_signal = stop_signal.clone();
        let node = Node::start(config_of(&member.node)).await?;
        node_tasks.push(spawn(node.run_until(async move { _ = stop_signal.changed().await })));
    }

    let mut joiner = config_of(&tested.node);
    joiner.members.push(tested);
    joiner.join = true;
    joiner.is_new_cluster = false;
    joiner.listen.client = Some(joiner_address);
    joiner.listen.peer = Some(ANY_PORT);
    // A successful write shows that the members have admitted the temporary node.
    let write_until_ok = async {
        while write_and_delete(joiner_address, &[LEFTOVER_PREFIX.to_owned()]).await.is_err() {
            sleep(RETRY_PAUSE).await;
        }
    };
    let join = async { anyhow::Ok(Node::start(joiner).await?.run_until(write_until_ok).await?) };
    timeout(REQUEST_TIMEOUT, join).await.context("the other cluster admitted no node")??;

    let log = node_dir.join("node.log");
    let count_mentions =
        move || std::fs::read_to_string(&log).map(|text| text.matches(LEFTOVER_PREFIX).count());
    let earlier_mentions = count_mentions()?;
    Ok(Box::pin(async move {
        drop(stop);
        for node in node_tasks {
            node.await??;
        }
        drop(directory);
        Ok(count_mentions()? > earlier_mentions)
    }))
}

fn configure_as_new_cluster(mut config: Config) -> Config {
    config.is_new_cluster = true;
    // Allow listening on the run's network without authentication, as the nodes under test do.
    config.insecure = true;
    config.sync = store::Sync::Never;
    config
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
