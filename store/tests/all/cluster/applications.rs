//! Expiry, conditional writes and scans, as clients see them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use futures_util::future::join_all;
use resp::Reply;
use store::Machine;
use store::clock::{Clock, WallClock};

use super::fleet::{Fleet, array, assert_error, bulk, eventually, text, version_and_values};

/// Lines of `request -> reply` on the key `k`. Redis gives the same replies.
const EXPIRY: &str = include_str!("../../../testdata/commands/expiry.txt");
const ATOMIC: &str = include_str!("../../../testdata/commands/atomic.txt");

fn keyspaces(n: usize) -> String {
    let policies = ["consensus", "register", "lww", "siblings"];
    let all = policies.map(|it| format!("{it}: {{ policy: {it}, n: {n}, r: QUORUM, w: QUORUM }}"));
    format!("keyspaces: {{ {} }}\nlimits: {{ reap-every-ms: 50, hint-bytes: 1 }}", all.join(", "))
}

/// Sends each request of `script` to another of the first `nodes` nodes.
pub(super) async fn play(fleet: &Fleet, nodes: usize, key: &str, script: &str) {
    for (line, node) in script.lines().zip((1..=nodes).cycle()) {
        let (request, expected) = line.split_once(" -> ").unwrap();
        let words: Vec<_> = request.split(' ').map(|it| if it == "k" { key } else { it }).collect();
        let reply = match fleet.ask(node, &words).await {
            Reply::Error(error) if error.starts_with(expected) => continue,
            Reply::Error(error) => error,
            Reply::Nil => "nil".to_owned(),
            Reply::Integer(number) => number.to_string(),
            Reply::Simple(status) => status.to_string(),
            other => text(other),
        };
        assert_eq!(reply, expected, "{words:?} at n{node}");
    }
}

/// A wall clock that is ahead by some seconds.
#[derive(Default)]
struct Ahead(AtomicU64);

impl Clock for Ahead {
    fn micros(&self) -> u64 {
        WallClock.micros() + self.0.load(Relaxed) * 1_000_000
    }
}

#[tokio::test]
async fn a_single_node_has_all_commands_even_if_its_clock_goes_back() {
    let (mut fleet, clock) = (Fleet::prepare(1, &keyspaces(1)).await, Arc::new(Ahead(100.into())));
    fleet.begin_on(Machine { clock: clock.clone(), ..Machine::default() }, 1).await;
    for key in ["plain", "register:k", "consensus:k"] {
        play(&fleet, 1, key, &[EXPIRY, ATOMIC, "SET k 1 -> OK"].concat()).await;
        for line in ["INCR k -> 2", "SET k 7 -> OK", "INCR k -> 8"] {
            clock.0.fetch_sub(10, Relaxed);
            play(&fleet, 1, key, line).await;
        }
    }
}

#[tokio::test]
async fn replicated_keyspaces_refuse_only_what_they_cannot_guarantee() {
    // On a busy machine, the conflicts among the increments below can outlast the default deadline.
    let config = keyspaces(3).replace("limits: {", "limits: { deadline-ms: 5000,");
    let fleet = Fleet::start(3, &config).await;
    play(&fleet, 3, "consensus:k", &[EXPIRY, ATOMIC, "KV.PUT k v W ALL -> ERR keyspace"].concat())
        .await;
    for key in ["register:k", "lww:k", "unreplicated"] {
        play(&fleet, 3, key, EXPIRY).await;
        for request in
            ["INCR k", "SET k v NX", "SET k v KEEPTTL", "GETSET k v", "GETDEL k", "EXPIRE k 1 NX"]
        {
            play(&fleet, 1, key, &format!("{request} -> ERR keyspace")).await;
        }
    }
    play(&fleet, 3, "siblings:k", "SETEX k 9 v -> ERR keyspace\nEXPIRE k 9 -> ERR keyspace").await;
    let replies =
        join_all((0..30).map(|client| fleet.ask(client % 3 + 1, &["INCR", "consensus:n"]))).await;
    assert!((1..=30).all(|sum| replies.contains(&Reply::Integer(sum))), "{replies:?}");
}

