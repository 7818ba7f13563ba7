//! A history on the user's own types, which threads can record together.
//!
//! One lock numbers all invocations and completions, so real-time order needs no clock.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The operations on one object, with inputs `I` and outputs `O`, in real-time order.
///
/// Call [`invoke`](Self::invoke) before an operation starts, and complete it after it has ended.
///
/// ```
/// use std::sync::atomic::{AtomicU32, Ordering};
///
/// use checker::{CheckResult, SequentialModel, TypedHistory};
///
/// #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// struct FetchAdd(u32);
///
/// impl SequentialModel for FetchAdd {
///     type Input = u32;
///     type Output = u32;
///
///     fn step(&mut self, amount: &u32) -> u32 {
///         self.0 += amount;
///         self.0 - amount
///     }
/// }
///
/// let (counter, history) = (AtomicU32::new(0), TypedHistory::new());
/// std::thread::scope(|scope| {
///     for _ in 0..4 {
///         scope.spawn(|| {
///             for amount in 1..100 {
///                 let add = history.invoke(amount);
///                 add.ok(counter.fetch_add(amount, Ordering::SeqCst));
///             }
///         });
///     }
/// });
/// assert_eq!(checker::check(&FetchAdd(0), &history), CheckResult::Valid);
/// ```
#[derive(Debug)]
pub struct TypedHistory<I, O>(Mutex<Log<I, O>>);

#[derive(Debug)]
pub(super) struct Log<I, O> {
    /// Sorted by invocation.
    pub(super) operations: Vec<TypedOperation<I, O>>,
    events: u32,
}

/// An operation. `invoked` and `returned` are the positions of its events in real-time order.
#[derive(Debug)]
pub(super) struct TypedOperation<I, O> {
    pub(super) input: I,
    pub(super) invoked: u32,
    pub(super) completion: Completion<O>,
}

#[derive(Debug)]
pub(super) enum Completion<O> {
    Ok { output: O, returned: u32 },
    Failed,
    Indeterminate,
}

impl<I, O> TypedHistory<I, O> {
    /// Creates an empty history.
    pub fn new() -> Self {
        TypedHistory(Mutex::new(Log { operations: Vec::new(), events: 0 }))
    }

    /// Records that an operation is about to start.
    pub fn invoke(&self, input: I) -> PendingOperation<'_, I, O> {
        let mut log = self.lock();
        let (invoked, completion) = (log.next_event(), Completion::Indeterminate);
        log.operations.push(TypedOperation { input, invoked, completion });
        PendingOperation { history: self, index: log.operations.len() - 1 }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Log<I, O>> {
        // A model that panics during a check poisons the lock, but changes nothing.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<I, O> Default for TypedHistory<I, O> {
    fn default() -> Self {
        TypedHistory::new()
    }
}

impl<I, O> Log<I, O> {
    fn next_event(&mut self) -> u32 {
        self.events = self.events.checked_add(1).expect("a history has fewer than 2^32 events");
        self.events - 1
    }
}

/// An operation of a [`TypedHistory`] that has not completed. If it is dropped, for example by a
/// panic or a cancelled future, the operation is indeterminate.
#[derive(Debug)]
#[must_use = "complete the operation with `ok`, `fail` or `indeterminate`"]
pub struct PendingOperation<'h, I, O> {
    history: &'h TypedHistory<I, O>,
    index: usize,
}

impl<I, O> PendingOperation<'_, I, O> {
    /// Records that the operation took effect and returned `output`.
    pub fn ok(self, output: O) {
        self.complete(|returned| Completion::Ok { output, returned });
    }

    /// Records that the operation did not take effect and never will.
    pub fn fail(self) {
        self.complete(|_| Completion::Failed);
    }

    /// Records that the operation may take effect at any time after its invocation, or never, as
    /// after a timeout.
    pub fn indeterminate(self) {
        self.complete(|_| Completion::Indeterminate);
    }

    fn complete(self, completion: impl FnOnce(u32) -> Completion<O>) {
        let mut log = self.history.lock();
        log.operations[self.index].completion = completion(log.next_event());
    }
}
