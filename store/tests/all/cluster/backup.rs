//! Backups of clusters whose replicas differ, and restores into clusters that are not as expected.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use resp::Reply;
use store::backup::{
    ArchiveReader, ArchiveWriter, BackupError, Cluster, ClusterSnapshot, Import, Restore,
    RestoreOptions,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_blocking;

use super::applications::play;
use super::fleet::{Fleet, eventually, version_and_values};

const VERSION_1: &[u8] = include_bytes!("../../../testdata/archive/version-1.backup");
const VERSION_2: &[u8] = include_bytes!("../../../testdata/archive/version-2.backup");
/// How the requests for the first and the second snapshot begin, after the length of their argument.
const BEGIN: &[u8] = b"\r\n\x12";
const FREEZE: &[u8] = b"\r\n\x18";

pub(super) type Contents = BTreeMap<Bytes, Vec<Bytes>>;

/// The keyspaces of the fixture, with `n` replicas.
fn keyspaces(n: usize) -> String {
    let quorums = format!("n: {n}, r: ALL, w: ALL");
    format!(
        "keyspaces: {{ r: {{ policy: register, {quorums} }}, s: {{ policy: siblings, {quorums} }}, \
         v: {{ policy: siblings, causality: server-vector, {quorums} }} }}"
    )
}

fn contents(archive: &[u8]) -> Result<Contents, BackupError> {
    let (mut reader, mut contents) = (ArchiveReader::new(archive)?, Contents::new());
    while let Some(entry) = reader.next_entry()? {
        assert_eq!(contents.insert(entry.key, entry.values), None);
    }
    Ok(contents)
}

fn expected(keys: &[(&str, &[&str])]) -> Contents {
    let bytes = |text: &&str| Bytes::copy_from_slice(text.as_bytes());
    keys.iter().map(|(key, values)| (bytes(key), values.iter().map(bytes).collect())).collect()
}

pub(super) async fn backup(address: SocketAddr, without: &[&str]) -> Result<Vec<u8>, BackupError> {
    let without: Vec<String> = without.iter().map(ToString::to_string).collect();
    let backup = move || {
        let mut snapshot = ClusterSnapshot::take(&Cluster::connect(address)?, &without)?;
        let mut archive = Vec::new();
        let mut writer = ArchiveWriter::new(&mut archive, snapshot.header())?;
        while let Some(entry) = snapshot.next_entry()? {
            writer.add(entry)?;
        }
        writer.finish().map(|()| archive)
    };
    spawn_blocking(backup).await.unwrap()
}

pub(super) async fn stored(fleet: &Fleet) -> Contents {
    contents(&backup(fleet.client(1), &[]).await.unwrap()).unwrap()
}

/// Takes a backup of two nodes, and runs `meanwhile` after n1 has got `request` and before n2 gets it.
async fn backup_around(fleet: &Fleet, request: &'static [u8], meanwhile: impl Future) -> Contents {
    let (proxy, node) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), fleet.client(2));
    let address = proxy.local_addr().unwrap();
    let (pause, mut paused) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((client, _)) = proxy.accept().await {
            let (mut requests, mut to_client) = client.into_split();
            let (mut replies, mut to_node) = TcpStream::connect(node).await.unwrap().into_split();
            let (pause, mut bytes) = (pause.clone(), vec![0; 4096]);
            tokio::spawn(async move { tokio::io::copy(&mut replies, &mut to_client).await });
            tokio::spawn(async move {
                while let Ok(count @ 1..) = requests.read(&mut bytes).await {
                    if bytes[..count].windows(request.len()).any(|it| it == request) {
                        let (resume, resumed) = oneshot::channel::<()>();
                        drop(pause.send(resume));
                        resumed.await.ok();
                    }
                    to_node.write_all(&bytes[..count]).await.ok();
                }
            });
        }
    });
    let mut archive = Box::pin(backup(address, &[]));
    let resume = tokio::select! {
        resume = paused.recv() => resume,
        result = &mut archive => panic!("the backup was not paused: {result:?}"),
    };
    meanwhile.await;
    drop((paused, resume));
    contents(&archive.await.unwrap()).unwrap()
}

async fn check(fleet: &Fleet, set: fn(&mut RestoreOptions)) -> Result<Restore, BackupError> {
    let (address, mut options) = (fleet.client(1), RestoreOptions::default());
    set(&mut options);
    let check =
        move || Restore::check(Cluster::connect(address)?, ArchiveReader::new(VERSION_1)?, options);
    spawn_blocking(check).await.unwrap()
}

