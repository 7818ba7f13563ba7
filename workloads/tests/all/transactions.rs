//! Tests the generators of transactions, and their clients against scripted servers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use checker::{Budget, Function, History, Value};
use proptest::prelude::*;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use serde_json::json;
use serde_yaml::with::singleton_map;
use workloads::{Client, Completion, Invocation, Protocol, Workload, WorkloadSpec};

use crate::fake::{Act, Fake, say};

const KINDS: [&str; 5] = ["append", "rw-register", "long-fork", "write-skew", "bank"];
const PATIENCE: Duration = Duration::from_secs(20);
const APPEND_AND_READ: &str = r#"[["append",1,7],["r",1,null],["r",2,null]]"#;
const TRANSFER: &str = r#"[["from",0],["to",1],["amount",30]]"#;

fn workload(yaml: &str) -> Arc<dyn Workload> {
    let spec: WorkloadSpec =
        singleton_map::deserialize(serde_yaml::Deserializer::from_str(yaml)).unwrap();
    spec.validate().unwrap();
    spec.build()
}

fn generate(yaml: &str, seed: u64, count: usize) -> Vec<Invocation> {
    let mut generator = workload(yaml).generator(ChaCha8Rng::seed_from_u64(seed));
    (0..count).map(|_| generator.next(0).unwrap()).collect()
}

/// Returns the action, key and value of each step.
fn steps(invocation: &Invocation) -> Vec<(String, i64, Option<i64>)> {
    serde_json::from_value(json!(invocation.value)).unwrap()
}

fn value(json: &str) -> Value {
    serde_json::from_str(json).unwrap()
}

async fn invoke(client: &mut dyn Client, f: Function, argument: &str) -> Completion {
    client.invoke(&Invocation { f, key: "k:all".to_owned(), value: value(argument) }).await
}

proptest! {
    #[test]
    fn no_value_is_written_to_a_key_twice(kind in 0..4_usize, seed: u64) {
        let all = generate(&format!("{}: {{}}", KINDS[kind]), seed, 300);
        let mut written = BTreeSet::new();
        for (_, key, value) in all.iter().flat_map(steps).filter(|step| step.0 != "r") {
            prop_assert!(written.insert((key, value.unwrap())), "{key} {value:?}");
        }
        prop_assert!(written.len() > 50);
    }

    #[test]
    fn a_list_is_replaced_after_its_share_of_appends(seed: u64, keys in 1..5_usize) {
        let yaml = format!("append: {{ keys: {keys}, writes-per-key: 5, max-length: 3 }}");
        let mut appends = BTreeMap::<i64, u32>::new();
        for steps in generate(&yaml, seed, 300).iter().map(steps) {
            prop_assert!((1..=3).contains(&steps.len()));
            for (_, key, _) in steps.into_iter().filter(|step| step.0 == "append") {
                *appends.entry(key).or_default() += 1;
            }
        }
        prop_assert!(appends.values().all(|count| *count <= 5));
        prop_assert!(appends.values().filter(|count| **count < 5).count() <= keys);
    }

    #[test]
    fn a_transfer_moves_a_positive_amount_between_two_accounts(seed: u64) {
        for transfer in generate("bank: { accounts: 3, max-transfer: 4, read-ratio: 0 }", seed, 50) {
            let fields: [(String, i64); 3] = serde_json::from_value(json!(transfer.value)).unwrap();
            prop_assert_eq!(fields.each_ref().map(|it| it.0.as_str()), ["from", "to", "amount"]);
            let [from, to, amount] = fields.map(|it| it.1);
            prop_assert!(from != to && from.max(to) < 3 && (1..=4).contains(&amount));
        }
    }
}

#[test]
fn the_same_seed_gives_the_same_transactions() {
    for yaml in KINDS.map(|kind| format!("{kind}: {{}}")) {
        assert_eq!(generate(&yaml, 7, 100), generate(&yaml, 7, 100));
    }
}

