//! A client operation: an invocation together with its completion.

use serde::{Deserialize, Serialize};

use crate::event::{Function, Value, is_zero};

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The operation happened, with this reply.
    Ok(Value),
    /// The operation did not happen and never will.
    Fail,
    /// The operation may have happened, or may still happen: at any time after its invocation, or
    /// never.
    Info,
}

/// A client operation: an invocation together with its completion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Operation {
    /// The client process that invoked the operation.
    pub process: u32,
    /// The function invoked.
    pub f: Function,
    /// The key operated on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The argument of the invocation.
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    pub argument: Value,
    /// How it ended.
    pub outcome: Outcome,
    /// Line of the invocation in the history, from zero. This is its rank in real time.
    pub invoked: usize,
    /// Line of the completion; absent if none is recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed: Option<usize>,
    /// Time of the invocation, in nanoseconds since the run began.
    pub began: u64,
    /// How many nanoseconds before its invocation the operation was due; see [`Event::waited`](crate::Event).
    #[serde(default, skip_serializing_if = "is_zero")]
    pub waited: u64,
    /// Time of the completion, in nanoseconds since the run began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<u64>,
    /// The node that received the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The version that a replica read returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Why the operation ended as `fail` or `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether the history has no times. Then `began` and `ended` are line numbers, from one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub untimed: bool,
}

impl Operation {
    /// The error of an update whose client closed its connection on purpose, before the reply.
    pub const ABANDONED: &str = "abandoned by the client";

    /// The version of an ordinary final read that follows local ones. It is recorded as a replica read, so
    /// that only the checkers of the final state see it.
    #[doc(hidden)]
    pub const ORDINARY_READ: &str = "ordinary read";

    /// Whether it read a node's own copy, or stands for such a read because its client has none.
    #[doc(hidden)]
    pub fn is_local_read(&self) -> bool {
        self.f == Function::ReadReplica && self.version.as_deref() != Some(Self::ORDINARY_READ)
    }

    /// Whether the client abandoned it. It may have happened, and says nothing about availability.
    pub fn is_abandoned(&self) -> bool {
        self.error.as_deref() == Some(Operation::ABANDONED)
    }

    /// Returns the line number of the invocation, from one, as reports and certificates use it.
    pub fn line(&self) -> usize {
        self.invoked + 1
    }

    /// Returns the line at which the operation was acknowledged; its effect had taken place by
    /// then. `None` if the operation failed or may still happen.
    pub fn acknowledged(&self) -> Option<usize> {
        if self.is_ok() { self.completed } else { None }
    }

    /// Whether the operation was acknowledged.
    pub fn is_ok(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(_))
    }

    /// Whether the operation may have happened: it was acknowledged, or its outcome is unknown.
    pub fn may_have_happened(&self) -> bool {
        self.outcome != Outcome::Fail
    }

    /// Returns the reply if the operation was acknowledged.
    pub fn reply(&self) -> Option<&Value> {
        match &self.outcome {
            Outcome::Ok(value) => Some(value),
            Outcome::Fail | Outcome::Info => None,
        }
    }

    /// Whether this operation certainly happened before `other`: it was acknowledged before `other`
    /// was invoked.
    pub fn precedes(&self, other: &Operation) -> bool {
        self.acknowledged().is_some_and(|line| line < other.invoked)
    }

    /// Whether the operation changes its key: a write, a delete or an add.
    pub fn is_update(&self) -> bool {
        self.is_overwrite() || self.f == Function::Add
    }

    /// Whether the operation overwrites a register: a write or a delete.
    pub fn is_overwrite(&self) -> bool {
        matches!(self.f, Function::Write | Function::Delete)
    }

    /// Returns the value that the operation leaves in a register (nil for a delete), or `None` if
    /// the operation does not overwrite.
    pub fn written(&self) -> Option<&Value> {
        self.is_overwrite().then_some(&self.argument)
    }

    /// Returns the siblings that the client had read before it wrote, which this write replaced.
    /// `None` if the client had read nothing, or if that is not known.
    pub fn replaced(&self) -> Option<&[i64]> {
        match self.reply() {
            Some(Value::Set(read)) if self.is_overwrite() => Some(read),
            _ => None,
        }
    }

    /// Whether a coordinator served the operation, so that the store's promises to clients apply.
    /// They do not apply to a direct read of one replica.
    pub fn is_coordinated(&self) -> bool {
        self.f != Function::ReadReplica
    }
}