async fn run(restore: Restore) -> u64 {
    spawn_blocking(move || restore.run(ArchiveReader::new(VERSION_1)?)).await.unwrap().unwrap()
}

async fn restore(fleet: &Fleet, set: fn(&mut RestoreOptions)) -> u64 {
    run(check(fleet, set).await.unwrap()).await
}

/// Repeats a request until it succeeds.
async fn request(fleet: &Fleet, node: usize, line: &str) -> Reply {
    let words: Vec<&str> = line.split(' ').collect();
    eventually(line, async || match fleet.ask(node, &words).await {
        Reply::Error(error) => Err(error),
        reply => Ok(reply),
    })
    .await
}

async fn key_of(fleet: &Fleet, node: usize, prefix: &str) -> String {
    for key in (0..100).map(|number| format!("{prefix}{number}")) {
        if fleet.primaries(&key).await.0 == [node] {
            return key;
        }
    }
    panic!("n{node} has no keys")
}

#[track_caller]
fn assert_fails<T>(result: Result<T, BackupError>, part: &str) {
    let error = result.err().expect("an error").to_string();
    assert!(error.contains(part), "{error}");
}

#[test]
fn an_archive_of_version_1_is_read() {
    let mut keys = expected(&[
        ("greeting", &["hello"]),
        ("r:ada", &["100"]),
        ("s:eve", &["milk", "milk", "tea"]),
        ("v:bob", &["a", "b"]),
        ("", &[""]),
    ]);
    keys.insert(Bytes::from_static(b"\xff\0"), vec![Bytes::from_static(b"\r\n\x80")]);
    assert_eq!(contents(VERSION_1).unwrap(), keys);
}

#[test]
fn an_archive_with_any_byte_changed_or_any_range_removed_is_refused() {
    let is_refused = |archive: &[u8]| matches!(contents(archive), Err(BackupError::Archive(_)));
    assert!(is_refused(&[VERSION_1, b"\0"].concat()));
    for at in 0..VERSION_1.len() {
        let mut changed = VERSION_1.to_vec();
        changed[at] ^= 1;
        assert!(is_refused(&changed) && is_refused(&VERSION_1[..at]), "byte {at}");
        // The last 12 bytes are the end frame.
        let end = VERSION_1.len() - 12;
        assert!(at >= end || is_refused(&[&VERSION_1[..at], &VERSION_1[end..]].concat()), "{at}");
    }
}

#[tokio::test]
async fn a_partial_restore_is_completed_and_later_writes_replace_its_values() {
    let fleet = Fleet::start(2, &keyspaces(2)).await;
    restore(&fleet, |it| it.keyspaces = vec!["s".into(), "v".into()]).await;
    assert_eq!(stored(&fleet).await.len(), 2);
    for _ in 0..2 {
        assert_eq!(restore(&fleet, |_| ()).await, 0);
        assert_eq!(stored(&fleet).await, contents(VERSION_1).unwrap());
    }
    for key in ["greeting", "r:ada", "s:eve", "v:bob"] {
        let get = async || version_and_values(request(&fleet, 2, &format!("KV.GET {key}")).await);
        request(&fleet, 2, &format!("KV.PUT {key} 0 CONTEXT {}", get().await.0)).await;
        let mut values = get().await.1;
        values.dedup();
        assert_eq!(values, ["0"], "{key}");
    }
}

#[tokio::test]
async fn a_restore_replaces_tombstones_but_never_values() {
    let fleet = Fleet::start(1, &keyspaces(1)).await;
    let checked = check(&fleet, |_| ()).await.unwrap();
    request(&fleet, 1, "MSET greeting 0 r:ada 0").await;
    run(checked).await;
    assert_fails(check(&fleet, |_| ()).await, "is not empty");
    request(&fleet, 1, "DEL s:eve").await;
    assert_eq!(restore(&fleet, |it| it.merge = true).await, 2);
    let mut merged = contents(VERSION_1).unwrap();
    merged.extend(expected(&[("greeting", &["0"]), ("r:ada", &["0"])]));
    assert_eq!(stored(&fleet).await, merged);

    request(&fleet, 1, "DEL greeting r:ada s:eve v:bob").await;
    restore(&fleet, |_| ()).await;
    assert_eq!(stored(&fleet).await, contents(VERSION_1).unwrap());
}

