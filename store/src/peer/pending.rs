//! The open requests of one connection, and how long the other node has been silent.
//!
//! Silence counts only while a request is open, from the later of the last frame received and the
//! first request after it, because an unused connection is not dead. Time is an argument.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Buf, BytesMut};

use super::CallError;
use super::backlog::Alarm;
use super::message::Answer;
use super::traffic::{Class, Sent, Traffic};
use crate::bug::Bug;

/// A packet ends with the frame that brings it to this size. Later frames can still be dropped.
const PACKET_BYTES: usize = 256 << 10;

/// A callback that gets the result of a request, once.
pub type Waiter = Box<dyn FnOnce(Result<Answer, CallError>) + Send>;

/// A request whose frame is queued.
pub(super) struct Call {
    pub(super) waiter: Waiter,
    pub(super) deadline: Instant,
    pub(super) class: Class,
    pub(super) frame_bytes: usize,
    /// The expected size of the answer, if that is large.
    pub(super) answer_bytes: usize,
}

/// A request since it was queued.
struct Entry {
    /// `None` after its result was delivered.
    waiter: Option<Waiter>,
    deadline: Instant,
    frame_bytes: usize,
    /// `None` once it no longer loads the link, which may be after its caller has given up.
    sent: Option<Sent>,
}

/// The open requests of one connection.
pub(super) struct Pending {
    /// The requests in the order of their numbers. A deque is enough, because most answers belong to one
    /// of the first entries. Invariant: the first entry is open, or its frame is still queued.
    entries: VecDeque<Entry>,
    /// The number of the first entry.
    first: u64,
    /// The number of the first request that was not sent yet.
    unsent: u64,
    /// The number of entries with a waiter.
    waiters: usize,
    pub(super) opened: Instant,
    heard: Instant,
    /// Since when an answer is due.
    owed: Option<Instant>,
    pub(super) traffic: Traffic,
    alarm: Arc<Alarm>,
}

impl Pending {
    /// `deadline` is the timeout of a client's request.
    pub(super) fn new(deadline: Duration, alarm: Arc<Alarm>, now: Instant) -> Pending {
        Pending {
            entries: VecDeque::new(),
            first: 1,
            unsent: 1,
            waiters: 0,
            opened: now,
            heard: now,
            owed: None,
            traffic: Traffic::new(deadline, now),
            alarm,
        }
    }

    /// Adds a request; returns its number, which the answer will carry.
    pub(super) fn ask(&mut self, call: Call, now: Instant) -> u64 {
        let id = self.next();
        let Call { waiter, deadline, class, frame_bytes, answer_bytes } = call;
        let sent = Some(self.traffic.enter(class, frame_bytes + answer_bytes, now));
        self.alarm.raise(self.traffic.may_be_full_until(class, now));
        self.entries.push_back(Entry { waiter: Some(waiter), deadline, frame_bytes, sent });
        self.waiters += 1;
        self.owed.get_or_insert(now);
        id
    }

