//! Tests a client process that serves all connections.

use std::time::Duration;

use checker::{Function, Value};
use workloads::{Client, Completion, Invocation, Protocol};

use crate::registry::parse;

pub(crate) const LONG: Duration = Duration::from_mins(1);

/// Connects through a shell script, which can `expect TEXT` and `reply ID TYPE FIELDS`.
pub(crate) async fn connect(workload: &str, script: &str, timeout: Duration) -> Box<dyn Client> {
    let functions = r#"expect() { read -r line; case "$line" in *"$1"*) ;; *) echo "$line"; exit;; esac; }
        reply() { echo "{\"in_reply_to\":$1,\"type\":\"$2\"${3:+,}$3}"; }"#;
    let driver =
        Protocol::Command(vec!["sh".into(), "-c".into(), format!("{functions}\n{script}")]);
    let connector = workloads::connector(&*parse(workload).unwrap().build(), &driver, &[]).unwrap();
    // The script never connects to it.
    connector.connect(([127, 0, 0, 1], 0).into(), timeout).await.unwrap()
}

const TWO_CONNECTIONS: &str = r#"expect '{"msg_id":0'; reply 0 init_ok '"multiplex":true'
    expect '"connection":1'; reply 1 init_ok"#;

async fn invoke(client: &mut Box<dyn Client>, f: Function) -> Completion {
    client.invoke(&Invocation { f, key: "k:0".into(), value: Value::Nil }).await
}

#[tokio::test]
async fn a_timeout_closes_only_its_connection_and_the_late_reply_is_ignored() {
    let script = format!(
        r#"{TWO_CONNECTIONS}; expect '"connection":0'; expect '"connection":0,"type":"close"'
        expect '"connection":1'; reply 2 delete_ok; reply 3 read_ok '"value":7'"#
    );
    let mut first = connect("register:", &script, Duration::from_millis(1)).await;
    let mut second = connect("set:", &script, LONG).await;
    assert!(matches!(invoke(&mut first, Function::Delete).await, Completion::Info(_)));
    assert!(!first.is_usable() && first.fatal_error().is_none());
    drop(first);
    assert_eq!(invoke(&mut second, Function::Read).await, Completion::Ok(Value::Int(7), None));
}

#[tokio::test]
async fn a_protocol_violation_breaks_every_connection() {
    for (action, error) in [
        ("reply 1 init_ok", "which is not a pending request"),
        ("echo hello", "wrote \"hello\""),
        ("exit", "has exited"),
    ] {
        let script = format!("{TWO_CONNECTIONS}; expect read; {action}; read -r line");
        let open = || connect("register:", &script, LONG);
        for mut client in <[_; 2]>::from(tokio::join!(open(), open())) {
            invoke(&mut client, Function::Read).await;
            assert!(client.fatal_error().unwrap().to_string().contains(error), "{action}");
        }
    }
}

#[tokio::test]
async fn a_corrupt_value_is_reported_whatever_its_error_code() {
    let script = r#"expect init; reply 0 init_ok
        expect read; reply 1 error '"code":20,"text":"junk","corrupt":true'; read -r line"#;
    for workload in ["register:", "counter:"] {
        let mut client = connect(workload, script, LONG).await;
        assert_eq!(
            invoke(&mut client, Function::Read).await,
            Completion::Fail("CORRUPT_VALUE junk".into())
        );
    }
}
