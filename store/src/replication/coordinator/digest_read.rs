//! Digest reads: the fast path of a request for which other replicas have the same copy as this
//! node.
//!
//! Most copies agree most of the time. So a primary reads its own copy, and asks as many other
//! replicas as the quorum needs whether theirs has the same digest. If all confirm, the join is the
//! own copy, no replica is behind, and no repair is needed. A read is then finished; a register's
//! write knows the highest tag, and continues with a [`Broadcast`]. If a replica has another copy,
//! fails or is silent for long, the operation starts over as a
//! [`Request`](crate::replication::request::Request). This is safe, because questions change nothing and can be
//! repeated.
//!
//! A digest read has no timer: the links report questions that waited too long.
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.5 (the quorum); this path returns what the
//! quorum would.

use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Instant;

use bytes::Bytes;

use super::admission::Admission;
use super::broadcast::Broadcast;
use super::request_driver::{HEDGE_SHARE, RequestResult};
use super::{Begun, Coordinator};
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::events::{RequestKind, Response, Trace};
use crate::peer::message::{Answer, Ask, OwnCopy, ReplicaRead};
use crate::peer::{CallError, Urgency};
use crate::replication::request::{Goal, Outcome};
use crate::replication::shortcut::Agreement;
use crate::replication::version::Encoded;

/// A request that waits for other replicas to confirm the digest of the local copy.
pub struct DigestRead(Arc<Question>);

/// The question to the other replicas, and the state of their answers.
struct Question {
    coordinator: Arc<Coordinator>,
    key: Bytes,
    home: Arc<Home>,
    /// The local copy, whose digest is compared.
    own: Encoded,
    goal: Goal,
    r: Level,
    w: Level,
    deadline: Instant,
    /// A blocking lock, held only to count one answer.
    heard: Mutex<Heard>,
}

struct Heard {
    agreement: Agreement,
    client: Option<Waker>,
    /// The admission of a write; reads need none.
    admission: Option<Admission>,
    /// The trace of a read.
    trace: Option<Trace>,
}

impl DigestRead {
    /// Begins to read `key`; the answer may be known at once. Returns `None` if a digest read is
    /// not possible.
    pub(super) fn begin_read(
        coordinator: &Arc<Coordinator>,
        key: &Bytes,
        home: &Arc<Home>,
        r: Level,
    ) -> Option<Begun> {
        let agreement = Agreement::for_read(home, r, |nodes| coordinator.view.are_up(nodes))?;
        let own = DigestRead::own_copy(coordinator, key, home)?;
        if agreement.verdict() == Some(true) {
            Trace::record(RequestKind::Read, key, home, [coordinator.me()]);
            return Some(Begun::Over(Ok(Outcome::Read(Some(own)))));
        }
        let (levels, heard) = ((r, home.settings.w), Heard::new(agreement, None));
        DigestRead::begin(coordinator, key, home, own, Goal::Read, levels, heard)
            .map(Begun::DigestRead)
    }

    /// Begins to find the highest tag of `key`, which the write of `goal` must exceed. Returns `None`
    /// under the same conditions as [`DigestRead::begin_read`], or if the write could not use a
    /// broadcast.
    pub(super) fn begin_write(
        coordinator: &Arc<Coordinator>,
        key: &Bytes,
        home: &Arc<Home>,
        goal: &Goal,
        (r, w): (Level, Level),
    ) -> Option<Begun> {
        let agreement = Agreement::for_write(home, (r, w), |nodes| coordinator.view.are_up(nodes))?;
        // The write must be admitted before its tag is read: it counts as begun from then on.
        let heard = Heard::new(agreement, Some(coordinator.admit()?));
        let own = DigestRead::own_copy(coordinator, key, home)?;
        own.tag_counter()?;
        let goal = goal.clone();
        DigestRead::begin(coordinator, key, home, own, goal, (r, w), heard).map(Begun::DigestRead)
    }

    /// The local copy, unless this node may lack data and must not count in a quorum.
    fn own_copy(coordinator: &Coordinator, key: &Bytes, home: &Home) -> Option<Encoded> {
        coordinator.replica.answers(home).ok()?;
        let own = coordinator.replica.copy(home, key).ok()?;
        own.filter(|own| own.is_readable(|| coordinator.replica.now_ms()))
    }

