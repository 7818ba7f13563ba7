//! Tests the built-in clients of external targets against scripted servers.

mod nats;
mod postgres;
mod redis;

use std::net::SocketAddr;
use std::time::Duration;

use checker::{Function, Value};
use serde_yaml::with::singleton_map;
use workloads::{Client, Completion, Invocation, Speaks, WorkloadSpec};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Connects a client of the workload with this name.
async fn connect(protocol: Speaks, workload: &str, server: SocketAddr) -> Box<dyn Client> {
    let yaml = format!("{workload}: {{}}");
    let spec: WorkloadSpec =
        singleton_map::deserialize(serde_yaml::Deserializer::from_str(&yaml)).unwrap();
    let connector = spec.build().connector_to(&protocol, &[]).unwrap();
    connector.connect(server, TIMEOUT).await.unwrap()
}

/// Invokes `f` on the key `k:1`, and returns `ok VALUE`, `fail ERROR` or `info ERROR`.
async fn invoke(client: &mut dyn Client, f: Function) -> String {
    let value = match f {
        Function::Write | Function::Add => Value::Int(7),
        Function::Txn => serde_json::from_str(r#"[["r",1,null]]"#).unwrap(),
        _ => Value::Nil,
    };
    match client.invoke(&Invocation { f, key: "k:1".into(), value }).await {
        Completion::Ok(value, _) => format!("ok {value}"),
        Completion::Fail(error) => format!("fail {error}"),
        Completion::Info(error) => format!("info {error}"),
    }
}
