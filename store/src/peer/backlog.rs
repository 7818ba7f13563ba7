//! Backlogs: how much work a queue may hold, so that a request waits no longer than a goal.
//!
//! Links, the disk and background transfers all use this rule. A request that had `ahead` before it and
//! took `waited` shows that `ahead × goal / waited` would have taken the goal. That is the *limit*.
//!
//! ```text
//! prompt answer   the limit rises to what fits, at most to twice what was tried
//! slow answer     the limit falls to what fits
//! ```
//!
//! A limit is enforced only for a standing queue: after a slow answer, no prompt one has come for half the
//! goal. So a burst or one slow fsync refuses nothing. It lapses once answers have been prompt for a while.
//! Time is an argument.
//!
//! Source: Nichols and Jacobson, "Controlling Queue Delay", ACM Queue 2012 (standing queues); Brakmo and
//! Peterson, "TCP Vegas", IEEE JSAC 1995 (a window from the delay).

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The cost of a request beyond its size, in bytes.
const REQUEST_BYTES: u64 = 2 << 10;
/// The lowest limit: 32 small requests. A few clients are never refused, however slow the answers are.
const LIMIT_MIN: u64 = 32 * REQUEST_BYTES;
/// A limit is enforced for so many goals after the last slow answer.
const ENFORCED_GOALS: u32 = 8;

/// The time for which a request may wait in one queue, given its `deadline`. A write of a register passes
/// through two in turn.
pub fn delay_goal(deadline: Duration) -> Duration {
    deadline / 4
}

/// How full a queue is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fill {
    /// A further request would be answered in time.
    Open,
    /// A further request would wait longer than the goal.
    Full,
    /// It would wait twice as long.
    Overfull,
}

/// A request in a queue.
#[derive(Clone, Copy, Debug)]
pub struct Ticket {
    pub(super) entered: Instant,
    cost: u64,
    /// The cost of the open requests when it entered, including its own.
    ahead: u64,
}

/// The open requests of one queue.
#[derive(Debug)]
pub struct Backlog {
    open: u64,
    limit: u64,
    /// When the limit is enforced, from and until.
    enforced: Option<(Instant, Instant)>,
    /// The last answer, or when the first request after an idle time entered.
    progress: Option<Instant>,
    /// Whether nothing has been answered for much longer than the goal.
    is_stalled: bool,
}

impl Default for Backlog {
    fn default() -> Backlog {
        Backlog { open: 0, limit: LIMIT_MIN, enforced: None, progress: None, is_stalled: false }
    }
}

impl Backlog {
    /// Adds a request of this size.
    pub fn enter(&mut self, bytes: usize, goal: Duration, now: Instant) -> Ticket {
        let progress = self.progress.filter(|_| self.open > 0).unwrap_or(now);
        self.is_stalled = now.saturating_duration_since(progress) > goal + goal / 2;
        self.progress = Some(progress);
        let cost = bytes as u64 + REQUEST_BYTES;
        self.open += cost;
        Ticket { entered: now, cost, ahead: self.open }
    }

    /// Removes a request that was answered or has timed out.
    pub fn finish(&mut self, ticket: Ticket, goal: Duration, now: Instant) {
        self.cancel(ticket);
        self.progress = Some(now);
        self.is_stalled = false;
        let waited = now.saturating_duration_since(ticket.entered);
        let fits = || (ticket.ahead as f64 * goal.div_duration_f64(waited)) as u64;
        if waited > goal {
            self.limit = fits().max(LIMIT_MIN);
            let current = self.enforced.filter(|(_, until)| now < *until);
            let from = current.map_or(now + goal / 2, |(from, _)| from);
            self.enforced = Some((from, now + goal * ENFORCED_GOALS));
        } else {
            if self.limit < 2 * ticket.ahead {
                self.limit = self.limit.max(fits().min(2 * ticket.ahead));
            }
            self.enforced.take_if(|(from, until)| !(*from..*until).contains(&now));
        }
    }

    /// Removes a request that was never served.
    pub fn cancel(&mut self, ticket: Ticket) {
        self.open -= ticket.cost;
    }

    /// How full the queue is for clients.
    pub fn fill(&self, now: Instant) -> Fill {
        if !self.is_stalled && !self.is_enforced(now) {
            return Fill::Open;
        }
        let limit = if self.is_stalled { LIMIT_MIN } else { self.limit };
        match self.open / limit {
            0 => Fill::Open,
            1 => Fill::Full,
            _ => Fill::Overfull,
        }
    }

    /// Whether the queue has been standing lately.
    pub(super) fn is_enforced(&self, now: Instant) -> bool {
        self.enforced.is_some_and(|(from, until)| (from..until).contains(&now))
    }

    /// Whether the open requests are below the limit, enforced or not.
    pub(super) fn is_below_limit(&self) -> bool {
        self.open < self.limit
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open == 0
    }

    /// Until when the queue may be full without another call of [`Backlog::enter`] or [`Backlog::finish`].
    pub(crate) fn may_be_full_until(&self, goal: Duration, now: Instant) -> Option<Instant> {
        let stalled = self.is_stalled.then(|| now + goal * ENFORCED_GOALS);
        stalled.or(self.enforced.map(|(_, until)| until))
    }
}

/// Tells without a lock that none of some backlogs is full, as is usual.
#[derive(Debug, Default)]
pub(crate) struct Alarm {
    is_raised: AtomicBool,
    until: Mutex<Option<Instant>>,
}

impl Alarm {
    /// Takes a result of [`Backlog::may_be_full_until`].
    pub(crate) fn raise(&self, until: Option<Instant>) {
        if until.is_some() {
            let mut latest = self.until.lock().unwrap_or_else(PoisonError::into_inner);
            *latest = until.max(*latest);
            self.is_raised.store(true, Relaxed);
        }
    }

    /// Whether a backlog may be full.
    pub(crate) fn is_raised(&self) -> bool {
        self.is_raised.load(Relaxed) && {
            let until = self.until.lock().unwrap_or_else(PoisonError::into_inner);
            let is_raised = *until > Some(Instant::now());
            self.is_raised.store(is_raised, Relaxed);
            is_raised
        }
    }
}

#[cfg(test)]
mod tests;
