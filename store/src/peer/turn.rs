//! Reads only the newest connection of each node.
//!
//! A node sends its requests over one connection at a time, in order, and dials another only after
//! it has abandoned the one before. Requests sent over the old connection may still be unread here,
//! and must not be executed after those of the new one: a copy of a record that is late by an
//! outage could bring a deleted key back. So before a new connection is read, reading the older one
//! ends, and its unread requests are discarded.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::{Mutex as Seat, OwnedMutexGuard};
use tokio_util::sync::CancellationToken;

/// The connections that may be read, one for each node.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    // A blocking lock, held for a lookup, never across an await. The map has at most one entry for
    // each member.
    newest: Mutex<HashMap<Arc<str>, Newest>>,
}

/// The newest connection of a node.
#[derive(Debug, Default)]
struct Newest {
    /// Cancelled when there is a newer connection.
    over: CancellationToken,
    /// Locked by the connection that is being read.
    seat: Arc<Seat<()>>,
}

/// The right to read a connection, until [`Turn::over`] returns; released when dropped.
#[derive(Debug)]
pub(super) struct Turn {
    over: CancellationToken,
    _seat: OwnedMutexGuard<()>,
}

impl Turns {
    /// Waits until no older connection of `node` is being read.
    pub(super) async fn take(&self, node: &Arc<str>) -> Turn {
        let over = CancellationToken::new();
        let seat = {
            let mut newest = self.newest.lock().unwrap_or_else(PoisonError::into_inner);
            let newest = newest.entry(node.clone()).or_default();
            std::mem::replace(&mut newest.over, over.clone()).cancel();
            newest.seat.clone()
        };
        Turn { over, _seat: seat.lock_owned().await }
    }

    /// Whether a connection of `node` is being read.
    pub(super) fn is_taken(&self, node: &str) -> bool {
        let newest = self.newest.lock().unwrap_or_else(PoisonError::into_inner);
        newest.get(node).is_some_and(|it| it.seat.try_lock().is_err())
    }
}

impl Turn {
    /// Returns when a newer connection must be read.
    pub(super) async fn over(&self) {
        self.over.cancelled().await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn the_newest_is_read_once_those_before_have_stopped() {
        let (turns, n1) = (Turns::default(), Arc::from("n1"));
        let oldest = turns.take(&n1).await;
        assert!(oldest.over().now_or_never().is_none());
        let mut older = Box::pin(turns.take(&n1));
        assert!(older.as_mut().now_or_never().is_none());
        oldest.over().await;
        let mut newest = Box::pin(turns.take(&n1));
        assert!(newest.as_mut().now_or_never().is_none());
        drop(oldest);
        assert!(
            newest.as_mut().now_or_never().is_none(),
            "an older connection is still being read"
        );
        let older = older.await;
        older.over().await;
        drop(older);
        assert!(newest.await.over().now_or_never().is_none());
    }

    #[tokio::test]
    async fn one_node_does_not_wait_for_another() {
        let turns = Turns::default();
        let first = turns.take(&Arc::from("n1")).await;
        turns.take(&Arc::from("n2")).await;
        assert!(first.over().now_or_never().is_none());
    }
}
