//! Sets: each key holds a set of integers, which grows by read, merge and write-back.
//!
//! An `add` reads every sibling with its context, merges them with the new element, and writes the
//! union with that context: the store may then drop exactly the siblings that the client had seen.
//! Two concurrent adds leave two siblings, which the next add merges. No acknowledged element may
//! ever disappear. A store that loses causality (one sibling wrongly dominates another, a context
//! is dropped, or one sibling is picked instead of a merge) loses elements, and the checkers find
//! that.
//!
//! | operation | requests | value |
//! |---|---|---|
//! | `add` | `KV.GET key`, then `KV.PUT key union CONTEXT context` | the element |
//! | `read` | `KV.GET key` | the union of all siblings |
//! | `read-replica` | `KV.REPLICA key` | the union of the siblings in one node's copy |
//!
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.4 and §6.1 (the shopping cart).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::{Budget, Checker, Event, Function, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use store::client::resp::Reply;

use crate::client::Connector;
use crate::connection::Connection;
use crate::elements;
use crate::generator::{Generator, Invocation};
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError};
use crate::promise::{Datatype, Promise, panel};
use crate::resp_client::{
    Answer, Protocol, RespConnector, Step, garbled, read_replica, read_siblings, union, unknown,
};
use crate::workload::{Workload, replica_reads};

/// A set of this many elements has 3.9 KB as text, well below the largest value that the store
/// accepts.
const ELEMENTS_MAX: u64 = 1000;

/// Adds of multiples of this number always read first, so that siblings do not pile up.
const MERGE_EVERY: i64 = 8;
/// The number of keys whose last write a client remembers.
const REMEMBERED_MAX: usize = 1000;

/// Where an add takes its context from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Adds {
    /// From a read just before it.
    #[default]
    AfterRead,
    /// From the reply to the client's last write of the key, which must not cover what others wrote meanwhile.
    Chained,
    /// It has none, and writes its element as a new sibling.
    Blind,
}

/// Options of the `set` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct SetOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many sets are in use at a time.
    pub keys: u64,
    /// Operations on a set before it is retired.
    pub ops_per_key: u64,
    /// The share of reads among all operations, from 0 to 1.
    pub read_ratio: f64,
    /// Where an add takes its context from. Only the bundled store has contexts.
    #[serde(skip_serializing_if = "options::is_default")]
    pub adds: Adds,
    /// The promises to check.
    pub checkers: Vec<Promise>,
}

impl Default for SetOptions {
    fn default() -> SetOptions {
        use Promise::{Convergence, LostWrites, StaleReads};
        SetOptions {
            keyspace: "set".into(),
            keys: 4,
            ops_per_key: 200,
            read_ratio: 0.25,
            adds: Adds::default(),
            checkers: vec![LostWrites, StaleReads, Convergence],
        }
    }
}

/// The promises that apply to sets, from which nothing is deleted.
const PROMISES: [Promise; 4] =
    [Promise::Linearizability, Promise::StaleReads, Promise::LostWrites, Promise::Convergence];

impl SetOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, ELEMENTS_MAX)?;
        options::ratio("read-ratio", self.read_ratio)?;
        options::checkers(&self.checkers, &PROMISES)
    }
}

/// The `set` workload.
pub(crate) struct Set(pub(crate) SetOptions);

impl Workload for Set {
    fn name(&self) -> &'static str {
        "set"
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let SetOptions { keyspace, keys, ops_per_key, read_ratio, .. } = &self.0;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key);
        Box::new(SetGenerator { rng, keys, read_ratio: *read_ratio })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Set
    }

    fn connector(&self) -> Arc<dyn Connector> {
        Arc::new(RespConnector(SetProtocol { adds: self.0.adds, written: BTreeMap::new() }))
    }

    fn final_reads(&self, keys: &[String]) -> Vec<Invocation> {
        replica_reads(&self.0.keyspace, keys)
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.0.checkers, Datatype::Set, &self.0.keyspace, replicas, budget)
    }
}

struct SetGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    read_ratio: f64,
}

impl Generator for SetGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        let (f, value) = if self.rng.random_bool(self.read_ratio) {
            (Function::Read, Value::Nil)
        } else {
            (Function::Add, Value::Int(key.next_value()))
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }

    /// Adds with an unknown outcome do not slow the checkers of sets down, so keys are not retired
    /// for them.
    fn observe(&mut self, _event: &Event) {}
}

#[derive(Clone)]
struct SetProtocol {
    adds: Adds,
    /// Context and elements of this client's last write of each key, if adds are chained.
    written: BTreeMap<String, (Vec<u8>, BTreeSet<i64>)>,
}

impl Protocol for SetProtocol {
    async fn speak(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, Step> {
        let Invocation { f, key, value } = invocation;
        match (f, value) {
            (Function::Read, _) => {
                let (_, siblings) = read_siblings(connection, key).await?;
                Ok((Value::Set(union(&siblings).into_iter().collect()), None))
            }
            (Function::Add, Value::Int(element)) => {
                self.add(connection, key, *element).await?;
                Ok((value.clone(), None))
            }
            (Function::ReadReplica, _) => {
                let (siblings, version) = read_replica(connection, key).await?;
                Ok((Value::Set(union(&siblings).into_iter().collect()), Some(version)))
            }
            _ => Err(unknown(f)),
        }
    }
}

impl SetProtocol {
    async fn add(
        &mut self,
        connection: &mut Connection,
        key: &str,
        element: i64,
    ) -> Result<(), Step> {
        let last = self.written.remove(key);
        let (context, mut set) = if self.adds == Adds::AfterRead || element % MERGE_EVERY == 0 {
            let (context, siblings) = read_siblings(connection, key).await?;
            (context, union(&siblings))
        } else {
            last.unwrap_or_default()
        };
        set.insert(element);
        let context = put(connection, key, &set, &context).await?;
        if self.adds == Adds::Chained {
            if self.written.len() >= REMEMBERED_MAX {
                self.written.clear();
            }
            self.written.insert(key.to_owned(), (context, set));
        }
        Ok(())
    }
}

/// Writes `set` in place of the siblings that `context` covers. Returns the context for the next write.
async fn put(
    connection: &mut Connection,
    key: &str,
    set: &BTreeSet<i64>,
    context: &[u8],
) -> Result<Vec<u8>, Step> {
    let text = elements::encode(set);
    let mut request: Vec<&[u8]> = vec![b"KV.PUT", key.as_bytes(), text.as_bytes()];
    if !context.is_empty() {
        request.extend([&b"CONTEXT"[..], context]);
    }
    match connection.request(&request).await? {
        Reply::Bulk(context) => Ok(context.to_vec()),
        Reply::Simple(_) => Ok(Vec::new()),
        other => Err(garbled(&other).into()),
    }
}
