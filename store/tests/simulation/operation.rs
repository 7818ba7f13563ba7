//! Operations of clients and their results.

use store::replication::request::{Failure, Outcome as Reply};
use store::replication::version::Context;

use crate::agenda::Micros;
use crate::letter::Key;

/// A client's request.
#[derive(Clone, Debug)]
pub(crate) enum Asked {
    /// A read.
    Read,
    /// A write.
    Write {
        /// Whether the key is deleted; otherwise the value is the operation's number.
        deletes: bool,
        /// The context that the client sends.
        context: Context,
        /// The values read with that context, which the client knows to overwrite.
        saw: Vec<u64>,
    },
}

/// The result of an operation.
#[derive(Clone, Debug)]
#[expect(dead_code, reason = "the journal and the verdict print why an operation failed")]
pub(crate) enum Outcome {
    /// There is no result yet.
    Open,
    /// The operation succeeded with this reply.
    Ok(Reply),
    /// The operation definitely had no effect.
    Fail(Failure),
    /// The operation may or may not have had an effect.
    Info(String),
}

/// An operation with its result.
#[derive(Clone, Debug)]
pub(crate) struct Operation {
    /// Unique in the run, from 1; also the value that is written.
    pub(crate) number: u64,
    pub(crate) client: usize,
    pub(crate) key: Key,
    pub(crate) asked: Asked,
    pub(crate) outcome: Outcome,
    /// The last delete of the register that was forgotten when the operation ended.
    pub(crate) forgotten: Option<u64>,
    /// The coordinator.
    pub(crate) node: usize,
    pub(crate) began: Micros,
}

impl Operation {
    /// Whether it is a write that was acknowledged.
    pub(crate) fn is_written(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(Reply::Written(_)))
    }

    /// Whether it is a write or a delete.
    pub(crate) fn is_write(&self) -> bool {
        matches!(self.asked, Asked::Write { .. })
    }

    /// Whether it certainly had no effect.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(self.outcome, Outcome::Fail(_))
    }

    /// The value that is written, if any.
    pub(crate) fn value(&self) -> Option<u64> {
        matches!(self.asked, Asked::Write { deletes: false, .. }).then_some(self.number)
    }

    /// The values that the client knows to overwrite.
    pub(crate) fn saw(&self) -> &[u64] {
        match &self.asked {
            Asked::Write { saw, .. } => saw,
            Asked::Read => &[],
        }
    }
}
