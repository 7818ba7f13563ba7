//! Reads one server's own replica of the stream.
//!
//! No request addresses a replica. But an unreplicated consumer is placed on a random replica, and
//! delivers from that server's store. So consumers are created until one lands on the wanted server.
//!
//! Source: nats-server, `createGroupForConsumer` in `server/jetstream_cluster.go`.

use std::time::Duration;

use serde::Deserialize;
use serde_json::json;

use super::connection::{Connection, Error};
use super::stream::{Placement, STREAM, filter};

/// The status that ends a pull request when it expires.
const EXPIRED: u16 = 408;
/// The least number of consumers that are requested within a timeout. With five replicas, all miss
/// the wanted server once in 800 times.
const ATTEMPTS: u32 = 30;

#[derive(Deserialize)]
struct Consumer {
    name: String,
    /// How many matching messages its replica has.
    num_pending: usize,
    delivered: Position,
    #[serde(default)]
    cluster: Placement,
}

#[derive(Deserialize)]
struct Position {
    stream_seq: u64,
}

/// Returns the last sequence number on the connected server, after which a consumer of new messages starts.
pub(super) async fn last_seq(connection: &mut Connection, timeout: Duration) -> Result<u64, Error> {
    let consumer = local_consumer(connection, ("deliver_policy", "new"), timeout).await?;
    Ok(consumer.delivered.stream_seq)
}

/// Returns the subjects of the messages of `key` on the connected server, in the order of the stream.
///
/// If it has fewer messages than the leader's `expected`, it gets half of `timeout` for the rest.
pub(super) async fn read(
    connection: &mut Connection,
    key: &str,
    expected: usize,
    timeout: Duration,
) -> Result<Vec<String>, Error> {
    let Consumer { name, num_pending, .. } =
        local_consumer(connection, ("filter_subject", &filter(key)), timeout).await?;
    let batch = expected.max(num_pending);
    if batch > 0 {
        let pull = json!({ "batch": batch, "expires": nanos(timeout / 2) }).to_string();
        connection.send(&format!("$JS.API.CONSUMER.MSG.NEXT.{STREAM}.{name}"), &pull).await?;
    }
    let mut subjects = Vec::new();
    while subjects.len() < batch {
        match connection.receive().await {
            Ok(message) if message.reply_to.split('.').any(|token| token == name) => {
                subjects.push(message.subject);
            }
            Ok(_) => {}
            Err(Error::Status(EXPIRED)) if subjects.len() == num_pending => break,
            Err(error) => return Err(error),
        }
    }
    Ok(subjects)
}

/// Creates a consumer with one more option on the connected server. The cluster removes idle consumers by itself.
async fn local_consumer(
    connection: &mut Connection,
    (option, value): (&str, &str),
    timeout: Duration,
) -> Result<Consumer, Error> {
    let config = json!({
        option: value,
        "ack_policy": "none",
        "num_replicas": 1,
        "mem_storage": true,
        "inactive_threshold": nanos(timeout),
    });
    let request = json!({ "stream_name": STREAM, "config": config }).to_string();
    let subject = format!("$JS.API.CONSUMER.CREATE.{STREAM}");
    let server = connection.server.clone();
    let is_local = |consumer: &Consumer| consumer.cluster.is_led_by(&server);
    connection.request_until(&subject, &request, timeout / ATTEMPTS, is_local).await
}

fn nanos(duration: Duration) -> i64 {
    duration.as_nanos().try_into().unwrap_or(i64::MAX)
}
