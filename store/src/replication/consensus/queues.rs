//! Operations that wait for this node's current proposal on their key, and then form the next batch.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use crate::operation::{Applied, Operation};
use crate::replication::request::Failure;

/// An operation with its client, and its permit from the limit of concurrent requests.
pub(crate) type Queued =
    (Operation, (oneshot::Sender<Result<Applied, Failure>>, OwnedSemaphorePermit));

/// Has an entry for each key with a task that proposes.
#[derive(Default)]
pub(crate) struct Queues(Mutex<HashMap<Bytes, Vec<Queued>>>);

impl Queues {
    /// Returns whether the caller must start the key's task.
    pub(crate) fn push(&self, key: Bytes, operation: Queued) -> bool {
        let mut queues = self.lock();
        let entry = queues.entry(key);
        let is_first = matches!(entry, Entry::Vacant(_));
        entry.or_default().push(operation);
        is_first
    }

    /// Returns the next batch. After `None` the key's task must end.
    pub(crate) fn take(&self, key: &Bytes) -> Option<Vec<Queued>> {
        let mut queues = self.lock();
        let batch = std::mem::take(queues.get_mut(key)?);
        if batch.is_empty() {
            queues.remove(key);
            return None;
        }
        Some(batch)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Bytes, Vec<Queued>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