#[tokio::test]
async fn values_are_reaped_once_all_clocks_have_passed_their_expiry() {
    let mut fleet = Fleet::prepare(3, &keyspaces(3)).await;
    let clocks: [Arc<Ahead>; 3] = Default::default();
    for (node, clock) in (1..).zip(&clocks) {
        fleet.begin_on(Machine { clock: clock.clone(), ..Machine::default() }, node).await;
    }
    fleet.until_settled(&[1, 2, 3]).await;
    let until_reaped = async |key| {
        for node in 1..=3 {
            fleet
                .until(node, &["KV.REPLICA", key], |it| version_and_values(it.clone()).0.is_empty())
                .await;
        }
    };
    let keys = ["consensus:k", "register:k", "lww:k"];
    for key in keys.into_iter().chain(["consensus:read"]) {
        play(&fleet, 2, key, "SET k old -> OK\nSET k new EX 1000 -> OK").await;
    }
    clocks[0].0.store(2000, Relaxed);
    play(&fleet, 2, "consensus:read", "GET k -> nil\nGET k -> nil").await;
    play(&fleet, 2, "register:k", "GET k -> nil\nGET k -> new").await;
    // The last keyspace of a pass shows that the others have had their turn.
    play(&fleet, 1, "register:gone", "SET k v PXAT 1 -> OK").await;
    until_reaped("register:gone").await;
    for key in keys {
        assert_eq!(fleet.ask(2, &["GET", key]).await, bulk("new"), "{key}");
    }
    for clock in &clocks {
        clock.0.store(2000, Relaxed);
    }
    for key in keys {
        until_reaped(key).await;
        play(&fleet, 3, key, "GET k -> nil\nSET k next -> OK\nGET k -> next").await;
    }
}

/// Scans with each page from another node.
async fn scan(fleet: &Fleet, nodes: &[usize], pattern: &str) -> BTreeSet<String> {
    let (mut cursor, mut keys) = ("0".to_owned(), BTreeSet::new());
    for &node in nodes.iter().cycle() {
        let page = async || match fleet
            .ask(node, &["SCAN", &cursor, "MATCH", pattern, "COUNT", "5"])
            .await
        {
            Reply::Array(page) => Ok(page),
            error => Err(error),
        };
        let [next, page] = eventually("a page", page).await.try_into().unwrap();
        assert!(array(page).into_iter().all(|key| keys.insert(text(key))), "a key is repeated");
        cursor = text(next);
        if cursor == "0" {
            break;
        }
    }
    keys
}

#[tokio::test]
async fn a_scan_finds_exactly_the_live_keys_although_replicas_differ() {
    let mut fleet = Fleet::start(4, &keyspaces(3)).await;
    let keys = |name: &str| -> BTreeSet<String> {
        let prefixes = ["consensus", "register", "lww"].into_iter().cycle();
        prefixes.zip(0..24).map(|(prefix, number)| format!("{prefix}:{name}{number}")).collect()
    };
    for key in keys("deleted").union(&keys("expired")) {
        play(&fleet, 1, key, "SET k old -> OK").await;
    }
    fleet.stop(4).await;
    for (name, line) in
        [("deleted", "DEL k -> 1"), ("expired", "EXPIRE k 0 -> 1"), ("new", "SET k v -> OK")]
    {
        for key in keys(name) {
            play(&fleet, 1, &key, line).await;
        }
    }
    // The keyspace `default` has one replica.
    assert_error(
        &fleet.ask(1, &["SCAN", "0", "COUNT", "1000"]).await,
        "UNAVAILABLE scan of keyspace `default`",
    );
    assert_eq!(scan(&fleet, &[1, 2], "lww:*").await.len(), 8);
    fleet.begin(4).await;
    assert_eq!(scan(&fleet, &[4, 1, 2], "*").await, keys("new"));
    fleet.until_equal(&[1, 2, 3, 4]).await;
    fleet.stop(2).await;
    fleet.wipe(2);
    fleet.begin(2).await;
    assert_eq!(scan(&fleet, &[2], "register:new?").await.len(), 3);
}
