//! A node whose engine has failed says so, and the cluster treats it as crashed.

use std::io::ErrorKind;
use std::sync::Arc;

use resp::Reply;
use store::node::machine::Machine;
use store::storage::lsm::vfs::ModelDisk;

use super::fleet::{Fleet, assert_error, bulk, eventually};

const KEYSPACES: &str = "sync: never
keyspaces: { s: { policy: siblings, n: 2, r: 1, w: 1 } }
default: { policy: lww, n: 3, r: 1, w: 2 }";

#[tokio::test]
async fn a_node_with_a_full_disk_stops_serving_until_it_is_restarted() {
    let (mut fleet, disk) = (Fleet::prepare(3, KEYSPACES).await, ModelDisk::new());
    let machine = Machine { disk: Arc::new(disk.clone()), ..Machine::default() };
    fleet.begin(1).await;
    fleet.begin(2).await;
    fleet.begin_on(machine.clone(), 3).await;
    fleet.until_settled(&[1, 2, 3]).await;
    assert_eq!(fleet.count(3, "engine_failed").await, 0);
    eventually("a failed write to the log", async || {
        disk.fail_operation(disk.operations(), ErrorKind::StorageFull);
        let reply = fleet.ask(3, &["KV.PUT", "k", "old", "W", "3"]).await;
        if fleet.count(3, "engine_failed").await == 1 { Ok(()) } else { Err(reply) }
    })
    .await;

    for request in [&["PING"][..], &["GET", "k"], &["SET", "k", "v"], &["KV.REPLICA", "k"]] {
        let reply = fleet.ask(3, request).await;
        assert_error(&reply, "UNAVAILABLE this node's storage engine has failed");
    }
    fleet.until_info(1, "nodes_down_list", "n3").await;
    fleet.until_info(1, "nodes_connected", "1").await;
    // Some of these would be forwarded to n3.
    for key in (0..20).map(|number| format!("s:{number}")) {
        fleet.until(1, &["SET", &key, "v"], |reply| *reply == Reply::OK).await;
    }
    fleet.until(1, &["SET", "k", "new"], |reply| *reply == Reply::OK).await;

    fleet.try_stop(3).await.expect_err("the node must end with the failure");
    fleet.begin_on(machine, 3).await;
    fleet.until(3, &["GET", "k"], |reply| *reply == bulk("new")).await;
    fleet.until_equal(&[1, 2, 3]).await;
}
