//! The reply to `KV.INSPECT`: what one node holds of a key. It asks no other node, and repairs nothing.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::coordinator::Coordinator;
use super::replica::ReplicaError;
use super::version::{Record, Tag, VersionVector};
use crate::cluster::ring::{NodeId, Token};
use crate::events::to_text;

const VALUE_BYTES_MAX: usize = 1024;

/// A counter for each actor, which is a node with its epoch: `n1/1767225600`.
pub type Counters = BTreeMap<String, u64>;

/// What one node knows of a key.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeyState {
    /// Where the key belongs, by this node's map.
    pub placement: KeyPlacement,
    /// Whether the node may lack data, and answers no reads of the key yet.
    pub catching_up: bool,
    /// The node's own copy.
    pub record: Option<RecordState>,
    /// The joined hints for each other node.
    pub hints: BTreeMap<String, RecordState>,
}

/// The place of a key on the ring, and its preference list.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeyPlacement {
    /// The name of its keyspace.
    pub keyspace: String,
    /// The policy and quorums of that keyspace.
    pub settings: String,
    /// Its position, from 0 to 1.
    pub position: f64,
    /// The nodes that store it, in the order of the ring.
    pub replicas: Vec<String>,
    /// The nodes that a sloppy quorum uses next, in this node's data centre.
    pub fallbacks: Vec<String>,
}

/// A record in readable form.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecordState {
    /// Equal on replicas that agree, as in `KV.REPLICA`.
    pub version: String,
    /// The vector clock of all writes that it has seen. Empty unless the policy is `siblings`.
    pub clock: Counters,
    /// Its concurrent values.
    pub values: Vec<ValueState>,
}

/// One value of a record.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ValueState {
    /// Its first kilobyte as escaped text; `None` if it is deleted or has expired.
    pub value: Option<String>,
    /// Its dot or server vector; or the node that wrote it, with its tag, ballot or timestamp.
    pub written: Counters,
}

impl KeyState {
    pub(crate) fn of(coordinator: &Coordinator, key: &Bytes) -> Result<KeyState, ReplicaError> {
        let Coordinator { placement, replica, hints, .. } = coordinator;
        let home = placement.home(key);
        let names = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect();
        let describe = |record: Record| RecordState::of(&record, replica.now_ms());
        let hint_for =
            |owner: &NodeId| Some((owner.to_string(), describe(hints.held(owner, key)?)));
        Ok(KeyState {
            placement: KeyPlacement {
                keyspace: home.keyspace.to_string(),
                settings: home.settings.to_string(),
                position: Token::of(key).0 as f64 / 2_f64.powi(64),
                replicas: names(home.owners.all()),
                fallbacks: names(&home.stand_ins),
            },
            catching_up: home.is_mine
                && replica.answers(&home).and(replica.check_intact(&home, key)).is_err(),
            record: replica.get(&home, key)?.map(describe),
            hints: hints.owners().iter().filter_map(hint_for).collect(),
        })
    }
}

impl RecordState {
    fn of(record: &Record, now_ms: u64) -> RecordState {
        let mut values = values(record);
        if record.item().is_some_and(|it| !it.is_live(now_ms)) {
            for expired in &mut values {
                expired.value = None;
            }
        }
        RecordState {
            version: record.version(),
            clock: counters(record.context().vector()),
            values,
        }
    }
}

fn values(record: &Record) -> Vec<ValueState> {
    let state = |value: Option<&Bytes>, written: Counters| ValueState {
        value: value.map(|it| to_text(it, VALUE_BYTES_MAX)),
        written,
    };
    let of_tag = |tag: &Tag| Counters::from([(tag.node.to_string(), tag.counter)]);
    match record {
        Record::Siblings(siblings) => siblings
            .live()
            .map(|(dot, value)| state(value, [(dot.actor.to_string(), dot.counter)].into()))
            .collect(),
        Record::Branches(branches) => branches
            .iter()
            .map(|it| state(it.value.as_ref(), counters(it.clock.vector())))
            .collect(),
        Record::Register { tag, value } => vec![state(value.as_ref(), of_tag(tag))],
        Record::Lww { stamp, value } => {
            vec![state(value.as_ref(), [(stamp.node.to_string(), stamp.wall_micros)].into())]
        }
        Record::Expiring(expiring) => values(&expiring.record),
        Record::Consensus(acceptor) => {
            let value = acceptor.item.as_ref().map(|it| &it.value);
            acceptor.accepted.iter().map(|ballot| state(value, of_tag(ballot))).collect()
        }
    }
}

fn counters(vector: &VersionVector) -> Counters {
    vector.iter().map(|(actor, counter)| (actor.to_string(), counter)).collect()
}
