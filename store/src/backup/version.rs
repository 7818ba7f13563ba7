//! The versions that restored values get.
//!
//! A version is the lowest one above the key's tombstone, if there is one. So any write of a client
//! wins over a restored value, whatever the clocks say. It depends only on the archive and that
//! tombstone: a repeated restore stores the same record again and adds no sibling.

use bytes::Bytes;

use crate::cluster::ring::NodeId;
use crate::replication::version::{Actor, Branches, Kind, Nonce, Record, Siblings, Stamp, Tag};

/// The smallest valid node name, which loses every tie.
pub(crate) fn writer() -> NodeId {
    NodeId::new("-").expect("the name is valid")
}

/// No start of a node has epoch 0.
fn nonce(archive: u64) -> Nonce {
    Nonce { epoch: 0, sequence: archive }
}

/// Server vectors need an actor for each sibling, because they keep one value for each actor.
fn actor(archive: u64, sibling: usize) -> Actor {
    Actor::new(writer(), archive.wrapping_add(sibling as u64))
}

/// Returns the record for `values` of an archive, or `None` if `kind` cannot hold that many or needs
/// a proposal.
pub(crate) fn restored(
    archive: u64,
    kind: Kind,
    values: &[Bytes],
    tombstone: Option<&Record>,
) -> Option<Record> {
    let (node, nonce, value) = (writer(), nonce(archive), Some(values.first()?.clone()));
    let context = tombstone.map_or_default(Record::context);
    let writes = values.iter().enumerate().map(|(at, it)| (actor(archive, at), Some(it.clone())));
    Some(match kind {
        Kind::Register | Kind::Lww if values.len() > 1 => return None,
        Kind::Consensus => return None,
        Kind::Register => {
            let counter = tombstone.and_then(Record::tag).map_or(0, |tag| tag.counter);
            Record::Register { tag: Tag::above(counter, node, nonce), value }
        }
        Kind::Lww => {
            let wall_micros = match tombstone.map(Record::without_lifetime) {
                Some(Record::Lww { stamp, .. }) => stamp.wall_micros.saturating_add(1),
                _ => 0,
            };
            Record::Lww { stamp: Stamp { wall_micros, node, nonce }, value }
        }
        Kind::Siblings => {
            let mut siblings = Siblings::default();
            for (_, value) in writes {
                siblings.update(&context, actor(archive, 0), value);
            }
            Record::Siblings(siblings)
        }
        Kind::Branches => {
            let mut branches = Branches::default();
            for (actor, value) in writes {
                branches.update(&context, &actor, 0, None, value);
            }
            Record::Branches(branches)
        }
    })
}

/// Whether all values of `record` were written by a restore of this archive.
pub(crate) fn is_restored(archive: u64, record: &Record) -> bool {
    match record {
        Record::Register { tag, .. } => tag.nonce == nonce(archive),
        Record::Lww { stamp, .. } => stamp.nonce == nonce(archive),
        Record::Expiring(it) => is_restored(archive, &it.record),
        Record::Consensus(_) => false,
        Record::Siblings(siblings) => {
            siblings.live().all(|(dot, _)| dot.actor == actor(archive, 0))
        }
        // Server vectors do not tell the last writer, so values that descend from restored ones count.
        Record::Branches(_) => record.context().vector().counter(&actor(archive, 0)) > 0,
    }
}
