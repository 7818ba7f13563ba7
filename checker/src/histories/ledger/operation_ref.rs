//! A borrowed view of one operation of a ledger, for code that visits all operations of a history.
//!
//! It answers what an [`Operation`] does, but takes sixteen bytes and allocates nothing.

use super::{Ended, Entry, Ledger};
use crate::event::{Function, Value};
use crate::history::History;
use crate::operation::Operation;

/// One operation of a ledger. Each method means what the field or method of [`Operation`] with its name does.
#[derive(Clone, Copy)]
pub struct OperationRef<'h> {
    ledger: &'h Ledger,
    number: u32,
}

impl History {
    /// Iterates over every client operation, sorted by invocation, without building a list.
    pub fn operation_refs(
        &self,
    ) -> impl DoubleEndedIterator<Item = OperationRef<'_>> + ExactSizeIterator + Clone {
        let ledger = self.ledger();
        (0..ledger.len() as u32).map(|number| ledger.operation_ref(number))
    }

    /// Builds the operations on `key`, sorted by invocation.
    pub fn operations_on(&self, key: Option<&str>) -> Vec<Operation> {
        let own = self.operation_refs().filter(|it| it.key() == key);
        own.map(OperationRef::to_operation).collect()
    }
}

impl Ledger {
    /// Returns a view of the operation with this number.
    #[inline]
    pub fn operation_ref(&self, number: u32) -> OperationRef<'_> {
        OperationRef { ledger: self, number }
    }
}

impl<'h> OperationRef<'h> {
    /// Builds the full operation.
    pub fn to_operation(self) -> Operation {
        self.ledger.operation(self.number)
    }

    /// Returns its entry in the ledger.
    #[inline]
    pub fn entry(self) -> &'h Entry {
        self.ledger.entry(self.number)
    }

    /// Returns the function invoked.
    #[inline]
    pub fn f(self) -> &'h Function {
        self.ledger.function(self.entry())
    }

    /// Returns the key operated on.
    #[inline]
    pub fn key(self) -> Option<&'h str> {
        self.entry().key.map(|key| self.ledger.words().str(key))
    }

    /// Returns the node that received the request.
    #[inline]
    pub fn node(self) -> Option<&'h str> {
        self.entry().node.map(|node| self.ledger.words().str(node))
    }

    /// Builds the argument of the invocation.
    pub fn argument(self) -> Value {
        self.ledger.value(self.entry().argument)
    }

    /// Builds the reply if the operation was acknowledged.
    pub fn reply(self) -> Option<Value> {
        self.is_ok().then(|| self.ledger.reply(self.entry()))
    }

    /// Returns how the operation ended.
    #[inline]
    pub fn outcome(self) -> Ended {
        self.entry().ended
    }

    /// Returns why the operation ended as `fail` or `info`.
    #[inline]
    pub fn error(self) -> Option<&'h str> {
        self.ledger.error(self.number)
    }

    /// Returns the line of the invocation, from zero.
    #[inline]
    pub fn invoked(self) -> usize {
        self.entry().invoked as usize
    }

    /// Returns the line of the completion, from zero, if one is recorded.
    #[inline]
    pub fn completed(self) -> Option<usize> {
        self.ended().map(|_| self.entry().completed as usize)
    }

    /// Returns the time of the invocation, in nanoseconds since the run began.
    #[inline]
    pub fn began(self) -> u64 {
        self.entry().began_at
    }

    /// Returns the time of the completion, in nanoseconds since the run began.
    #[inline]
    pub fn ended(self) -> Option<u64> {
        self.entry().completed_at()
    }

    /// Returns how many nanoseconds before its invocation the operation was due.
    #[inline]
    pub fn waited(self) -> u64 {
        self.ledger.waited(self.number)
    }

    /// Whether the operation was acknowledged.
    #[inline]
    pub fn is_ok(self) -> bool {
        self.entry().is_ok()
    }

    /// Whether the client abandoned it.
    pub fn is_abandoned(self) -> bool {
        self.error() == Some(Operation::ABANDONED)
    }

    /// Whether the operation is a write, a delete or an add.
    #[inline]
    pub fn is_update(self) -> bool {
        self.is_overwrite() || matches!(self.f(), Function::Add)
    }

    /// Whether the operation is a write or a delete.
    #[inline]
    pub fn is_overwrite(self) -> bool {
        matches!(self.f(), Function::Write | Function::Delete)
    }

    /// Whether a coordinator served the operation, as opposed to a direct read of one replica.
    #[inline]
    pub fn is_coordinated(self) -> bool {
        !matches!(self.f(), Function::ReadReplica)
    }
}
