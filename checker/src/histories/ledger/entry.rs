//! One operation in the compact form that checkers use: 72 bytes, with texts replaced by numbers.

use super::datum::{Datum, Text};

/// One operation of a ledger: an invocation and its completion.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Entry {
    /// The client process that invoked the operation.
    pub process: u32,
    /// Line of the invocation in the history, from zero. This is its rank in real time.
    pub invoked: u32,
    /// Line of the completion; [`Entry::NEVER`] if none is recorded.
    pub completed: u32,
    /// Index of the function; see [`Ledger::function`](super::Ledger::function).
    pub f: u16,
    /// How the operation ended.
    pub ended: Ended,
    /// The key; `None` if the history is of a single object without a name.
    pub key: Option<Text>,
    /// The node that received the request.
    pub node: Option<Text>,
    /// Time of the invocation, in nanoseconds since the run began.
    pub began_at: u64,
    /// Time of the completion, in nanoseconds since the run began. Meaningless if no completion is
    /// recorded.
    pub ended_at: u64,
    /// The argument of the invocation.
    pub argument: Datum,
    /// The value of the completion. It is a reply only if the operation ended as `Ok`.
    pub reply: Datum,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Ended {
    /// The operation happened and replied.
    Ok,
    /// The operation did not happen and never will.
    Fail,
    /// The operation may have happened, or may still happen: at any time after its invocation, or
    /// never.
    Info,
}

impl Entry {
    /// The line number of a missing completion. It is greater than every other.
    pub const NEVER: u32 = u32::MAX;

    /// Whether the operation was acknowledged.
    pub fn is_ok(&self) -> bool {
        self.ended == Ended::Ok
    }

    /// Whether the operation may have happened: it was acknowledged, or its outcome is unknown.
    pub fn may_have_happened(&self) -> bool {
        self.ended != Ended::Fail
    }

    /// Returns the line by which the operation had taken effect; `None` if it failed or may still
    /// happen.
    pub fn returned(&self) -> Option<u32> {
        self.is_ok().then_some(self.completed)
    }

    /// Whether this operation certainly happened before `other`: it was acknowledged before `other`
    /// was invoked.
    pub fn precedes(&self, other: &Entry) -> bool {
        self.is_ok() && self.completed < other.invoked
    }

    /// Returns the reply if the operation was acknowledged.
    pub fn replied(&self) -> Option<Datum> {
        self.is_ok().then_some(self.reply)
    }

    /// Returns the time of the completion in nanoseconds since the run began, if one was recorded.
    pub fn completed_at(&self) -> Option<u64> {
        (self.completed != Entry::NEVER).then_some(self.ended_at)
    }
}
