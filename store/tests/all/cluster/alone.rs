//! Keys with one replica: replies and stored data are the same on the fast path and on the general
//! one.

use std::collections::BTreeMap;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use resp::Reply;

use super::fleet::{Fleet, array, assert_error, bulk, version_and_values};

/// The policies under which a write replaces the value, with one replica.
const ONE_REPLICA: &str = "keyspaces: { r: { policy: register, n: 1, r: 1, w: 1 }, \
     l: { policy: lww, n: 1, r: 1, w: 1 } }";

/// A map that returns the expected replies.
#[derive(Default)]
struct Model(BTreeMap<String, String>);

impl Model {
    fn reply(&mut self, request: &[&str]) -> Reply {
        match *request {
            ["GET", key] => self.0.get(key).map_or(Reply::Nil, |value| bulk(value)),
            ["SET" | "MSET", key, value] => {
                self.0.insert(key.to_owned(), value.to_owned());
                Reply::OK
            }
            ["DEL", key] => Reply::Integer(self.0.remove(key).is_some().into()),
            _ => unreachable!("{request:?} is not generated"),
        }
    }
}

/// Requests that use few keys, so that they interact. `MSET` and `DEL` use the general path.
fn requests(random: &mut ChaCha8Rng) -> Vec<[String; 3]> {
    let count = random.random_range(1..40);
    let request = |_| {
        let name = ["GET", "GET", "SET", "SET", "MSET", "DEL"][random.random_range(0..6)];
        let keyspace = ["r", "l"][random.random_range(0..2)];
        let value = "v".repeat(random.random_range(0..3)) + &random.random::<u16>().to_string();
        [name.to_owned(), format!("{keyspace}:{}", random.random_range(0..6)), value]
    };
    (0..count).map(request).collect()
}

#[tokio::test]
async fn a_node_with_one_replica_replies_as_a_map_does_and_its_books_are_right() {
    let mut fleet = Fleet::start(1, ONE_REPLICA).await;
    let (mut random, mut model) = (ChaCha8Rng::seed_from_u64(1), Model::default());
    for round in 0..300 {
        let requests = requests(&mut random);
        let requests = requests.iter().map(|[name, key, value]| {
            let takes_value = name.ends_with("SET");
            let words = [name, key].into_iter().chain(takes_value.then_some(value));
            words.map(String::as_str).collect()
        });
        let requests: Vec<Vec<&str>> = requests.collect();
        let expected: Vec<Reply> = requests.iter().map(|it| model.reply(it)).collect();
        let replies = fleet.ask_together(1, &requests).await;
        assert_eq!(replies, expected, "round {round}: {requests:?}");
    }
    let keys = Reply::Integer(model.0.len().try_into().unwrap());
    assert_eq!(fleet.ask(1, &["DBSIZE"]).await, keys);
    // Trees and counters are updated by each write, and computed again at a start; both must agree.
    let roots = array(fleet.ask(1, &["KV.ROOTS"]).await);
    assert!(roots.len() >= 2, "{roots:?}");
    fleet.stop(1).await;
    fleet.begin(1).await;
    fleet.until(1, &["KV.ROOTS"], |reply| *reply == Reply::Array(roots.clone())).await;
    assert_eq!(fleet.ask(1, &["DBSIZE"]).await, keys);
}

#[tokio::test]
async fn a_register_counts_on_above_what_was_deleted() {
    let fleet = Fleet::start(1, ONE_REPLICA).await;
    let counter = async || {
        let (version, _) = version_and_values(fleet.ask(1, &["KV.REPLICA", "r:k"]).await);
        let counter = version.trim_start_matches("tag=").split('/').next().unwrap().parse::<u64>();
        counter.unwrap_or_else(|_| panic!("{version:?} begins with a counter"))
    };
    assert_eq!(fleet.ask(1, &["SET", "r:k", "v"]).await, Reply::OK);
    let first = counter().await;
    for expected in [first + 1, first + 2] {
        assert_eq!(fleet.ask(1, &["SET", "r:k", "v"]).await, Reply::OK);
        assert_eq!(counter().await, expected);
    }
    assert_eq!(fleet.ask(1, &["DEL", "r:k"]).await, Reply::Integer(1));
    assert_eq!(fleet.ask(1, &["SET", "r:k", "v"]).await, Reply::OK);
    assert_eq!(counter().await, first + 4);
}

#[tokio::test]
async fn a_register_is_not_written_before_its_only_replica_has_caught_up() {
    let mut fleet = Fleet::prepare(3, ONE_REPLICA).await;
    // n2 may hold later writes than n1, from an earlier configuration.
    fleet.begin(3).await;
    fleet.begin(1).await;
    let key_of_n1 = async |keyspace| {
        for key in (0..64).map(|number| format!("{keyspace}:{number}")) {
            if !matches!(fleet.ask(1, &["KV.REPLICA", &key]).await, Reply::Error(_)) {
                return key;
            }
        }
        panic!("n1 is a replica of none of 64 keys");
    };
    let (register, lww) = (key_of_n1("r").await, key_of_n1("l").await);
    fleet.until(1, &["SET", &lww, "v"], |reply| *reply == Reply::OK).await;
    assert_error(&fleet.ask(1, &["SET", &register, "v"]).await, "UNAVAILABLE");
    fleet.begin(2).await;
    fleet.until(1, &["SET", &register, "v"], |reply| *reply == Reply::OK).await;
}
