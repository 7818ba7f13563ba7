//! The open requests of one connection, and how long the other node has been silent.
//!
//! Silence counts only while a request is open, from the later of the last frame received and the
//! first request after it, because an unused connection is not dead. Time is an argument.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::CallError;
use super::message::Answer;
use crate::bug::Bug;

/// A callback that gets the result of a request, once.
pub type Waiter = Box<dyn FnOnce(Result<Answer, CallError>) + Send>;

/// The open requests of one connection.
pub(super) struct Pending {
    /// The callback and the deadline of each request, in the order of their numbers; `None` after
    /// its result was delivered. A deque with gaps is enough, because most answers belong to one of
    /// the first entries. Invariant: the first entry is no gap, so the length is the number of
    /// requests since the oldest open one.
    waiters: VecDeque<Option<(Instant, Waiter)>>,
    /// The number of the first entry.
    first: u64,
    /// The number of the first request that was not sent yet.
    unsent: u64,
    heard: Instant,
    /// Since when an answer is due.
    owed: Option<Instant>,
}

impl Pending {
    pub(super) fn new(now: Instant) -> Pending {
        Pending { waiters: VecDeque::new(), first: 1, unsent: 1, heard: now, owed: None }
    }

    /// Adds a request that waits until `deadline`; returns its number, which the answer will carry.
    pub(super) fn ask(&mut self, waiter: Waiter, deadline: Instant, now: Instant) -> u64 {
        let id = self.next();
        self.waiters.push_back(Some((deadline, waiter)));
        self.owed.get_or_insert(now);
        id
    }

    /// The number of the next request.
    pub(super) fn next(&self) -> u64 {
        self.first + self.waiters.len() as u64
    }

    /// Notes that all requests so far have been sent.
    pub(super) fn leave(&mut self) {
        self.unsent = self.next();
    }

    /// Notes an answer; returns the callback of its request, unless the deadline has passed.
    pub(super) fn answer(&mut self, id: u64, now: Instant) -> Option<Waiter> {
        self.heard = now;
        let place = id.checked_sub(self.first).and_then(|place| usize::try_from(place).ok());
        let mut waiter = place.and_then(|place| self.waiters.get_mut(place)?.take());
        if Bug::ReplyOfAnother.is_planted() && waiter.is_none() {
            waiter = self.waiters.iter_mut().find_map(Option::take);
        }
        self.close_up();
        self.owed = (!self.waiters.is_empty()).then_some(now);
        waiter.map(|(_, waiter)| waiter)
    }

    /// Removes the requests whose deadline has passed, and returns their callbacks.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<Waiter> {
        let is_late = |(deadline, _): &mut (Instant, Waiter)| *deadline <= now;
        let late = self.waiters.iter_mut().filter_map(|waiter| waiter.take_if(is_late));
        let late = late.map(|(_, waiter)| waiter).collect();
        self.close_up();
        late
    }

    /// Removes the gaps before the first open request.
    fn close_up(&mut self) {
        while self.waiters.pop_front_if(|waiter| waiter.is_none()).is_some() {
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
        let waiters = std::mem::take(&mut self.waiters).into_iter().zip(ids);
        let waiters = waiters.filter_map(|(waiter, id)| Some((waiter?.1, id)));
        let why = |id| if id < unsent { CallError::Lost } else { CallError::NotConnected };
        waiters.map(|(waiter, id)| (waiter, why(id))).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn an_idle_connection_is_not_silent() {
        let start = Instant::now();
        let pending = Pending::new(start);
        assert_eq!(pending.silent(start + ms(9000)), ms(0));
        assert_eq!(pending.quiet(start + ms(9000)), ms(9000));
    }

    fn nobody() -> Waiter {
        Box::new(|_| ())
    }

    #[test]
    fn a_stall_only_delays_the_silence() {
        let start = Instant::now();
        let mut pending = Pending::new(start);
        pending.ask(nobody(), start + ms(9000), start);
        pending.discount(ms(600), start + ms(700));
        assert_eq!(pending.silent(start + ms(800)), ms(200));
        pending.discount(ms(5000), start + ms(900));
        assert_eq!(pending.silent(start + ms(950)), ms(50), "no credit is left for later");
    }

    #[test]
    fn silence_runs_from_the_first_ask_unanswered_or_the_last_answer() {
        let start = Instant::now();
        let mut pending = Pending::new(start);
        let first = pending.ask(nobody(), start + ms(9000), start + ms(1000));
        pending.ask(nobody(), start + ms(9000), start + ms(1200));
        assert_eq!(pending.silent(start + ms(1300)), ms(300));
        assert!(pending.answer(first, start + ms(1300)).is_some());
        assert_eq!(pending.silent(start + ms(1400)), ms(100), "the second answer is still due");
        assert!(pending.answer(2, start + ms(1400)).is_some());
        assert_eq!(pending.silent(start + ms(9000)), ms(0), "no answer is due");
    }

    #[test]
    fn a_caller_that_waited_long_enough_does_not_excuse_the_other_side() {
        let start = Instant::now();
        let mut pending = Pending::new(start);
        let [early, late] = [100, 200].map(|wait| pending.ask(nobody(), start + ms(wait), start));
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
        let mut pending = Pending::new(start);
        let told = Arc::new(Mutex::new(Vec::new()));
        let ask = |pending: &mut Pending, number: u64| {
            let told = told.clone();
            let waiter = Box::new(move |_| told.lock().unwrap().push(number));
            assert_eq!(pending.ask(waiter, start + ms(9000), start), number);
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
        let mut pending = Pending::new(now);
        let ids = [(); 4].map(|()| {
            let id = pending.ask(nobody(), now, now);
            if id == 3 {
                pending.leave();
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
