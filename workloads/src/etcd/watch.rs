//! The operations of the `watch` workload on etcd.

use std::time::Duration;

use bytes::Bytes;
use checker::Value;
use prost::Message;
use tokio::time::{Instant, timeout_at};

use super::messages::{Answered, DeleteRequest, Found, PutRequest, RangeResponse, ResponseHeader};
use super::{CallError, EtcdClient};
use crate::Invocation;
use crate::elements::integer;
use crate::objects::fields;

/// The reply to a put, a delete or a transaction.
#[derive(Clone, PartialEq, Message)]
struct UpdateResponse {
    #[prost(message, required, tag = "1")]
    header: ResponseHeader,
    #[prost(int64, tag = "2")]
    deleted: i64,
}

#[derive(Clone, PartialEq, Message)]
struct HistoricalRange {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(int64, tag = "4")]
    revision: i64,
}

/// A transaction without conditions.
#[derive(Clone, PartialEq, Message)]
struct HistoricalTxn {
    #[prost(message, repeated, tag = "2")]
    steps: Vec<TxnStep>,
}

#[derive(Clone, PartialEq, Message)]
struct TxnStep {
    #[prost(message, optional, tag = "1")]
    range: Option<HistoricalRange>,
    #[prost(message, optional, tag = "2")]
    put: Option<PutRequest>,
}

#[derive(Clone, PartialEq, Message)]
struct CompactionRequest {
    #[prost(int64, tag = "1")]
    revision: i64,
}

#[derive(Clone, PartialEq, Message)]
struct WatchRequest {
    #[prost(message, optional, tag = "1")]
    create: Option<CreateRequest>,
    #[prost(message, optional, tag = "3")]
    progress: Option<Answered>,
}

#[derive(Clone, PartialEq, Message)]
struct CreateRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(int64, tag = "3")]
    revision: i64,
}

#[derive(Clone, PartialEq, Message)]
struct WatchResponse {
    #[prost(message, required, tag = "1")]
    header: ResponseHeader,
    #[prost(bool, tag = "3")]
    created: bool,
    #[prost(bool, tag = "4")]
    canceled: bool,
    #[prost(int64, tag = "5")]
    compact_revision: i64,
    #[prost(message, repeated, tag = "11")]
    events: Vec<Event>,
}

#[derive(Clone, PartialEq, Message)]
struct Event {
    #[prost(bool, tag = "1")]
    is_delete: bool,
    #[prost(message, required, tag = "2")]
    pair: Found,
}

impl EtcdClient {
    pub(crate) async fn invoke_with_revisions(
        &mut self,
        invocation: &Invocation,
    ) -> Result<Value, CallError> {
        let key = Bytes::from(invocation.key.clone());
        match (invocation.f.name(), &invocation.value) {
            ("write", argument @ Value::List(_)) => {
                let [value, revision] =
                    ["value", "read_revision"].map(|it| fields::number(argument, it).unwrap_or(1));
                let range = Some(HistoricalRange { key: key.clone(), revision });
                let put = Some(PutRequest { key, value: value.to_string().into() });
                let steps = vec![TxnStep { range, put: None }, TxnStep { range: None, put }];
                let reply: UpdateResponse =
                    self.0.call("/etcdserverpb.KV/Txn", &HistoricalTxn { steps }).await?;
                Ok(Value::Int(reply.header.revision))
            }
            ("write", value) => {
                let put = PutRequest { key, value: value.to_string().into() };
                let reply: UpdateResponse = self.0.call("/etcdserverpb.KV/Put", &put).await?;
                Ok(Value::Int(reply.header.revision))
            }
            ("delete", _) => {
                let reply: UpdateResponse =
                    self.0.call("/etcdserverpb.KV/DeleteRange", &DeleteRequest { key }).await?;
                Ok(if reply.deleted == 0 { Value::Nil } else { Value::Int(reply.header.revision) })
            }
            ("read-at", &Value::Int(revision)) => {
                let reply =
                    self.0.call("/etcdserverpb.KV/Range", &HistoricalRange { key, revision }).await;
                reply.map_or_else(out_of_range, |RangeResponse { pairs }| {
                    Ok(pairs.first().map_or(Value::Nil, |it| Value::Int(integer(&it.value))))
                })
            }
            ("compact", &Value::Int(revision)) => {
                let reply =
                    self.0.call("/etcdserverpb.KV/Compact", &CompactionRequest { revision }).await;
                reply.map_or_else(out_of_range, |Answered {}| Ok(Value::Nil))
            }
            ("watch", argument) => self.watch(key, argument).await,
            (f, _) => Err(CallError::Unsent(format!("this client does not support {f}"))),
        }
    }

    async fn watch(&mut self, key: Bytes, argument: &Value) -> Result<Value, CallError> {
        let [revision, wait_ms] =
            ["revision", "wait_ms"].map(|it| fields::number(argument, it).unwrap_or(1));
        let deadline = Instant::now() + Duration::from_millis(wait_ms.unsigned_abs());
        let mut requests =
            vec![WatchRequest { create: Some(CreateRequest { key, revision }), progress: None }];
        if fields::all(argument).any(|it| it == ("progress", &Value::Bool(true))) {
            requests.push(WatchRequest { create: None, progress: Some(Answered {}) });
        }
        let mut stream = self.0.open_stream("/etcdserverpb.Watch/Watch", &requests).await?;
        let mut notifications = Vec::new();
        while let Ok(response) = timeout_at(deadline, stream.next::<WatchResponse>()).await {
            let response = match response {
                Ok(it) if !it.canceled && it.compact_revision == 0 => it,
                _ if !notifications.is_empty() => break,
                Ok(it) if it.compact_revision != 0 => return Ok(Value::Text("compacted".into())),
                Ok(_) => return Err(CallError::Lost("the watch was cancelled".into())),
                Err(error) => return Err(error),
            };
            if response.events.is_empty() && !response.created {
                notifications.push(Value::Set(vec![response.header.revision]));
            }
            notifications.extend(response.events.iter().map(|Event { is_delete, pair }| {
                let value = if *is_delete { Value::Nil } else { Value::Int(integer(&pair.value)) };
                Value::List(vec![Value::Int(pair.revision), value])
            }));
        }
        Ok(Value::List(notifications))
    }
}

/// Converts the errors for compacted and future revisions to results.
fn out_of_range(error: CallError) -> Result<Value, CallError> {
    let CallError::Refused { message, .. } = &error else { return Err(error) };
    match message.strip_prefix("etcdserver: mvcc: required revision ") {
        Some("has been compacted") => Ok(Value::Text("compacted".into())),
        Some("is a future revision") => Ok(Value::Text("future".into())),
        _ => Err(error),
    }
}
