//! Data directories and backups of earlier releases can be opened, with all their data.

use std::collections::BTreeMap;
use std::path::Path;

use resp::Reply;
use store::backup::{ArchiveReader, Cluster, Restore, RestoreOptions};

use super::fleet::{Fleet, eventually, version_and_values};

/// The configuration with which they were written.
const KEYSPACES: &str = "sync: 20ms
keyspaces: { reg: { policy: register, n: 3, r: 2, w: 2 }, sib: { policy: siblings, n: 3, r: 2, w: 2 }, \
     vec: { policy: siblings, n: 3, r: 2, w: 2, causality: server-vector } }
default: { policy: lww, n: 3, r: 2, w: 2 }
limits: { memtable-bytes: 65536 }";

/// The result of reading a key.
#[derive(Debug, PartialEq, serde::Deserialize)]
#[serde(untagged)]
enum Held {
    Nothing,
    Value(String),
    Siblings(Vec<String>),
}

/// The keys in these directories.
fn keys() -> BTreeMap<String, Held> {
    let at = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/format-1");
    let text = std::fs::read_to_string(at.join("keys.json")).unwrap();
    let keys: BTreeMap<String, Held> = serde_yaml::from_str(&text).unwrap();
    assert_eq!(keys.len(), 2400);
    keys
}

/// The distance between the keys that most tests read.
const SAMPLE: usize = test_size::quick_or_full(19, 1);

async fn all_are_held(fleet: &Fleet, node: usize, step: usize) {
    for (key, expected) in keys().into_iter().step_by(step) {
        let read = eventually(&key, async || held(fleet, node, &key).await).await;
        assert_eq!(read, expected, "{key} through n{node}");
    }
}

async fn held(fleet: &Fleet, node: usize, key: &str) -> Result<Held, Reply> {
    let has_siblings = key.starts_with("sib:") || key.starts_with("vec:");
    let reply = fleet.ask(node, &[if has_siblings { "KV.GET" } else { "GET" }, key]).await;
    match reply {
        Reply::Nil => Ok(Held::Nothing),
        Reply::Bulk(value) => Ok(Held::Value(String::from_utf8(value.to_vec()).unwrap())),
        Reply::Array(_) => Ok(Held::Siblings(version_and_values(reply).1)),
        error => Err(error),
    }
}

#[tokio::test]
async fn directories_of_format_1_open_and_hold_all_they_held() {
    assert_opens_whole("format-1", SAMPLE).await;
}

