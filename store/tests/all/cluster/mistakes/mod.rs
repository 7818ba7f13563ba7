//! Mistakes of operators, and nodes that die at the wrong moment. Where the store refuses, the test takes
//! the way out that the error names, and reads every key.

mod directories;
mod keyspaces;
mod members;
mod missing_default;
mod other_clusters;
mod outdated_files;
mod slow_disks;
mod votes;

use resp::Reply;
use store::cluster::map::ClusterMap;

use super::changes::{all_are_there, cluster, cluster_with};
use super::fleet::{Fleet, eventually, text};

/// Writes 40 keys to all their replicas, each with itself as its value.
async fn fill(fleet: &Fleet, prefix: &str) -> Vec<String> {
    let keys: Vec<String> = (0..40).map(|number| format!("{prefix}{number}")).collect();
    for key in &keys {
        succeed(fleet, 1, &["KV.PUT", key, key, "W", "ALL"]).await;
    }
    keys
}

/// Repeats a request until it succeeds.
async fn succeed(fleet: &Fleet, node: usize, request: &[&str]) {
    fleet.until(node, request, |reply| !matches!(reply, Reply::Error(_))).await;
}

/// Repeats `KV.CHANGE` until it has begun.
async fn change(fleet: &Fleet, node: usize, words: &[&str]) {
    succeed(fleet, node, &[&["KV.CHANGE"], words].concat()).await;
}

/// Repeats `KV.CHANGE` until it is refused with this `advice`. It must never succeed.
async fn refused(fleet: &Fleet, node: usize, words: &[&str], advice: &str) {
    let is_advice = |reply: &Reply| match reply {
        Reply::Error(why) => why.contains(advice),
        other => panic!("{words:?} through n{node} has succeeded: {other:?}"),
    };
    fleet.until(node, &[&["KV.CHANGE"], words].concat(), is_advice).await;
}

/// Repeats a write to one replica until it is refused because of the node's keyspaces.
async fn until_outvoted(fleet: &Fleet, node: usize) {
    let is_refusal = |reply: &Reply| format!("{reply:?}").contains("`schism store keyspace list`");
    fleet.until(node, &["KV.PUT", "probe", "1", "W", "1"], is_refusal).await;
}

async fn refused_start(fleet: &Fleet, node: usize, advice: &str) {
    let why = fleet.refusal(node).await;
    assert!(why.contains(advice), "{why}");
}

fn identity(fleet: &Fleet, node: usize) -> String {
    std::fs::read_to_string(fleet.config(node).data.join("identity.yaml")).unwrap()
}

async fn until_identity_has(fleet: &Fleet, node: usize, part: &str) {
    let has_part =
        async || Some(identity(fleet, node)).filter(|it| !it.contains(part)).map_or(Ok(()), Err);
    eventually(part, has_part).await;
}

async fn map(fleet: &Fleet, node: usize) -> ClusterMap {
    serde_yaml::from_str(&text(fleet.ask(node, &["KV.MAP"]).await)).unwrap()
}

/// Waits until exactly `nodes` are members and have settled, and reads all `keys` through each.
async fn assert_healthy(fleet: &Fleet, nodes: &[usize], keys: &[String]) {
    let names: Vec<String> = nodes.iter().map(|node| format!("n{node}")).collect();
    for &node in nodes {
        let mut last = None;
        // Each step gets the whole timeout.
        while !last.as_ref().is_some_and(|it: &ClusterMap| {
            it.is_complete() && it.members.iter().map(|it| &it.node).eq(&names)
        }) {
            let next = async || {
                let now = Some(map(fleet, node).await);
                if now == last { Err(now) } else { Ok(now) }
            };
            last = eventually("the next map", next).await;
        }
    }
    fleet.until_complete(nodes).await;
    all_are_there(fleet, nodes, keys).await;
}