    /// Asks as many replicas as are missing in the quorum whether their copy is the same.
    fn begin(
        coordinator: &Arc<Coordinator>,
        key: &Bytes,
        home: &Arc<Home>,
        own: Encoded,
        goal: Goal,
        (r, w): (Level, Level),
        heard: Heard,
    ) -> Option<DigestRead> {
        let asked = heard.agreement.asked(home);
        let (now, patience) = (Instant::now(), coordinator.request_timeout());
        let known = Some(own.digest());
        let question = Arc::new(Question {
            coordinator: coordinator.clone(),
            key: key.clone(),
            home: home.clone(),
            own,
            goal,
            r,
            w,
            deadline: now + patience,
            heard: Mutex::new(heard),
        });
        let patience = now + patience / HEDGE_SHARE;
        for node in asked {
            let (heard, from) = (question.clone(), node.clone());
            let told = Box::new(move |answer| heard.hear(&from, &answer));
            let ask = Ask::Read(ReplicaRead { key: key.clone(), known, ..ReplicaRead::default() });
            if coordinator.peers.ask(node, ask, Urgency::Now, patience, told).is_err() {
                // The calls already made keep the question alive, but a request needs its
                // admission.
                question.heard().admission = None;
                return None;
            }
        }
        Some(DigestRead(question))
    }

    /// Waits for the answer.
    pub async fn end(self) -> RequestResult {
        let DigestRead(question) = self;
        if !question.is_agreed().await {
            return question.start_over().end_apart().await;
        }
        match question.write_above() {
            None => Ok(question.finish_read()),
            Some(begun) => begun.end_apart().await,
        }
    }
}

impl Heard {
    fn new(agreement: Agreement, admission: Option<Admission>) -> Heard {
        let trace = Trace::begin(RequestKind::Read).filter(|_| admission.is_none());
        Heard { agreement, client: None, admission, trace }
    }
}

impl Question {
    /// Begins the write with the next tag above the local copy's, if the operation is a write.
    fn write_above(&self) -> Option<Begun> {
        let Question { coordinator, key, home, own, goal, w, deadline, .. } = self;
        let write = goal.write()?;
        let highest = own.tag_counter().expect("a write begins only if the own copy has a tag");
        let admission =
            self.heard().admission.take().expect("a write keeps its admission until it begins");
        let record = goal.add_expiry(write.tagged(coordinator.me(), goal.highest_counter(highest)));
        let begun = Broadcast::begin(coordinator, key, home, *w, record, *deadline, admission);
        Some(begun.map_or_else(|| self.start_over(), Begun::Broadcast))
    }

    /// Traces a read whose replicas agree, and returns its outcome.
    fn finish_read(&self) -> Outcome {
        let trace = self.heard().trace.take();
        if let Some(mut trace) = trace {
            trace.add(Response::Answered, self.coordinator.me(), None);
            trace.finish(&self.key, &self.home);
        }
        Outcome::Read(Some(self.own.clone()))
    }

    /// Starts over with a request, which handles every case.
    fn start_over(&self) -> Begun {
        let Question { coordinator, key, home, goal, r, w, deadline, .. } = self;
        let mut target = coordinator.target(home, *r, *w);
        let mut heard = self.heard();
        target.down.extend_from_slice(heard.agreement.asked_last(home));
        // No record was sent yet, so the request is admitted anew, as one that begins now.
        heard.admission = None;
        drop(heard);
        coordinator.begin(key.clone(), home.clone(), target, goal.clone(), *deadline)
    }

    fn hear(&self, from: &NodeId, answer: &Result<Answer, CallError>) {
        let mut heard = self.heard();
        let is_same = answer.as_ref().ok();
        let is_same = is_same.map(|it| matches!(it, Answer::Record(OwnCopy { same: true, .. })));
        heard.agreement.hear(from, is_same);
        if let Some(trace) = &mut heard.trace {
            trace.add(Response::Answered, from, None);
        }
        let client = heard.agreement.verdict().and_then(|_| heard.client.take());
        drop(heard);
        if let Some(client) = client {
            client.wake();
        }
    }

    /// Waits until all replicas have confirmed the digest, or one has not.
    async fn is_agreed(&self) -> bool {
        poll_fn(|context| {
            let mut heard = self.heard();
            if let Some(is_agreed) = heard.agreement.verdict() {
                return Poll::Ready(is_agreed);
            }
            heard.client = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    /// The state is valid after every statement, so a poisoned lock can be used.
    fn heard(&self) -> MutexGuard<'_, Heard> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
