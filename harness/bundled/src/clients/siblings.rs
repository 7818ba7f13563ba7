//! The client for multi-value registers on the bundled store, where a key keeps all concurrent values (siblings).
//!
//! | operation | requests | reply |
//! |---|---|---|
//! | `write` | `KV.GET key`, then `KV.PUT key value CONTEXT context` | the siblings read |
//! | `delete` | `KV.GET key`, then `KV.DEL key CONTEXT context` | the siblings read |
//! | `read` | `KV.GET key` | the siblings |
//! | `read-replica` | `KV.REPLICA key` | the siblings in one node's copy |
//!
//! The *context* is the causal version that a read returns; a write that passes it replaces the siblings of that read.
//!
//! A delete uses `KV.DEL`, which always writes a tombstone to a write quorum. Plain `DEL` writes none if it finds no
//! value. That is unsafe after a delete that timed out and reached only one replica: `DEL` may read just that replica
//! and report success, while the other replicas keep the value.

use checker::{Function, Value};
use itertools::Itertools as _;
use workloads::Invocation;
use workloads::client::Answer;
use workloads::connection::Connection;
use workloads::elements::integer;

use super::mapping::{
    FailedStep, RespMapping, read_command, read_replica, read_siblings, unsupported,
    write_with_context,
};

/// Maps operations to the requests above. Each `Answer` is a value, plus a version for `read-replica` only.
#[derive(Clone)]
pub(super) struct MvRegisterMapping;

impl RespMapping for MvRegisterMapping {
    fn read_command(f: &Function) -> Option<&'static str> {
        read_command(f, "KV.GET")
    }

    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        let Invocation { f: function, key, value } = invocation;
        match (function, value) {
            (Function::Read, _) => {
                let (_, siblings) = read_siblings(connection, key).await?;
                Ok((sibling_set(&siblings), None))
            }
            (Function::Write, Value::Int(number)) => {
                let number = number.to_string();
                update(connection, &[b"KV.PUT", key.as_bytes(), number.as_bytes()]).await
            }
            (Function::Delete, _) => update(connection, &[b"KV.DEL", key.as_bytes()]).await,
            (Function::ReadReplica, _) => {
                let (siblings, version) = read_replica(connection, key).await?;
                Ok((sibling_set(&siblings), Some(version)))
            }
            _ => Err(unsupported(function)),
        }
    }
}

/// Reads the key of `request`, which is `[command, key, ..]`, then sends the request with the context of that read.
async fn update(connection: &mut Connection, request: &[&[u8]]) -> Result<Answer, FailedStep> {
    let key = String::from_utf8_lossy(request[1]);
    let (context, siblings) = read_siblings(connection, &key).await?;
    write_with_context(connection, request, &context).await?;
    Ok((sibling_set(&siblings), None))
}

/// Returns the distinct numbers of all siblings, ascending.
fn sibling_set(siblings: &[Vec<u8>]) -> Value {
    Value::Set(siblings.iter().map(|text| integer(text)).sorted().dedup().collect())
}
