//! The expiry time of a value in a `register` or `lww` keyspace.
//!
//! An expired record keeps its version and acts as a tombstone until it is reaped, so it never
//! uncovers an older value. `EXPIRE` keeps the version too, and raises only the revision. It is thus
//! ordered directly after the write that it has read, and cannot undo a concurrent write or delete.

use super::Record;
use crate::operation::{Item, LONG_AGO_MS, has_expired};

/// The expiry time of a value. Of two lifetimes of one write, the greater wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Lifetime {
    /// How often the expiry time has changed since the write.
    pub revision: u64,
    /// See [`Item::expires_ms`](crate::operation::Item::expires_ms).
    pub expires_ms: Option<u64>,
}

impl Lifetime {
    /// The lifetime of a new write.
    pub fn until(expires_ms: Option<u64>) -> Lifetime {
        Lifetime { revision: 0, expires_ms }
    }

    /// The lifetime that supersedes this one. One in the past is a delete, and beats all revisions.
    pub(crate) fn revised(self, expires_ms: Option<u64>) -> Lifetime {
        let is_delete = expires_ms == Some(LONG_AGO_MS);
        Lifetime {
            revision: if is_delete { u64::MAX } else { self.revision.saturating_add(1) },
            expires_ms,
        }
    }
}

/// A `register` or `lww` record that has a value, with a lifetime other than the default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expiring {
    pub(crate) record: Record,
    pub(crate) lifetime: Lifetime,
}

impl Record {
    /// Replaces the lifetime of a `register` or `lww` value. Returns other records unchanged.
    #[must_use]
    pub fn with_lifetime(self, lifetime: Lifetime) -> Record {
        match self {
            Record::Expiring(expiring) => expiring.record.with_lifetime(lifetime),
            Record::Register { value: Some(_), .. } | Record::Lww { value: Some(_), .. }
                if lifetime != Lifetime::default() =>
            {
                Record::Expiring(Box::new(Expiring { record: self, lifetime }))
            }
            other => other,
        }
    }

    /// The expiry time of its value.
    pub fn lifetime(&self) -> Lifetime {
        match self {
            Record::Expiring(expiring) => expiring.lifetime,
            Record::Consensus(acceptor) => {
                Lifetime::until(acceptor.item.as_ref().and_then(|item| item.expires_ms))
            }
            _ => Lifetime::default(),
        }
    }

    /// The record inside a [`Record::Expiring`], or else this one.
    pub(crate) fn without_lifetime(&self) -> &Record {
        if let Record::Expiring(expiring) = self { &expiring.record } else { self }
    }

    /// The record as a reader sees it: a tombstone, if it has expired. Values under consensus stay,
    /// because only a proposal can remove them.
    pub(crate) fn seen_at(self, now_ms: u64) -> Record {
        match self {
            Record::Expiring(mut it) if has_expired(it.lifetime.expires_ms, now_ms) => {
                if let Record::Register { value, .. } | Record::Lww { value, .. } = &mut it.record {
                    *value = None;
                }
                it.record
            }
            other => other,
        }
    }

    /// Its greatest value with the expiry time, which may have passed.
    pub fn item(&self) -> Option<Item> {
        self.greatest().map(|value| Item::new(value, self.lifetime().expires_ms))
    }

    /// Whether having no record can mean the same as this one, once all clocks have reached `now_ms`.
    pub fn is_reapable(&self, now_ms: u64) -> bool {
        let is_dead = match self {
            Record::Expiring(it) => has_expired(it.lifetime.expires_ms, now_ms),
            Record::Consensus(acceptor) => acceptor.item.is_none() && acceptor.is_undisputed(),
            other => other.is_tombstone(),
        };
        is_dead && self.counter().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::test_records::register;

    #[test]
    fn an_extension_undoes_no_concurrent_write_or_delete() {
        let (read, first) = (register(1, "n1", 0, Some("a")), Lifetime::default());
        let extended = read.clone().with_lifetime(first.revised(Some(8000)).revised(Some(9000)));
        let expired = read.with_lifetime(first.revised(Some(LONG_AGO_MS)));
        for rival in [expired, register(2, "n1", 1, Some("b")), register(2, "n1", 1, None)] {
            assert_eq!(extended.clone().join(rival.clone()), rival);
        }
    }
}
