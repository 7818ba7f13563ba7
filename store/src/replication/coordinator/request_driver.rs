//! Drives one request: executes its actions and tracks its calls.
//!
//! Results that are known at once, like a read of the local copy, are passed to the request directly;
//! those of all other calls arrive through a [`Mailbox`]. So a request whose only replica is this
//! node is finished when it has begun, or when its write is committed, without a task, timer or
//! channel.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use smallvec::SmallVec;

use super::Coordinator;
use super::admission::Admission;
use super::mailbox::{CallResult, Mailbox};
use crate::cluster::placement::Home;
use crate::events::{Mechanism, RequestKind, Response, Trace};
use crate::mark::Mark;
use crate::peer::CallError;
use crate::replication::request::{
    Action, Actions, Call, CallId, Event, Failure, Goal, Outcome, Patience, Purpose, Reply, Request,
};
use crate::replication::version::Encoded;

/// The answer to the client.
pub(super) type RequestResult = Result<Outcome, Failure>;

/// One request with its calls in progress.
pub(super) struct RequestDriver {
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) key: Bytes,
    pub(super) home: Arc<Home>,
    pub(super) deadline: Instant,
    request: Request,
    /// Calls whose result was not known at once, indexed by their number; `None` after the result
    /// arrived.
    calls: SmallVec<Option<CallId>, 3>,
    open: usize,
    /// Created with the first call whose result is not known at once.
    mailbox: Option<Arc<Mailbox>>,
    /// Whether the local engine has queued writes of this request without starting a commit.
    has_queued_writes: bool,
    wake: Option<(Instant, Patience)>,
    /// `None` once the client has its answer.
    trace: Option<Trace>,
    _admission: Admission,
}

/// Spared replicas are asked after this fraction (1/100) of a request's time.
pub(super) const HEDGE_SHARE: u32 = 100;
/// Silent replicas get a stand-in after this fraction (1/4) of a request's time.
const STAND_IN_SHARE: u32 = 4;

/// Begins the trace of a request, with the acknowledgements that it takes over from a broadcast.
pub(super) fn begin_trace(goal: &Goal) -> Option<Trace> {
    let kind = if matches!(goal, Goal::Read) { RequestKind::Read } else { RequestKind::Write };
    let mut trace = Trace::begin(kind)?;
    if let Goal::Again(_, quorum) = goal {
        for node in quorum.acknowledged() {
            trace.add(Response::Acknowledged, node, None);
        }
    }
    Some(trace)
}

impl RequestDriver {
    /// A driver for `request`.
    pub(super) fn new(
        coordinator: Arc<Coordinator>,
        key: Bytes,
        home: Arc<Home>,
        deadline: Instant,
        request: Request,
        admission: Admission,
        trace: Option<Trace>,
    ) -> RequestDriver {
        RequestDriver {
            _admission: admission,
            coordinator,
            key,
            home,
            deadline,
            request,
            calls: SmallVec::new(),
            open: 0,
            mailbox: None,
            has_queued_writes: false,
            wake: None,
            trace,
        }
    }

    /// Executes `actions` and all that follow at once. Returns the client's answer if it is among
    /// them.
    pub(super) fn carry_out(&mut self, actions: Actions) -> Option<RequestResult> {
        let mut told = None;
        for action in actions {
            match action {
                Action::Call(id, call) => {
                    if let Some((id, heard)) = self.call(id, call) {
                        let actions = self.receive(&id, heard);
                        told = self.carry_out(actions).or(told);
                    }
                }
                Action::Answer(result) => {
                    if let Some(trace) = self.trace.take().filter(|_| result.is_ok()) {
                        trace.finish(&self.key, &self.home);
                    }
                    if result.is_err() {
                        Mark::QuorumMissed.hit();
                        self.coordinator.stats.quorum_failures.add();
                    }
                    told = Some(result);
                }
                Action::Hint { owner, record } => {
                    self.coordinator.hints.take(&owner, &self.key, &record.into_record());
                }
                Action::Wake(patience) => self.wake = Some((self.end_of(patience), patience)),
                Action::Count(event) => self.count(event),
            }
        }
        told
    }

    /// Passes results to the request, for each call only the first.
    pub(super) fn read(
        &mut self,
        letters: impl IntoIterator<Item = CallResult>,
    ) -> Option<RequestResult> {
        let mut told = None;
        for (number, heard) in letters {
            if let Some(id) = self.calls[number].take() {
                self.open -= 1;
                let actions = self.receive(&id, heard);
                told = self.carry_out(actions).or(told);
            }
        }
        told
    }

    /// Passes results to the request, unless the deadline has passed and they are too late to
    /// count. A node that catches up relies on deadlines: a coordinator that was frozen for a while
    /// must not count replies it was sent before.
    pub(super) fn read_in_time(
        &mut self,
        letters: impl IntoIterator<Item = CallResult>,
    ) -> Option<RequestResult> {
        if Instant::now() < self.deadline {
            return self.read(letters);
        }
        self.read(letters.into_iter().map(|(number, _)| (number, Err(CallError::Late))))
    }

    /// When to call [`RequestDriver::on_timer`] if no result arrives.
    pub(super) fn due(&self) -> Instant {
        self.wake.map_or(self.deadline, |(at, _)| at.min(self.deadline))
    }