#[tokio::test]
async fn directories_of_format_2_open_and_hold_all_they_held() {
    assert_opens_whole("format-2", SAMPLE).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn every_key_of_the_old_directories_is_read() {
    tokio::join!(assert_opens_whole("format-1", 1), assert_opens_whole("format-2", 1));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn directories_of_format_6_keep_consensus_keys_and_expiry_times() {
    for fixture in ["format-6", "format-6-f65f71c", "format-6-bc3ef6f", "format-6-4289224"] {
        assert_holds_added_keys(&assert_opens_whole(fixture, 1).await).await;
    }
}

#[tokio::test]
async fn directories_of_4289224_keep_their_cluster_id_and_get_the_current_format() {
    let fleet = assert_opens_whole("format-6-4289224", SAMPLE).await;
    let identity = std::fs::read_to_string(fleet.config(1).data.join("identity.yaml")).unwrap();
    for line in ["format: 8", "  id: b00b983f37edd667"] {
        assert!(identity.lines().any(|it| it == line), "{identity}");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_backup_of_4289224_restores_all_its_keys() {
    const BACKUP: &[u8] = include_bytes!("../../../testdata/format-6-4289224/store.backup");
    let with_consensus = "keyspaces: { cas: { policy: consensus, n: 3, r: 2, w: 2 },";
    let fleet = Fleet::start(3, &KEYSPACES.replace("keyspaces: {", with_consensus)).await;
    fleet.until_settled(&[1, 2, 3]).await;
    let address = fleet.client(1);
    let restore = move || {
        let (cluster, options) = (Cluster::connect(address)?, RestoreOptions::default());
        Restore::check(cluster, ArchiveReader::new(BACKUP)?, options)?
            .run(ArchiveReader::new(BACKUP)?)
    };
    tokio::task::spawn_blocking(restore).await.unwrap().unwrap();
    let is_in_backup = |value: &Held| !matches!(value, Held::Value(it) if it.starts_with("late"));
    for (key, value) in keys().into_iter().filter(|(_, value)| is_in_backup(value)) {
        assert_eq!(eventually(&key, async || held(&fleet, 2, &key).await).await, value, "{key}");
    }
    assert_holds_added_keys(&fleet).await;
}

async fn assert_holds_added_keys(fleet: &Fleet) {
    let keys: BTreeMap<String, (Held, i64)> =
        serde_yaml::from_str(include_str!("../../../testdata/format-6/added-keys.json")).unwrap();
    assert_eq!(keys.len(), 400);
    for (key, (value, expires_at)) in keys {
        assert_eq!(eventually(&key, async || held(fleet, 2, &key).await).await, value, "{key}");
        let expiry = async || match fleet.ask(2, &["EXPIRETIME", &key]).await {
            Reply::Integer(time) => Ok(time),
            error => Err(error),
        };
        assert_eq!(eventually(&key, expiry).await, expires_at, "{key}");
    }
}

async fn assert_opens_whole(fixture: &str, step: usize) -> Fleet {
    let at = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(fixture);
    let mut fleet = Fleet::prepare(3, KEYSPACES).await;
    fleet.reconfigure(|config| "compat".clone_into(&mut config.cluster));
    for node in 1..=3 {
        fleet.fill(node, &at.join(format!("n{node}")));
    }
    for _ in 0..2 {
        fleet.restart(&[1, 2, 3], |_| {}).await;
        all_are_held(&fleet, 2, step).await;
        fleet.until_settled(&[1, 2, 3]).await;
    }
    fleet
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_joins_a_cluster_on_directories_of_format_1() {
    let at = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/format-1");
    let mut fleet = Fleet::prepare(4, KEYSPACES).await;
    fleet.reconfigure(|config| match config.node.as_str() {
        "n4" => config.join = true,
        _ => config.members.truncate(3),
    });
    for node in 1..=3 {
        fleet.fill(node, &at.join(format!("n{node}")));
        fleet.begin(node).await;
    }
    fleet.until_settled(&[1, 2, 3]).await;
    fleet.begin(4).await;
    fleet.until_complete(&[1, 2, 3, 4]).await;
    all_are_held(&fleet, 4, SAMPLE).await;
    // Now the directories have a map.
    fleet.restart(&[1, 2, 3, 4], |_| {}).await;
    all_are_held(&fleet, 1, SAMPLE).await;
}

/// The release that wrote these directories left such records where they were, and reaped
/// tombstones of deleted keys without asking the nodes that had them.
#[tokio::test]
async fn records_that_format_1_left_with_former_replicas_are_set_aside() {
    let at = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/format-1");
    let mut fleet = Fleet::prepare(3, &KEYSPACES.replace("n: 3", "n: 2")).await;
    fleet.reconfigure(|config| config.sync = store::Sync::Always);
    for node in 1..=3 {
        fleet.fill(node, &at.join(format!("n{node}")));
    }
    fleet.restart(&[1, 2, 3], |_| {}).await;
    fleet.until_settled(&[1, 2, 3]).await;
    for node in 1..=3 {
        let commands = fleet.files(node, "resp").concat();
        assert!(
            commands.starts_with(b"*3\r\n$10\r\nKV.RESTORE\r\n$"),
            "n{node} must have set its misplaced records aside"
        );
        assert_eq!(fleet.count(node, "misplaced_records").await, 0);
    }
    for key in ["reg:1", "plain1"] {
        eventually(key, async || held(&fleet, 2, key).await).await;
    }
}