    /// The number of the next request.
    pub(super) fn next(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    /// Moves the next of the queued `frames` to the empty `packet`, and drops those whose caller has given up.
    pub(super) fn take_packet(&mut self, frames: &mut BytesMut, packet: &mut BytesMut) {
        let sent = (self.unsent - self.first) as usize;
        let are_all_awaited = || self.entries.range(sent..).all(|it| it.waiter.is_some());
        if frames.len() <= PACKET_BYTES && are_all_awaited() {
            std::mem::swap(frames, packet);
            self.unsent = self.next();
            return;
        }
        for entry in self.entries.range_mut(sent..) {
            if packet.len() >= PACKET_BYTES {
                break;
            }
            if entry.waiter.is_some() || Bug::UnboundedPeerQueue.is_planted() {
                packet.extend_from_slice(&frames[..entry.frame_bytes]);
            } else if let Some(sent) = entry.sent.take() {
                self.traffic.dropped(sent);
            }
            frames.advance(entry.frame_bytes);
            self.unsent += 1;
        }
        if frames.is_empty() {
            *frames = BytesMut::new();
        }
        self.close_up();
        // The other node owes no answer to a dropped request.
        self.owed.take_if(|_| self.entries.is_empty());
    }

    /// Notes an answer. Returns the callback of its request, unless the deadline has passed.
    pub(super) fn answer(&mut self, id: u64, now: Instant) -> Option<Waiter> {
        self.heard = now;
        let place = id.checked_sub(self.first).and_then(|place| usize::try_from(place).ok());
        let mut waiter = None;
        if let Some(entry) = place.and_then(|place| self.entries.get_mut(place)) {
            waiter = entry.waiter.take();
            if let Some(sent) = entry.sent.take() {
                self.traffic.answered(sent, now);
                self.alarm.raise(self.traffic.may_be_full_until(sent.class(), now));
            }
        }
        if Bug::ReplyOfAnother.is_planted() && waiter.is_none() {
            waiter = self.entries.iter_mut().find_map(|it| it.waiter.take());
        }
        self.waiters -= usize::from(waiter.is_some());
        self.close_up();
        self.owed = (self.waiters > 0).then_some(now);
        waiter
    }

    /// Ends the requests whose deadline has passed, and returns their callbacks.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<Waiter> {
        let mut late = Vec::new();
        for entry in self.entries.iter_mut().filter(|it| it.deadline <= now) {
            late.extend(entry.waiter.take());
            if let Some(sent) = entry.sent.take_if(|sent| self.traffic.is_overdue(sent, now)) {
                self.traffic.timed_out(sent, now);
                self.alarm.raise(self.traffic.may_be_full_until(sent.class(), now));
            }
        }
        self.waiters -= late.len();
        self.close_up();
        late
    }

    /// Removes the entries before the first open request.
    fn close_up(&mut self) {
        let is_over = |entry: &mut Entry| entry.waiter.is_none() && entry.sent.is_none();
        while self.first < self.unsent && self.entries.pop_front_if(is_over).is_some() {
            self.first += 1;
        }
    }

