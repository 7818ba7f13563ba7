//! The client for sets on the bundled store. A set is stored as one value, and concurrent writes leave several versions
//! of it (*siblings*). A read also returns a *context*, a token that identifies the siblings that it saw. An add writes
//! their union and the new element with that context, so the store replaces exactly those siblings.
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
    FailedStep, RespMapping, read_command, read_replica, read_siblings, union_of_siblings,
    unsupported, write_with_context,
};

/// An add whose element is a multiple of this always reads first. That merges the siblings, so they do not pile up.
const MERGE_EVERY: i64 = 8;
const REMEMBERED_KEYS_MAX: usize = 1000;

#[derive(Clone)]
pub(super) struct SetMapping {
    /// `options.adds` says where an add gets its context. `AfterRead` reads first. `Chained` uses the reply to this
    /// client's last write. `Blind` sends no context, so each add creates a new sibling.
    pub(super) options: ClientOptions,
    /// With `Adds::Chained`, the context and elements of each key's last write, which the next add uses without a read.
    pub(super) last_writes: BTreeMap<String, (Vec<u8>, BTreeSet<i64>)>,
}

impl RespMapping for SetMapping {
    fn read_command(f: &Function) -> Option<&'static str> {
        read_command(f, "KV.GET")
    }

    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        let Invocation { f, key, value } = invocation;
        match (f, value) {
            (Function::Read, _) => {
                let (_, siblings) = read_siblings(connection, key).await?;
                let reports_siblings = self.options.count_siblings && siblings.len() > 1;
                let annotation = reports_siblings.then(|| format!("{} siblings", siblings.len()));
                Ok((Value::Set(union_of_siblings(&siblings).into_iter().collect()), annotation))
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
        let (add_mode, last_write) = (self.options.adds, self.last_writes.remove(key));
        let (context, mut set) = if add_mode == Adds::AfterRead || element % MERGE_EVERY == 0 {
            let (context, siblings) = read_siblings(connection, key).await?;
            (context, union_of_siblings(&siblings))
        } else {
            last_write.unwrap_or_default()
        };
        set.insert(element);
        let text = elements::encode(&set);
        let request = [b"KV.PUT", key.as_bytes(), text.as_bytes()];
        let new_context = write_with_context(connection, &request, &context).await?;
        if add_mode == Adds::Chained {
            if self.last_writes.len() >= REMEMBERED_KEYS_MAX {
                self.last_writes.clear();
            }
            self.last_writes.insert(key.to_owned(), (new_context, set));
        }
        Ok(())
    }
}
