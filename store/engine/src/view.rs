//! Holds the current state of the tree and notifies threads when it changes.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, PoisonError, RwLock};
use std::time::Duration;

use super::pressure::Load;
use super::state::State;

/// The current state of the tree.
pub(super) struct View {
    /// Sizes that backpressure depends on, kept outside the lock so that a writer can check them without
    /// taking a reference to the state.
    frozen: AtomicUsize,
    level0: AtomicUsize,
    /// Locked only to clone or replace the `Arc`.
    current: RwLock<Arc<State>>,
    /// Incremented with every change. It has its own mutex so that threads waiting for changes do not block
    /// readers.
    generation: Mutex<u64>,
    changed: Condvar,
}

impl View {
    pub(super) fn new(state: State) -> View {
        let (frozen, level0) = (AtomicUsize::new(0), AtomicUsize::new(state.levels.level(0).len()));
        let current = RwLock::new(Arc::new(state));
        View { frozen, level0, current, generation: Mutex::new(0), changed: Condvar::new() }
    }

    /// Returns the current state.
    pub(super) fn current(&self) -> Arc<State> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the state by the result of `edit` and wakes waiting threads.
    pub(super) fn edit(&self, edit: impl FnOnce(&State) -> State) {
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        *current = Arc::new(edit(&current));
        self.frozen.store(current.frozen.len(), Relaxed);
        self.level0.store(current.levels.level(0).len(), Relaxed);
        drop(current);
        self.nudge();
    }

    /// Returns the sizes that backpressure depends on; they may be slightly out of date.
    pub(super) fn load(&self) -> Load {
        Load { frozen: self.frozen.load(Relaxed), level0: self.level0.load(Relaxed) }
    }

    /// Number of changes so far. Read it before the state: [`View::wait`] then returns at once if the state
    /// has changed since.
    pub(super) fn generation(&self) -> u64 {
        *self.generation.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes waiting threads so that they check their condition again.
    pub(super) fn nudge(&self) {
        *self.generation.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        self.changed.notify_all();
    }

    /// Waits until the generation differs from `seen`, at most for `patience`.
    pub(super) fn wait(&self, seen: u64, patience: Duration) {
        let generation = self.generation.lock().unwrap_or_else(PoisonError::into_inner);
        let unchanged = |generation: &mut u64| *generation == seen;
        // Whether the state changed or the time passed does not matter: the caller checks the state again.
        drop(self.changed.wait_timeout_while(generation, patience, unchanged));
    }
}