#[test]
fn a_client_of_a_replica_is_given_only_reads() {
    for kind in KINDS {
        let mut generator =
            workload(&format!("{kind}: {{}}")).generator(ChaCha8Rng::seed_from_u64(1));
        assert!((0..50).all(|_| generator.next_read(0).unwrap().is_read_only()), "{kind}");
        assert!(!(0..50).all(|_| generator.next(0).unwrap().is_read_only()), "{kind}");
    }
}

#[test]
fn a_read_of_long_fork_takes_the_latest_keys() {
    let mut written = 0;
    for steps in generate("long-fork: { keys: 3 }", 1, 200).iter().map(steps) {
        let keys: Vec<i64> = steps.iter().map(|step| step.1).collect();
        if steps[0].0 == "w" {
            assert_eq!(keys, [written]);
            written += 1;
        } else {
            assert_eq!(keys, [3, 2, 1].map(|back| written.max(3) - back));
        }
    }
}

#[test]
fn two_transactions_of_write_skew_share_a_pair_of_keys() {
    let all = generate("write-skew: {}", 1, 3);
    let expected = json!([
        [["r", 0, null], ["r", 1, null], ["w", 0, 1]],
        [["r", 0, null], ["r", 1, null], ["w", 1, 1]],
        [["r", 2, null], ["r", 3, null], ["w", 2, 1]],
    ]);
    assert_eq!(json!(all.iter().map(|it| &it.value).collect::<Vec<_>>()), expected);
}

#[test]
fn the_default_promise_follows_from_the_isolation() {
    for (yaml, promise) in [
        ("append: {}", "strict-serializable"),
        ("append: { isolation: serializable }", "serializable"),
        ("append: { isolation: repeatable-read }", "snapshot-isolation"),
        ("append: { isolation: read-committed }", "read-committed"),
        ("append: { replica-reads: true }", "snapshot-isolation"),
        ("append: { isolation: read-committed, replica-reads: true }", "read-committed"),
        ("write-skew: { isolation: read-committed, checkers: [serializable] }", "serializable"),
        ("bank: {}", "bank"),
    ] {
        let checkers = workload(yaml).checkers(3, &Budget::default());
        let names: Vec<&str> = checkers.iter().map(|checker| checker.name()).collect();
        let lost_writes = yaml.starts_with("append").then_some("lost-writes");
        assert_eq!(names, [&["activity", promise], lost_writes.as_slice()].concat(), "{yaml}");
    }
}

#[test]
fn servers_without_transactions_have_no_clients() {
    for server in [Protocol::Nats, Protocol::RedisCluster, Protocol::S3] {
        assert!(
            workloads::connector(&*workload("append: {}"), &server, &[]).is_err(),
            "{server:?}"
        );
    }
}

