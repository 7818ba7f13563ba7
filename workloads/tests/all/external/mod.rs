//! Tests the built-in clients of external targets against scripted servers.

mod abandon;
mod nats;
mod postgres;
mod redis;
mod s3;

use std::net::SocketAddr;
use std::time::Duration;

use checker::{Checker, Convergence, Function, History, Value, Verdict};
use serde_json::json;
use serde_yaml::with::singleton_map;
use workloads::{Client, Completion, Invocation, Protocol, WorkloadSpec};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Connects a client of the workload with this name.
async fn connect(protocol: Protocol, workload: &str, server: SocketAddr) -> Box<dyn Client> {
    let yaml = format!("{workload}: {{}}");
    let spec: WorkloadSpec =
        singleton_map::deserialize(serde_yaml::Deserializer::from_str(&yaml)).unwrap();
    let connector = workloads::connector(&*spec.build(), &protocol, &[]).unwrap();
    connector.connect(server, TIMEOUT).await.unwrap()
}

/// Invokes `f` on the key `k:1`, and returns `ok VALUE`, `fail ERROR` or `info ERROR`.
async fn invoke(client: &mut dyn Client, f: Function) -> String {
    let value = match f {
        Function::Write | Function::Add => Value::Int(7),
        Function::Cas => Value::Set(vec![7, 8]),
        Function::Txn => serde_json::from_str(r#"[["r",1,null]]"#).unwrap(),
        _ => Value::Nil,
    };
    match client.invoke(&Invocation { f, key: "k:1".into(), value }).await {
        Completion::Ok(value, _) => format!("ok {value}"),
        Completion::Fail(error) => format!("fail {error}"),
        Completion::Info(error) => format!("info {error}"),
    }
}

#[test]
fn convergence_needs_an_individual_answer_of_each_node() {
    for (version, error, expected) in [
        ("a", "NOTREPLICA", Verdict::Valid),
        ("a", "CLUSTERDOWN", Verdict::Unknown),
        ("INFERRED no stream", "NOTREPLICA", Verdict::Unknown),
    ] {
        let mut events = [
            json!({ "type": "invoke", "node": "n1" }),
            json!({ "type": "ok", "node": "n1", "value": [], "version": version }),
            json!({ "type": "invoke", "node": "n2" }),
            json!({ "type": "fail", "node": "n2", "error": error }),
        ];
        for (time, event) in events.iter_mut().enumerate() {
            event["time"] = json!(time);
            event["process"] = json!(0);
            event["f"] = json!("read-replica");
            event["key"] = json!("k:1");
        }
        let history =
            History::parse(events.map(|it| it.to_string()).join("\n").as_bytes()).unwrap();
        let checker = Convergence::new("k").with_replicas(Protocol::RedisCluster.replicas(2));
        assert_eq!(checker.check(&history).verdict(), expected, "{version}, {error}");
    }
}
