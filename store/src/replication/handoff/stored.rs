//! Stored hints: their encoding, and their replicas after a change of the cluster.
//!
//! A hint names the node that missed a write. By the next start, the members, their weights or `n`
//! may have changed, so that this node is no replica of the key, or no member at all. The hint may
//! still be one of the copies that its write was promised, so it goes to the current replicas.

use std::collections::HashMap;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::{Kept, ROUND};
use crate::bug::Bug;
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
use crate::config::Quorum;
use crate::replication::hint::{Hint, HintQueue};
use crate::replication::layout;
use crate::replication::version::Record;
use crate::storage::engine::{Engine, EngineError};

impl Kept {
    /// Loads all hints in `engine`. `is_settled`: every acknowledged write has its copies on
    /// current replicas.
    pub(super) fn load(
        engine: &dyn Engine,
        placement: &Placement,
        queue: HintQueue,
        is_settled: bool,
    ) -> Result<Kept, EngineError> {
        let mut kept = Kept { queue, stored: HashMap::new(), strange: Vec::new(), sequence: 0 };
        let mut from = layout::hints_start();
        loop {
            let page = engine.scan(&from, ROUND)?;
            let Some((last, _)) = page.last() else { return Ok(kept) };
            from = layout::after(last);
            for (stored, value) in page {
                let Some((owner, sequence)) = layout::hint_place(&stored) else { return Ok(kept) };
                if !Bug::HintNumbersReused.is_planted() {
                    kept.sequence = kept.sequence.max(sequence + 1);
                }
                let hint = NodeId::new(owner).ok().and_then(|owner| decode(&owner, value));
                let taken = hint.and_then(|hint| {
                    let (hint, heirs) = readdress(placement, hint, is_settled);
                    kept.queue.load(hint, heirs)
                });
                if let Some(id) = taken {
                    kept.stored.insert(id, stored);
                } else {
                    tracing::warn!("dropped a hint for {owner}: it is unreadable or does not fit");
                    kept.strange.push(stored);
                }
            }
        }
    }
}

/// Addresses a new hint, and returns the replicas that must receive it after its owner. `None` if the
/// hint is not needed: its owner is no replica any more, and enough other nodes hold the write.
pub fn address(placement: &Placement, hint: Hint) -> Option<(Hint, Option<Vec<NodeId>>)> {
    let heirs = heirs(placement, &hint);
    if is_replica(placement, &hint) {
        return Some((hint, heirs));
    }
    heirs.map(|_| readdress(placement, hint, false))
}

/// Addresses a hint of an earlier start to a current replica, and returns the replicas that must
/// receive it afterwards. `is_settled`: every acknowledged write has its copies on current
/// replicas.
pub fn readdress(
    placement: &Placement,
    mut hint: Hint,
    is_settled: bool,
) -> (Hint, Option<Vec<NodeId>>) {
    let is_replica = is_replica(placement, &hint);
    if is_replica && is_settled {
        let heirs = heirs(placement, &hint);
        return (hint, heirs);
    }
    let mut heirs = others(placement, &hint);
    if !is_replica {
        // If all replicas were declared dead, the hint waits for the next placement.
        let Some(owner) = heirs.pop() else { return (hint, None) };
        hint.owner = owner;
    }
    (hint, Some(heirs))
}

/// The replicas that must receive a hint after its owner; `None` if enough replicas hold the write.
fn heirs(placement: &Placement, hint: &Hint) -> Option<Vec<NodeId>> {
    let settings = &placement.home(&hint.key).settings;
    let is_copy = settings.quorum == Quorum::Sloppy && !Bug::HintForOne.is_planted();
    is_copy.then(|| others(placement, hint))
}

/// Whether the addressee of a hint stores its key.
fn is_replica(placement: &Placement, hint: &Hint) -> bool {
    let owners = placement.home(&hint.key).owners.all();
    owners.contains(&hint.owner) && !placement.is_dead(&hint.owner)
}

/// The owners of the hint's key except its addressee and dead ones.
fn others(placement: &Placement, hint: &Hint) -> Vec<NodeId> {
    let owners = placement.home(&hint.key).owners.all().iter();
    owners.filter(|node| **node != hint.owner && !placement.is_dead(node)).cloned().collect()
}

pub(super) fn encode(hint: &Hint) -> Bytes {
    let record = hint.record.encode();
    let mut value = BytesMut::with_capacity(4 + hint.key.len() + record.len());
    value.put_u32(
        u32::try_from(hint.key.len()).expect("the size limit of pairs is far below 4 GiB"),
    );
    value.put_slice(&hint.key);
    value.put_slice(&record);
    value.freeze()
}

/// Splits a stored hint into its key and its encoded record.
pub(crate) fn hint_parts(mut value: Bytes) -> Option<(Bytes, Bytes)> {
    let length = value.try_get_u32().ok()? as usize;
    (length <= value.len()).then(|| (value.split_to(length), value))
}

fn decode(owner: &NodeId, value: Bytes) -> Option<Hint> {
    let (key, record) = hint_parts(value)?;
    Some(Hint { owner: owner.clone(), key, record: Record::decode(&record).ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::test_records::{node, register};

    fn hint(owner: &str, key: &'static str) -> Hint {
        let record = register(1, "n1", 1, Some("v"));
        Hint { owner: node(owner), key: Bytes::from_static(key.as_bytes()), record }
    }

    /// Three members; they are replicas of all keys of `c`, and of `s`, which has sloppy quorums.
    fn placement() -> Placement {
        let yaml = "{cluster: demo, node: n1, data: /nowhere, members: [\
                    {node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}, \
                    {node: n2, client: '127.0.0.1:3', peer: '127.0.0.1:4'}, \
                    {node: n3, client: '127.0.0.1:5', peer: '127.0.0.1:6'}], keyspaces: {\
                    c: {policy: register, n: 3, r: 2, w: 2}, \
                    s: {policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy}}}";
        Placement::new(&serde_yaml::from_str(yaml).unwrap()).unwrap()
    }

    /// The owner and the heirs, sorted.
    fn readdressed(hint: Hint, is_settled: bool) -> (NodeId, Option<Vec<NodeId>>) {
        let (hint, heirs) = readdress(&placement(), hint, is_settled);
        let sorted = |mut heirs: Vec<NodeId>| {
            heirs.sort();
            heirs
        };
        (hint.owner, heirs.map(sorted))
    }

    #[test]
    fn a_hint_stays_with_its_owner_as_long_as_that_is_a_replica() {
        assert_eq!(readdressed(hint("n2", "c:1"), true), (node("n2"), None));
        let all = Some(["n1", "n3"].map(node).to_vec());
        assert_eq!(readdressed(hint("n2", "s:1"), true), (node("n2"), all.clone()));
        assert_eq!(readdressed(hint("n2", "c:1"), false), (node("n2"), all), "after a change");
    }

    #[test]
    fn a_hint_for_a_node_that_is_no_member_any_more_goes_to_all_replicas() {
        for key in ["c:1", "s:1"] {
            let (owner, heirs) = readdressed(hint("n9", key), true);
            let mut all = heirs.expect("the hint may be the only copy");
            all.push(owner);
            all.sort();
            assert_eq!(all, ["n1", "n2", "n3"].map(node), "{key}");
        }
    }

    #[test]
    fn a_damaged_hint_is_none() {
        let hint = hint("n2", "k");
        let value = encode(&hint);
        assert_eq!(decode(&node("n2"), value.clone()), Some(hint));
        for cut in 0..value.len() {
            assert_eq!(decode(&node("n2"), value.slice(..cut)), None, "cut at {cut}");
        }
    }
}
