//! An anomaly before it is put into words, and how bad it is.

use super::cycle::Cycle;
use super::misread::Misread;
use super::refutation::Refutation;
use super::table::Txn;
use crate::AnomalyKind;
use crate::level::{Isolation, Level};

/// A reason to rule out some isolation levels.
pub(super) enum Violation {
    /// An anomaly on the key with this index.
    Misread(usize, Misread),
    Cycle(Cycle),
    NoOrder(Refutation),
}

impl Violation {
    pub(super) fn kind(&self) -> AnomalyKind {
        match self {
            Violation::Misread(_, misread) => misread.kind.anomaly_kind(),
            Violation::Cycle(cycle) => cycle.kind(),
            Violation::NoOrder(refutation) => refutation.kind,
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            Violation::Misread(_, misread) => misread.kind.anomaly_kind().name().to_owned(),
            Violation::Cycle(cycle) => cycle.name(),
            Violation::NoOrder(refutation) => refutation.name.clone(),
        }
    }

    /// Returns the transactions that the anomaly is about, without those that only show it.
    pub(super) fn transactions(&self) -> Vec<Txn> {
        match self {
            Violation::Misread(_, misread) => vec![misread.reader],
            Violation::Cycle(cycle) => cycle.transactions().collect(),
            Violation::NoOrder(refutation) => refutation.txns.clone(),
        }
    }

    /// Returns the weakest level that forbids the anomaly.
    pub(super) fn forbidden_by(&self) -> Level {
        match self {
            Violation::Misread(_, misread) => misread.kind.forbidden_by(),
            Violation::Cycle(cycle) => cycle.forbidden_by(),
            Violation::NoOrder(refutation) => refutation.level,
        }
    }

    /// Returns a value that sorts the worst anomalies first, then the shortest, then the earliest.
    pub(super) fn rank(&self) -> impl Ord + use<> {
        let (variant, kind, length, first) = match self {
            Violation::Misread(_, misread) => (0, misread.kind as usize, 0, Some(misread.reader)),
            Violation::Cycle(cycle) => {
                let kind = 2 * cycle.class() as usize + usize::from(cycle.shape().is_none());
                (1, kind, cycle.links().len(), cycle.transactions().next())
            }
            Violation::NoOrder(Refutation { txns, .. }) => {
                (2, 0, txns.len(), txns.first().copied())
            }
        };
        let level = self.forbidden_by();
        // Between read committed and snapshot isolation, the kind and the length say more than the level.
        let severity = Isolation::ALL.partition_point(|it| *it < level.isolation);
        (level.order, severity, variant, kind, length, first)
    }
}
