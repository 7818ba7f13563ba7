//! Keyspaces that get another policy and keep their values: online, or by a recovery.

use resp::Reply;
use store::node::recover_directory;
use store::{Causality, Policy};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::applications::play;
use super::changes::cluster_with;
use super::fleet::{Fleet, bulk, eventually, version_and_values};

const BEFORE: &str = "SET k 5000 -> OK
SET session v -> OK
PEXPIREAT session 4000000000000 -> 1
SET gone v -> OK
DEL gone -> 1";
const AFTER: &str = "INCR k -> 5001
INCR k -> 5002
SET session w NX -> nil
PEXPIRETIME session -> 4000000000000
GET gone -> nil";

/// Alters `default`, and waits until `nodes` have reopened their directories and settled.
async fn convert(fleet: &Fleet, nodes: &[usize], settings: &str) {
    let request = ["KV.CHANGE", "ALTER-KEYSPACE", "default", settings];
    fleet.until(1, &request, |reply| matches!(reply, Reply::Bulk(_))).await;
    for &node in nodes {
        let is_complete = async || {
            let (mut stream, mut map) =
                (TcpStream::connect(fleet.client(node)).await?, String::new());
            stream.write_all(b"KV.MAP\r\nQUIT\r\n").await?;
            stream.read_to_string(&mut map).await?;
            if map.contains("consensus") && !map.contains("change:") {
                Ok(())
            } else {
                Err(std::io::Error::other(map))
            }
        };
        eventually("the conversion", is_complete).await;
    }
    fleet.until_complete(nodes).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_counter_survives_growth_from_one_node_to_three() {
    for converts_first in [true, false] {
        let mut fleet = cluster_with("", 3, 1).await;
        play(&fleet, 1, "k", BEFORE).await;
        if converts_first {
            convert(&fleet, &[1], "{ policy: consensus }").await;
        }
        for node in [2, 3] {
            if converts_first {
                fleet.reconfigure_one(node, |config| {
                    config.default.get_or_insert_default().policy = Policy::Consensus;
                });
            }
            fleet.begin(node).await;
            fleet.until_complete(&[1, node]).await;
        }
        convert(&fleet, &[1, 2, 3], "{ policy: consensus, n: 3 }").await;
        // The files of some nodes still have the old policy.
        fleet.restart(&[2, 3], |_| {}).await;
        fleet.until(2, &["GET", "k"], |it| *it == bulk("5000")).await;
        fleet.begin(1).await;
        for node in 1..=3 {
            fleet.until_info(node, "nodes_connected", "2").await;
        }
        play(&fleet, 3, "k", AFTER).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_recovery_converts_what_it_says_even_if_replicas_differ() {
    for policy in ["lww", "register"] {
        let lines = format!(
            "default: {{ policy: {policy}, n: 3, r: 2, w: 2 }}\nlimits: {{ hint-bytes: 1 }}
keyspaces: {{ s: {{ policy: siblings, n: 3, r: 2, w: 2 }} }}"
        );
        let mut fleet = Fleet::start(3, &lines).await;
        play(&fleet, 1, "k", "SET k 9 -> OK\nSET gone v -> OK\nSET lease v EX 900 -> OK\nSET s:k a -> OK\nSET s:k b -> OK").await;
        fleet.until_equal(&[1, 2, 3]).await;
        fleet.stop(3).await;
        play(&fleet, 2, "k", &format!("{BEFORE}\nPERSIST lease -> 1")).await;
        let to_consensus = |config: &mut store::Config| {
            config
                .keyspaces
                .values_mut()
                .chain(&mut config.default)
                .for_each(|it| it.policy = Policy::Consensus);
        };
        fleet.restart(&[], to_consensus).await;
        for node in 1..=3 {
            assert!(fleet.refusal(node).await.contains("schism store recover"));
            let recovery =
                eventually("the lock", async || recover_directory(fleet.config(node), true).await)
                    .await;
            assert_eq!((recovery.converted, recovery.set_aside), (3, 1));
        }
        fleet.restart(&[3, 2, 1], |_| {}).await;
        fleet.until_settled(&[1, 2, 3]).await;
        play(&fleet, 3, "k", &format!("{AFTER}\nTTL lease -> -1\nGET s:k -> nil")).await;
        assert_eq!(fleet.files(1, "resp").len(), 1);
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn converted_siblings_of_a_stale_replica_lose_even_if_its_directory_is_the_youngest() {
    let mut fleet = Fleet::start(
        3,
        "default: { policy: siblings, n: 3, r: 2, w: 2 }\nlimits: { hint-bytes: 1 }",
    )
    .await;
    play(&fleet, 1, "k", "SET k old -> OK\nSET gone old -> OK").await;
    fleet.stop(3).await;
    fleet.wipe(3);
    fleet.begin(3).await;
    fleet.until_settled(&[1, 2, 3]).await;
    fleet.stop(3).await;
    play(&fleet, 2, "k", "DEL k gone -> 2\nSET k new -> OK").await;
    fleet
        .restart(&[], |config| config.default.get_or_insert_default().policy = Policy::Consensus)
        .await;
    for node in 1..=3 {
        let recovery =
            eventually("the lock", async || recover_directory(fleet.config(node), true).await)
                .await;
        assert_eq!(recovery.copied, recovery.converted);
    }
    fleet.restart(&[1, 2, 3], |_| {}).await;
    fleet.until_settled(&[1, 2, 3]).await;
    play(&fleet, 3, "k", "GET k -> new\nGET gone -> nil").await;
}

/// Starts three nodes without hints. All get the writes of `shared`, and n3 is down during those of `missed`.
async fn with_stale_replica(policy: &str, shared: &str, missed: &str) -> Fleet {
    let lines =
        format!("default: {{ policy: {policy}, n: 3, r: 2, w: 2 }}\nlimits: {{ hint-bytes: 1 }}");
    let mut fleet = Fleet::start(3, &lines).await;
    fleet.until_settled(&[1, 2, 3]).await;
    play(&fleet, 1, "k", shared).await;
    fleet.until_equal(&[1, 2, 3]).await;
    fleet.stop(3).await;
    play(&fleet, 2, "k", missed).await;
    fleet
}

/// Stops all nodes, recovers them with these settings, and lets them exchange their records.
async fn recover_all(fleet: &mut Fleet, policy: Policy, causality: Causality) {
    fleet
        .restart(&[], |config| {
            let default = config.default.get_or_insert_default();
            (default.policy, default.causality) = (policy, causality);
        })
        .await;
    for node in 1..=3 {
        eventually("the lock", async || recover_directory(fleet.config(node), true).await).await;
    }
    fleet.restart(&[3, 2, 1], |_| {}).await;
    fleet.until_settled(&[1, 2, 3]).await;
    for node in 1..=3 {
        fleet.until(node, &["KV.REPAIR"], |reply| !matches!(reply, Reply::Error(_))).await;
    }
    fleet.until_equal(&[1, 2, 3]).await;
}

async fn check_conversion_to_siblings(policy: &str, causality: Causality) {
    let shared =
        "SET k old -> OK\nSET gone old -> OK\nSET lease old -> OK\nSET kept v EX 900 -> OK";
    let missed = "SET k new -> OK\nDEL gone -> 1\nEXPIRE lease 900 -> 1\nPERSIST kept -> 1";
    let mut fleet = with_stale_replica(policy, shared, missed).await;
    recover_all(&mut fleet, Policy::Siblings, causality).await;
    play(&fleet, 3, "k", "GET gone -> nil\nGET lease -> nil\nGET kept -> v").await;
    let (context, values) = version_and_values(fleet.ask(3, &["KV.GET", "k"]).await);
    assert_eq!(values, ["new"], "{policy}");
    fleet.ask(3, &["KV.PUT", "k", "a", "CONTEXT", &context]).await;
    play(&fleet, 3, "k", "GET k -> a\nDEL k -> 1\nGET k -> nil").await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_conversion_to_siblings_revives_no_value_of_a_stale_replica() {
    check_conversion_to_siblings("lww", Causality::Dotted).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn no_other_policy_or_causality_revives_a_value_of_a_stale_replica() {
    check_conversion_to_siblings("register", Causality::Dotted).await;
    check_conversion_to_siblings("consensus", Causality::Dotted).await;
    check_conversion_to_siblings("lww", Causality::ServerVector).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_conversion_from_siblings_keeps_concurrent_values_in_files_and_revives_none() {
    let missed = "DEL k -> 1\nSET k milk -> OK\nSET k tea -> OK\nSET split left -> OK";
    let mut fleet = with_stale_replica("siblings", "SET k old -> OK", missed).await;
    fleet.restart(&[3], |_| {}).await;
    fleet
        .until(3, &["KV.PUT", "split", "right", "W", "1"], |reply| matches!(reply, Reply::Bulk(_)))
        .await;
    recover_all(&mut fleet, Policy::Lww, Causality::Dotted).await;
    play(&fleet, 3, "k", "GET k -> nil\nEXISTS split -> 1\nKV.RESTORE k tea -> 1\nGET k -> tea")
        .await;
    for (node, value) in [(1, "milk"), (1, "tea"), (1, "left"), (3, "right")] {
        let files = String::from_utf8(fleet.files(node, "resp").concat()).unwrap();
        assert!(files.contains(value), "n{node} lacks {value}: {files}");
    }
}

#[tokio::test]
async fn a_recovery_refuses_to_change_the_causality_of_replicated_siblings() {
    let mut fleet = with_stale_replica("siblings", "SET k old -> OK", "DEL k -> 1").await;
    fleet
        .restart(&[], |config| {
            config.default.get_or_insert_default().causality = Causality::ServerVector;
        })
        .await;
    eventually("the refusal", async || match recover_directory(fleet.config(1), true).await {
        Err(error) if error.to_string().contains("schism store backup") => Ok(()),
        other => Err(other),
    })
    .await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_conversion_is_not_undone_before_the_node_has_caught_up() {
    let mut fleet = with_stale_replica("siblings", "SET k old -> OK", "DEL k -> 1").await;
    fleet.restart(&[], |config| config.default.get_or_insert_default().policy = Policy::Lww).await;
    eventually("the lock", async || recover_directory(fleet.config(1), true).await).await;
    fleet.restart(&[1], |_| {}).await;
    fleet
        .restart(&[], |config| config.default.get_or_insert_default().policy = Policy::Siblings)
        .await;
    eventually("the refusal", async || match recover_directory(fleet.config(1), true).await {
        Err(error) if error.to_string().contains("has not caught up") => Ok(()),
        other => Err(other),
    })
    .await;
    recover_all(&mut fleet, Policy::Lww, Causality::Dotted).await;
    play(&fleet, 3, "k", "GET k -> nil").await;
}
