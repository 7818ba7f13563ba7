//! Confirms that the fault `reconfigure`, which restarts nodes with a new configuration, took effect. A node has
//! *adopted* the configuration once it reports the expected replica sets (groups of nodes that share keys). Each node
//! is polled from its restart on, because another fault may stop it again before the last node is back.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use cluster::tasks::{JoinSet, join_all};
use plan::configuration::Configuration;
use tokio::time::sleep;

use crate::keyspaces::has_adopted;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// This constant and the next two are the texts by which the report says which configuration a node has.
pub(super) const NEW_CONFIGURATION: &str = "the new one";
const OTHER_CONFIGURATION: &str = "another one";
const UNKNOWN: &str = "unknown: it does not answer";

/// Polls each node in a background task until it reports `new_configuration`. Dropping this stops the tasks.
pub(super) struct AdoptionWatch {
    new_configuration: Configuration,
    nodes: BTreeMap<String, SocketAddr>,
    tasks: JoinSet<String>, // Each task returns the name of its node once that node has adopted the configuration.
    adopted: BTreeSet<String>,
}

impl AdoptionWatch {
    pub(super) fn start(next: Configuration, nodes: BTreeMap<String, SocketAddr>) -> AdoptionWatch {
        let mut tasks = JoinSet::default();
        for (node, address) in nodes.clone() {
            let next = next.clone();
            tasks.spawn(async move {
                while query_configuration(&next, &node, address).await != NEW_CONFIGURATION {
                    sleep(POLL_INTERVAL).await;
                }
                node
            });
        }
        AdoptionWatch { new_configuration: next, nodes, tasks, adopted: BTreeSet::new() }
    }

    /// Returns which configuration each node has. Those that have not shown the new one yet are asked once more.
    pub(super) async fn configuration_by_node(&mut self) -> BTreeMap<String, &'static str> {
        let AdoptionWatch { new_configuration: next, nodes, tasks, adopted } = self;
        adopted.extend(std::iter::from_fn(|| tasks.try_join_next()?.ok()));
        let polls = nodes.iter().map(|(node, address)| async {
            if adopted.contains(node) {
                return (node.clone(), NEW_CONFIGURATION);
            }
            (node.clone(), query_configuration(next, node, *address).await)
        });
        join_all(polls).await.into_iter().collect()
    }
}

async fn query_configuration(
    next: &Configuration,
    node: &str,
    address: SocketAddr,
) -> &'static str {
    match has_adopted(next, node, address).await {
        Ok(true) => NEW_CONFIGURATION,
        Ok(false) => OTHER_CONFIGURATION,
        Err(_) => UNKNOWN,
    }
}

#[cfg(test)]
mod tests {
    use plan::configuration::{Reconfiguration, Weights};
    use plan::suite::smoke_suite_with;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;

    use super::*;

    fn before_and_after() -> (Configuration, Configuration) {
        let suite =
            smoke_suite_with("", &["reconfigure: { weights: { n5: 0 }, at: 1s, lasting: 1s }"]);
        let before = Configuration::initial(&suite.expect("valid"));
        let without_n5 = Weights::from([("n5".to_owned(), 0)]);
        let change = Reconfiguration { weights: without_n5, ..Reconfiguration::default() };
        let after = before.after(&change).expect("possible");
        (before, after)
    }

    /// Starts a node `n1` that has this configuration, and answers until its task is aborted.
    async fn n1_with(configuration: &Configuration) -> (SocketAddr, JoinHandle<()>) {
        let mut sets = crate::keyspaces::replica_sets(configuration, "n1");
        sets.insert("default/n1".to_owned());
        let rows = sets.iter().map(|set| format!("*2\r\n${}\r\n{set}\r\n$1\r\n0\r\n", set.len()));
        let reply = format!("*{}\r\n{}", sets.len(), rows.collect::<Vec<_>>().concat());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let task = tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                // The client may have given up.
                let _ = client.read(&mut [0; 64]).await;
                let _ = client.write_all(reply.as_bytes()).await;
            }
        });
        (address, task)
    }

    /// Returns the first answer of `n1` other than `UNKNOWN`. It retries, because requests time out on a busy machine.
    async fn known(adoption: &mut AdoptionWatch) -> &'static str {
        for _ in 0..200 {
            match adoption.configuration_by_node().await["n1"] {
                UNKNOWN => sleep(POLL_INTERVAL).await,
                reported => return reported,
            }
        }
        UNKNOWN
    }

    #[tokio::test]
    async fn replica_sets_tell_which_configuration_a_node_has() {
        let (before, after) = before_and_after();
        for (has, reported) in [(&before, OTHER_CONFIGURATION), (&after, NEW_CONFIGURATION)] {
            let (address, _node) = n1_with(has).await;
            let mut adoption =
                AdoptionWatch::start(after.clone(), [("n1".to_owned(), address)].into());
            assert_eq!(known(&mut adoption).await, reported);
        }
    }

    #[tokio::test]
    async fn a_node_that_has_shown_the_new_configuration_may_go_down() {
        let (_, after) = before_and_after();
        let (address, node) = n1_with(&after).await;
        let mut adoption = AdoptionWatch::start(after, [("n1".to_owned(), address)].into());
        for _ in 0..1_000 {
            if adoption.configuration_by_node().await["n1"] == NEW_CONFIGURATION
                && !adoption.adopted.is_empty()
            {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        node.abort();
        assert!(node.await.is_err());
        assert_eq!(adoption.configuration_by_node().await["n1"], NEW_CONFIGURATION);
    }
}
