//! The client for sets on the bundled store. A set is one value, and concurrent writes leave several (siblings). An add
//! writes their union with the causal context of its read, so that it replaces exactly the siblings that it saw.
//!
//! | operation | requests | value |
//! |---|---|---|
//! | `add` | `KV.GET key`, then `KV.PUT key union CONTEXT context` | the element |
//! | `read` | `KV.GET key` | the union of all siblings |
//! | `read-replica` | `KV.REPLICA key` | the union of the siblings in one node's copy |

use std::collections::{BTreeMap, BTreeSet};

use checker::{Function, Value};
use workloads::client::Answer;
use workloads::connection::Connection;
use workloads::{Adds, ClientOptions, Invocation, elements};

use super::mapping::{
    FailedStep, RespMapping, read_replica, read_siblings, union_of_siblings, unsupported,
    write_with_context,
};

/// Adding an element that is a multiple of this number always reads first, so that siblings do not pile up.
const MERGE_EVERY: i64 = 8;
/// The number of keys whose last write a client remembers.
const REMEMBERED_MAX: usize = 1000;

#[derive(Clone)]
pub(super) struct SetMapping {
    /// `adds` says where an add gets its context: from a read (`AfterRead`), the last write (`Chained`), or nowhere.
    pub(super) options: ClientOptions,
    /// With `Adds::Chained`, the context and elements of the last write of each key. They replace the next add's read.
    pub(super) written: BTreeMap<String, (Vec<u8>, BTreeSet<i64>)>,
}

impl RespMapping for SetMapping {
    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        let Invocation { f, key, value } = invocation;
        match (f, value) {
            (Function::Read, _) => {
                let (_, siblings) = read_siblings(connection, key).await?;
                let is_counted = self.options.count_siblings && siblings.len() > 1;
                let version = is_counted.then(|| format!("{} siblings", siblings.len()));
                Ok((Value::Set(union_of_siblings(&siblings).into_iter().collect()), version))
            }
            (Function::Add, Value::Int(element)) => {
                self.add(connection, key, *element).await?;
                Ok((value.clone(), None))
            }
            (Function::ReadReplica, _) => {
                let (siblings, version) = read_replica(connection, key).await?;
                Ok((Value::Set(union_of_siblings(&siblings).into_iter().collect()), Some(version)))
            }
            _ => Err(unsupported(f)),
        }
    }
}

impl SetMapping {
    async fn add(
        &mut self,
        connection: &mut Connection,
        key: &str,
        element: i64,
    ) -> Result<(), FailedStep> {
        let (adds, last) = (self.options.adds, self.written.remove(key));
        let (context, mut set) = if adds == Adds::AfterRead || element % MERGE_EVERY == 0 {
            let (context, siblings) = read_siblings(connection, key).await?;
            (context, union_of_siblings(&siblings))
        } else {
            last.unwrap_or_default()
        };
        set.insert(element);
        let text = elements::encode(&set);
        let request = [b"KV.PUT", key.as_bytes(), text.as_bytes()];
        let context = write_with_context(connection, &request, &context).await?;
        if adds == Adds::Chained {
            if self.written.len() >= REMEMBERED_MAX {
                self.written.clear();
            }
            self.written.insert(key.to_owned(), (context, set));
        }
        Ok(())
    }
}