#[tokio::test]
async fn a_restore_into_other_keyspaces_or_limits_is_refused_unless_nothing_is_lost() {
    let fleet = Fleet::start(1, "limits: { pair-bytes: 10 }").await;
    assert_fails(check(&fleet, |_| ()).await, "raise `pair-bytes`");
    let registers = check(&fleet, |it| it.keyspaces = vec!["r".into()]).await;
    assert_fails(registers, "keys of `r` (register) would belong to `default` (lww)");
    let siblings = check(&fleet, |it| (it.keyspaces, it.convert) = (vec!["s".into()], true)).await;
    assert_fails(siblings, "\"s:eve\" has 3 values");
    assert_fails(
        check(&fleet, |it| it.keyspaces = vec!["x".into()]).await,
        "no key of keyspace `x`",
    );
    restore(&fleet, |it| (it.keyspaces, it.convert) = (vec!["r".into()], true)).await;
    assert_eq!(stored(&fleet).await, expected(&[("r:ada", &["100"])]));
}

#[tokio::test]
async fn a_backup_has_writes_of_single_replicas_and_needs_every_member() {
    let mut fleet =
        Fleet::start(2, &format!("{}\nlimits: {{ hint-bytes: 0 }}", keyspaces(2))).await;
    request(&fleet, 1, "MSET r:a old r:b old r:gone old").await;
    fleet.cut_off(1, true);
    for (node, line) in
        [(1, "PUT r:a 1"), (2, "PUT r:b 2"), (2, "DEL r:gone"), (1, "PUT s:c 1"), (2, "PUT s:c 2")]
    {
        request(&fleet, node, &format!("KV.{line} R 1 W 1")).await;
    }
    let mut found = stored(&fleet).await;
    found.values_mut().for_each(Vec::dedup);
    assert_eq!(found, expected(&[("r:a", &["1"]), ("r:b", &["2"]), ("s:c", &["1", "2"])]));

    fleet.stop(2).await;
    assert_fails(backup(fleet.client(1), &[]).await, "member n2");
    assert_fails(backup(fleet.client(1), &["n3"]).await, "`n3` is not a live member");
    let archive = backup(fleet.client(1), &["n2"]).await.unwrap();
    let warning = ArchiveReader::new(&archive[..]).unwrap().header().warning.clone().unwrap();
    assert!(
        warning.contains("without n2: it may lack writes to keyspace `default`, or with"),
        "{warning}"
    );
}

