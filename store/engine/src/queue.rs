//! Queue of batches that wait to be committed to the log.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::Thread;

use crate::interface::{Batch, Done, EngineError};
use crate::shield::catch_panic;

/// Batches that wait to be committed, with a limit on their memory.
pub(super) struct Queue {
    /// A plain mutex, because it is only held to add or take batches, never while waiting.
    state: Mutex<State>,
    /// Signals the commit thread that batches arrived, or that the queue has ended.
    arrived: Condvar,
    /// Memory limit. Further batches are refused instead of letting memory grow without bound.
    bytes_max: usize,
}

/// Memory of a batch beyond its entries: queue slot, entry list, callback.
const BATCH_OVERHEAD_BYTES: usize = 256;
/// Memory of an entry beyond its bytes: two handles, two allocations.
const ENTRY_OVERHEAD_BYTES: usize = 128;

/// A queued batch with the callback for its result.
pub(super) struct Waiting {
    pub(super) batch: Batch,
    pub(super) done: Done,
    /// The thread that waits for the result and commits the batch itself if no other thread does. `None` if a
    /// thread of the engine must commit it.
    pub(super) owner: Option<Thread>,
}

#[derive(Default)]
struct State {
    waiting: Vec<Waiting>,
    /// Memory that the queued batches take.
    bytes: usize,
    /// Wakes the commit thread although no batch is queued, for example to rotate the log.
    is_nudged: bool,
    /// Whether the commit thread waits for a signal. Each signal costs a system call.
    is_asleep: bool,
    /// Why no more batches are accepted; `None` while they are.
    ended: Option<String>,
}

/// Why [`Queue::wait`] returned.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Woken {
    /// Batches are queued, or [`Queue::nudge`] was called.
    Work,
    /// The queue is empty and accepts no more batches.
    Ended,
}

impl Queue {
    pub(super) fn new(bytes_max: usize) -> Queue {
        Queue { state: Mutex::default(), arrived: Condvar::new(), bytes_max }
    }

    /// Queues a batch without waking a thread. Returns the batch with the reason if it is refused.
    pub(super) fn add(&self, one: Waiting) -> Result<(), (EngineError, Waiting)> {
        let bytes = bytes_of(&one.batch);
        let mut state = self.lock();
        let refused = match &state.ended {
            Some(reason) => Some(EngineError::Closed(reason.clone())),
            // An empty queue accepts a batch of any size.
            None if state.bytes > 0 && state.bytes + bytes > self.bytes_max => {
                Some(EngineError::Overloaded { waiting_bytes: state.bytes })
            }
            None => None,
        };
        if let Some(error) = refused {
            return Err((error, one));
        }
        state.bytes += bytes;
        state.waiting.push(one);
        Ok(())
    }

    /// Wakes a thread that can commit the queued batches, if there are any. A leader must call this when it
    /// is done, or batches queued meanwhile would wait for ever.
    pub(super) fn hand_over(&self) {
        let mut state = self.lock();
        let Some(first) = state.waiting.first() else { return };
        if let Some(owner) = &first.owner {
            owner.unpark();
        } else if std::mem::take(&mut state.is_asleep) {
            drop(state);
            self.arrived.notify_one();
        }
    }

    /// Number of queued batches.
    pub(super) fn len(&self) -> usize {
        self.lock().waiting.len()
    }

    /// Moves all queued batches into `group`, in order. Returns the reason if no more are accepted.
    /// *Requires* an empty group, whose allocation the queue reuses.
    pub(super) fn take(&self, group: &mut Vec<Waiting>) -> Option<String> {
        assert!(group.is_empty(), "the batches taken before must have been answered");
        let mut state = self.lock();
        state.bytes = 0;
        std::mem::swap(&mut state.waiting, group);
        state.ended.clone()
    }

    /// Waits for batches or a call of `nudge`.
    pub(super) fn wait(&self) -> Woken {
        let mut state = self.lock();
        loop {
            if !state.waiting.is_empty() || std::mem::take(&mut state.is_nudged) {
                return Woken::Work;
            }
            if state.ended.is_some() {
                return Woken::Ended;
            }
            state.is_asleep = true;
            state = self.arrived.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Wakes the commit thread although no batch is queued.
    pub(super) fn nudge(&self) {
        self.lock().is_nudged = true;
        self.arrived.notify_one();
    }

    /// Accepts no more batches, because of `reason`; the first reason is kept. Queued batches are still
    /// committed.
    pub(super) fn end(&self, reason: &str) {
        self.lock().ended.get_or_insert_with(|| reason.to_owned());
        self.arrived.notify_all();
    }

    /// Accepts no more batches, and refuses the queued ones.
    pub(super) fn refuse_all(&self, reason: &str) {
        self.end(reason);
        let mut refused = Vec::new();
        self.take(&mut refused);
        for Waiting { done, .. } in refused {
            let why = EngineError::Closed(reason.to_owned());
            catch_panic(|| done(Err(why)));
        }
    }

    /// Returns why no more batches are accepted, or `None` while they are.
    pub(super) fn ended(&self) -> Option<String> {
        self.lock().ended.clone()
    }

    /// A poisoned lock is ignored: the state is valid after every statement.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Memory that a queued batch takes. Counting only its keys and values would let small batches take many
/// times the limit, and empty ones any amount.
fn bytes_of(batch: &Batch) -> usize {
    let bytes = |(key, value): &(_, _)| {
        let (key, value): (&bytes::Bytes, &Option<bytes::Bytes>) = (key, value);
        ENTRY_OVERHEAD_BYTES + key.len() + value.as_ref().map_or(0, bytes::Bytes::len)
    };
    BATCH_OVERHEAD_BYTES + batch.entries.iter().map(bytes).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use super::*;

    #[test]
    fn a_callback_that_panics_keeps_nobody_else_from_being_refused() {
        let queue = Queue::new(1 << 20);
        let told = Arc::new(AtomicUsize::new(0));
        let second = told.clone();
        let dones: [Done; 2] = [
            Box::new(|_| panic!("a planted panic")),
            Box::new(move |result| {
                assert!(matches!(result, Err(EngineError::Closed(_))), "{result:?}");
                second.fetch_add(1, Relaxed);
            }),
        ];
        for done in dones {
            let added = queue.add(Waiting { batch: Batch::default(), done, owner: None });
            assert!(added.is_ok());
        }
        queue.refuse_all("it broke");
        assert_eq!(told.load(Relaxed), 1);
    }

    #[test]
    fn batches_of_no_bytes_fill_the_queue_too() {
        let queue = Queue::new(10 * BATCH_OVERHEAD_BYTES);
        let waiting = || Waiting { batch: Batch::default(), done: Box::new(|_| ()), owner: None };
        let refused: Vec<EngineError> =
            (0..100).filter_map(|_| queue.add(waiting()).err()).map(|(why, _)| why).collect();
        assert_eq!((queue.len(), refused.len()), (10, 90));
        for why in refused {
            assert!(matches!(why, EngineError::Overloaded { .. }), "{why:?}");
        }
    }
}
