//! Requests that have begun, as their clients see them: a client waits for the answer.
//!
//! A connection begins all its requests before it waits for any of them, so that their writes share
//! a commit, and their calls to one node share a packet.

use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::BoxFuture;
use tokio::time::sleep_until;

use super::atomic::Atomic;
use super::broadcast::Broadcast;
use super::digest_read::DigestRead;
use super::mailbox::Mailbox;
use super::request_driver::{RequestDriver, RequestResult};
use crate::replication::request::Failure;
use crate::turn::yield_to_ready_tasks;

/// A request that has begun.
pub enum Begun {
    /// The answer is known.
    Over(RequestResult),
    /// The request waits for replies.
    UnderWay(UnderWay),
    /// The request waits for other nodes to confirm the digest of this node's copy.
    DigestRead(DigestRead),
    /// The request waits for all replicas to store the record.
    Broadcast(Broadcast),
    /// The request is an atomic operation.
    Atomic(Atomic),
}

/// A request whose client waits. If this is dropped, the request continues without a client.
pub struct UnderWay {
    /// `None` once the client has its answer.
    request_driver: Option<Box<RequestDriver>>,
    mailbox: Arc<Mailbox>,
}

impl Begun {
    pub(super) fn new(mut request_driver: RequestDriver, told: Option<RequestResult>) -> Begun {
        match told {
            Some(told) if request_driver.is_over() => Begun::Over(told),
            told => {
                let mailbox = request_driver.mailbox().clone();
                match told {
                    Some(told) => {
                        mailbox.release_driver(Box::new(request_driver));
                        Begun::Over(told)
                    }
                    None => Begun::UnderWay(UnderWay {
                        request_driver: Some(Box::new(request_driver)),
                        mailbox,
                    }),
                }
            }
        }
    }

    pub(super) fn refused(failure: Failure) -> Begun {
        Begun::Over(Err(failure))
    }

    /// Waits for the answer.
    pub async fn end(self) -> RequestResult {
        match self {
            Begun::Over(told) => told,
            Begun::UnderWay(_) | Begun::Atomic(_) => self.end_apart().await,
            Begun::DigestRead(digest_read) => digest_read.end().await,
            Begun::Broadcast(broadcast) => broadcast.end().await,
        }
    }

    /// Waits for the answer in a boxed future. A caller that awaits [`Begun::end`] contains its
    /// future and moves it around even if the answer is known already, so the large and rare cases
    /// are boxed.
    pub(super) fn end_apart(self) -> BoxFuture<'static, RequestResult> {
        match self {
            Begun::UnderWay(under_way) => Box::pin(under_way.end()),
            Begun::Atomic(atomic) => Box::pin(atomic.end()),
            begun => Box::pin(begun.end()),
        }
    }

    /// Whether this request has queued writes in the local engine for which no commit has been
    /// started.
    pub fn has_queued_writes(&self) -> bool {
        match self {
            Begun::UnderWay(under_way) => under_way.has_queued_writes(),
            Begun::Broadcast(broadcast) => broadcast.has_queued_write(),
            Begun::Over(_) | Begun::DigestRead(_) | Begun::Atomic(_) => false,
        }
    }

    /// Called after a commit of the local engine: returns the answer if it is known now.
    pub fn answer_after_commit(&mut self) -> Option<RequestResult> {
        match self {
            Begun::UnderWay(under_way) => under_way.answer_after_commit(),
            Begun::Broadcast(broadcast) => broadcast.answer_after_commit(),
            Begun::Over(_) | Begun::DigestRead(_) | Begun::Atomic(_) => None,
        }
    }
}

impl UnderWay {
    fn has_queued_writes(&self) -> bool {
        self.request_driver
            .as_ref()
            .is_some_and(|request_driver| request_driver.has_queued_writes())
    }

    /// See [`Begun::answer_after_commit`].
    fn answer_after_commit(&mut self) -> Option<RequestResult> {
        self.request_driver.as_mut()?.clear_queued_writes();
        self.look()
    }

    /// Returns the answer if the replies received so far decide it.
    fn look(&mut self) -> Option<RequestResult> {
        let request_driver = self.request_driver.as_mut()?;
        let letters = self.mailbox.letters();
        let told = if letters.is_empty() { None } else { request_driver.read_in_time(letters) };
        self.unless_told(told)
    }

    /// Waits for the answer.
    pub async fn end(mut self) -> RequestResult {
        let mut sleep = pin!(sleep_until(self.due().into()));
        loop {
            if let Some(told) = self.look() {
                return told;
            }
            if self.has_queued_writes() {
                // Yields first, so that other tasks can add their writes to the same commit.
                yield_to_ready_tasks().await;
                self.mailbox.coordinator.replica.lead();
                if let Some(told) = self.answer_after_commit() {
                    return told;
                }
                continue;
            }
            let due = self.due().into();
            if sleep.deadline() != due {
                sleep.as_mut().reset(due);
            }
            tokio::select! {
                biased;
                () = self.mailbox.arrival() => {}
                () = sleep.as_mut() => {
                    if let Some(told) = self.on_timer() {
                        return told;
                    }
                }
            }
        }
    }

    fn on_timer(&mut self) -> Option<RequestResult> {
        let told = self.request_driver.as_mut()?.on_timer(Instant::now());
        self.unless_told(told)
    }

    /// After the answer, the request continues without its client.
    fn unless_told(&mut self, told: Option<RequestResult>) -> Option<RequestResult> {
        if told.is_some() {
            self.release_driver();
        }
        told
    }

    fn release_driver(&mut self) {
        if let Some(request_driver) =
            self.request_driver.take().filter(|request_driver| !request_driver.is_over())
        {
            self.mailbox.release_driver(request_driver);
        }
    }

    fn due(&self) -> Instant {
        self.request_driver
            .as_ref()
            .expect("a request is driven until its client is answered")
            .due()
    }
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        self.release_driver();
    }
}
