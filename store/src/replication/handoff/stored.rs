//! Stored hints: their encoding, and their replicas after a change of the cluster.
//!
//! A hint names the node that missed a write. By the next start, the members, their weights or `n`
//! may have changed, so that this node is no replica of the key, or no member at all. The hint may
//! still be one of the copies that its write was promised, so it goes to the current replicas.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::bug::Bug;
use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::NodeId;
use crate::config::Quorum;
use crate::replication::hint::Hint;
use crate::replication::version::Record;

/// Addresses a new hint, and returns the replicas that must receive it after its owner. `None` if the
/// hint is not needed: its owner is no replica any more, and enough other nodes hold the write.
pub fn address(placement: &Placement, hint: Hint) -> Option<(Hint, Option<Vec<NodeId>>)> {
    let home = placement.home(&hint.key);
    let heirs = heirs(placement, home, &hint.owner);
    if is_replica(placement, home, &hint.owner) {
        return Some((hint, heirs));
    }
    heirs.map(|_| readdress(placement, hint, false))
}

/// Addresses a hint of an earlier start to a current replica, and returns the replicas that must
/// receive it afterwards. `is_settled`: every acknowledged write has its copies on current
/// replicas.
pub fn readdress(
    placement: &Placement,
    hint: Hint,
    is_settled: bool,
) -> (Hint, Option<Vec<NodeId>>) {
    let (owner, heirs) = route(placement, placement.home(&hint.key), hint.owner, is_settled);
    (Hint { owner, ..hint }, heirs)
}

/// [`readdress`] for a hint of which only the `home` of its key and its `owner` are known.
pub(super) fn route(
    placement: &Placement,
    home: &Home,
    owner: NodeId,
    is_settled: bool,
) -> (NodeId, Option<Vec<NodeId>>) {
    let is_replica = is_replica(placement, home, &owner);
    if is_replica && is_settled {
        let heirs = heirs(placement, home, &owner);
        return (owner, heirs);
    }
    let mut heirs = others(placement, home, &owner);
    if is_replica {
        return (owner, Some(heirs));
    }
    // If all replicas were declared dead, the hint waits for the next placement.
    heirs.pop().map_or((owner, None), |next| (next, Some(heirs)))
}

/// The replicas that must receive a hint after its owner; `None` if enough replicas hold the write.
fn heirs(placement: &Placement, home: &Home, owner: &NodeId) -> Option<Vec<NodeId>> {
    let is_copy = home.settings.quorum == Quorum::Sloppy && !Bug::HintForOne.is_planted();
    is_copy.then(|| others(placement, home, owner))
}

/// Whether the addressee of a hint stores its key.
fn is_replica(placement: &Placement, home: &Home, owner: &NodeId) -> bool {
    home.owners.all().contains(owner) && !placement.is_dead(owner)
}

/// The owners of the hint's key except its addressee and dead ones.
fn others(placement: &Placement, home: &Home, owner: &NodeId) -> Vec<NodeId> {
    let owners = home.owners.all().iter();
    owners.filter(|node| *node != owner && !placement.is_dead(node)).cloned().collect()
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

pub(super) fn decode(owner: &NodeId, value: Bytes) -> Option<Hint> {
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
