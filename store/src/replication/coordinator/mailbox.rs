//! Mailboxes: receive the results of a request's calls from other threads and tasks: a link's task,
//! the thread that commits, or the client's own.
//!
//! While the client waits, its task reads the results. After the client has its answer, the
//! request's driver is kept in the mailbox, and each task that delivers a result drives the request
//! on. So a request needs no task of its own, neither before its answer nor after.
//!
//! ```text
//! driven by the client's task -> in the mailbox -> driven by a task that delivers -> in the mailbox … -> done
//! ```
//!
//! Invariant: before a task leaves the driver in the mailbox, it checks for new results under the
//! lock under which they are delivered; so no result is missed.

use std::future::poll_fn;
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

use smallvec::SmallVec;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::Coordinator;
use super::request_driver::RequestDriver;
use crate::peer::CallError;
use crate::replication::request::Reply;

/// Results that usually wait here together, at most.
const LETTERS: usize = 2;

/// The number of a call, and its result.
pub(super) type CallResult = (usize, Result<Reply, CallError>);

/// The mailbox of one request.
pub(super) struct Mailbox {
    pub(super) coordinator: Arc<Coordinator>,
    /// A blocking lock, held only to move the driver or results in or out.
    desk: Mutex<MailboxState>,
}

#[derive(Default)]
struct MailboxState {
    letters: SmallVec<CallResult, LETTERS>,
    /// Wakes the client's task while it sleeps.
    reader: Option<Waker>,
    /// The driver of a request whose client has its answer, while no task drives it. The token
    /// counts the request among the background tasks.
    request_driver: Option<(Box<RequestDriver>, TaskTrackerToken)>,
}

impl Mailbox {
    pub(super) fn new(coordinator: Arc<Coordinator>) -> Arc<Mailbox> {
        Arc::new(Mailbox { coordinator, desk: Mutex::default() })
    }

    /// Delivers a result. May drive the request on, so the caller must hold no lock that this
    /// needs: of key stripes, hints or links.
    pub(super) fn deliver(self: &Arc<Self>, result: CallResult) {
        let mut desk = self.desk();
        desk.letters.push(result);
        let (reader, request_driver) = (desk.reader.take(), desk.request_driver.take());
        drop(desk);
        if let Some(reader) = reader {
            reader.wake();
        }
        if let Some((request_driver, late)) = request_driver {
            self.attend(request_driver, late);
        }
    }

    /// Takes all results that have arrived.
    pub(super) fn letters(&self) -> SmallVec<CallResult, LETTERS> {
        mem::take(&mut self.desk().letters)
    }

    /// Waits until there is a result.
    pub(super) async fn arrival(&self) {
        poll_fn(|context| {
            let mut desk = self.desk();
            if !desk.letters.is_empty() {
                return Poll::Ready(());
            }
            desk.reader = Some(context.waker().clone());
            Poll::Pending
        })
        .await;
    }

    /// Stores the driver of a request whose client was answered or has disconnected. Tasks that
    /// deliver further results drive it on.
    pub(super) fn release_driver(self: &Arc<Self>, mut request_driver: Box<RequestDriver>) {
        self.wake_engine_for_writes(&mut request_driver);
        self.attend(request_driver, self.coordinator.late.token());
    }

    /// Drives the request while there are results. Its answers are discarded, as the client is
    /// gone.
    fn attend(self: &Arc<Self>, mut request_driver: Box<RequestDriver>, late: TaskTrackerToken) {
        loop {
            let mut desk = self.desk();
            if desk.letters.is_empty() {
                if !request_driver.is_over() {
                    request_driver.set_mailbox(None);
                    desk.request_driver = Some((request_driver, late));
                }
                return;
            }
            let letters = mem::take(&mut desk.letters);
            drop(desk);
            request_driver.set_mailbox(Some(self.clone()));
            let _told = request_driver.read(letters);
            self.wake_engine_for_writes(&mut request_driver);
        }
    }

    /// Wakes the engine's thread to commit writes that the request has queued. Does not commit them
    /// here, because the thread that delivers a result may be the one that commits.
    fn wake_engine_for_writes(&self, request_driver: &mut RequestDriver) {
        if request_driver.has_queued_writes() {
            request_driver.clear_queued_writes();
            self.coordinator.replica.wake();
        }
    }

    /// The state is valid after every statement, so a poisoned lock can be used.
    fn desk(&self) -> MutexGuard<'_, MailboxState> {
        self.desk.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
