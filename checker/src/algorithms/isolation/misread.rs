//! Anomalies that show on one key, without a cycle.

use super::table::Txn;
use crate::AnomalyKind;
use crate::ledger::Datum;
use crate::level::{ClientOrder, Isolation, Level};

/// The kinds of anomalies on one key, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MisreadKind {
    /// No transaction wrote the value.
    Garbage,
    /// A list has an element twice.
    Duplicate,
    /// A read does not show what its transaction wrote before.
    Internal,
    /// A read shows what its transaction wrote later.
    Future,
    /// A list has an element without the one that its transaction appended before.
    Reordered,
    /// Of two lists, neither is a prefix of the other.
    Incompatible,
    /// As `Incompatible`, where the lists differ in an element whose transaction may have aborted.
    IncompatibleOrDirty,
    /// A failed transaction wrote the value.
    Aborted,
    /// A committed element follows one of a failed transaction.
    DirtyUpdate,
    /// The writer of the value went on to change the key.
    Intermediate,
    /// A transaction read a key twice, and saw different writes of others.
    NonRepeatable,
    /// As `NonRepeatable`, between two predicate reads.
    Phantom,
    /// Two transactions read one version, and both changed the key.
    LostUpdate,
    /// Each write of a repeated value was overwritten before the read began, or began after it.
    Stale,
}

impl MisreadKind {
    /// Returns the kind of the anomaly.
    pub(super) fn anomaly_kind(self) -> AnomalyKind {
        match self {
            MisreadKind::Garbage => AnomalyKind::GarbageRead,
            MisreadKind::Duplicate => AnomalyKind::DuplicateElements,
            MisreadKind::Internal => AnomalyKind::InternalRead,
            MisreadKind::Future => AnomalyKind::FutureRead,
            MisreadKind::Reordered => AnomalyKind::ReorderedAppends,
            MisreadKind::Incompatible | MisreadKind::IncompatibleOrDirty => {
                AnomalyKind::IncompatibleOrder
            }
            MisreadKind::Aborted => AnomalyKind::G1a,
            MisreadKind::DirtyUpdate => AnomalyKind::DirtyUpdate,
            MisreadKind::Intermediate => AnomalyKind::G1b,
            MisreadKind::NonRepeatable => AnomalyKind::NonRepeatableRead,
            MisreadKind::Phantom => AnomalyKind::Phantom,
            MisreadKind::LostUpdate => AnomalyKind::LostUpdate,
            MisreadKind::Stale => AnomalyKind::StaleRead,
        }
    }

    /// Returns the weakest level that forbids the anomaly.
    pub(super) fn forbidden_by(self) -> Level {
        let isolation = match self {
            MisreadKind::Garbage
            | MisreadKind::Duplicate
            | MisreadKind::Internal
            | MisreadKind::Future
            | MisreadKind::Reordered
            | MisreadKind::Incompatible => Isolation::ReadUncommitted,
            MisreadKind::IncompatibleOrDirty
            | MisreadKind::Aborted
            | MisreadKind::DirtyUpdate
            | MisreadKind::Intermediate => Isolation::ReadCommitted,
            MisreadKind::NonRepeatable | MisreadKind::Phantom | MisreadKind::Stale => {
                Isolation::ReadAtomic
            }
            MisreadKind::LostUpdate => Isolation::CursorStability,
        };
        let order =
            if self == MisreadKind::Stale { ClientOrder::RealTime } else { ClientOrder::Any };
        Level { isolation, order }
    }
}

/// An anomaly on one key.
#[derive(Clone, Debug)]
pub(super) struct Misread {
    pub(super) kind: MisreadKind,
    pub(super) reader: Txn,
    /// What the reader got.
    pub(super) read: Datum,
    /// The values or elements that the anomaly is about; the explanation of each kind says which.
    pub(super) values: [Datum; 2],
    /// The further transactions of the witness. The explanation names the first.
    pub(super) others: Vec<Txn>,
}

impl Misread {
    pub(super) fn new(kind: MisreadKind, reader: Txn, read: Datum) -> Misread {
        Misread { kind, reader, read, values: [Datum::Nil; 2], others: Vec::new() }
    }

    pub(super) fn about(self, first: Datum, second: Datum) -> Misread {
        Misread { values: [first, second], ..self }
    }

    pub(super) fn with(mut self, others: impl IntoIterator<Item = Txn>) -> Misread {
        self.others.extend(others);
        self
    }
}