#[test]
fn final_transactions_read_every_key_that_was_written_in_the_keyspace() {
    let line = |process: u32, key: &str, txn: &str| {
        format!(
            r#"{{"time":{process},"process":{process},"type":"invoke","f":"txn","key":"{key}","value":{txn}}}"#
        ) + "\n"
    };
    let lines = line(0, "append:all", r#"[["append",4,1],["r",9,null],["append",2,1]]"#)
        + &line(1, "other:all", r#"[["append",5,1]]"#);
    let reads = workload("append: {}")
        .final_reads()
        .unwrap()
        .transactions(&History::parse(lines.as_bytes()).unwrap());
    let value = value(r#"[["r",2,null],["r",4,null]]"#);
    assert_eq!(reads, [Invocation { f: Function::Txn, key: "append:all".to_owned(), value }]);
}

/// Starts a Redis with this role, whose reply to `EXEC` is `exec`, and connects a client of the workload.
async fn redis(yaml: &str, role: &'static str, exec: Act) -> (Fake, Box<dyn Client>) {
    let fake = Fake::start(move |_, words| match words[0].as_str() {
        "ROLE" => say(&format!("*1\r\n${}\r\n{role}\r\n", role.len())),
        "MULTI" | "WATCH" | "UNWATCH" => say("+OK\r\n"),
        "GET" if words[1] == "k:all/0" => say("$2\r\n40\r\n"),
        "GET" => say("$-1\r\n"),
        "EXEC" => exec.clone(),
        _ => say("+QUEUED\r\n"),
    })
    .await;
    let connector = workloads::connector(&*workload(yaml), &Protocol::Redis, &[]).unwrap();
    let client = connector.connect(fake.address, PATIENCE).await.unwrap();
    (fake, client)
}

#[tokio::test]
async fn lists_of_redis_are_read_in_their_order() {
    let exec = say("*3\r\n:2\r\n*2\r\n$1\r\n9\r\n$1\r\n7\r\n*0\r\n");
    let (_fake, mut client) = redis("append: {}", "master", exec).await;
    let read = value(r#"[["append",1,7],["r",1,[9,7]],["r",2,null]]"#);
    let completion = invoke(&mut *client, Function::Txn, APPEND_AND_READ).await;
    assert_eq!(completion, Completion::Ok(read, None));
}

#[tokio::test]
async fn a_commit_fails_only_if_redis_has_discarded_it() {
    for (exec, txn, is_definite) in [
        (say("-EXECABORT Transaction discarded\r\n"), APPEND_AND_READ, true),
        (say("*-1\r\n"), APPEND_AND_READ, true),
        (Act::Close(Vec::new()), r#"[["r",1,null]]"#, true),
        (Act::Close(Vec::new()), APPEND_AND_READ, false),
        (say("-ERR something else\r\n"), APPEND_AND_READ, false),
        (say("*3\r\n:1\r\n-WRONGTYPE\r\n*0\r\n"), APPEND_AND_READ, false),
        (say("*1\r\n:1\r\n"), APPEND_AND_READ, false),
    ] {
        let (_fake, mut client) = redis("append: {}", "master", exec).await;
        match invoke(&mut *client, Function::Txn, txn).await {
            Completion::Fail(why) => assert!(is_definite, "{why}"),
            Completion::Info(why) => assert!(!is_definite && !client.is_usable(), "{why}"),
            Completion::Ok(value, _) => panic!("{value}"),
        }
    }
}

#[tokio::test]
async fn a_transfer_watches_what_it_reads_and_never_overdraws() {
    let (fake, mut client) = redis("bank: {}", "master", say("*2\r\n+OK\r\n+OK\r\n")).await;
    let completion = invoke(&mut *client, Function::Transfer, TRANSFER).await;
    assert_eq!(completion, Completion::Ok(value(TRANSFER), None));
    let completion = invoke(&mut *client, Function::Transfer, &TRANSFER.replace("30", "41")).await;
    assert_eq!(completion, Completion::Fail("insufficient funds".to_owned()));
    let reads = "WATCH k:all/0, GET k:all/0, WATCH k:all/1, GET k:all/1";
    let requests: Vec<String> = fake.requests().iter().map(|words| words.join(" ")).collect();
    assert_eq!(
        requests.join(", "),
        format!("ROLE, {reads}, MULTI, SET k:all/0 10, SET k:all/1 130, EXEC, {reads}, UNWATCH")
    );
}

#[tokio::test]
async fn a_client_stays_with_a_replica_only_for_replica_reads() {
    for stays in [false, true] {
        let yaml = format!("append: {{ replica-reads: {stays} }}");
        let (_fake, mut client) = redis(&yaml, "slave", say("*1\r\n*0\r\n")).await;
        assert_eq!(client.is_read_only(), stays);
        let completion = invoke(&mut *client, Function::Txn, r#"[["r",1,null]]"#).await;
        assert_eq!(matches!(completion, Completion::Ok(..)), stays);
        assert_eq!(client.should_switch_node(), !stays);
    }
}

/// Starts a program that expects a message with the text `expected`, and replies with these fields.
async fn program(yaml: &str, expected: &str, reply: &str) -> Box<dyn Client> {
    let script = r#"read -r line; echo '{"type":"init_ok","in_reply_to":0}'
        read -r line; case "$line" in *"$0"*) echo "{\"in_reply_to\":1,$1}";; esac"#;
    let words = ["sh", "-c", script, expected, reply].map(str::to_owned).to_vec();
    let connector = workloads::connector(&*workload(yaml), &Protocol::Command(words), &[]).unwrap();
    // The program never connects to it.
    connector.connect(SocketAddr::from(([127, 0, 0, 1], 0)), PATIENCE).await.unwrap()
}

#[tokio::test]
async fn a_program_is_told_the_isolation_and_may_report_versions() {
    let txn = r#"[["w",1,7,12],["r",2,5,11]]"#;
    let reply = format!(r#""type":"txn_ok","txn":{txn}"#);
    let yaml = "rw-register: { isolation: read-committed }";
    let mut client = program(yaml, r#""isolation":"read-committed""#, &reply).await;
    let completion = invoke(&mut *client, Function::Txn, r#"[["w",1,7],["r",2,null]]"#).await;
    assert_eq!(completion, Completion::Ok(value(txn), None));
}

#[tokio::test]
async fn an_account_that_was_never_written_has_the_initial_balance() {
    let reply = r#""type":"txn_ok","txn":[["r",0,null],["r",1,3]]"#;
    let mut client = program("bank: { accounts: 2, initial-balance: 9 }", "txn", reply).await;
    let completion = invoke(&mut *client, Function::Read, "null").await;
    assert_eq!(completion, Completion::Ok(value("[[0,9],[1,3]]"), None));
}

#[tokio::test]
async fn the_code_of_an_error_decides_whether_a_transfer_may_have_happened() {
    for (code, is_definite) in [(30, true), (0, false)] {
        let reply = format!(r#""type":"error","code":{code}"#);
        let mut client = program("bank: {}", r#""initial_balance":100"#, &reply).await;
        let completion = invoke(&mut *client, Function::Transfer, TRANSFER).await;
        assert_eq!(matches!(completion, Completion::Fail(_)), is_definite, "{completion:?}");
        assert_eq!(client.fatal_error(), None);
    }
}

#[tokio::test]
async fn a_program_that_replies_with_other_steps_is_broken() {
    for txn in [
        "null",
        r#"[["append",1,7]]"#,
        r#"[["append",1,8],["r",1,[8]],["r",2,null]]"#,
        r#"[["append",1,7],["r",1,7],["r",2,null]]"#,
        r#"[["append",1,7],["r",2,[7]],["r",1,null]]"#,
    ] {
        let mut client =
            program("append: {}", "txn", &format!(r#""type":"txn_ok","txn":{txn}"#)).await;
        invoke(&mut *client, Function::Txn, APPEND_AND_READ).await;
        let broken = client.fatal_error().map_or_default(ToString::to_string);
        assert!(broken.contains("where the same steps were expected"), "{txn}: {broken}");
    }
}

#[test]
fn append_varies_its_shape_unless_a_suite_changes_it() {
    let draw = |options: &str| generate(&format!("append: {{ {options} }}"), 1, 50);
    assert_eq!(draw("keys: 8, writes-per-key: 32, max-length: 4"), draw(""));
    assert_ne!(draw("varying: false"), draw(""));
    assert_eq!(draw("keys: 9"), draw("keys: 9, varying: false"));
    for yaml in ["append:", "append: { varying: false }", "append: { keys: 2, varying: true }"] {
        let spec = crate::registry::parse(yaml).unwrap();
        assert_eq!(crate::registry::parse(&json!(spec).to_string()), Ok(spec));
    }
}
