//! The memory of one connection, as charged to the [`Budget`].
//!
//! The first [`FREE_BYTES`] are not charged. So a connection with small requests takes no lock,
//! never waits for memory and is never evicted.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::budget::{Budget, OverBudget, Signals};

/// The memory that every connection may use, and the unit in which more is charged.
const FREE_BYTES: usize = 32 << 10;

tokio::task_local! {
    /// The account of the connection that this task serves.
    pub(super) static ACCOUNT: Arc<Account>;
}

/// The memory of one connection. Only its task uses the counters; they are atomic because that
/// task may move between threads.
pub(super) struct Account {
    id: i64,
    budget: Arc<Budget>,
    signals: Signals,
    buffer_bytes: AtomicUsize,
    reserved_bytes: AtomicUsize,
    charged_bytes: AtomicUsize,
}

impl Account {
    pub(super) fn new(id: i64, budget: Arc<Budget>) -> Account {
        let (signals, buffer_bytes, reserved_bytes, charged_bytes) = Default::default();
        Account { id, budget, signals, buffer_bytes, reserved_bytes, charged_bytes }
    }

    /// Sets the size of the connection's buffers, and waits until the budget has room for them.
    pub(super) async fn hold(&self, buffer_bytes: usize) -> Result<(), OverBudget> {
        self.buffer_bytes.store(buffer_bytes, Relaxed);
        let total = buffer_bytes + self.reserved_bytes.load(Relaxed);
        let due = total.saturating_sub(FREE_BYTES).next_multiple_of(FREE_BYTES);
        if due == 0 && !self.is_charged() {
            return Ok(());
        }
        if due == self.charged_bytes.load(Relaxed) && !self.signals.evicted.is_cancelled() {
            return Ok(());
        }
        let victims = self.budget.charge(self.id, due, &self.signals)?;
        self.charged_bytes.store(due, Relaxed);
        for closed in victims {
            let wait = self.signals.evicted.run_until_cancelled(closed.cancelled());
            Box::pin(wait).await.ok_or(OverBudget)?;
        }
        Ok(())
    }

    /// Returns when the connection must close to make room for another.
    pub(super) async fn evicted(&self) -> OverBudget {
        if !self.is_charged() {
            // Saves registering a waiter.
            return std::future::pending().await;
        }
        self.signals.evicted.cancelled().await;
        OverBudget
    }

    fn is_charged(&self) -> bool {
        self.charged_bytes.load(Relaxed) > 0
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.budget.release(self.id);
    }
}

/// Memory that a command uses while it builds a reply whose size only the client limits.
pub(crate) struct Reservation {
    account: Arc<Account>,
    bytes: usize,
}

impl Reservation {
    /// An empty reservation. *Panics* outside the task of a client connection.
    pub(crate) fn for_this_connection() -> Reservation {
        Reservation { account: ACCOUNT.get(), bytes: 0 }
    }

    /// Waits until the budget has room for `bytes` more.
    pub(crate) async fn grow(&mut self, bytes: usize) -> Result<(), OverBudget> {
        self.bytes += bytes;
        self.account.reserved_bytes.fetch_add(bytes, Relaxed);
        self.account.hold(self.account.buffer_bytes.load(Relaxed)).await
    }
}

impl Drop for Reservation {
    /// The memory stays charged until the connection accounts for the reply.
    fn drop(&mut self) {
        self.account.reserved_bytes.fetch_sub(self.bytes, Relaxed);
    }
}