    /// The time since anything was received.
    pub(super) fn quiet(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.heard)
    }

    /// Whether an answer is due.
    pub(super) fn is_due(&self) -> bool {
        self.owed.is_some()
    }

    /// How long an answer has been due.
    pub(super) fn silent(&self, now: Instant) -> Duration {
        self.owed.map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }

    /// Leaves `stall` out of the silence so far.
    pub(super) fn discount(&mut self, stall: Duration, now: Instant) {
        self.owed = self.owed.map(|since| now.min(since + stall));
    }

    /// Removes all requests after the connection was lost, and returns their callbacks with the
    /// error for each.
    pub(super) fn lose(&mut self) -> Vec<(Waiter, CallError)> {
        let (ids, unsent) = (self.first.., self.unsent);
        let unsent = if Bug::LastSentIsUnsent.is_planted() { unsent - 1 } else { unsent };
        self.first = self.next();
        self.unsent = self.first;
        self.waiters = 0;
        let entries = std::mem::take(&mut self.entries).into_iter().zip(ids);
        let waiters = entries.filter_map(|(entry, id)| Some((entry.waiter?, id)));
        let why = |id| if id < unsent { CallError::Lost } else { CallError::NotConnected };
        waiters.map(|(waiter, id)| (waiter, why(id))).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn an_idle_connection_is_not_silent() {
        let start = Instant::now();
        let pending = connection(start);
        assert_eq!(pending.silent(start + ms(9000)), ms(0));
        assert_eq!(pending.quiet(start + ms(9000)), ms(9000));
    }

    fn connection(now: Instant) -> Pending {
        Pending::new(ms(1000), Arc::default(), now)
    }

    /// A request of one byte.
    fn call(waiter: Waiter, deadline: Instant) -> Call {
        Call { waiter, deadline, class: Class::Write, frame_bytes: 1, answer_bytes: 0 }
    }

    fn nobody() -> Waiter {
        Box::new(|_| ())
    }

    #[test]
    fn a_request_is_not_sent_after_its_deadline() {
        let start = Instant::now();
        let mut pending = connection(start);
        for wait in [100, 9000, 100, 9000] {
            pending.ask(call(nobody(), start + ms(wait)), start);
        }
        assert_eq!(pending.expire(start + ms(100)).len(), 2);
        let mut frames = BytesMut::from("abcd");
        let mut packet = BytesMut::new();
        pending.take_packet(&mut frames, &mut packet);
        assert_eq!((&packet[..], frames.len()), (&b"bd"[..], 0));
        assert!([2, 4].into_iter().all(|id| pending.answer(id, start + ms(200)).is_some()));
        assert!(pending.entries.is_empty() && !pending.is_due());
    }

    #[test]
    fn a_stall_only_delays_the_silence() {
        let start = Instant::now();
        let mut pending = connection(start);
        pending.ask(call(nobody(), start + ms(9000)), start);
        pending.discount(ms(600), start + ms(700));
        assert_eq!(pending.silent(start + ms(800)), ms(200));
        pending.discount(ms(5000), start + ms(900));
        assert_eq!(pending.silent(start + ms(950)), ms(50), "no credit is left for later");
    }

    #[test]
    fn silence_runs_from_the_first_ask_unanswered_or_the_last_answer() {
        let start = Instant::now();
        let mut pending = connection(start);
        let first = pending.ask(call(nobody(), start + ms(9000)), start + ms(1000));
        pending.ask(call(nobody(), start + ms(9000)), start + ms(1200));
        assert_eq!(pending.silent(start + ms(1300)), ms(300));
        assert!(pending.answer(first, start + ms(1300)).is_some());
        assert_eq!(pending.silent(start + ms(1400)), ms(100), "the second answer is still due");
        assert!(pending.answer(2, start + ms(1400)).is_some());
        assert_eq!(pending.silent(start + ms(9000)), ms(0), "no answer is due");
    }

    #[test]
    fn a_caller_that_waited_long_enough_does_not_excuse_the_other_side() {
        let start = Instant::now();
        let mut pending = connection(start);
        let [early, late] =
            [100, 200].map(|wait| pending.ask(call(nobody(), start + ms(wait)), start));
        assert_eq!(pending.expire(start + ms(99)).len(), 0);
        assert_eq!(pending.expire(start + ms(100)).len(), 1);
        assert_eq!(pending.silent(start + ms(600)), ms(600));
        assert!(
            pending.answer(early, start + ms(600)).is_none(),
            "the request has ended at its deadline"
        );
        assert!(pending.answer(late, start + ms(600)).is_some());
    }

    #[test]
    fn answers_find_their_asks_in_any_order_and_what_nobody_asked_finds_nobody() {
        let start = Instant::now();
        let mut pending = connection(start);
        let told = Arc::new(Mutex::new(Vec::new()));
        let ask = |pending: &mut Pending, number: u64| {
            let told = told.clone();
            let waiter = Box::new(move |_| told.lock().unwrap().push(number));
            assert_eq!(pending.ask(call(waiter, start + ms(9000)), start), number);
        };
        (1..=5).for_each(|number| ask(&mut pending, number));
        let order = [3, 1, 5, 2];
        for id in order {
            let waiter = pending.answer(id, start).expect("the request is open");
            waiter(Err(CallError::Late));
            assert!(pending.answer(id, start).is_none(), "{id} must get one result");
        }
        assert_eq!(*told.lock().unwrap(), order);
        ask(&mut pending, 6);
        for id in [0, 7, u64::MAX] {
            assert!(pending.answer(id, start).is_none(), "{id} is no request");
        }
        assert_eq!(pending.lose().len(), 2);
        ask(&mut pending, 7);
    }

    #[test]
    fn losing_the_connection_concerns_everybody_once() {
        let now = Instant::now();
        let mut pending = connection(now);
        let ids = [(); 4].map(|()| {
            let id = pending.ask(call(nobody(), now), now);
            if id == 3 {
                pending.take_packet(&mut BytesMut::from("abc"), &mut BytesMut::new());
            }
            id
        });
        assert!(pending.answer(1, now).is_some());
        let told: Vec<CallError> = pending.lose().into_iter().map(|(_, why)| why).collect();
        assert_eq!(told, [CallError::Lost, CallError::Lost, CallError::NotConnected]);
        assert!(ids.into_iter().all(|id| pending.answer(id, now).is_none()));
        assert!(pending.lose().is_empty());
    }
}
