//! Counts the disk operations and triggers planned faults: a power cut or a failing operation.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};

/// Number of operations so far, and planned faults.
#[derive(Debug, Default)]
pub(super) struct Power {
    operations: u64,
    cut_after: Option<u64>,
    faults: BTreeMap<u64, ErrorKind>,
}

/// The error of every operation after a power cut.
#[derive(Debug, thiserror::Error)]
#[error("power is off")]
struct Off;

/// Whether `error` comes from a power cut, so that the operation had no effect.
pub(super) fn is_off(error: &io::Error) -> bool {
    matches!(error.get_ref(), Some(inner) if inner.is::<Off>())
}

impl Power {
    pub(super) fn operations(&self) -> u64 {
        self.operations
    }

    pub(super) fn cut_after(&mut self, operations: u64) {
        self.cut_after = Some(operations);
    }

    pub(super) fn fail(&mut self, operation: u64, kind: ErrorKind) {
        self.faults.insert(operation, kind);
    }

    /// Fails if the power is off.
    pub(super) fn look(&self) -> io::Result<()> {
        let is_off = self.cut_after.is_some_and(|last| self.operations >= last);
        if is_off { Err(io::Error::other(Off)) } else { Ok(()) }
    }

    /// Counts an operation. Fails if the power is off or a fault is planned for this operation.
    pub(super) fn operate(&mut self) -> io::Result<()> {
        self.look()?;
        let number = self.operations;
        self.operations += 1;
        self.faults.remove(&number).map_or(Ok(()), |kind| Err(kind.into()))
    }
}
