//! Siblings that were converted from a single-value policy, and keep the order of their versions.
//!
//! Each replica converts its own copy, which may be stale, and cannot list the versions that this copy
//! supersedes. Nor does a [`Stamp`] fit into a dot's counter. So each stamp gets an actor, which sorts as the
//! stamp does, and a history with such an actor includes all writes of the earlier ones.
//!
//! ```text
//! node      "--", time (16 hex digits), writer (at most 29 bytes), "-", the nonce's epoch (16 hex digits)
//! epoch     the nonce's sequence
//! counter   rises with each revision of the expiry time
//! ```

use bytes::Bytes;

use super::siblings::Entry;
use super::{Actor, Branch, Kind, Lifetime, Record, Siblings, Stamp};
use crate::cluster::ring::NodeId;

/// Keeps counters low enough for contexts, and for the floor that reaped tombstones leave.
const REVISION_MAX: u64 = 1 << 24;

impl Actor {
    fn of_stamp(Stamp { wall_micros, node, nonce }: &Stamp) -> Actor {
        let name = format!("--{wall_micros:016x}{node:.29}-{:016x}", nonce.epoch);
        Actor::new(NodeId::new(&name).expect("the name has at most 64 bytes"), nonce.sequence)
    }

    /// Whether this actor stands for the stamp of a converted version.
    pub(super) fn is_converted(&self) -> bool {
        let time = self.node.as_bytes().strip_prefix(b"--").and_then(|rest| rest.get(..16));
        time.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
    }
}

impl Record {
    /// Returns the time of the latest converted version that these siblings include, if any.
    pub(crate) fn converted_micros(&self) -> Option<u64> {
        let time = |actor: &Actor| u64::from_str_radix(actor.node.as_str().get(2..18)?, 16).ok();
        self.context()
            .vector()
            .iter()
            .filter(|(actor, _)| actor.is_converted())
            .filter_map(|(actor, _)| time(actor))
            .max()
    }

    /// Returns a record with one sibling, which supersedes those of earlier stamps and lifetimes.
    ///
    /// *Requires* that `kind` has siblings.
    pub(crate) fn converted_sibling(
        kind: Kind,
        stamp: &Stamp,
        lifetime: Lifetime,
        value: Option<Bytes>,
    ) -> Record {
        let actor = Actor::of_stamp(stamp);
        let counter =
            1 + 2 * lifetime.revision.min(REVISION_MAX) + u64::from(lifetime.expires_ms.is_some());
        if kind == Kind::Branches {
            let clock = [(&actor, counter, 0)].into_iter().collect();
            return Record::Branches([Branch { clock, value }].into_iter().collect());
        }
        Record::Siblings(Siblings::from_entries(
            [(actor, Entry { counter, live: vec![value] })].into(),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::Nonce;
    use crate::replication::version::test_records::node;

    /// Values and tombstones in ascending order, with a tie in each part of the stamp.
    fn versions(kind: Kind) -> Vec<Record> {
        let long_name = "z".repeat(NodeId::LEN_MAX);
        let parts = [
            (0, "-", 0, 9),
            (15, "n2", 9, 9),
            (16, "n1", 9, 9),
            (16, "n1", 16, 1),
            (16, "n1", 16, 2),
            (16, "n10", 1, 1),
            (u64::MAX, &long_name, 1, 1),
        ];
        let mut versions = Vec::new();
        for (wall_micros, name, epoch, sequence) in parts {
            let stamp = Stamp { wall_micros, node: node(name), nonce: Nonce { epoch, sequence } };
            for revision in [0, u64::MAX] {
                let value = (versions.len() % 3 > 0).then(|| versions.len().to_string().into());
                versions.push(Record::converted_sibling(
                    kind,
                    &stamp,
                    Lifetime { revision, expires_ms: None },
                    value,
                ));
            }
        }
        versions
    }

    fn overwrite(mut own: Record, read: &Record) -> Record {
        let (actor, value) = (Actor::new(node("n1"), 1), Some("written".into()));
        match &mut own {
            Record::Siblings(siblings) => drop(siblings.update(&read.context(), actor, value)),
            Record::Branches(branches) => {
                drop(branches.update(&read.context(), &actor, 1, None, value));
            }
            other => panic!("{other:?} has no siblings"),
        }
        own
    }

    #[test]
    fn a_converted_version_and_its_descendants_supersede_only_earlier_ones() {
        for versions in [Kind::Siblings, Kind::Branches].map(versions) {
            for (index, new) in versions.iter().enumerate() {
                assert_eq!(
                    overwrite(new.clone(), new).converted_micros(),
                    Some([0, 15, 16, 16, 16, 16, u64::MAX][index / 2])
                );
                assert!(new.context().is_plausible(Some(0)));
                for old in &versions[..index] {
                    let joined = old.clone().join(new.clone());
                    assert_eq!(joined.values(), new.values(), "{old:?}");
                    assert_eq!(Record::decode(&joined.encode()), Ok(new.clone().join(old.clone())));
                    assert_eq!(overwrite(old.clone(), new).values(), ["written"]);
                    assert_eq!(overwrite(new.clone(), new).join(old.clone()).values(), ["written"]);
                    assert_eq!(overwrite(old.clone(), old).join(new.clone()).siblings(), 2);
                }
            }
        }
    }
}