#[tokio::test]
async fn a_hint_that_is_handed_over_during_a_backup_is_in_it() {
    let fleet = Fleet::start(2, "default: { policy: lww, n: 1, r: 1, w: 1, quorum: sloppy }").await;
    let key = key_of(&fleet, 1, "k").await;
    for (step, value) in [(BEGIN, "first"), (FREEZE, "second")] {
        fleet.cut_off(1, true);
        request(&fleet, 2, &format!("SET {key} {value}")).await;
        let hand_over = async {
            fleet.cut_off(1, false);
            fleet.until_info(2, "hints_pending", "0").await;
        };
        assert_eq!(backup_around(&fleet, step, hand_over).await, expected(&[(&key, &[value])]));
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_restore_retries_until_a_partitioned_replica_has_all_keys() {
    let fleet = Fleet::start(2, &keyspaces(2)).await;
    let checked = check(&fleet, |_| ()).await.unwrap();
    fleet.cut_off(2, true);
    let heal = async {
        fleet.until_info(1, "nodes_down", "1").await;
        fleet.cut_off(2, false);
    };
    assert_eq!(tokio::join!(run(checked), heal).0, 0);
    assert_eq!(stored(&fleet).await, contents(VERSION_1).unwrap());
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_key_that_moves_during_a_backup_is_in_it() {
    let mut fleet = Fleet::start(2, "").await;
    let key = key_of(&fleet, 2, "k").await;
    request(&fleet, 2, &format!("SET {key} v")).await;
    fleet.cut_off(1, true);
    fleet.restart(&[1, 2], |config| config.members[1].weight = 0).await;
    let hand_over = async {
        fleet.cut_off(1, false);
        fleet.until_settled(&[1, 2]).await;
    };
    assert_eq!(backup_around(&fleet, FREEZE, hand_over).await, expected(&[(&key, &["v"])]));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_backup_starts_again_if_the_members_change_between_its_snapshots() {
    let fleet = Fleet::start(2, "").await;
    let key = key_of(&fleet, 2, "k").await;
    request(&fleet, 2, &format!("SET {key} v")).await;
    let change = async {
        request(&fleet, 1, "KV.CHANGE WEIGHT n2 0").await;
        fleet.until_complete(&[1, 2]).await;
    };
    assert_eq!(backup_around(&fleet, FREEZE, change).await, expected(&[(&key, &["v"])]));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn reaping_during_a_backup_revives_no_key() {
    let limits = "limits: { hint-bytes: 0, reap-every-ms: 50 }";
    let fleet = Fleet::start(2, &format!("{}\n{limits}", keyspaces(2))).await;
    request(&fleet, 1, "SET r:gone old").await;
    fleet.cut_off(1, true);
    request(&fleet, 2, "KV.DEL r:gone R 1 W 1").await;
    let reaped = || fleet.until_info(2, "tombstones", "0");
    let chance_to_reap = async {
        fleet.cut_off(1, false);
        tokio::time::timeout(Duration::from_secs(5), reaped()).await
    };
    assert_eq!(backup_around(&fleet, FREEZE, chance_to_reap).await, Contents::new());
    reaped().await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_restore_writes_no_key_of_a_keyspace_that_is_being_dropped() {
    let fleet = Fleet::start(3, &keyspaces(1)).await;
    let checked = check(&fleet, |_| ()).await.unwrap();
    request(&fleet, 1, "KV.CHANGE DROP-KEYSPACE r ACCEPT-LOSS").await;
    fleet.cut_off(3, true);
    assert_fails(check(&fleet, |_| ()).await, "keyspace `r`, which is being changed");
    fleet.cut_off(3, false);
    fleet.until_complete(&[1, 2, 3]).await;
    let result = spawn_blocking(move || checked.run(ArchiveReader::new(VERSION_1)?)).await;
    assert_fails(result.unwrap(), "left out: 1, such as \"r:ada\"");
    let mut others = contents(VERSION_1).unwrap();
    others.remove(&b"r:ada"[..]);
    assert_eq!(stored(&fleet).await, others);
}

#[tokio::test]
async fn imported_siblings_replace_the_values_of_a_key_with_server_vectors() {
    let fleet = Fleet::start(1, &keyspaces(1)).await;
    let address = fleet.client(1);
    for values in [&["old"][..], &["a", "b", "c"], &["a", "d"], &["a", "d"], &["e"]] {
        let import = move || {
            let mut import = Import::new(Cluster::connect(address)?);
            import.add("v:k".into(), values.iter().copied().map(Bytes::from).collect())?;
            import.flush()
        };
        spawn_blocking(import).await.unwrap().unwrap();
        assert_eq!(stored(&fleet).await, expected(&[("v:k", values)]));
    }
}

#[tokio::test]
async fn expiry_times_survive_a_restore_and_a_backup() {
    let keyspaces = "keyspaces: { r: { policy: register, n: 2, r: 2, w: 2 }, c: { policy: consensus, n: 2, r: 2, w: 2 } }";
    let fleet = Fleet::start(2, keyspaces).await;
    let keys = ["k", "r:k", "c:k"];
    let mut archive = VERSION_2.to_vec();
    for _ in 0..2 {
        let address = fleet.client(1);
        let restore = move || {
            let (cluster, options) = (Cluster::connect(address)?, RestoreOptions::default());
            Restore::check(cluster, ArchiveReader::new(&archive[..])?, options)?
                .run(ArchiveReader::new(&archive[..])?)
        };
        assert_eq!(spawn_blocking(restore).await.unwrap().unwrap(), 0);
        archive = backup(address, &[]).await.unwrap();
        for key in keys {
            play(&fleet, 2, key, "GET k -> v\nEXPIRETIME k -> 4000000000\nEXPIRE k 0 -> 1").await;
        }
    }
}

#[tokio::test]
async fn a_restore_under_consensus_can_be_repeated_and_an_expired_import_deletes_nothing() {
    let fleet = Fleet::start(1, "default: { policy: consensus, n: 1, r: 1, w: 1 }").await;
    request(&fleet, 1, "MSET a 1 b 2").await;
    let (address, archive) = (fleet.client(1), backup(fleet.client(1), &[]).await.unwrap());
    let restore = move || {
        let reader = || ArchiveReader::new(&archive[..]);
        Restore::check(Cluster::connect(address)?, reader()?, RestoreOptions::default())?
            .run(reader()?)
    };
    request(&fleet, 1, "DEL b").await;
    assert_eq!(spawn_blocking(restore.clone()).await.unwrap().unwrap(), 0);
    request(&fleet, 1, "SET a 3").await;
    assert!(spawn_blocking(restore).await.unwrap().unwrap_err().to_string().contains("not empty"));

    let import = move || {
        let mut import = Import::new(Cluster::connect(address)?);
        import.add_expiring("b".into(), vec!["old".into()], Some(1000))?;
        import.flush().map(|()| import.expired())
    };
    assert_eq!(spawn_blocking(import).await.unwrap().unwrap(), 1);
    assert_eq!(stored(&fleet).await, expected(&[("a", &["3"]), ("b", &["2"])]));
}