    /// Executes what is due at `now`: asks spared replicas or stand-ins, or ends the calls of
    /// silent nodes at the deadline.
    pub(super) fn on_timer(&mut self, now: Instant) -> Option<RequestResult> {
        if let Some((_, patience)) = self.wake.take_if(|(at, _)| *at <= now) {
            let actions = self.request.wake(patience);
            return self.carry_out(actions);
        }
        if self.deadline > now {
            return None;
        }
        let all = 0..self.calls.len();
        self.read(all.map(|call| (call, Err(CallError::Late))))
    }

    /// Whether no call is open.
    pub(super) fn is_over(&self) -> bool {
        self.open == 0
    }

    /// Whether the local engine has queued writes of this request without starting a commit.
    pub(super) fn has_queued_writes(&self) -> bool {
        self.has_queued_writes
    }

    /// Notes that a commit of the queued writes was started.
    pub(super) fn clear_queued_writes(&mut self) {
        self.has_queued_writes = false;
    }

    /// The mailbox for results. *Requires* that some are to come.
    pub(super) fn mailbox(&mut self) -> &Arc<Mailbox> {
        self.mailbox.get_or_insert_with(|| Mailbox::new(self.coordinator.clone()))
    }

    /// Sets the mailbox; `None` while the driver is stored in the mailbox itself, which would
    /// otherwise own itself and never be freed.
    pub(super) fn set_mailbox(&mut self, mailbox: Option<Arc<Mailbox>>) {
        self.mailbox = mailbox;
    }

    /// Passes the result of a call to the request.
    fn receive(&mut self, id: &CallId, result: Result<Reply, CallError>) -> Actions {
        if result.is_ok() {
            self.record_response(id);
        }
        self.request.hear(id, result)
    }

    fn record_response(&mut self, CallId { to, purpose }: &CallId) {
        let (response, fallback_for) = match purpose {
            Purpose::Repair => return Mechanism::ReadRepair.record(&self.key, Some(to)),
            // An answer that arrives during the write-back has no part in the result.
            Purpose::Read | Purpose::ReadFor(_) if self.request.is_storing() => return,
            Purpose::Read => (Response::Answered, None),
            Purpose::ReadFor(owner) => (Response::Answered, Some(owner)),
            Purpose::Update | Purpose::Store => (Response::Acknowledged, None),
            Purpose::HoldFor(owner) => (Response::Acknowledged, Some(owner)),
            Purpose::Forward => (Response::Coordinated, None),
        };
        if let Some(trace) = &mut self.trace {
            trace.add(response, to, fallback_for);
        }
    }

    /// Begins a call. Returns the result if it is known at once.
    fn call(&mut self, id: CallId, call: Call) -> Option<(CallId, Result<Reply, CallError>)> {
        if id.to != *self.coordinator.me() {
            return self.ask_other(id, call);
        }
        match call {
            Call::Read { .. } => return Some((id, self.own_copy())),
            Call::ReadHeld { owner } => {
                let held = self.coordinator.hints.try_held(&owner, &self.key);
                let reply = held.map(|held| Reply::Copy(held.map(Encoded::of)));
                return Some((id, reply.map_err(CallError::Refused)));
            }
            Call::Forward { .. } | Call::Propose(_) => return Some((id, Err(CallError::Confused))),
            Call::Store(record) => {
                let number = self.number(id);
                self.begin_store(number, record);
                self.has_queued_writes = true;
            }
            Call::Update { context, value } => {
                let number = self.number(id);
                self.begin_update(number, &context, value);
                self.has_queued_writes = true;
            }
            Call::Hold { owner, record } => {
                let number = self.number(id);
                self.begin_hold(number, owner, record);
            }
        }
        None
    }

    fn ask_other(&mut self, id: CallId, call: Call) -> Option<(CallId, Result<Reply, CallError>)> {
        let is_repair = id.purpose == Purpose::Repair;
        // A repair begins after the client has its answer, and so gets its own deadline.
        let deadline = if is_repair { self.coordinator.deadline() } else { self.deadline };
        let is_store = is_repair || id.purpose == Purpose::Store;
        if is_store && self.coordinator.skips(&self.home, self.request.write_level(), &id.to) {
            return Some((id, Err(CallError::Overloaded)));
        }
        let to = id.to.clone();
        let number = self.number(id);
        let error = self.ask(number, &to, call, deadline).err()?;
        self.open -= 1;
        self.calls[number].take().map(|id| (id, Err(error)))
    }

    /// Assigns a number to a call whose result will arrive through the mailbox.
    fn number(&mut self, id: CallId) -> usize {
        self.open += 1;
        self.calls.push(Some(id));
        self.calls.len() - 1
    }

    /// When a delay that begins now has passed.
    fn end_of(&self, patience: Patience) -> Instant {
        let share = match patience {
            Patience::Hedge => HEDGE_SHARE,
            Patience::StandIn => STAND_IN_SHARE,
        };
        let now = Instant::now();
        now + self.deadline.saturating_duration_since(now) / share
    }

    fn count(&self, event: Event) {
        let stats = &self.coordinator.stats;
        let (counter, mark) = match event {
            Event::WroteBack => (&stats.write_backs, Mark::WriteBack),
            Event::Repaired => (&stats.read_repairs, Mark::ReadRepair),
            Event::Forwarded => (&stats.forwards, Mark::Forwarded),
            Event::StoodIn => (&stats.stand_ins, Mark::StandIn),
            Event::Hedged => (&stats.hedges, Mark::Hedged),
        };
        counter.add();
        mark.hit();
    }
}
